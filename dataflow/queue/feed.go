package queue

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A feed keeps a consumer connected, and fills its inbox. It runs apart from Read, so that leases are extended and the
// client is drained while the flow is slow.
type feed struct {
	queue     Queue
	site      operator.Site
	maxWindow int
	maxBytes  int
	monitor   monitor
	early     chan Consumer // see [source.subscribeEarly]

	cancel  context.CancelFunc
	stopped chan struct{}
	changed chan struct{} // wakes Read

	// decoding is held during take. A new inbox begins at taken, which must not lag behind the reader.
	decoding sync.Mutex

	mu        sync.Mutex
	session   *session // nil between consumers
	latest    *inbox   // of the latest consumer
	taken     uint64
	lastTime  time.Time // of the latest taken delivery
	isPolling bool
	commits   commits
	err       error // that has ended the feed
}

// cheapPatience is how long a message waits for its acknowledgement if the flow commits between checkpoints anyway.
const cheapPatience = time.Second

// startFeed starts a feed that receives until reading ends, and acknowledges until stop is called.
func startFeed(reading context.Context, s *source, request Subscription, taken uint64) *feed {
	ctx, cancel := context.WithCancel(context.WithoutCancel(reading))
	f := &feed{
		queue: s.queue, site: s.site, maxWindow: s.window, maxBytes: s.bufferBytes(), taken: taken,
		early: s.early, monitor: monitor{queue: s.queue, site: s.site}, commits: commits{durable: taken, written: taken},
		cancel: cancel, stopped: make(chan struct{}), changed: make(chan struct{}, 1),
	}
	f.defineGauges()
	turn := s.turn
	go func() {
		defer close(f.stopped)
		// The reader before a move may still hold messages, which a new consumer would overtake.
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-reading.Done():
			return
		case <-ctx.Done():
			return
		}
		err := operator.Call(func() error { return f.run(ctx, reading, request) })
		f.update(func() { f.err = err })
	}()
	return f
}

func (f *feed) stop() {
	f.cancel()
	<-f.stopped
	if f.latest == nil {
		return
	}
	lost := 0
	for i := range f.latest.queued {
		if f.latest.queued[i].IsUnrepeatable {
			lost++
		}
	}
	if lost > 0 {
		f.site.Log.Warn("stops with unread messages that the broker will not deliver again", "messages", lost)
	}
}

// update calls change with the lock, and wakes Read.
func (f *feed) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	signal(f.changed)
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// run subscribes again and again. It does not after reading has ended, because that could displace the next reader.
func (f *feed) run(lifetime, reading context.Context, request Subscription) error {
	reading, cancel := context.WithCancel(reading)
	defer cancel()
	defer context.AfterFunc(lifetime, cancel)()

	defer f.monitor.close()
	var pauses remote.Backoff
	for reading.Err() == nil {
		consumer, err := f.subscribe(reading, request)
		switch {
		case err == nil:
		case reading.Err() != nil:
			return reading.Err()
		case services.IsFinal(err):
			return fmt.Errorf("subscribe to %v: %w", f.queue, err)
		default:
			f.monitor.fail(services.CauseOf(f.queue, err))
			_ = pauses.Pause(reading) // the loop looks at the context
			continue
		}
		request.IsResumed = true

		b, err := f.consume(lifetime, reading, consumer, request.Window)
		if b.nextWindow > 0 { // also after a failure, which the size of the window may have caused
			request.Window = b.nextWindow
			f.site.Log.Info("changes the window to suit the size of messages", "window", request.Window)
		}
		switch {
		case reading.Err() != nil, errors.Is(err, errRetired):
		case services.IsFinal(err):
			return fmt.Errorf("read %v: %w", f.queue, err)
		default:
			f.site.Count("reconnects", 1)
			f.site.Log.Warn("lost the subscription; the broker repeats unacknowledged messages", "err", err)
			if time.Since(b.openedAt) >= steadyAfter {
				pauses.Reset()
			}
			f.monitor.lose()
			f.monitor.fail(services.CauseOf(f.queue, err))
			_ = pauses.Pause(reading) // the loop looks at the context
		}
	}
	return reading.Err()
}

