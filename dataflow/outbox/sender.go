package outbox

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// spareLanes is the number of lanes that may fail without holding back any other.
	spareLanes = 64
	// stallTime is how long a lane that fails keeps its slot. A service that is overloaded should not get more
	// requests.
	stallTime = time.Second
	// savePeriod is the time between two saves of the position. A kill repeats the messages of that time.
	savePeriod = time.Second
	// fencePeriod is how long a process may send without asking whether it has been replaced.
	fencePeriod = time.Second

	// A stop goes on sending for stopTime. Then it waits for the requests under way until they are answerTime old.
	stopTime, answerTime = 400 * time.Millisecond, time.Second
)

// A sender has the fields of a queue for its goroutines: one that opens lanes, one for each open lane, and one that
// saves the position.
type sender struct {
	sending       context.Context // of requests
	fail          context.CancelCauseFunc
	admitting     context.Context // ends when no further request may begin
	stopAdmitting context.CancelFunc
	lanesEnded    chan struct{}
	halt          func() // ends all requests, and saves the position

	slots    chan struct{} // has an element for each lane that sends
	checking chan struct{} // has an element while the fence is checked
	emptied  chan struct{}

	saving sync.Mutex
	saved  position

	// The lock of the queue guards these.
	stalls       map[*message]stall
	lastRequest  time.Time
	fenceChecked time.Time
}

// A stall says why a message has failed last, and when it has failed first.
type stall struct {
	cause string
	since time.Time
}

func (q *queue) startSender(ctx context.Context) {
	q.sending, q.fail = context.WithCancelCause(ctx)
	q.admitting, q.stopAdmitting = context.WithCancel(q.sending)
	q.slots, q.stalls = make(chan struct{}, max(1, q.options.Concurrency)), map[*message]stall{}
	q.lanesEnded, q.checking, q.emptied = make(chan struct{}), make(chan struct{}, 1), make(chan struct{}, 1)

	ended := make(chan struct{})
	q.halt = func() {
		q.fail(nil)
		<-ended
	}
	go q.openLanes()
	go func() {
		defer close(ended)
		q.saveUntilEnd()
	}()
}

func (q *queue) saveUntilEnd() {
	ticker := time.NewTicker(savePeriod)
	defer ticker.Stop()
	for q.sending.Err() == nil {
		select {
		case <-ticker.C:
		case <-q.emptied:
		case <-q.sending.Done():
		}
		q.update(q.report) // it also wakes the calls that wait for a sender that has ended
		if err := q.savePosition(); err != nil {
			q.fail(err)
		}
	}
	q.update(q.report)
	q.awaitLanes(answerTime) // a function of the user may ignore its context
	_ = q.savePosition()     // otherwise the next attempt repeats more
}

func (q *queue) awaitLanes(timeout time.Duration) {
	select {
	case <-q.lanesEnded:
	case <-time.After(timeout):
	}
}

func (q *queue) openLanes() {
	var lanes sync.WaitGroup
	defer close(q.lanesEnded)
	defer lanes.Wait()
	idle := make(chan *turn) // goroutines are reused, because a new one must grow its stack
	defer close(idle)
	for {
		t := &turn{queue: q}
		q.mu.Lock()
		err := q.await(q.admitting, func() bool {
			t.head = q.backlog.claim(cap(q.slots) + spareLanes)
			return t.head != nil
		})
		q.mu.Unlock()
		if err != nil || t.takeSlot() != nil {
			return
		}
		select {
		case idle <- t:
		default:
			lanes.Go(func() {
				t.run()
				for t := range idle {
					t.run()
				}
			})
		}
	}
}

// A turn sends the messages of one open lane. It implements [Turn].
type turn struct {
	queue   *queue
	head    *message
	hasSlot bool
}

