//go:build system

package bucket

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 4)
}

const url = "s3://bucket/flow" // for the words of messages; the store is in memory

type count = operator.Entry[int64, int64]

// A world is what outlives the processes of a flow: the bucket and the sink.
type world struct {
	t      *testing.T
	bucket *blobtest.Memory
	out    *dataflowtest.Collected[count]
	config actors.Config

	flow        string
	total, keys int64
	rate        float64
	expiry      time.Duration
	source      dataflow.Source[int64] // nil for a sequence
	sink        dataflow.Sink[count]   // nil for that of out
}

func simulate(t *testing.T, f func(w *world)) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		f(&world{
			t: t, bucket: blobtest.NewMemory(), out: dataflowtest.NewCollected[count](),
			flow: "count", total: 2000, keys: 500, rate: 100,
			config: actors.Config{
				Parallelism: 2, CheckpointInterval: time.Second, ControlPeriod: time.Second, SkipUnchanged: true,
			},
		})
	})
}

type expiring struct {
	dataflow.Sink[count]
	after time.Duration
}

func (s expiring) Expires() time.Duration { return s.after }

func (w *world) graph() *plan.Graph {
	g, err := dataflow.Define(w.flow, dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		var in dataflow.Stream[int64]
		if w.source != nil {
			in = dataflow.Read(g, "in", w.source)
		} else {
			in = gen.Sequence(g, "in", w.total, gen.Rate[int64](w.rate), gen.Splits[int64](2))
		}
		out := w.sink
		if out == nil {
			out = expiring{w.out.Sink(), w.expiry}
		}
		keys := w.keys
		byKey := dataflow.KeyBy(in, "by-key", func(i int64) int64 { return i % keys })
		dataflow.Write(dataflow.Rolling(byKey, "count", agg.Count[int64]()), "out", out)
	}).Build(&struct{}{})
	if err != nil {
		w.t.Fatal(err)
	}
	return g
}

// A link is the connection of one process to the bucket. It fails for good when the process is killed.
type link struct {
	blob.Store
	isCut atomic.Bool
}

var errCut = errors.New("the process is gone")

func (l *link) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if l.isCut.Load() {
		return errCut
	}
	return l.Store.Put(ctx, name, body, size)
}

func (l *link) List(ctx context.Context, prefix string) iter.Seq2[blob.Object, error] {
	if l.isCut.Load() {
		return func(yield func(blob.Object, error) bool) { yield(blob.Object{}, errCut) }
	}
	return l.Store.List(ctx, prefix)
}

// A process runs the flow.
type process struct {
	*actors.Job
	w    *world
	dir  string
	link *link
	stop context.CancelFunc
	done chan struct{}
	err  error

	hangs     atomic.Bool // its requests to a database wait
	isStopped atomic.Bool // by a story with a failover
}

// start runs the flow in a directory, or in a new one for "".
func (w *world) start(dir string, changes ...func(*actors.Config)) *process {
	w.t.Helper()
	if dir == "" {
		dir = w.t.TempDir() + "/state"
	}
	p := &process{w: w, dir: dir, link: &link{Store: w.bucket}, done: make(chan struct{})}
	cfg := w.config
	cfg.Dir, cfg.Bucket, cfg.Fabric = dir, &actors.Bucket{Store: p.link, URL: url}, fabric.Connect
	if b := w.config.Bucket; b != nil {
		cfg.Bucket.Lag = b.Lag
	}
	for _, change := range changes {
		change(&cfg)
	}

	var err error
	if p.Job, err = actors.New(w.graph(), cfg); err != nil {
		w.t.Fatal(err)
	}
	p.run()
	return p
}

// run runs the job in the background.
func (p *process) run() {
	var ctx context.Context
	ctx, p.stop = context.WithCancel(context.Background())
	go func() {
		defer close(p.done)
		p.err = errors.Join(p.Run(ctx), p.Close())
	}()
	p.w.t.Cleanup(p.kill)
}

func allowRepeats(c *actors.Config) { c.Bucket.AllowRepeats = true }

func from(id uint64) func(*actors.Config) { return func(c *actors.Config) { c.From = id } }

func (p *process) kill() {
	p.link.isCut.Store(true)
	p.Cancel()
	<-p.done
}

// wait returns the error with which the process ends.
func (p *process) wait() error {
	p.w.t.Helper()
	select {
	case <-p.done:
	case <-time.After(time.Hour):
		p.w.t.Fatalf("the flow does not end: %+v", p.Stats().Checkpoints)
	}
	return p.err
}

func (p *process) finish() {
	p.w.t.Helper()
	if err := p.wait(); err != nil {
		p.w.t.Fatal(err)
	}
}

func (p *process) halt() {
	p.w.t.Helper()
	p.stop()
	p.finish()
}

// refuses checks that the process fails with an error that has all the given parts.
func (p *process) refuses(parts ...string) {
	p.w.t.Helper()
	err := p.wait()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			p.w.t.Fatalf("got error %v, want one with %q", err, part)
		}
	}
}

func (p *process) await(what string, ok func(*stats.Job) bool) {
	p.w.t.Helper()
	for range 20_000 {
		if s := p.Stats(); ok(&s) {
			return
		}
		select {
		case <-p.done:
			p.w.t.Fatalf("the flow has ended before %s: %v", what, p.err)
		case <-time.After(50 * time.Millisecond):
		}
	}
	p.w.t.Fatalf("timeout: %s", what)
}

// checkpoints waits until n more checkpoints are committed.
func (p *process) checkpoints(n int64) *process {
	p.w.t.Helper()
	n += p.Stats().Checkpoints.Completed
	p.await("the checkpoints", func(s *stats.Job) bool {
		return s.Checkpoints.Completed >= n && s.Checkpoints.InProgress == 0
	})
	return p
}

// repeats returns how many records of the output are repetitions. It fails if one is missing or wrong.
func (w *world) repeats() int {
	w.t.Helper()
	values, seen := w.out.Values(), map[count]bool{}
	for _, c := range values {
		if c.Value < 1 || (c.Value-1)*w.keys+c.Key >= w.total {
			w.t.Fatalf("key %d was counted %d times", c.Key, c.Value)
		}
		seen[c] = true
	}
	if int64(len(seen)) != w.total {
		w.t.Fatalf("got %d different records, want %d", len(seen), w.total)
	}
	return len(values) - len(seen)
}

func (w *world) checkExact() {
	w.t.Helper()
	if n := w.repeats(); n != 0 {
		w.t.Fatalf("%d records are repeated", n)
	}
}

// objects returns the names of the objects in a directory of the bucket, and their size.
func (w *world) objects(dir string) (names []string, size int64) {
	for o, err := range w.bucket.List(context.Background(), dir) {
		if err != nil {
			w.t.Fatal(err)
		}
		names, size = append(names, o.Name), size+o.Size
	}
	return names, size // the newest first
}

// stateBytes returns the size of the distinct segments of all checkpoints in a state directory.
func (w *world) stateBytes(dir string) (size int64) {
	_, all, err := snapshot.ReadManifests(dir)
	if err != nil {
		w.t.Fatal(err)
	}
	seen := map[snapshot.Ref]bool{}
	for _, m := range all {
		for r := range m.Refs() {
			if !seen[*r] {
				seen[*r], size = true, size+int64(r.Bytes)
			}
		}
	}
	return size
}

var errAway = operator.Unavailable(errors.New("connection refused"))

func away(context.Context, blobtest.Op, string) error { return errAway }

func frozen(ctx context.Context, _ blobtest.Op, _ string) error {
	<-ctx.Done()
	return ctx.Err()
}
