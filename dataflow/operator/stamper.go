package operator

// A Stamper is an operator that gives the records of a source their event times, in the task
// of that source. The source calls TakeLatest after each of its batches, and credits the
// result to the batch's split. It is the latest event time since the previous call, or
// [MinTimestamp].
type Stamper interface {
	TakeLatest() Timestamp
}
