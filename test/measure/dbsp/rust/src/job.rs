//! Feeds a circuit in steps.

use crate::{input::Lines, rows::Rows};
use dbsp::DBSPHandle;
use std::{
    hint, thread,
    time::{Duration, Instant},
};

/// The arguments of the program.
pub struct Job {
    pub dir: String,
    pub extension: String,
    pub step: usize,
    pub only_parses: bool,
    pub pause: Duration,
    pub rows: Rows,
}

/// The events of a step, for the two inputs of a circuit.
pub type Events<A, B> = (Vec<A>, Vec<B>);

impl Job {
    pub fn open(&self, name: &str) -> Lines {
        Lines::open(&format!("{}/{name}.{}", self.dir, self.extension))
    }

    /// Calls `read` for each event until it returns false. After each `step` events, `push` hands them to the circuit,
    /// which runs a transaction. The steps begin at least `pause` apart.
    pub fn feed<A, B>(
        &self,
        circuit: &mut DBSPHandle,
        (step, pause): (usize, Duration),
        mut read: impl FnMut(&mut Events<A, B>) -> bool,
        mut push: impl FnMut(&mut Events<A, B>),
    ) {
        let (mut events, mut due) = (Events::default(), Instant::now());
        loop {
            let n = (0..step).take_while(|_| read(&mut events)).count();
            if self.only_parses {
                hint::black_box(&events);
                events.0.clear();
                events.1.clear();
            } else {
                push(&mut events);
                circuit.transaction().unwrap();
            }
            if n < step {
                return;
            }
            due += pause;
            thread::sleep(due.saturating_duration_since(Instant::now()));
        }
    }
}

/// Returns the CPU time of the process, including that in the kernel.
pub fn cpu_seconds() -> f64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the pointer is valid during the call.
    assert_eq!(unsafe { libc::clock_gettime(libc::CLOCK_PROCESS_CPUTIME_ID, &mut time) }, 0);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}
