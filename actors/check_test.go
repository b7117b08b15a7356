package actors

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A pulse is a source with one split, whose offset moves once a second.
type pulse struct {
	isQuiet   bool          // only the offset moves
	failAfter time.Duration // for each reader; 0 for never
}

var errPulse = errors.New("no pulse")

func (*pulse) Grows() bool      { return true }
func (*pulse) Replayable() bool { return true }

func (*pulse) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "pulse"}}, nil
}

func (s *pulse) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[int], error) {
	r := &pulseReader{pulse: s, opened: time.Now()}
	if offset != nil {
		r.next = binary.BigEndian.Uint64(offset)
	}
	return r, nil
}

type pulseReader struct {
	*pulse
	opened time.Time
	next   uint64
}

func (r *pulseReader) Offset() []byte { return binary.BigEndian.AppendUint64(nil, r.next) }
func (r *pulseReader) Close() error   { return nil }

func (r *pulseReader) Read(ctx context.Context, in *operator.Intake[int]) error {
	env.Wait(ctx, time.Second)
	if r.failAfter > 0 && time.Since(r.opened) >= r.failAfter {
		return errPulse
	}
	r.next++
	if !r.isQuiet {
		in.Append(int(r.next), operator.MinTimestamp)
	}
	return ctx.Err()
}

// A checkedPulse is a pulse with a check.
type checkedPulse struct {
	pulse
	check func(operator.Trial) error
}

func (s *checkedPulse) Check(_ context.Context, t operator.Trial) error { return s.check(t) }

// countPulses returns a flow that counts in a step with a name.
func countPulses(src dataflow.Source[int], step string) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		keyed := dataflow.KeyBy(dataflow.Read(g, "in", src), "by", func(n int) int { return n })
		out := newLedger[operator.Entry[int, int64]]()
		out.lenient = true
		dataflow.Write(dataflow.Rolling(keyed, step, agg.Count[int]()), "out", out)
	}
}

// pulseState returns the configuration of a state directory with the checkpoints of a flow of countPulses.
func pulseState(t *testing.T) Config {
	cfg := Config{Dir: t.TempDir(), CheckpointInterval: 500 * time.Millisecond, Retain: 4}
	r := runJob(t, cfg, countPulses(&pulse{}, "count"))
	time.Sleep(3 * time.Second) // of the bubble
	r.end(true)
	return cfg
}

// TestCheckOfAbsentService lets only an unchanged flow begin from its latest checkpoint while a check gets no answer.
func TestCheckOfAbsentService(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		step        string
		back, waits bool
	}{"unchanged": {"count", false, false}, "changed": {"sum", false, true}, "going back": {"count", true, true}} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				cfg := pulseState(t)
				cfg.DropState = true
				if c.back {
					cfg.From = 5
				}
				var isBack atomic.Bool
				r := runJob(t, cfg, countPulses(&checkedPulse{check: func(trial operator.Trial) error {
					if trial.GoesBack != c.back {
						t.Errorf("got %+v", trial)
					}
					if isBack.Load() {
						return nil
					}
					return operator.Unavailable(errPulse)
				}}, c.step))
				time.Sleep(2 * time.Second)
				if g := r.Store().Generation(); (g == 1) != c.waits {
					t.Errorf("generation %d has begun", g)
				}
				isBack.Store(true)
				time.Sleep(4 * time.Second)
				if r.Stats().Checkpoints.Completed == 0 {
					t.Error("the flow does not run although the service is back")
				}
				r.end(true)
			})
		})
	}
}

func TestTooLargeStateIsRefusedFirst(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		j := newJob(t, pulseState(t), countPulses(&pulse{}, "count"))
		defer j.Close()
		bound := &j.layout.Load().bound
		bound.Goal, bound.Tables = 1, 1
		if err := j.Run(t.Context()); !operator.IsPermanent(err) || j.Store().Generation() != 1 {
			t.Errorf("got %v in generation %d, want a refusal in the first", err, j.Store().Generation())
		}
	})
}

// TestLateRefusalKeepsCheckpoints goes back with a source that has no check, and fails only when a checkpoint is due.
func TestLateRefusalKeepsCheckpoints(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		cfg := pulseState(t)
		cfg.From = 5
		j := newJob(t, cfg, countPulses(&pulse{failAfter: time.Second}, "count"))
		defer j.Close()
		before := j.Store().List()
		if err := j.Run(t.Context()); !errors.Is(err, errPulse) || !slices.Equal(j.Store().List(), before) {
			t.Errorf("got %v and the checkpoints %d, want those from %d on", err, numbersOf(j.Store()), before[0].ID)
		}
	})
}

