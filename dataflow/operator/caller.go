package operator

import (
	"context"
	"time"
)

// Background lets an operator work in other goroutines; see [Runtime.Background].
type Background interface {
	// Go calls f in a new goroutine. The context ends with the task, and the end of the attempt
	// waits for f. F must not use the operator's state or its [Outbox].
	Go(f func(ctx context.Context))
	// Notify makes the task ask its operators for their [Alarm] soon. Any goroutine may call it.
	// It does not block.
	Notify()
	// Await waits until it can receive from ready. Meanwhile the task takes no input, but sends
	// the records that were emitted, and its time counts as waiting and not as work. Only the
	// task may call Await, where it could call [Outbox.Emit]. The operator must return its error
	// unchanged.
	Await(ready <-chan struct{}) error
	// Shared returns a value that the subtasks of the step on this host share during the
	// attempt. The first of them gets it from create, which must not block.
	Shared(create func() any) any
}

// A Caller is an operator that calls a service in the background, and waits for it by
// [Background.Await]. The time of its Process does not show how long records will wait, so the
// task limits its input by Load.
//
// The task also calls Barrier at the end of each micro-batch.
type Caller interface {
	Barrierer
	// Load must take constant time, and may be called before the operator is open.
	Load() CallLoad
}

// A CallLoad describes the calls of a [Caller].
type CallLoad struct {
	Concurrency int           // most calls at a time
	Size        int           // most records in a call
	Open        int           // calls that have not returned
	Latency     time.Duration // mean of the latest calls, with all their attempts; 0 before the first
	Silent      time.Duration // for which calls have been open and none has returned
}
