package queue_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
)

// A broker is a queue and a target in memory. Without a lease it takes messages back when their consumer closes, as
// RabbitMQ does. With one it does so only when that expires, as SQS does.
type broker struct {
	lease       time.Duration
	openTime    time.Duration
	closeTime   time.Duration
	limit       int  // of unacknowledged messages, of which it does not tell
	hidesOrder  bool // it does not tell of the leases of earlier consumers
	hidesLength bool
	confirms    bool // Publish tells which messages it has stored before an error

	maxDeliveries int  // after which it drops a message, or 0
	pushes        bool // it fills the window of a consumer at once, and that is a Widener
	sendsOnce     bool // it forgets each message that it has delivered

	mu             sync.Mutex
	messages       []*stored // not acknowledged
	published      []queue.Outgoing
	refusal        error // of all calls
	dropsAcks      bool
	isMute         bool          // it delivers nothing
	hangsUpAfter   time.Duration // a consumer fails at this age, unless that is 0
	dropped        []string      // the IDs of messages that have used up their deliveries
	failAfter      int           // Publish fails once it has stored so many messages, unless that is 0
	subscriptions  []queue.Subscription
	released       []string
	extensions     int
	open, mostOpen int // consumers and publishers
}

type stored struct {
	queue.Delivery
	holder  *consumer
	expires time.Time
}

var errAway = errors.New("connection refused")

