package tuner

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/tune"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// twoSteps is the plan of a source with one task, and a step that has the parallelism of the job.
func twoSteps() *plan.Plan {
	source := &plan.Vertex{Name: "source", Steps: []int{0}}
	step := &plan.Vertex{ID: 1, Name: "step", Steps: []int{1}}
	step.In = []*plan.Edge{{From: source, To: step}}
	return &plan.Plan{
		Graph:    &plan.Graph{Steps: []*plan.Step{{Parallelism: 1}, {}}, Groups: 128},
		Vertices: []*plan.Vertex{source, step}, Edges: step.In,
	}
}

// A backfill is a job that is always behind. Each task processes 1,000 records a second, and a move takes a second.
type backfill struct {
	*Tuner
	t     *testing.T
	plan  *plan.Plan
	clock env.Clock
	stop  func()

	mu          sync.Mutex
	parallelism int
	records     int64
	knobs       Knobs
	asked       []int
	refuse      func(n int) *Refusal // may be nil
}

const period = 100 * time.Millisecond

// start starts the tuner of a job. It needs virtual time.
func start(t *testing.T, cfg Config, state []byte, refuse func(int) *Refusal) *backfill {
	b := &backfill{t: t, plan: twoSteps(), clock: env.NewClock(), parallelism: max(1, cfg.Parallelism), refuse: refuse}
	cfg.Plan, cfg.Parallelism, cfg.Knobs, cfg.Credits = b.plan, b.parallelism, Knobs{Linger: 5 * time.Millisecond}, 64
	cfg.Hosts, cfg.HostCPUs, cfg.Seed, cfg.Fixed = 1, 2, 1, []tune.Knob{tune.Linger}
	cfg.Period, cfg.Clock, cfg.Logger = period, b.clock, slog.New(slog.DiscardHandler)

	b.Tuner = New(b)
	b.stop = b.Start(t.Context())
	t.Cleanup(b.stop)
	b.Load(cfg, state, true)
	return b
}

func (b *backfill) Observe() Observation {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.records += int64(100 * b.parallelism)
	source := stats.Task{Vertex: "source", Source: true, Opened: true, RecordsIn: b.records}
	source.Timing.FullBatches, source.Governed.Blocked = 2, 1
	step := stats.Task{Vertex: "step", Opened: true, Busy: time.Duration(b.clock.Mono())}
	tasks := append(slices.Repeat([]stats.Task{step}, b.parallelism), source)
	return Observation{Stats: stats.Job{Phase: stats.Running, Tasks: tasks}, Plan: b.plan, Parallelism: b.parallelism}
}

func (b *backfill) SetKnobs(k Knobs) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.knobs = k
	return true
}

func (b *backfill) SetParallelism(ctx context.Context, n int) (r *Refusal) {
	env.Wait(ctx, time.Second+period/2)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.asked = append(b.asked, n)
	if b.refuse != nil {
		r = b.refuse(n)
	}
	if r == nil {
		b.parallelism = n
	}
	return r
}

// run lets time pass, and returns the parallelism, the changes that the tuner has asked for meanwhile, and the knobs.
func (b *backfill) run(d time.Duration) (parallelism int, asked []int, k Knobs) {
	env.Wait(b.t.Context(), d+period/4)
	b.mu.Lock()
	defer b.mu.Unlock()
	asked, b.asked = b.asked, nil
	return b.parallelism, asked, b.knobs
}

func (b *backfill) allowAll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuse = nil
}

func (b *backfill) checkShown(text string) {
	b.t.Helper()
	list := b.Status().Rejections
	if !slices.ContainsFunc(list, func(r tune.Rejection) bool { return r.String() == text }) {
		b.t.Errorf("%q is missing in %v", text, list)
	}
}

func TestLimitOfParallelism(t *testing.T) {
	for _, c := range []struct{ start, limit, want int }{{1, 0, 16}, {1, 5, 5}, {1, 40, 40}, {8, 3, 3}, {8, 1, 1}} {
		synctest.Test(t, func(t *testing.T) {
			b := start(t, Config{Mode: tune.On, Parallelism: c.start, MaxParallelism: c.limit}, nil, nil)
			n, asked, _ := b.run(time.Minute)
			if slices.Max(asked) != c.want || b.Status().MaxParallelism != c.want {
				t.Errorf("%+v: has %d tasks after asking for %v; status %+v", c, n, asked, b.Status().Knobs)
			}
		})
	}
}

func TestSmallerStepsWithoutRoom(t *testing.T) {
	long.Gate(t)
	synctest.Test(t, func(t *testing.T) {
		b := start(t, Config{Mode: tune.On}, nil, func(n int) *Refusal {
			if n > 6 {
				return &Refusal{NoRoom, "node a lacks memory"}
			}
			return nil
		})
		_, asked, _ := b.run(4 * time.Minute)
		refused := slices.DeleteFunc(asked, func(n int) bool { return n <= 6 })
		s := b.Status()
		reached := s.Steps[len(s.Steps)-1].To[tune.Parallelism]
		if !slices.Equal(refused, []int{8, 7}) || s.Counts.Refused != 2 || reached != 6 {
			t.Errorf("refused %v; %+v; steps %v", refused, s.Counts, s.Steps)
		}
		b.checkShown("parallelism 4 → 8 refused: node a lacks memory")

		b.allowAll()
		if _, asked, _ := b.run(20 * time.Minute); slices.Max(asked) != 16 {
			t.Errorf("with enough memory it asks for %v", asked)
		}
	})
}

