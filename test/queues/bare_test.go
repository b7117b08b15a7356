//go:build linux

package queues

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A message is what a bare client publishes or consumes.
type message struct {
	ID     string
	Header map[string]string
	Body   []byte
}

// A client is the bare client of a broker. A name is that of a stream, a queue or a topic. A client does not reconnect.
type client interface {
	// declare makes a place that keeps messages for consume, or for a flow.
	declare(ctx context.Context, name string, isForFlow bool) error
	// publish sends messages in order, and waits until the broker has them.
	publish(ctx context.Context, name string, messages []message) error
	// consume passes messages to a function, and acknowledges them, until that returns false.
	consume(ctx context.Context, name string, each func(message) (more bool)) error
	// remove deletes what declare has made.
	remove(ctx context.Context, name string) error
	close()
}

// A counter is a client whose broker tells how many messages a stopped flow has not acknowledged.
type counter interface {
	unacknowledged(ctx context.Context, name string) (int, error)
}

// A place has the input and the output of one flow.
type place struct{ Connector, Address, In, Out string }

// An oracle is the other side of a flow.
type oracle struct {
	place
	*connector
	t      testing.TB
	client client
	resent int // messages that the broker may have got twice
}

// newOracle declares a place with new names, for the time of the test.
func newOracle(t testing.TB, c *connector, address string) *oracle {
	t.Helper()
	name := "suite-" + strings.ToLower(rand.Text()[:10])
	o := &oracle{place: place{c.name, address, name + "-in", name + "-out"}, connector: c, t: t}
	o.connect()
	o.do(func(ctx context.Context) error { return o.client.declare(ctx, o.In, true) })
	o.do(func(ctx context.Context) error { return o.client.declare(ctx, o.Out, false) })
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		for _, name := range []string{o.In, o.Out} {
			if err := o.client.remove(ctx, name); err != nil {
				t.Logf("remove %s: %v", name, err)
			}
		}
		o.client.close()
	})
	return o
}

func (o *oracle) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatalf("bare client: %v", err)
	}
}

// do makes a call of the client. A cluster may be electing a leader at any time, and may then drop a request, so the
// call is repeated there on new connections.
func (o *oracle) do(call func(context.Context) error) {
	o.t.Helper()
	if o.startNodes == nil {
		o.must(call(o.t.Context()))
		return
	}
	o.persist("an answer to the bare client", func(ctx context.Context) error {
		err := call(ctx)
		if err != nil {
			o.connect()
		}
		return err
	})
}

// persist repeats a call until it succeeds. Its time limit doubles whenever it was too short.
func (o *oracle) persist(goal string, call func(context.Context) error) {
	o.t.Helper()
	limit := 2 * time.Second
	until(o.t, nil, goal, func() (bool, any) {
		ctx, cancel := context.WithTimeout(o.t.Context(), limit)
		defer cancel()
		err := call(ctx)
		if err != nil && ctx.Err() != nil {
			if limit *= 2; limit > 5*time.Minute {
				o.t.Fatalf("wait for %s: %v", goal, err)
			}
		}
		return err == nil, err
	})
}

// connect replaces the client. It waits for a server that listens and is not ready yet.
func (o *oracle) connect() {
	o.t.Helper()
	if o.client != nil {
		o.client.close()
	}
	o.persist("the server", func(ctx context.Context) error {
		c, err := o.dial(ctx, o.Address)
		if err == nil {
			o.client = c
		}
		return err
	})
}

// shortenLease is for tests in which messages come again, if the broker lets them choose when.
func (o *oracle) shortenLease() {
	o.t.Helper()
	if _, ok := o.client.(natsQueueClient); ok {
		o.do(func(ctx context.Context) error { return o.client.(natsQueueClient).setLease(ctx, o.In, o.lease) })
	}
}

// send publishes messages to the input.
func (o *oracle) send(messages ...message) {
	o.t.Helper()
	o.sendTo(o.In, messages)
}

func (o *oracle) sendTo(name string, messages []message) {
	o.t.Helper()
	o.do(func(ctx context.Context) error {
		err := o.client.publish(ctx, name, messages)
		if err != nil {
			o.resent += len(messages)
		}
		return err
	})
}

// fill publishes the events from one number up to another, each with a padding of some bytes.
func (o *oracle) fill(name string, from, to int64, padding int) {
	o.t.Helper()
	for chunk := int64(min(1000, 1+(4<<20)/(1+padding))); from < to; from += chunk {
		o.sendTo(name, events(from, min(from+chunk, to), padding))
	}
}

// output returns all messages that a stopped flow has published.
func (o *oracle) output() (all []message) {
	o.t.Helper()
	const end = `"end"`
	o.sendTo(o.Out, []message{{ID: "end", Body: []byte(end)}})
	o.must(o.client.consume(o.t.Context(), o.Out, func(m message) bool {
		all = append(all, m)
		return string(m.Body) != end
	}))
	return slices.Clip(all[:len(all)-1])
}

// An event is the body of a numbered message.
type event struct {
	N       int64
	Padding string `json:",omitempty"`
}

func events(from, to int64, padding int) (messages []message) {
	text := strings.Repeat("x", padding)
	for n := from; n < to; n++ {
		body, _ := json.Marshal(event{n, text}) // it cannot fail
		messages = append(messages, message{ID: idOf(n), Body: body})
	}
	return messages
}

func idOf(n int64) string { return "event-" + strconv.FormatInt(n, 10) }