// TestOnlyProgressResetsRestarts fails in the same way behind checkpoints.
func TestOnlyProgressResetsRestarts(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	for name, c := range map[string]struct {
		src    pulse
		goesOn bool
	}{
		"records":          {pulse{false, 3 * time.Second}, true},
		"keepalives":       {pulse{true, 3 * time.Second}, false},
		"long without any": {pulse{true, 15 * time.Minute}, true},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				period := c.src.failAfter
				r := runJob(t, Config{
					CheckpointInterval: period / 5, ControlPeriod: period / 30, Linger: period / 30,
					Restart: RestartPolicy{Attempts: 1},
				}, countPulses(&c.src, "count"))
				time.Sleep(period * 5 / 2)
				s := r.Stats()
				r.halt()
				hasEnded := s.Attempt == 2 && errors.Is(r.err, errPulse)
				if s.Checkpoints.Completed < 2 || (s.Attempt == 3) != c.goesOn || hasEnded == c.goesOn {
					t.Errorf("got %v after %d attempts and %d checkpoints", r.err, s.Attempt, s.Checkpoints.Completed)
				}
			})
		})
	}
}

// A logText collects a log.
type logText struct {
	mu sync.Mutex
	strings.Builder
}

func (l *logText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Builder.Write(b)
}

// TestLowerWatermarks follows the warning about a record from the future, and leaves the setting in place.
func TestLowerWatermarks(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		src := &scripted{order: []string{"a"}, endless: true, splits: map[string][]cue{}}
		out, late, build := windowed(src, dataflow.MaxBehind[ev](time.Hour, nil))
		cfg, future := Config{Dir: t.TempDir(), Parallelism: 2}, time.Now().AddDate(10, 0, 0).UnixMilli()
		run := func(times ...int64) string {
			for _, at := range times {
				src.splits["a"] = append(src.splits["a"], cue{100 * time.Millisecond, ev{Key: 1, At: at}})
			}
			var log logText
			cfg.Logger, cfg.Parallelism = slog.New(slog.NewTextHandler(&log, nil)), cfg.Parallelism%3+1
			r := runJob(t, cfg, build)
			time.Sleep(time.Second)
			r.end(true)
			return log.String()
		}
		for _, times := range [][]int64{{1100, future}, {2100}} { // it jumps, and is restored
			if log := run(times...); !strings.Contains(log, "MaxAhead") || !strings.Contains(log, "-lower-watermarks") {
				t.Errorf("no remedy in %s", log)
			}
		}

		cfg.LowerWatermarks = time.UnixMilli(3000)
		if log := run(3100, 3200, 5100); strings.Contains(log, "MaxAhead") {
			t.Errorf("still warned: %s", log)
		}
		// The first is late, unless the watermark is lowered again.
		if log := run(3300, 5200); !strings.Contains(log, "an earlier start has used this value") {
			t.Errorf("no word that the setting does nothing: %s", log)
		}
		cfg.LowerWatermarks = time.Time{}
		run()
		cfg.LowerWatermarks = time.UnixMilli(3000)
		run(3400, 6100)

		got := map[int64]int64{}
		for _, p := range out.all() {
			got[startOf(p)] += p.Value
		}
		if len(out.all()) != 3 || got[1000] != 1 || got[3000] != 2 || got[5000] != 2 || len(late.all()) != 2 {
			t.Errorf("got the counts %v and the late records %v", out.all(), late.all())
		}
	})
}

func startOf(p window.Pane[int, int64]) int64 { return p.Start.UnixMilli() }

func TestRefusedSourceIsNotKept(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		cfg := pulseState(t)
		src := &checkedPulse{check: func(operator.Trial) error { return errPulse }}
		f := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			countPulses(src, "count")(g)
		})
		g, err := f.Build(f.Params())
		if err != nil {
			t.Fatal(err)
		}
		r, err := Resume(g, cfg)
		if !errors.Is(err, errPulse) || r.Changes[0].Action != restore.Refuse || r.Changes[1].Action != restore.Keep {
			t.Errorf("got %+v, %v", r, err)
		}
	})
}
