//go:build linux

package nats

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/broker"
)

func (f *fixture) out() Subject { return f.server.Subject(f.name + ".out") }

func (f *fixture) bodies() (all []int) {
	for _, m := range f.stored() {
		n, err := strconv.Atoi(string(m.Data))
		must(f.t, err)
		all = append(all, n)
	}
	return all
}

func (b *bench) write(values []int, to Subject, opts ...queue.WriteOption) *bench {
	return b.start(func(g *dataflow.Graph) {
		queue.WriteJSON(dataflowtest.FromSlice(g, "in", values, dataflow.ReadParallelism[int](1)), "out", to, opts...)
	})
}

func TestSink(t *testing.T) {
	address := broker.Shared(t, broker.NATS)
	dataflowtest.TestSink(t, func(t *testing.T) dataflowtest.Output[int] {
		f := fixtureAt(t, address).plain()
		return dataflowtest.Output[int]{
			Sink: func() dataflow.Sink[int] {
				return dataflowtest.SinkOf(t, func(s dataflow.Stream[int]) { queue.WriteJSON(s, "out", f.out()) })
			},
			Visible: func() ([]int, error) { return f.bodies(), nil },
		}
	}, func(i int) int { return i })
}

func TestRepeatsAreDroppedWithinTheWindow(t *testing.T) {
	f := shared(t).plain()
	window, err := f.out().DuplicateWindow(t.Context())
	if err != nil || window != 2*time.Minute {
		t.Fatalf("the default window is %v, %v", window, err)
	}
	publish := func(id string) uint64 {
		p, err := f.out().Connect(t.Context(), operator.Site{})
		must(t, err)
		defer p.Close()
		must(t, p.Publish(t.Context(), []queue.Outgoing{{ID: id, Header: map[string]string{"Nats-Msg-Id": "copied"}}}))
		return f.state().Msgs
	}
	f.create(jetstream.StreamConfig{Duplicates: time.Hour})
	if got := []uint64{publish("a"), publish("b"), publish("a")}; !slices.Equal(got, []uint64{1, 2, 2}) {
		t.Errorf("the stream has had %v messages", got)
	}

	f.name += "S"
	f.create(jetstream.StreamConfig{Duplicates: 100 * time.Millisecond})
	until(t, func() (bool, any) { return publish("a") > 1, nil })
}

func TestRefusals(t *testing.T) {
	f := shared(t).create(jetstream.StreamConfig{MaxMsgSize: 1000})
	cases := []struct {
		m    queue.Outgoing
		want string
	}{
		{queue.Outgoing{Body: []byte("1")}, ""},
		{queue.Outgoing{Body: make([]byte, 2000)}, "exceeds maximum"},
		{queue.Outgoing{Body: make([]byte, 1<<20)}, "max_payload"},
		{queue.Outgoing{Topic: f.name + ".a b"}, "is no subject"},
		{queue.Outgoing{Topic: f.name + "..b"}, "is no subject"},
		{queue.Outgoing{Topic: f.name + ".*"}, "wildcard"},
		{queue.Outgoing{Topic: f.name + "." + strings.Repeat("a", 5000)}, "want at most"},
		{queue.Outgoing{Topic: "nowhere." + f.name}, "no stream stores"},
		{queue.Outgoing{Header: map[string]string{"a b": ""}}, "name of a header"},
		{queue.Outgoing{Header: map[string]string{"a": "b\r\nc"}}, "line break"},
		{queue.Outgoing{Header: map[string]string{"Nats-Expected-Stream": "other"}}, "does not match"},
		{queue.Outgoing{Topic: f.name + "." + strings.Repeat("a", 500), Body: []byte("2")}, ""},
	}
	var messages []queue.Outgoing
	for i, c := range cases {
		c.m.ID = strconv.Itoa(i)
		messages = append(messages, c.m)
	}
	p, err := f.out().Connect(t.Context(), operator.Site{})
	must(t, err)
	defer p.Close()
	must(t, p.Publish(t.Context(), messages))
	for i, c := range cases {
		if c.want == "" {
			must(t, messages[i].Refusal)
		}
		wantText(t, messages[i].Refusal, c.want)
	}
	wantText(t, f.bodies(), "[1 2]")
}

func TestRoute(t *testing.T) {
	f := shared(t).plain()
	other := *f
	other.name += "O"
	other.create(jetstream.StreamConfig{Duplicates: time.Minute})
	b := newBench(t).write(span(1, 4), f.server.Subject(f.name+".*"), queue.Route(func(n int) string {
		return fmt.Sprint([]string{f.name, other.name}[n%2], ".", n)
	}))
	must(t, b.end())
	wantText(t, fmt.Sprint(f.bodies(), other.bodies()), "[2 4] [1 3]")
	wantText(t, b.logged(), "drops repeats only within 1m")
}

func TestNoStream(t *testing.T) {
	f := shared(t)
	wantText(t, newBench(t).write(span(1, 3), f.out()).end(), "no stream stores", f.name+".out", "create one")
	f.create(jetstream.StreamConfig{NoAck: true})
	wantText(t, newBench(t).write(span(1, 3), f.out()).end(), "no_ack")
}

// The stream stays full for longer than it remembers IDs.
func TestFullStream(t *testing.T) {
	config := jetstream.StreamConfig{MaxMsgs: 5, Discard: jetstream.DiscardNew, Duplicates: 100 * time.Millisecond}
	f := shared(t).create(config)
	b := newBench(t).write(span(1, 20), f.out())
	b.wantWait("takes no more messages")
	first := f.stored()[0].Header.Get(jetstream.MsgIDHeader) // a repeat of it succeeds until it is forgotten
	until(t, func() (bool, any) {
		_, err := f.js.Publish(t.Context(), f.name+".out", nil, jetstream.WithMsgID(first))
		return err != nil, nil
	})
	config.MaxMsgs = 100
	f.create(config)
	must(t, b.end())
	if got := f.bodies(); !slices.Equal(got, span(1, 20)) {
		t.Errorf("got %v", got)
	}
}
