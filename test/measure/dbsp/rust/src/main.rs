//! Computes a query of flyball-sql's measurements with DBSP.
//!
//! ```text
//! rival QUERY DIR EXTENSION STEP MODE [PAUSE_MS]
//! ```
//!
//! The input is in the files of DIR with EXTENSION, and STEP is the number of events in a transaction. MODE is `run`,
//! `rows` to print the final rows, or `parse` to only read the input. With a pause, the steps of the stream begin that
//! far apart. Standard error gets the CPU seconds at the start of the stream and at its end.

mod input;
mod job;
mod nexmark;
mod rows;
mod text;
mod views;

use job::Job;
use rows::Rows;
use std::{env, error::Error, time::Duration};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = env::args().collect();
    let [_, query, dir, extension, step, mode, pause @ ..] = args.as_slice() else {
        return Err("usage: rival QUERY DIR EXTENSION STEP MODE [PAUSE_MS]".into());
    };
    let job = Job {
        dir: dir.clone(),
        extension: extension.clone(),
        step: step.parse()?,
        only_parses: mode == "parse",
        pause: Duration::from_millis(pause.first().map_or(Ok(0), |ms| ms.parse())?),
        rows: Rows::new(mode == "rows"),
    };
    let began = match query.as_str() {
        "q4" => nexmark::q4(&job),
        "q9" => nexmark::q9(&job),
        "q18" => nexmark::q18(&job),
        "q19" => nexmark::q19(&job),
        "q20" => nexmark::q20(&job),
        "load" => views::run(&job, false),
        "changes" => views::run(&job, true),
        _ => return Err(format!("there is no query {query}").into()),
    };
    eprintln!("{began} {}", job::cpu_seconds());
    Ok(job.rows.print()?)
}