// The node has less memory than when the tuner accepted its settings.
func TestNoRoomForAcceptedParallelism(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := []byte(`{"mode":"advise","configured":"advise","accepted":{"parallelism":12}}`)
		b := start(t, Config{Mode: tune.Advise, Parallelism: 2}, state,
			func(int) *Refusal { return &Refusal{NoRoom, "no memory"} })
		if _, asked, _ := b.run(time.Minute); !slices.Equal(asked, []int{12}) || len(b.Status().Trace) == 0 {
			t.Errorf("asked for %v; %s", asked, b.Status().Doing)
		}
		b.checkShown("parallelism 2 → 12 refused: no memory")
	})
}

func TestPassingRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, Config{Mode: tune.On}, nil, func(int) *Refusal { return &Refusal{NotNow, "a drain goes first"} })
		if _, asked, _ := b.run(10 * time.Minute); len(asked) < 3 || len(asked) > 6 || b.Status().Counts.Trials > 0 {
			t.Errorf("asked for %v in ten minutes; %+v", asked, b.Status().Counts)
		}
		b.checkShown("parallelism 1 → 2 refused: a drain goes first")

		b.allowAll()
		if _, asked, _ := b.run(6 * time.Minute); slices.Max(asked) != 16 {
			t.Errorf("after the drain it asks for %v", asked)
		}
	})
}

// The return from a trial gives way to another change, and is made later.
func TestReturnIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, Config{Mode: tune.On}, nil, func(n int) *Refusal {
			if n == 1 {
				return &Refusal{NotNow, "no quorum"}
			}
			return nil
		})
		for n := 1; n == 1; {
			n, _, _ = b.run(period)
		}
		if err := b.SetMode(tune.Advise); err != nil {
			t.Fatal(err)
		}
		if _, asked, _ := b.run(time.Minute); len(asked) > 3 || len(b.Status().Trace) > 1 {
			t.Errorf("asked for %v, and took %v for the accepted settings", asked, b.Status().Trace)
		}
		b.allowAll()
		if n, _, _ := b.run(2 * time.Minute); n != 1 {
			t.Errorf("%d tasks, want 1", n)
		}
	})
}

func TestLastingRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, Config{Mode: tune.On}, nil, func(int) *Refusal { return &Refusal{Never, "needs a restart"} })
		_, asked, _ := b.run(10 * time.Minute)
		if knobs := b.Status().Knobs; len(asked) != 1 || knobs[len(knobs)-1].Fixed != "needs a restart" {
			t.Errorf("asked for %v; knobs %+v", asked, knobs)
		}
	})
}

func TestPinIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := start(t, Config{Mode: tune.On}, nil, nil)
		b.Pin(1)
		_, before, _ := b.run(time.Minute)
		b.stop()
		_, after, _ := start(t, Config{Mode: tune.On}, b.Stored(), nil).run(time.Minute)
		if len(before)+len(after) > 0 {
			t.Errorf("asked for %v, and for %v after a restart", before, after)
		}
	})
}

func TestModes(t *testing.T) {
	if err := New(nil).SetMode(tune.On); !errors.Is(err, ErrNotLoaded) {
		t.Errorf("before Load: error %v", err)
	}
	synctest.Test(t, func(t *testing.T) {
		b := start(t, Config{}, []byte("{"), nil)
		b.run(time.Second)
		if b.Status() != nil || b.Stored() != nil {
			t.Errorf("a tuner that has never been on has the status %+v", b.Status())
		}
		for _, c := range []struct {
			mode   tune.Mode
			linger time.Duration
		}{{tune.Advise, 5 * time.Millisecond}, {tune.Off, 0}} {
			err := b.SetMode(c.mode)
			_, asked, k := b.run(10 * time.Second)
			advises := strings.HasPrefix(b.Status().Advice, "parallelism 1 → 2")
			if err != nil || len(asked) > 0 || k.Linger != c.linger || advises != (c.mode == tune.Advise) {
				t.Errorf("%s: error %v, asked for %v, %+v, advice %q", c.mode, err, asked, k, b.Status().Advice)
			}
		}
	})
}

// One of ten tasks keeps its records a hundred times as long as the others.
func TestTailOfSlowTask(t *testing.T) {
	o := Observation{Plan: twoSteps(), Stats: stats.Job{Phase: stats.Running}}
	var p sampler
	var s tune.Sample
	for i := range int64(2) {
		source := stats.Task{Vertex: "source", Timing: stats.Timing{Sent: 1000 * i, Held: 1000 * i * 2e6}}
		step := stats.Task{Vertex: "step", Timing: stats.Timing{Records: 100 * i, Stayed: 100 * i * 1e6}}
		o.Stats.Tasks = append(slices.Repeat([]stats.Task{step}, 10), source)
		o.Stats.Tasks[3].Timing.Stayed *= 100
		s = p.sample(time.Unix(i, 0), &o, 4*time.Millisecond)
	}
	if s.Latency != 12900*time.Microsecond || s.P99 != 104*time.Millisecond {
		t.Errorf("mean %v and p99 %v, want 12.9ms and 104ms", s.Latency, s.P99)
	}
}
