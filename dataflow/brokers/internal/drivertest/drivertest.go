// Package drivertest calls a driver as package queue does, for the tests of the drivers.
package drivertest

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A Step is one source or sink. It records the reports of its driver.
type Step struct {
	Name   string // of its subscription
	Window int
	Fields []string
	// IsNarrow keeps [Consumer.Take] from widening the window of a [queue.Widener].
	IsNarrow bool

	t         testing.TB
	isResumed bool

	mu       sync.Mutex
	counts   map[string]int64
	troubles []string
}

// New returns a step with a unique name.
func New(t testing.TB) *Step {
	return &Step{Name: "test-" + rand.Text()[:15], Window: 10_000, t: t, counts: map[string]int64{}}
}

// Site returns the site for the driver.
func (s *Step) Site() operator.Site {
	return operator.Site{
		Count: func(name string, n int64) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.counts[name] += n
		},
		Report: func(t operator.Trouble) func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.troubles = append(s.troubles, t.What+"; "+t.Remedy)
			return func() {}
		},
	}
}

// WantCount fails the test unless a counter has a value.
func (s *Step) WantCount(name string, want int64) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := s.counts[name]; got != want {
		s.t.Errorf("the counter %s is %d, want %d", name, got, want)
	}
}

// Troubles returns all that were reported, with their remedies, each on a line.
func (s *Step) Troubles() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.troubles, "\n")
}

// AwaitTrouble waits for a report that contains a text.
func (s *Step) AwaitTrouble(text string) {
	s.t.Helper()
	Must(s.t, wait.Until(nil, func() (bool, any) { return strings.Contains(s.Troubles(), text), s.Troubles() }))
}

// WantNoTrouble fails the test if there was a report.
func (s *Step) WantNoTrouble() {
	s.t.Helper()
	if got := s.Troubles(); got != "" {
		s.t.Errorf("got troubles:\n%s", got)
	}
}

// context ends so late that only a call that hangs notices.
func (s *Step) context() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Minute)
	s.t.Cleanup(cancel)
	return ctx
}

// Probe probes a queue or a target.
func (s *Step) Probe(place interface {
	Probe(context.Context, operator.Site) error
}) error {
	return place.Probe(s.context(), s.Site())
}

// A Consumer is closed at the end of its test.
type Consumer struct {
	queue.Consumer
	Leave func() // closes it earlier

	step     *Step
	receipts []any
	isWide   bool
}

// TrySubscribe subscribes. After a success, later calls resume.
func (s *Step) TrySubscribe(q queue.Queue) (*Consumer, error) {
	ctx, cancel := context.WithCancel(s.context())
	defer cancel()
	c, err := q.Subscribe(ctx, queue.Subscription{
		Name: s.Name, IsResumed: s.isResumed, Window: s.Window, Fields: s.Fields, Site: s.Site(),
	})
	if err != nil {
		return nil, err
	}
	s.isResumed = true
	leave := sync.OnceFunc(func() { c.Close() })
	s.t.Cleanup(leave)
	return &Consumer{Consumer: c, Leave: leave, step: s}, nil
}

// Subscribe tries until it succeeds.
func (s *Step) Subscribe(q queue.Queue) (c *Consumer) {
	s.t.Helper()
	Must(s.t, wait.Until(nil, func() (bool, any) {
		var err error
		c, err = s.TrySubscribe(q)
		return err == nil, err
	}))
	return c
}

// Take receives n messages.
func (c *Consumer) Take(n int) (all []queue.Delivery) {
	c.step.t.Helper()
	for ctx := c.step.context(); len(all) < n; {
		deliveries, err := c.Receive(ctx, n-len(all))
		if err != nil {
			c.step.t.Fatalf("after %d of %d messages: %v", len(all), n, err)
		}
		all = append(all, deliveries...)
		if w, ok := c.Consumer.(queue.Widener); ok && len(all) > 0 && !c.isWide && !c.step.IsNarrow {
			Must(c.step.t, w.Widen(ctx, c.step.Window))
			c.isWide = true
		}
	}
	for _, d := range all {
		c.receipts = append(c.receipts, d.Receipt)
	}
	return all
}