func (f *feed) subscribe(ctx context.Context, request Subscription) (Consumer, error) {
	select {
	case c := <-f.early:
		return c, nil
	default:
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return f.queue.Subscribe(ctx, request)
}

// consume runs a session with a consumer, and returns why it has ended.
func (f *feed) consume(lifetime, reading context.Context, c Consumer, window int) (*inbox, error) {
	var patience time.Duration
	if f.site.CommitGap > 0 {
		patience = cheapPatience
	}
	s := newSession(lifetime, f, c)
	_, isPushed := c.(Widener)
	r := newRamp(s.terms.MaxDeliveries, isPushed)
	f.decoding.Lock()
	f.update(func() {
		s.inbox = newInbox(f.taken, window, f.maxWindow, f.maxBytes, s.terms, r, patience, time.Now())
		if f.latest != nil {
			s.inbox.inherit(f.latest)
		}
		f.session, f.latest = s, s.inbox
	})
	f.decoding.Unlock()
	defer f.update(func() { f.session = nil })
	return s.inbox, s.run(reading)
}

// news has the results of take that a reader reports to the engine.
type news struct {
	taken       int
	isConnected bool
	isUrgent    bool
	isHeld      bool
	end         time.Time // see [inbox.takeEnd]
	due         time.Time // of the next request for a commit, or zero
}

// take passes the queued deliveries to decode, and whether all earlier ones are settled: acknowledged, and with their
// results in the sinks. Decode returns how many of them the flow has taken, and whether the next one waits for that.
func (f *feed) take(
	isPolling bool, decode func(queued []Delivery, isSettled bool) (n int, isBlocked bool, err error),
) (news, error) {
	f.decoding.Lock()
	defer f.decoding.Unlock()

	f.mu.Lock()
	f.isPolling = isPolling
	s, err := f.session, f.err
	var queued []Delivery
	var isSettled, isBlocked bool
	if s != nil {
		queued, isSettled = s.inbox.queued, s.inbox.acked == f.taken && f.commits.written >= f.taken
		isSettled = isSettled || s.inbox.isBlocked && time.Since(s.inbox.blockedAt) >= settleTime
		isBlocked = s.inbox.isBlocked && !isSettled
	}
	f.mu.Unlock()
	if s == nil {
		return news{isHeld: true}, err // an outage is no quiet input
	}

	n := 0
	if !isBlocked {
		if n, isBlocked, err = decode(queued, isSettled); err != nil {
			return news{}, err
		}
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	b, now := s.inbox, time.Now()
	if n > 0 {
		f.taken, f.lastTime = f.taken+uint64(n), queued[n-1].Time
	}
	wasPaused := b.isPaused()
	b.take(n, now)
	b.block(isBlocked, now)
	if wasPaused || b.wider(false) > 0 {
		signal(s.hasRoom)
	}
	isUrgent, due := b.urge(now)
	if isBlocked {
		isUrgent, due = isUrgent || b.acked == f.taken && f.commits.urge(f.taken), b.blockedAt.Add(settleTime)
	}
	isHeld := b.isHeld() || isBlocked || n == 0 && b.isFull() // the wait for a commit is no quiet input either
	return news{taken: n, isConnected: true, isUrgent: isUrgent, isHeld: isHeld, end: b.takeEnd(), due: due}, nil
}

// await waits for a change, or for a time unless that is zero.
func (f *feed) await(ctx context.Context, due time.Time) error {
	var timeout <-chan time.Time
	if !due.IsZero() {
		timeout = time.After(time.Until(due))
	}
	select {
	case <-f.changed:
	case <-timeout:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// acknowledge acknowledges the deliveries up to a position. The broker repeats an earlier consumer's anyway.
func (f *feed) acknowledge(ctx context.Context, taken uint64) error {
	f.mu.Lock()
	s := f.session
	f.commits.add(taken)
	if s != nil && s.inbox.isBlocked {
		signal(f.changed)
	}
	f.mu.Unlock()
	if s == nil {
		return nil
	}
	return s.acknowledge(ctx, taken)
}

func (f *feed) defineGauges() {
	define := func(name string, value func(*inbox) float64) {
		f.site.Gauge(name, func() float64 {
			f.mu.Lock()
			defer f.mu.Unlock()
			if f.session == nil {
				return 0
			}
			return value(f.session.inbox)
		})
	}
	define("unacknowledged", func(b *inbox) float64 { return float64(len(b.receipts)) })
	define("lag", func(b *inbox) float64 { return float64(max(0, b.backlog) + int64(len(b.queued)+b.discarded)) })
	define("lag_seconds", func(b *inbox) float64 {
		var oldest time.Time
		if len(b.queued) > 0 {
			oldest = b.queued[0].Time
		} else if b.backlog > 0 && b.room() == 0 {
			oldest = f.lastTime
		}
		if oldest.IsZero() {
			return 0
		}
		return max(0, time.Since(oldest).Seconds())
	})
}
