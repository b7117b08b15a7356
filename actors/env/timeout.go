package env

import (
	"context"
	"sync"
	"time"
)

// timeoutParts is the number of parts in which a timeout is counted. A pause of the process uses up only one of them.
const timeoutParts = 20

// AfterFunc is [time.AfterFunc] for time in which the process runs. A process that was suspended could not hear an
// answer, so it must not take the pause for the silence of another. Stop reports whether it has prevented the call.
func AfterFunc(d time.Duration, f func()) (stop func() bool) {
	var mu sync.Mutex
	var timer *time.Timer
	left := timeoutParts
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(d/timeoutParts, func() {
		mu.Lock()
		left--
		expired := left == 0
		if left > 0 {
			timer.Reset(d / timeoutParts)
		}
		mu.Unlock()
		if expired {
			f()
		}
	})
	return func() bool {
		mu.Lock()
		defer mu.Unlock()
		wasPending := left > 0
		left = 0
		timer.Stop()
		return wasPending
	}
}

// WithTimeout is [context.WithTimeout] for time in which the process runs; see [AfterFunc]. The context adds no
// deadline to that of its parent.
func WithTimeout(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	inner, cancel := context.WithCancelCause(parent)
	c := &timeoutContext{Context: inner, done: make(chan struct{})}
	end := sync.OnceFunc(func() { close(c.done) })
	context.AfterFunc(inner, end)
	if inner.Err() != nil {
		end()
	}
	stop := AfterFunc(d, func() { cancel(context.DeadlineExceeded) })
	return c, func() {
		stop()
		cancel(nil)
		end()
	}
}

// A timeoutContext turns the cause DeadlineExceeded into its error. It has a channel of its own, because derived
// contexts would otherwise take the error of the inner one.
type timeoutContext struct {
	context.Context
	done chan struct{}
}

// Done implements [context.Context].
func (c *timeoutContext) Done() <-chan struct{} { return c.done }

// Err implements [context.Context].
func (c *timeoutContext) Err() error {
	err := c.Context.Err()
	if err == nil {
		return nil
	}
	<-c.done // it is about to be closed
	if context.Cause(c.Context) == context.DeadlineExceeded {
		return context.DeadlineExceeded
	}
	return err
}

// Patience lets the timeout of repeated work grow, so that work which is only slow gets done. Each expiry doubles it,
// up to 16 times its base, so that a hang still has an end. An hour after the last expiry it is back at the base. The
// zero value is ready for use, by any goroutine.
type Patience struct {
	mu        sync.Mutex
	doublings int
	expired   time.Time
}

// Timeout returns the current timeout for a base.
func (p *Patience) Timeout(base time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.expired) > time.Hour {
		p.doublings = 0
	}
	return base << p.doublings
}

// Expire records that the work has run out of time.
func (p *Patience) Expire() {
	const maxDoublings = 4
	p.mu.Lock()
	defer p.mu.Unlock()
	p.doublings, p.expired = min(p.doublings+1, maxDoublings), time.Now()
}

// WithTimeout is [WithTimeout] with the current timeout. If that expires, cancel records it.
func (p *Patience) WithTimeout(parent context.Context, base time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := WithTimeout(parent, p.Timeout(base))
	return ctx, sync.OnceFunc(func() {
		if ctx.Err() != nil && parent.Err() == nil {
			p.Expire()
		}
		cancel()
	})
}
