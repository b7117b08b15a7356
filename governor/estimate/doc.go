// Package estimate (engine only; do not import) learns the cost of a task's work from measurements, and predicts it
// with a margin of error. It has no side effects.
//
// The main types:
//
//   - [Linear] fits a linear model with up to three features by recursive least squares
//     with forgetting. No coefficient is negative, because work takes time, and outliers
//     have little weight.
//   - [Checkpoints] predicts the cost of a task's next checkpoint from the number of
//     changed bytes and the size of the state.
//   - [Calls] learns the cost of a step's calls and chooses their size, and [Intake]
//     derives the records in flight from it.
//   - [Service] learns how fast a task works, without the time for checkpoints.
//   - [Dirty] predicts the number of changed bytes at the next barrier.
//
// An example:
//
//	var c estimate.Checkpoints
//	c.Observe(estimate.Checkpoint{Dirty: 80 << 20, State: 1 << 30, Capture: stall, Encode: e})
//	next := c.Predict(120<<20, 1<<30)
//	worst := next.Capture + next.Encode + next.Margin
//
// All estimates are finite and not negative, whatever was observed. Negative or infinite
// values and NaN are ignored.
//
// Package governor uses the estimates for its decisions.
package estimate
