package queue_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 2)
}

type number = queue.Message[int]

// A bench runs a flow again and again on one state directory, in virtual time, with a checkpoint every ten seconds.
type bench struct {
	t      *testing.T
	in     *broker
	out    *dataflowtest.Collected[int]
	config actors.Config
	log    logBuffer

	job   *actors.Job
	stop  context.CancelFunc
	ended chan error
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func onBench(t *testing.T, in *broker, test func(b *bench)) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		b := &bench{t: t, in: in, out: dataflowtest.NewCollected[int]()}
		b.config = actors.Config{Dir: t.TempDir(), Parallelism: 2, Logger: slog.New(slog.NewTextHandler(&b.log, nil))}
		defer func() {
			b.kill()
			time.Sleep(time.Second) // publishers close in the background
			in.with(func() {
				if in.open != 0 {
					t.Errorf("%d connections are left open", in.open)
				}
			})
			if t.Failed() {
				t.Log(b.log.String())
			}
		}()
		test(b)
	})
}

func define(guarantee dataflow.Guarantee, build func(*dataflow.Graph)) *dataflow.Flow {
	return dataflow.Define("test", guarantee, func(g *dataflow.Graph, _ struct{}) { build(g) }).WithKeyGroups(4)
}

// copying returns a flow that copies the bodies of the bench's messages to its output.
func (b *bench) copying(guarantee dataflow.Guarantee, opts ...dataflow.ReadOption[number]) *dataflow.Flow {
	return define(guarantee, func(g *dataflow.Graph) { b.collect(queue.ReadJSON(g, "in", b.in, opts...)) })
}

func (b *bench) collect(messages dataflow.Stream[number]) {
	dataflow.Write(dataflow.Map(messages, "bodies", func(m number) int { return m.Body }), "out", b.out.Sink())
}

func (b *bench) start(f *dataflow.Flow) {
	b.t.Helper()
	g, err := f.Build(f.Params())
	if err != nil {
		b.t.Fatal(err)
	}
	job, err := actors.New(g, b.config)
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	b.job, b.stop, b.ended = job, stop, ended
	go func() { ended <- job.Run(ctx) }()
}

// wait returns the error with which the job ends.
func (b *bench) wait() (err error) {
	b.t.Helper()
	select {
	case err = <-b.ended:
	case <-time.After(time.Minute):
		b.t.Fatal("the job does not end")
	}
	b.stop()
	if err := b.job.Close(); err != nil {
		b.t.Error(err)
	}
	b.job = nil
	return err
}

// kill ends the job without a final checkpoint.
func (b *bench) kill() {
	if b.job != nil {
		b.job.Cancel()
		_ = b.wait()
	}
}

func (b *bench) stopCleanly() {
	b.t.Helper()
	b.stop()
	if err := b.wait(); err != nil {
		b.t.Fatal(err)
	}
}

// count returns the sum of a counter of all steps.
func (b *bench) count(name string) (sum int64) {
	for key, n := range b.job.Stats().Counters {
		if key.Name == name {
			sum += n
		}
	}
	return sum
}

// gauge returns the sum of a gauge of all steps.
func (b *bench) gauge(name string) (sum float64) {
	for key, v := range b.job.Stats().Gauges {
		if key.Name == name {
			sum += v
		}
	}
	return sum
}

func (b *bench) wantOutput(want []int) {
	b.t.Helper()
	if got := b.out.Values(); !slices.Equal(got, want) {
		b.t.Fatalf("got %d results %.200s, want %d %.200s", len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}

func (b *bench) wantUnacknowledged(want int) {
	b.t.Helper()
	if got := b.in.unacknowledged(); got != want {
		b.t.Fatalf("the broker has %d messages, want %d", got, want)
	}
}

func wantText(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Fatalf("%q is missing in: %v", part, got)
		}
	}
}

func numbers(from, to int) (all []int) {
	for i := from; i < to; i++ {
		all = append(all, i)
	}
	return all
}