// Want fails the test unless the next messages have some bodies.
func (c *Consumer) Want(bodies ...string) []queue.Delivery {
	c.step.t.Helper()
	all := c.Take(len(bodies))
	for i, d := range all {
		if string(d.Body) != bodies[i] {
			c.step.t.Fatalf("message %d is %.100q, want %.100q", i, d.Body, bodies[i])
		}
	}
	return all
}

// Ack acknowledges the oldest n messages.
func (c *Consumer) Ack(n int) {
	c.step.t.Helper()
	Must(c.step.t, c.Acknowledge(c.step.context(), c.receipts[:n]))
	c.receipts = c.receipts[n:]
}

// Failure receives until that fails.
func (c *Consumer) Failure() (err error) {
	for ctx := c.step.context(); err == nil; {
		_, err = c.Receive(ctx, 100)
	}
	return err
}

// Connect returns a publisher that is closed at the end of the test.
func (s *Step) Connect(to queue.Target) queue.Publisher {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.context())
	defer cancel()
	p, err := to.Connect(ctx, s.Site())
	Must(s.t, err)
	s.t.Cleanup(func() { p.Close() })
	return p
}

// Publish publishes messages, and fails the test unless just those with some indexes are refused.
func (s *Step) Publish(to queue.Target, messages []queue.Outgoing, refused ...int) {
	s.t.Helper()
	Must(s.t, s.Connect(to).Publish(s.context(), messages))
	for i, m := range messages {
		if want := slices.Contains(refused, i); want != (m.Refusal != nil) {
			s.t.Errorf("message %d has the refusal %v, want one: %t", i, m.Refusal, want)
		}
	}
}

// Time is the timestamp of all [Messages].
var Time = time.UnixMilli(1_700_000_000_123)

// Messages returns a message for each body.
func Messages(bodies ...string) []queue.Outgoing {
	messages := make([]queue.Outgoing, len(bodies))
	for i, body := range bodies {
		messages[i] = queue.Outgoing{ID: fmt.Sprint("id-", i), Time: Time, Body: []byte(body)}
	}
	return messages
}

// Numbers returns those from a number to just before another.
func Numbers(from, to int) (all []string) {
	for i := from; i < to; i++ {
		all = append(all, strconv.Itoa(i))
	}
	return all
}

// Secret returns a reference to a new file, and a function that replaces its content.
func Secret(t testing.TB, value string) (_ secret.Ref, rotate func(string)) {
	path := filepath.Join(t.TempDir(), "secret")
	rotate = func(value string) { Must(t, os.WriteFile(path, []byte(value), 0o600)) }
	rotate(value)
	return secret.Ref("@" + path), rotate
}

// Must ends the test after an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// WantError fails the test unless an error contains a text.
func WantError(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want one with %q", err, text)
	}
}

// WantDenied is [WantError] for a refused login.
func WantDenied(t testing.TB, err error, text string) {
	t.Helper()
	WantError(t, err, text)
	if err != nil && !operator.IsDenied(err) {
		t.Errorf("the error %v is not marked as denied", err)
	}
}

// WantInterrupted fails the test unless calls to a server that hangs end with their contexts.
func WantInterrupted(t testing.TB, calls ...func(context.Context) error) {
	t.Helper()
	for i, call := range calls {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(100*time.Millisecond, cancel)
		if err := call(ctx); err == nil {
			t.Errorf("call %d has succeeded", i)
		}
	}
}

// Calls returns all calls of a driver that wait for the server. The consumer must have taken a message.
func (c *Consumer) Calls(q queue.Queue, to queue.Target) []func(context.Context) error {
	s := c.step
	p := s.Connect(to)
	return []func(context.Context) error{
		func(ctx context.Context) error { return q.Probe(ctx, s.Site()) },
		func(ctx context.Context) error { return to.Probe(ctx, s.Site()) },
		func(ctx context.Context) error { _, err := c.Receive(ctx, 1); return err },
		func(ctx context.Context) error { return c.Acknowledge(ctx, c.receipts) },
		func(ctx context.Context) error { _, err := c.Backlog(ctx); return err },
		func(ctx context.Context) error { return p.Publish(ctx, Messages(strings.Repeat("x", 12<<20))) },
	}
}