// with calls f with the lock.
func (b *broker) with(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

func (b *broker) add(id string, body any) {
	b.with(func() {
		d := queue.Delivery{ID: id, Topic: "in", Time: time.Now(), Body: fmt.Append(nil, body)}
		b.messages = append(b.messages, &stored{Delivery: d})
	})
}

// addNumbers adds messages with the numbers in a range as their IDs and bodies.
func (b *broker) addNumbers(from, to int) {
	for i := from; i < to; i++ {
		b.add(fmt.Sprint(i), i)
	}
}

func (b *broker) unacknowledged() (n int) {
	b.with(func() { n = len(b.messages) })
	return n
}

func (b *broker) refuse(err error) { b.with(func() { b.refusal = err }) }

func (b *broker) String() string { return "the test queue" }

func (b *broker) Probe(context.Context, operator.Site) (err error) {
	b.with(func() { err = b.refusal })
	return err
}

func (b *broker) Reserved(name string) string { return "the session " + name }

func (b *broker) Release(_ context.Context, name string) error {
	b.with(func() { b.released = append(b.released, name) })
	return nil
}

func (b *broker) Subscribe(_ context.Context, s queue.Subscription) (queue.Consumer, error) {
	time.Sleep(b.openTime)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refusal != nil {
		return nil, b.refusal
	}
	b.subscriptions, b.open = append(b.subscriptions, s), b.open+1
	b.mostOpen = max(b.mostOpen, b.open)
	c := &consumer{broker: b, window: min(s.Window, cmp.Or(b.limit, s.Window)), openedAt: time.Now()}
	c.terms = queue.Terms{
		Lease: b.lease, MaxDeliveries: b.maxDeliveries, CanPause: b.sendsOnce, WindowSetting: "max_inflight",
	}
	if !b.hidesOrder && slices.ContainsFunc(b.messages, b.isLeased) {
		c.terms.Disorder = b.lease
	}
	if b.pushes {
		c.window = 1
		return pushedConsumer{c}, nil
	}
	return c, nil
}

func (b *broker) isLeased(m *stored) bool {
	return m.holder != nil && (b.lease == 0 || time.Now().Before(m.expires))
}

type consumer struct {
	*broker
	window   int
	terms    queue.Terms
	openedAt time.Time
	pushed   []queue.Delivery // that Receive has not returned
}

type pushedConsumer struct{ *consumer }

func (c pushedConsumer) Widen(_ context.Context, window int) error {
	c.with(func() {
		if c.held() != c.window || len(c.pushed) > 0 || window <= c.window {
			panic("Widen is called while the window is not full, or does not raise it")
		}
		c.window = window
		c.push(window)
	})
	return nil
}

func (c *consumer) Terms() queue.Terms { return c.terms }

func (c *consumer) Receive(ctx context.Context, limit int) ([]queue.Delivery, error) {
	for {
		if all, err := c.lend(limit); len(all) > 0 || err != nil {
			return all, err
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (c *consumer) lend(limit int) (all []queue.Delivery, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusal != nil {
		return nil, c.refusal
	}
	if c.hangsUpAfter > 0 && time.Since(c.openedAt) >= c.hangsUpAfter {
		return nil, errAway
	}
	if c.pushes {
		c.push(c.window)
	} else {
		c.push(limit)
	}
	n := min(limit, len(c.pushed))
	all, c.pushed = slices.Clone(c.pushed[:n]), c.pushed[n:]
	return all, nil
}

func (c *consumer) held() (n int) {
	for _, m := range c.messages {
		if m.holder == c && c.isLeased(m) {
			n++
		}
	}
	return n
}

// push delivers up to limit messages within the window.
func (c *consumer) push(limit int) {
	room := min(limit, c.window-c.held())
	c.messages = slices.DeleteFunc(c.messages, func(m *stored) bool {
		if room <= 0 || c.isMute || c.isLeased(m) {
			return false
		}
		if c.maxDeliveries > 0 && m.Returns == c.maxDeliveries {
			c.dropped = append(c.dropped, m.ID)
			return true
		}
		m.Receipt, m.holder, m.expires, m.IsUnrepeatable = m, c, time.Now().Add(c.lease), c.sendsOnce
		c.pushed, room = append(c.pushed, m.Delivery), room-1
		m.Redelivered, m.Returns = true, m.Returns+1
		return c.sendsOnce
	})
}

func (c *consumer) Acknowledge(_ context.Context, receipts []any) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusal != nil || c.dropsAcks {
		return c.refusal
	}
	isAcked := map[any]bool{}
	for _, r := range receipts {
		if r.(*stored).holder != c {
			panic("a receipt of another consumer")
		}
		isAcked[r] = true
	}
	c.messages = slices.DeleteFunc(c.messages, func(m *stored) bool { return isAcked[m] })
	if c.pushes {
		c.push(c.window)
	}
	return nil
}

func (c *consumer) Extend(_ context.Context, receipts []any) error {
	c.with(func() {
		c.extensions++
		for _, r := range receipts {
			r.(*stored).expires = time.Now().Add(c.lease)
		}
	})
	return nil
}

func (c *consumer) Backlog(context.Context) (n int64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hidesLength {
		return queue.UnknownBacklog, c.refusal
	}
	for _, m := range c.messages {
		if !c.isLeased(m) {
			n++
		}
	}
	return n, c.refusal
}

func (c *consumer) Close() error {
	time.Sleep(c.closeTime)
	c.with(func() {
		c.open--
		if c.maxDeliveries > 0 && c.lease == 0 { // as in a quorum queue, they go behind those that have been returned before
			rank := func(m *stored) int {
				switch {
				case m.holder == c:
					return 1
				case m.Redelivered:
					return 0
				}
				return 2
			}
			slices.SortStableFunc(c.messages, func(a, b *stored) int { return rank(a) - rank(b) })
		}
		for _, m := range c.messages {
			if m.holder == c && c.lease == 0 {
				m.holder = nil
			}
		}
	})
	return nil
}

func (b *broker) Connect(context.Context, operator.Site) (queue.Publisher, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.refusal != nil {
		return nil, b.refusal
	}
	b.open++
	return publisher{b}, nil
}

type publisher struct{ *broker }

// maxBody is the most bytes of a message that a broker takes from a publisher.
const maxBody = 100

func (p publisher) Publish(_ context.Context, messages []queue.Outgoing) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, m := range messages {
		if p.failAfter > 0 && len(p.published) == p.failAfter {
			p.failAfter, p.refusal = 0, errAway
		}
		switch {
		case p.refusal != nil:
			return p.refusal
		case len(m.Body) > maxBody:
			messages[i].Refusal = errors.New("the message is too large")
		default:
			m.Body, m.Header = slices.Clone(m.Body), maps.Clone(m.Header)
			p.published, messages[i].IsConfirmed = append(p.published, m), p.confirms
		}
	}
	return nil
}

func (p publisher) Close() error {
	p.with(func() { p.open-- })
	return nil
}

// sent returns the messages that publishers have stored.
func (b *broker) sent() (all []queue.Outgoing) {
	b.with(func() { all = slices.Clone(b.published) })
	return all
}

// A deduplicatingBroker says that it drops repeats within a minute.
type deduplicatingBroker struct{ *broker }

func (deduplicatingBroker) DuplicateWindow(context.Context) (time.Duration, error) {
	return time.Minute, nil
}
