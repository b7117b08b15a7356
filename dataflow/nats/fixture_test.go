//go:build linux

package nats

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A fixture is a stream with the subjects NAME.>, and a client that sets it up.
type fixture struct {
	t      *testing.T
	server Server
	name   string
	js     jetstream.JetStream
	stream jetstream.Stream
}

// shared returns a fixture without a stream on the shared server. The test becomes parallel.
func shared(t *testing.T) *fixture {
	t.Parallel()
	return fixtureAt(t, broker.Shared(t, broker.NATS))
}

// own is like shared, with a server for this test.
func own(t *testing.T, settings ...string) (*fixture, *broker.Server) {
	t.Parallel()
	server := broker.Start(t, broker.NATS, settings...)
	return fixtureAt(t, server.Address), server
}

func fixtureAt(t *testing.T, address string, options ...nats.Option) *fixture {
	f := &fixture{t: t, server: Server{URL: []string{"nats://" + address}}, name: "T" + rand.Text()[:12]}
	f.connect(options...)
	return f
}

// connect replaces the client, as after a restart of the server.
func (f *fixture) connect(options ...nats.Option) {
	f.t.Helper()
	nc, err := nats.Connect(f.server.URL[0], append(options, nats.NoReconnect(), nats.Timeout(patience))...)
	must(f.t, err)
	f.t.Cleanup(nc.Close)
	f.js, err = jetstream.New(nc, jetstream.WithDefaultTimeout(patience))
	must(f.t, err)
	if f.stream != nil {
		f.stream, err = f.js.Stream(f.t.Context(), f.name)
		if !errors.Is(err, jetstream.ErrStreamNotFound) {
			must(f.t, err)
		}
	}
}

func (f *fixture) create(config jetstream.StreamConfig) *fixture {
	f.t.Helper()
	config.Name, config.Subjects = f.name, []string{f.name + ".>"}
	var err error
	f.stream, err = f.js.CreateOrUpdateStream(f.t.Context(), config)
	must(f.t, err)
	js := f.js
	f.t.Cleanup(func() { _ = js.DeleteStream(context.Background(), config.Name) }) // its server may be gone
	return f
}

func (f *fixture) plain() *fixture { return f.create(jetstream.StreamConfig{}) }

// in returns the stream, with filters that lack its name.
func (f *fixture) in(filters ...string) Stream {
	var subjects []string
	for _, filter := range filters {
		subjects = append(subjects, f.name+"."+filter)
	}
	return f.server.Stream(f.name, subjects...)
}

// publish stores the numbers from first to last.
func (f *fixture) publish(subject string, first, last int) {
	f.t.Helper()
	var futures []jetstream.PubAckFuture
	for n := first; n <= last; n++ {
		future, err := f.js.PublishAsync(f.name+"."+subject, []byte(strconv.Itoa(n)), jetstream.WithStallWait(patience))
		must(f.t, err)
		futures = append(futures, future)
	}
	for _, future := range futures {
		select {
		case <-future.Ok():
		case err := <-future.Err():
			f.t.Fatal(err)
		}
	}
}

func (f *fixture) state() jetstream.StreamState {
	f.t.Helper()
	info, err := f.stream.Info(f.t.Context())
	must(f.t, err)
	return info.State
}

// stored returns the messages of the stream, by a request for each.
func (f *fixture) stored() (all []*jetstream.RawStreamMsg) {
	f.t.Helper()
	state := f.state()
	for sequence := max(1, state.FirstSeq); sequence <= state.LastSeq; sequence++ {
		m, err := f.stream.GetMsg(f.t.Context(), sequence)
		must(f.t, err)
		all = append(all, m)
	}
	return all
}

func (f *fixture) deleteConsumers() {
	for name := range f.stream.ConsumerNames(f.t.Context()).Name() {
		if err := f.stream.DeleteConsumer(f.t.Context(), name); !errors.Is(err, jetstream.ErrConsumerNotFound) {
			must(f.t, err)
		}
	}
}

// isAtLeast reports whether the server has a version 2.minor or later.
func (f *fixture) isAtLeast(minor int) bool {
	n, _ := strconv.Atoi(strings.Split(f.js.Conn().ConnectedServerVersion(), ".")[1])
	return n >= minor
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func until(t *testing.T, check func() (done bool, state any)) {
	t.Helper()
	must(t, wait.Until(nil, check))
}

func wantText(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Fatalf("%q is missing in: %v", part, got)
		}
	}
}

func span(first, last int) (all []int) {
	for n := first; n <= last; n++ {
		all = append(all, n)
	}
	return all
}
