package remote

import (
	"context"
	"sync"
)

// An Outage shows at a step what its requests wait for. Requests that wait for the same thing share one report, which
// lasts until the last of them ends. Any goroutine may call its methods.
type Outage struct {
	wait func(what, remedy string) (done func())

	mu      sync.Mutex
	reports map[Cause]*report
}

type report struct {
	waiting int
	done    func()
}

// NewOutage returns an Outage that reports to wait, which is the field Wait of an operator.Site or nil.
func NewOutage(wait func(what string) (done func())) *Outage {
	if wait == nil {
		wait = func(string) func() { return func() {} }
	}
	return NewOutageFor(func(what, _ string) func() { return wait(what) })
}

// NewOutageFor returns an Outage that also shows remedies. It reports to the method WaitFor of an operator.Site.
func NewOutageFor(waitFor func(what, remedy string) (done func())) *Outage {
	return &Outage{wait: waitFor, reports: map[Cause]*report{}}
}

// A Cause is what a request waits for, and what a user can do about it. Remedy is empty for a service that is down.
type Cause struct{ What, Remedy string }

// Begin reports that a request waits for what, such as "the store s3.local, which does not answer", until end is
// called. Further calls of end do nothing.
func (o *Outage) Begin(what string) (end func()) { return o.BeginFor(Cause{What: what}) }

// BeginFor is [Outage.Begin] with a remedy.
func (o *Outage) BeginFor(c Cause) (end func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.reports[c]
	if r == nil {
		r = &report{done: o.wait(c.What, c.Remedy)}
		o.reports[c] = r
	}
	r.waiting++

	return sync.OnceFunc(func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		r.waiting--
		if r.waiting == 0 {
			delete(o.reports, c)
			r.done()
		}
	})
}

// Retry calls request until it succeeds, fails for good, or ctx ends, with the pauses of a zero [Backoff].
//
// For each error it calls cause, which returns what the request waits for, or "" if the error is final. The step shows
// the latest cause while the request is repeated. A cause should not contain details that differ between requests.
func (o *Outage) Retry(ctx context.Context, request func() error, cause func(error) string) error {
	return o.RetryFor(ctx, request, func(err error) Cause { return Cause{What: cause(err)} })
}

// RetryFor is [Outage.Retry] with remedies. The cause of a final error is the zero value.
func (o *Outage) RetryFor(ctx context.Context, request func() error, cause func(error) Cause) error {
	shown, end := Cause{}, func() {}
	defer func() { end() }()

	var pauses Backoff
	for {
		err := request()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		c := cause(err)
		if c.What == "" {
			return err
		}
		if c != shown {
			end()
			shown, end = c, o.BeginFor(c)
		}
		if err := pauses.Pause(ctx); err != nil {
			return err
		}
	}
}
