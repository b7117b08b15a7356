//go:build linux

package nats

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// patience limits the requests of tests.
const patience = 3 * time.Minute

func TestMain(m *testing.M) {
	snapshot.UseSmallVolumes()
	pauseAfter = func(time.Duration) time.Duration { return 0 }
	os.Exit(m.Run())
}

// A bench runs flows one after the other on one state directory.
type bench struct {
	t         *testing.T
	dir       string
	guarantee dataflow.Guarantee
	out       *dataflowtest.Collected[int]
	skipsFrom uint64 // -from, with -allow-gaps

	job   *actors.Job // nil between runs
	stop  context.CancelFunc
	ended chan struct{}
	err   error // of the run that has ended

	mu  sync.Mutex
	log strings.Builder
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, dir: t.TempDir(), guarantee: dataflow.ExactlyOnce, out: dataflowtest.NewCollected[int]()}
	t.Cleanup(durable.MarkTemporary(b.dir))
	t.Cleanup(func() {
		if b.job != nil {
			b.job.Cancel()
			_ = b.end()
		}
		if t.Failed() {
			t.Log(b.logged())
		}
	})
	return b
}

func (b *bench) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.log.Write(p)
}

func (b *bench) logged() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.log.String()
}

// start starts a flow. A refusal counts as the end of its run.
func (b *bench) start(build func(*dataflow.Graph)) *bench {
	f := dataflow.Define("test", b.guarantee, func(g *dataflow.Graph, _ struct{}) { build(g) }).WithKeyGroups(4)
	ended := make(chan struct{})
	b.ended = ended
	g, err := f.Build(f.Params())
	if err == nil {
		b.job, err = actors.New(g, actors.Config{
			Dir: b.dir, Parallelism: 2, CheckpointInterval: 100 * time.Millisecond,
			Logger: slog.New(slog.NewTextHandler(b, nil)),
			From:   b.skipsFrom, Consent: operator.Consent{Gaps: true},
		})
	}
	b.err = err
	if err != nil {
		b.job = nil
		close(ended)
		return b
	}
	ctx, stop := context.WithCancel(context.Background())
	b.stop = stop
	go func() {
		defer close(ended)
		b.err = b.job.Run(ctx)
	}()
	return b
}

type number = Message[int]

// read starts a flow that collects the bodies of a stream.
func (b *bench) read(from Stream, opts ...dataflow.ReadOption[number]) *bench {
	return b.start(func(g *dataflow.Graph) {
		bodies := dataflow.Map(ReadJSON(g, "in", from, opts...), "bodies", func(m number) int { return m.Body })
		dataflow.Write(bodies, "out", b.out.Sink())
	})
}

// end waits for the end of the run, and returns its error.
func (b *bench) end() error {
	b.t.Helper()
	select {
	case <-b.ended:
	case <-time.After(patience):
		b.t.Fatal("the flow does not end")
	}
	if b.job != nil {
		b.stop()
		must(b.t, b.job.Close())
		b.job = nil
	}
	return b.err
}

func (b *bench) stopCleanly() {
	b.t.Helper()
	b.stop()
	must(b.t, b.end())
}

func (b *bench) until(check func() (done bool, state any)) {
	b.t.Helper()
	if b.job == nil && b.err != nil {
		b.t.Fatal(b.err)
	}
	if err := wait.Until(b.ended, check); err != nil {
		b.job.Cancel()
		b.t.Fatal(err, "; ", b.end())
	}
}

// wantOutput waits for as many results as the parts have, and compares them.
func (b *bench) wantOutput(parts ...[]int) {
	b.t.Helper()
	want := slices.Concat(parts...)
	if b.job != nil {
		b.until(func() (bool, any) { n := len(b.out.Values()); return n >= len(want), n })
	}
	if got := b.out.Values(); !slices.Equal(got, want) {
		b.t.Fatalf("got %d results %.200s, want %d %.200s", len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}

func (b *bench) count(name string) (sum int64) {
	for key, n := range b.job.Stats().Counters {
		if key.Name == name {
			sum += n
		}
	}
	return sum
}

func (b *bench) wantCount(name string, want int64) {
	b.t.Helper()
	b.until(func() (bool, any) { n := b.count(name); return n >= want, n })
	if got := b.count(name); got != want {
		b.t.Fatalf("the counter %s is %d, want %d", name, got, want)
	}
}

// wantWait waits until the flow waits for something with the text.
func (b *bench) wantWait(text string) {
	b.t.Helper()
	b.until(func() (bool, any) { return strings.Contains(fmt.Sprint(b.job.Stats().Waits), text), nil })
}

func (b *bench) wantLog(text string) {
	b.t.Helper()
	b.until(func() (bool, any) { return strings.Contains(b.logged(), text), nil })
}
