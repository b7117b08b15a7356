package operator

// A CommitCost says how a sink takes commits between checkpoints, of which there may be hundreds in a second.
//
// To a connector, such a commit is a checkpoint: it has a number from the same ascending sequence, it is durable before
// [Sink.Commit] is called, and an attempt may resume from it. That attempt may find the tokens of the last commit
// under a higher number than the barrier had, so a sink that needs the number keeps it in the token.
type CommitCost int

const (
	// Costly sinks commit only at checkpoints, and so does each flow that has one. This is the default.
	Costly CommitCost = iota
	// KeptOpen sinks publish only at checkpoints, but let other sinks of the flow commit in between. Their writers
	// are [BarrierPreparer]s, which make their output durable and leave it open if [Barrier.Interim] is set.
	KeptOpen
	// Cheap sinks commit within milliseconds, and a commit leaves nothing behind, such as a file. Output that waits
	// in such a sink starts a commit.
	Cheap
)

// A CommitCoster is a sink that states the cost of its commits. A flow commits between checkpoints only if none of its
// sinks is [Costly].
type CommitCoster interface {
	// CommitCost must not do I/O, and must return the same in each call.
	CommitCost() CommitCost
}

// A CommitClock gives a [Barrierer] the time of commits, if an input of its task comes from a clock. All such steps
// get the same time for a barrier. It is for the engine, and may change between releases.
type CommitClock interface {
	// Latest returns the time of the barrier that has passed last, or before that a time to begin with.
	Latest() Timestamp
	// Next returns the time of the barrier or the end that is passing. It is before Latest if the clock was set back.
	Next() Timestamp
	// Request asks for a commit, if the flow has any between checkpoints.
	Request()
}