func (t *turn) run() {
	q := t.queue
	defer t.releaseSlot()
	for t.head != nil && q.admitting.Err() == nil {
		m := t.head
		err := operator.Call(func() error {
			return q.to.Deliver(q.sending, Message{m.lane, m.data, m.origin.ID, m.origin.Header}, t)
		})
		if err != nil {
			if q.admitting.Err() == nil || !errors.Is(err, context.Canceled) {
				q.fail(sendError{err})
			}
			return
		}
		q.update(func() {
			delete(q.stalls, m)
			t.head = q.remove(m)
			if q.backlog.count == 0 && len(q.emptied) == 0 {
				q.emptied <- struct{}{}
			}
		})
	}
}

// A sendError is an error of Deliver. The type tells it from the end of the attempt, even if it is [context.Canceled].
type sendError struct{ error }

func (e sendError) Unwrap() error { return e.error }

func (t *turn) takeSlot() error {
	q := t.queue
	if !t.hasSlot {
		select {
		case q.slots <- struct{}{}:
			t.hasSlot = true
		case <-q.admitting.Done():
		}
	}
	return q.admitting.Err()
}

func (t *turn) releaseSlot() {
	if t.hasSlot {
		<-t.queue.slots
		t.hasSlot = false
	}
}

func (t *turn) Context() context.Context { return t.queue.admitting }

func (t *turn) Begin() error {
	q := t.queue
	q.checkFence()
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.admitting.Err(); err != nil {
		return err
	}
	q.lastRequest = time.Now()
	return nil
}

func (t *turn) Pause(cause string, d time.Duration) error {
	q, since := t.queue, time.Now()
	q.update(func() {
		if s, ok := q.stalls[t.head]; ok {
			since = s.since
		}
		q.stalls[t.head] = stall{cause, since}
		q.report()
	})
	if time.Since(since)+d >= stallTime {
		t.releaseSlot()
	}
	select {
	case <-time.After(d):
	case <-q.admitting.Done():
	}
	return t.takeSlot()
}

// checkFence ends the sender if another process has taken the flow over. Without input, no commit would notice that.
// Safety does not depend on it: both processes send the same messages in the same order.
func (q *queue) checkFence() {
	if !q.site.Spill.HasBucket() {
		return
	}
	q.checking <- struct{}{}
	defer func() { <-q.checking }()
	q.mu.Lock()
	isDue := time.Since(q.fenceChecked) >= fencePeriod
	q.mu.Unlock()
	if !isDue {
		return
	}
	ctx, cancel := context.WithTimeout(q.admitting, fencePeriod)
	defer cancel()
	if err := q.site.Spill.CheckFence(ctx); err != nil {
		q.fail(err)
	}
	q.update(func() { q.fenceChecked = time.Now() })
}

// failure returns the error that has ended the sender, or nil.
func (q *queue) failure() error {
	if err := context.Cause(q.sending); err != context.Canceled {
		return err
	}
	return nil
}

// watch implements [operator.Backlogger.WatchBacklog].
func (q *queue) watch(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-q.sending.Done():
	}
	q.halt()
	return q.failure()
}

// drain waits until all messages are sent, and records that durably, because their objects may then be deleted.
func (q *queue) drain(ctx context.Context) error {
	q.mu.Lock()
	q.holdUp(holdsUpEnd)
	err := q.await(ctx, func() bool { return q.backlog.count == 0 })
	checkpoint := q.checkpoint
	q.mu.Unlock()
	if err != nil {
		return err
	}
	q.saving.Lock()
	defer q.saving.Unlock()
	return q.spill.setLastSent(q.site.State, checkpoint)
}

// stop ends the sender. A service that keeps up gets all messages first, and a slow one may answer those under way.
func (q *queue) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stopTime)
	defer cancel()
	q.mu.Lock()
	b := &q.backlog
	_ = q.await(ctx, func() bool { // unsent messages stay in the backlog
		return len(q.stalls) >= cap(q.slots) || len(q.stalls) == len(b.lanes) && len(b.waiting) == 0
	})
	q.stopAdmitting()
	deadline := q.lastRequest.Add(answerTime)
	q.mu.Unlock()

	q.awaitLanes(time.Until(deadline))
	q.halt()
	q.update(func() {
		if b.count > 0 {
			q.site.Log.Warn("unsent messages stay in the outbox for the next run", "messages", b.count)
		}
	})
	return q.failure()
}
