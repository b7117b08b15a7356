// Package env (engine only; do not import) holds the parts of the outside world that tests replace: the clock, and the
// points of a run at which a test may end the process.
//
//   - [Clock] reads processing time, wall time, and monotonic time for differences.
//   - [Wait] and [Within] limit how long a goroutine waits.
//   - [Notify] wakes a goroutine, and [ForEach] runs one for each of several hosts.
//   - [Stacks] finds the line of the user's code at which a goroutine is.
//   - [Points] lists the fault points in the order in which a run passes them.
//
// Operators get the time as an argument, and deciders get it with events.
//
//	c := env.NewClock()
//	began := c.Mono()
//	work()
//	took := time.Duration(c.Mono() - began)
//
// A test that examines the state after a crash in the middle of a commit sets a hook:
//
//	cfg.Faults = func(point string) {
//		if point == env.BeforeCommit {
//			os.Exit(1)
//		}
//	}
//
// Several goroutines may reach a point at the same time. Package actors/snapshot injects disk errors.
package env
