package env

import (
	"context"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Clock reads the time of one process. It is safe for concurrent use.
type Clock struct {
	start time.Time
	skew  time.Duration
}

// NewClock returns a clock whose monotonic time starts now.
func NewClock() Clock { return Clock{start: time.Now()} }

// NewSkewedClock is NewClock for a simulated machine whose wall time is ahead by skew.
func NewSkewedClock(skew time.Duration) Clock { return Clock{time.Now(), skew} }

// Now returns processing time.
func (c Clock) Now() operator.Timestamp { return operator.Timestamp(c.Wall().UnixNano()) }

// Wall returns the current time as logs and manifests record it.
func (c Clock) Wall() time.Time { return time.Now().Add(c.skew) }

// Mono returns monotonic time in nanoseconds. Only differences have a meaning.
func (c Clock) Mono() int64 { return int64(time.Since(c.start)) }

// MonoAt converts a wall time to monotonic nanoseconds.
func (c Clock) MonoAt(t time.Time) int64 { return int64(t.Sub(c.start) - c.skew) }

// Wait waits for d or until ctx ends.
func Wait(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

// WaitRound waits for the next multiple of d on the wall clock, or until ctx ends. Loops that wait so wake the process
// once for all of them.
func WaitRound(ctx context.Context, d time.Duration) {
	Wait(ctx, time.Until(time.Now().Truncate(d).Add(d)))
}

// Within calls f and returns its error, or returns with ended == false after d and leaves f running. It counts only
// time in which the process runs; see [AfterFunc].
func Within(d time.Duration, f func() error) (err error, ended bool) {
	done, expired := make(chan error, 1), make(chan struct{})
	go func() { done <- f() }()
	defer AfterFunc(d, func() { close(expired) })()

	select {
	case err := <-done:
		return err, true
	case <-expired:
		return nil, false
	}
}

// Notify signals a channel with a buffer of one, unless a signal is pending. It never waits.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// ForEach calls f for all names at the same time, and waits until the calls have returned.
func ForEach(names []string, f func(i int, name string)) {
	var calls sync.WaitGroup
	for i, name := range names {
		if i < len(names)-1 {
			calls.Go(func() { f(i, name) })
		} else {
			f(i, name) // saves each commit a goroutine
		}
	}
	calls.Wait()
}
