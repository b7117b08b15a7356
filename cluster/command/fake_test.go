package command

import (
	"bytes"
	"context"
	"errors"
	"io"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// fakeJob is a job in which the function run takes the place of the engine.
type fakeJob struct {
	cfg     actors.Config
	run     func(ctx context.Context) error // nil for a job that ends at once
	mu      sync.Mutex
	stats   stats.Job
	closed  bool
	label   string        // of the latest savepoint
	drained chan struct{} // closed by Drain
}

func (f *fakeJob) Run(ctx context.Context) error {
	if f.run == nil {
		return nil
	}
	return f.run(ctx)
}

func (f *fakeJob) IsResting() bool { return false }

func (f *fakeJob) Stats() stats.Job {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.stats
}

// setStats changes the stats while the job runs.
func (f *fakeJob) setStats(s stats.Job) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stats = s
}

func (f *fakeJob) Bound() actors.Bound { return actors.Bound{Total: 1 << 20} }

func (f *fakeJob) Savepoint(_ context.Context, label string) (uint64, error) {
	if label == "refused" {
		return 0, errors.New("the flow is not running")
	}
	f.label = label
	return 7, nil
}

func (f *fakeJob) Drain() { close(f.drained) }

func (f *fakeJob) Rescale(context.Context, int) (actors.Rescaled, error) {
	return actors.Rescaled{}, actors.ErrNotRunning
}

func (f *fakeJob) Balance(context.Context) (string, error) { return "", actors.ErrNotRunning }

func (f *fakeJob) Close() error { f.closed = true; return nil }

// lines is a source of two words.
type lines struct{ file string }

func (l lines) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: l.file}}, nil
}

func (lines) Grows() bool { return false }

func (lines) Replayable() bool { return true }

func (lines) Open(context.Context, operator.Split, []byte) (dataflow.Reader[string], error) {
	return &hello{}, nil
}

type hello struct{ done bool }

func (h *hello) Read(_ context.Context, in *operator.Intake[string]) error {
	if !h.done {
		h.done = true
		in.Append("hello", operator.MinTimestamp)
		in.Append("world", operator.MinTimestamp)
	}
	return io.EOF
}

func (*hello) Offset() []byte { return []byte("end") }

func (*hello) Close() error { return nil }

// nowhere is a sink that discards its records.
type nowhere struct{}

func (nowhere) Delivery() operator.Delivery { return operator.Idempotent }

func (nowhere) Open(context.Context, operator.Place) (dataflow.Writer[string], error) {
	return nowhere{}, nil
}

func (nowhere) Commit(_ context.Context, _ []byte) error { return nil }

func (nowhere) Recover(context.Context, operator.Recovery) error { return nil }

func (nowhere) Write(context.Context, *operator.Records[string]) error { return nil }

func (nowhere) Prepare(uint64) (operator.Prepared, error) { return nil, nil }

func (nowhere) Close() error { return nil }

type copyParams struct {
	In    string        `help:"file to read" default:"in.txt"`
	Delay time.Duration `help:"a delay" default:"15m"`
	Loud  bool          `help:"write capitals"`
}

func copyFlow(name string) *dataflow.Flow {
	return dataflow.Define(name, dataflow.ExactlyOnce, func(g *dataflow.Graph, p copyParams) {
		s := dataflow.Read(g, "lines", lines{p.In})
		loud := dataflow.Map(s, "shout", func(s string) string {
			if p.Loud {
				return strings.ToUpper(s)
			}
			return s
		})
		dataflow.Write(loud, "out", nowhere{}, dataflow.Parallelism(1))
	})
}

// trial is the result of a command line.
type trial struct {
	job            *fakeJob
	code           int
	stdout, stderr string
}

// engineOf returns an engine that runs fake in place of any graph. It stores the configuration in fake.
func engineOf(fake *fakeJob) func(*plan.Graph, actors.Config) (job, error) {
	return func(_ *plan.Graph, cfg actors.Config) (job, error) {
		fake.cfg = cfg
		return fake, nil
	}
}

// try executes the command line prog ARGS, where args are separated by spaces. Without a fake job it uses the real
// engine.
func try(t *testing.T, fake *fakeJob, o Options, args string) trial {
	t.Helper()
	if fake != nil {
		o.engine = engineOf(fake)
	}
	var stdout, stderr buffer
	o.Stdout, o.Stderr = &stdout, &stderr
	o.Args = append([]string{"prog"}, strings.Fields(args)...)
	if o.Env == nil {
		o.Env = func(string) string { return "" }
	}
	code := Run(t.Context(), o)
	return trial{fake, code, stdout.String(), stderr.String()}
}

// steppingClock returns a clock that advances by step with each reading.
func steppingClock(step time.Duration) func() time.Time {
	var readings atomic.Int64
	return func() time.Time { return noon.Add(time.Duration(readings.Add(1)) * step) }
}

// buffer is a bytes.Buffer that is safe for concurrent use.
type buffer struct {
	mu   sync.Mutex
	b    bytes.Buffer
	news chan struct{} // gets a token after a write; may be nil
}

// await waits until the text matches a pattern and returns the match with its groups.
func (b *buffer) await(t *testing.T, pattern *regexp.Regexp) []string {
	t.Helper()
	for {
		if m := pattern.FindStringSubmatch(b.String()); m != nil {
			return m
		}
		select {
		case <-b.news:
		case <-t.Context().Done():
			t.Fatalf("no %v in %q", pattern, b.String())
		case <-time.After(time.Minute):
			t.Fatalf("no %v in %q", pattern, b.String())
		}
	}
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	select {
	case b.news <- struct{}{}:
	default:
	}
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

var noon = time.Date(2008, 1, 2, 12, 0, 0, 0, time.UTC)

// sampleStats returns the stats of a job that has been running for a while.
func sampleStats() stats.Job {
	return stats.Job{
		Flow: "clicks", Phase: stats.Running, Attempt: 2, InFlight: 3 << 20,
		Counters: map[stats.CounterKey]int64{{Step: "count", Name: "late"}: 12},
		Tasks: []stats.Task{
			{Vertex: "lines → by-ad", Source: true, RecordsIn: 1_250_000, RecordsOut: 1_249_000,
				BytesIn: 5000, BytesOut: 4000, Busy: 2 * time.Second, Blocked: time.Second,
				CreditsHeld: 6, Credits: 8, Watermark: operator.TimestampOf(noon)},
			{Vertex: "count → out", Sink: true, RecordsIn: 1_249_000, RecordsOut: 5_000, Written: 300,
				Busy: 3 * time.Second, Idle: time.Second, Queued: 2, Entries: 4321, StateBytes: 345678,
				Watermark: operator.TimestampOf(noon.Add(-time.Minute))},
		},
		Checkpoints: stats.Checkpoints{
			Completed: 4, Failed: 1, InProgress: 6,
			Last: stats.Checkpoint{ID: 5, At: noon.Add(-3 * time.Second),
				Duration: 120 * time.Millisecond, Bytes: 1 << 16, Entries: 99},
		},
	}
}
