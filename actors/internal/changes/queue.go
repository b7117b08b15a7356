// Package changes puts the changes of one job in order.
//
// A job has one [Queue]. Everything that changes its tasks, its hosts or its leader passes it, and runs alone:
//
//	err := queue.Do(ctx, changes.Request{Kind: changes.Rescale, Parallelism: 4}, func() error { … })
//
// # The order
//
//   - A change under way is never interrupted.
//   - Changes of [Hosts] go before all that wait, because a node that drains has a deadline. The others go in the order
//     in which they have come.
//   - Of the waiting changes of parallelism only the latest target counts. It takes the place of the earlier ones,
//     which fail with [ErrSuperseded]. Requests for the same target stay, so a client may repeat its request.
//   - A user's target outranks the tuner's, whichever has come first.
//
// The package belongs to the engine: programs do not import it.
package changes

import (
	"context"
	"sync"
)

// A Queue runs the changes of a job one at a time. Its zero value is empty. Any goroutine may use it.
type Queue struct {
	mu      sync.Mutex // never held during a change or a wait
	order   order
	replies map[*Request]chan error // of the requests that have no verdict yet
}

// Do waits until a request is next, calls change, and returns its error. It does not call change if the request is
// superseded or ctx ends before. Change runs on the caller's goroutine, and must not call Do.
func (q *Queue) Do(ctx context.Context, r Request, change func() error) error {
	reply := q.add(&r)
	defer q.remove(&r)
	select {
	case err := <-reply:
		if err != nil {
			return err
		}
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return change()
}

// IsBusy reports whether a change is under way.
func (q *Queue) IsBusy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.order.current != nil
}

func (q *Queue) add(r *Request) <-chan error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.replies == nil {
		q.replies = map[*Request]chan error{}
	}
	reply := make(chan error, 1)
	q.replies[r] = reply
	q.deliver(q.order.add(r))
	return reply
}

func (q *Queue) remove(r *Request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.replies, r)
	q.deliver(q.order.remove(r))
}

func (q *Queue) deliver(verdicts []verdict) {
	for _, v := range verdicts {
		q.replies[v.request] <- v.err
		delete(q.replies, v.request)
	}
}
