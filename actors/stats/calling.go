package stats

import (
	"time"
)

// Calling tells how a task has waited for the services that its steps call.
type Calling struct {
	Waited float64 // share of the time
	// The other fields describe the step that has waited longest.
	Step        string
	Concurrency int           // most calls at a time
	Latency     time.Duration // mean of the latest calls; 0 before the first
	Silent      time.Duration // for which no call has returned, if the step is waiting
}

// waitsForService reports whether calls of services take more of a task's time than anything else.
func (l *Lately) waitsForService() bool {
	waited := l.Calling.Waited
	return waited > notable && waited >= max(l.Working+l.Saving, l.Blocked, l.Dry())
}
