package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/proxy"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// setPassword changes the SCRAM password of a user, and waits until the broker takes it.
func setPassword(t *testing.T, c Cluster, user, password string) {
	t.Helper()
	upsert := kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}
	altered, err := adminOf(t, c).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{upsert})
	must(t, errors.Join(err, altered.Error()))
	client := producer(t, listener(t, c, userListener).as(t, "", user, password))
	poll(func() bool { return client.Ping(t.Context()) == nil })
}

// A copier is a flow that copies a topic. It may restart only once, and drops refused records.
type copier struct {
	t     *testing.T
	job   *actors.Job
	ended chan struct{}
	err   error
}

func startCopier(t *testing.T, from, to Topic, opts ...WriteOption) *copier {
	flow := dataflow.Define("copy", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
		Write(Read(g, "in", from), "out", to, append(opts, dataflow.OnRefused(dataflow.Drop))...)
	})
	g, err := flow.Build(flow.Params())
	must(t, err)
	f := &copier{t: t, ended: make(chan struct{})}
	f.job, err = actors.New(g, actors.Config{
		Dir: t.TempDir(), Parallelism: 1, CheckpointInterval: 200 * time.Millisecond,
		Restart: actors.RestartPolicy{Attempts: 1, Backoff: 100 * time.Millisecond},
		Logger:  slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})),
	})
	must(t, err)
	go func() {
		defer close(f.ended)
		f.err = errors.Join(f.job.Run(t.Context()), f.job.Close())
	}()
	t.Cleanup(func() { <-f.ended })
	return f
}

func (f *copier) await(check func() (done bool, state any)) {
	f.t.Helper()
	if err := wait.Until(f.ended, check); err != nil {
		f.t.Fatal(err, f.job.Stats().Failure)
	}
}

// TestRotation changes a password at the broker while a flow runs, and ends the flow's connections. The file follows
// only when the flow has named the cause.
func TestRotation(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"source", "sink", "both", "at least once"} {
		for file, want := range map[string]string{
			"old": "SASL_AUTHENTICATION_FAILED", "missing": "secret @", "empty": "non-empty",
		} {
			if long.All() || step == "source" && file == "missing" || step == "sink" && file == "old" {
				t.Run(step+" "+file, func(t *testing.T) {
					t.Parallel()
					testRotation(t, step, file, want)
				})
			}
		}
	}
}

func testRotation(t *testing.T, step, file, want string) {
	c := oneBroker(t)
	in, out := topicOf(t, c, 1), topicOf(t, c, 1)
	name := member(t, c, in, out).User
	setPassword(t, c, name, "old")
	admin := adminOf(t, c)
	t.Cleanup(func() {
		gone := []kadm.DeleteSCRAM{{User: name, Mechanism: kadm.ScramSha512}}
		_, _ = admin.AlterUserSCRAMs(context.Background(), gone, nil)
	})
	gate := proxy.Kafka(t, listener(t, c, userListener).Brokers[0])
	user := Cluster{Brokers: []string{gate.Address}}.as(t, "", name, "old")
	from, to, opts := user.Topic(in), user.Topic(out), []WriteOption{}
	switch step {
	case "source":
		to.Cluster = c
	case "sink":
		from.Cluster = c
	case "at least once":
		from.Cluster, opts = c, append(opts, AtLeastOnce())
	}
	f, input := startCopier(t, from, to, opts...), producer(t, c)
	awaitOutput := func(want string) {
		f.await(func() (bool, any) {
			got, err := visible(t, c, out)
			must(t, err)
			if len(opts) > 0 {
				got = slices.Compact(slices.Sorted(slices.Values(got)))
			}
			return strings.Join(got, "") == want, fmt.Sprint(got)
		})
	}
	write(t, input, numbers(in, 0, 1, 3))
	awaitOutput("123")

	setPassword(t, c, name, "new")
	path := string(user.Password[1:])
	switch file {
	case "missing":
		must(t, os.Remove(path))
	case "empty":
		must(t, os.Truncate(path, 0))
	}
	gate.Block(false)
	write(t, input, numbers(in, 0, 4, 6))
	f.await(func() (bool, any) {
		s := f.job.Stats()
		shown := s.Failure
		for _, w := range s.Waits {
			shown += w.For
		}
		return strings.Contains(shown, want), shown
	})
	<-time.After(*away)

	must(t, os.WriteFile(path, []byte("new"), 0o600))
	write(t, input, numbers(in, 0, 7, 9))
	awaitOutput("123456789")
}

// TestMissingPassword removes the file while a sink needs a new client. The flow must restart, and wait there.
func TestMissingPassword(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	h := newHistory(t, member(t, c, "", topic), topic)
	must(t, h.resume(0))
	must(t, os.Remove(string(h.w.cluster.Password[1:])))
	_, writeErr := writeLarge(t, h.out, 1)
	_, openErr := h.s.Open(t.Context(), h.place)
	for _, err := range []error{writeErr, openErr} {
		if !operator.IsUnavailable(err) || operator.IsPermanent(err) {
			t.Errorf("after a login: got %v, want an outage", err)
		}
	}
	for _, err := range []error{h.resume(0), texts(h.w.cluster, topic).Start(t.Context(), operator.Site{})} {
		if !operator.IsDenied(err) {
			t.Errorf("at a start: got %v, want a refused login", err)
		}
	}
}

// TestWrongPassword starts sinks that have never logged in.
func TestWrongPassword(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic, wrong := topicOf(t, c, 1), listener(t, c, userListener).as(t, "", "alice", "x")
	for _, f := range []*copier{
		startCopier(t, c.Topic(topic), wrong.Topic(topic)),
		startCopier(t, c.Topic(topic), wrong.Topic(""), AtLeastOnce()),
	} {
		<-f.ended
		if !operator.IsDenied(f.err) || !strings.Contains(f.err.Error(), "check user") {
			t.Errorf("got %v, want a refused login", f.err)
		}
	}
}

// TestReplacedAuthority lets a source connect while its file has the wrong authority, and then replaces the file.
func TestReplacedAuthority(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	write(t, producer(t, c), numbers(topic, 0, 1, 1))
	user := member(t, c, topic, "")
	user.Brokers = listener(t, c, tlsListener).Brokers
	user.CA = certificate(t, user.Brokers[0])
	s, shown := texts(user, topic), newConsole()
	must(t, s.Start(t.Context(), shown.site()))
	_, err := s.Splits(t.Context())
	must(t, err)

	other, _ := authority.New(t).Issue(t, "other")
	must(t, os.Rename(other, user.CA))
	r := openAll(t, s)[0] // fetches have a connection of their own
	shown.until(t, "unknown authority")
	must(t, os.Rename(certificate(t, user.Brokers[0]), user.CA))
	read(t, r, 1)
}
