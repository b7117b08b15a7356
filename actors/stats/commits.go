package stats

import (
	"time"

	"github.com/flyball-stream/flyball/governor"
)

// Commits describes when a job commits its output.
type Commits struct {
	// Least is the least time between two commits. It is 0 if the job commits only at checkpoints.
	Least time.Duration
	// Obstacle says why the job commits only at checkpoints, for good or for now. It is "" if it commits in between,
	// or if no output waits for commits.
	Obstacle string
	// Remedy is the change of flags that removes the obstacle, or "" if none is advised.
	Remedy string
	// Gap is the time between commits that the governor has last decided on, and Limit the reason.
	Gap   time.Duration
	Limit governor.CommitLimit

	Completed int64         // commits in the log
	Last      uint64        // number of the latest one
	Duration  time.Duration // of that one, from its start until all sinks had committed
	LogBytes  int64         // of the longest log of a host
	// Latency counts the times from the arrival of input until its results were committed, also at checkpoints.
	Latency Latencies
	// Recent is the part of Latency from about the last ten seconds; see [Tracker].
	Recent Latencies
}
