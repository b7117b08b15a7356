// Package meter (engine only; do not import) measures the work of tasks.
//
//   - A [Meter] has the counts of one task. The task writes them, and any goroutine may read them.
//   - [Conditions] describe the process and the job to the tasks of a host, such as the time of the next checkpoint
//     and the memory in use.
//   - A [Span] measures the time that one goroutine spends on an activity. A [CPUMeter] estimates the CPU
//     time of several goroutines from samples of their work.
//   - [Calls] and [Costs] show what the calls of steps cost, and a [RateMeter] limits the records
//     per second of a source.
//
// For example, the time that a task has been busy, including the current message:
//
//	m := meter.New()
//	m.Busy.Begin(clock.Mono())
//	total := m.Busy.Read(clock.Mono())
//
// All functions return at once. Package actors/stats explains the measurements, and package governor acts on them.
package meter
