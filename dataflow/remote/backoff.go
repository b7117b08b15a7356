package remote

import (
	"cmp"
	"context"
	"time"
)

// A Backoff paces the repetitions of one request: each pause is twice as long as the last, up to a limit. The zero
// value pauses for 100 ms at first and for 2 s at most.
type Backoff struct {
	First, Max time.Duration

	last time.Duration
}

// Next returns the length of the next pause, for callers that shorten it or wait for something else as well.
func (b *Backoff) Next() time.Duration {
	b.last = min(cmp.Or(2*b.last, b.First, 100*time.Millisecond), cmp.Or(b.Max, 2*time.Second))
	return b.last
}

// Pause waits before the next repetition. It returns the error of ctx if that ends first.
func (b *Backoff) Pause(ctx context.Context) error {
	timer := time.NewTimer(b.Next())
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Reset makes the next pause the first one.
func (b *Backoff) Reset() { b.last = 0 }
