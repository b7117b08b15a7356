//go:build system

package tuning_test

import (
	"context"
	"errors"
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/tune"
	"github.com/flyball-stream/flyball/test/kit/service"
	"github.com/flyball-stream/flyball/test/kit/simulate"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// start starts an input of 12,000 records a second. One task needs 36 % of its time for these, and 10 ms for each call.
func start(period time.Duration, levels ...float64) *service.Flow {
	return service.Start(service.Workload{
		Job:   simulate.Job{Rate: 12_000, Call: 0.01, Record: 30e-6, Keys: 100},
		Input: simulate.Input{Period: period, Levels: levels}, Tick: 10 * time.Millisecond,
	})
}

// TestMain uses one CPU, on which virtual time passes faster.
func TestMain(m *testing.M) {
	runtime.GOMAXPROCS(1)
	m.Run()
}

// A run is a job at work.
type run struct {
	*actors.Job
	t    *testing.T
	done chan struct{}
	err  error
}

// launch runs a flow with short windows, and with few checkpoints unless cfg has an interval.
func launch(t *testing.T, f *service.Flow, cfg actors.Config) *run {
	t.Helper()
	g, err := f.Graph()
	if err != nil {
		t.Fatal(err)
	}
	if cfg.CheckpointInterval == 0 {
		cfg.CheckpointInterval, cfg.Tune.Fixed = 20*time.Second, append(cfg.Tune.Fixed, tune.Interval)
	}
	cfg.Tune.Seed, cfg.ControlPeriod, cfg.StoreBytes = 1, 50*time.Millisecond, 16<<20
	r := &run{t: t, done: make(chan struct{})}
	if r.Job, err = actors.New(g, cfg); err != nil {
		t.Fatal(err)
	}

	go func() {
		defer close(r.done)
		r.err = errors.Join(r.Run(context.Background()), r.Close())
	}()
	t.Cleanup(r.kill)
	return r
}

// kill ends the job without a final checkpoint.
func (r *run) kill() {
	r.Cancel()
	<-r.done
}

// patience is the virtual time after which a wait fails. The order of goroutines differs from run to run, and with it
// the tuner's path, so no test expects a result at a certain time.
const patience = 15 * time.Minute

// await returns the status of the tuner as soon as it fulfills a condition.
func (r *run) await(what string, holds func(*tune.Status) bool) *tune.Status {
	r.t.Helper()
	for deadline := time.Now().Add(patience); ; {
		s := r.Stats().Tuning
		if s != nil && holds(s) {
			return s
		}
		if s != nil && time.Now().After(deadline) {
			r.t.Fatalf("no %s after %v; steps %v, taken back %v", what, patience, s.Steps, s.Rejections)
		}
		select {
		case <-r.done:
			r.t.Fatalf("the job has ended with %v before %s: %+v", r.err, what, s.Steps)
		default:
			env.Wait(r.t.Context(), 50*time.Millisecond)
		}
	}
}

// measure returns what the service measures in the next seconds.
func measure(t *testing.T, f *service.Flow, seconds time.Duration) tune.Measurement {
	before := f.Sums()
	env.Wait(t.Context(), seconds*time.Second)
	return f.Sums().Since(before)
}

func knob(s *tune.Status, k tune.Knob) tune.KnobStatus {
	return s.Knobs[slices.IndexFunc(s.Knobs, func(x tune.KnobStatus) bool { return x.Name == k.String() })]
}

func lastStep(s *tune.Status) tune.Step { return s.Steps[len(s.Steps)-1] }

func (r *run) setMode(m tune.Mode) {
	r.t.Helper()
	if err := r.SetTuning(m); err != nil {
		r.t.Fatal(err)
	}
}

func pauses(s *tune.Status) bool { return s.IsPaused }

// The service is the judge: of the gain, and of the tuner's measurements.
func TestTunerLowersTheCost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(time.Hour, 0.5)
		r := launch(t, f, actors.Config{
			Hosts: 2, Fabric: fabric.Connect, Parallelism: 4, Linger: 250 * time.Millisecond,
		})
		measure(t, f, 5)
		if s := r.Stats().Tuning; s != nil {
			t.Fatalf("a tuner that is off has the status %+v", s)
		}
		r.setMode(tune.Advise)
		measure(t, f, 1)
		untuned := measure(t, f, 5)

		r.setMode(tune.On)
		r.await("a third of the cost", func(s *tune.Status) bool {
			return len(s.Steps) > 0 && lastStep(s).After.Cost(tune.Goals{}) < s.Trace[0].Cost/3
		})
		r.setMode(tune.Advise) // the accepted settings stay
		measure(t, f, 3)
		tuned := measure(t, f, 5)
		s := r.Stats().Tuning
		t.Logf("at %v: %v\nuntuned %+v\ntuned %+v\n%+v", f.Elapsed(), s.Steps, untuned, tuned, lastStep(s).After)
		if gain := untuned.Cost(tune.Goals{}) / tuned.Cost(tune.Goals{}); gain < 2 {
			t.Errorf("the cost has fallen by the factor %.2f, want 2 or more", gain)
		}
		// The engine does not see the wait for the next tick of the input.
		own := s.Trace[len(s.Trace)-1].Latency + f.Tick.Seconds()/2
		if math.Abs(own/tuned.Latency-1) > 0.25 {
			t.Errorf("the tuner measures a latency of %.4f s, the service %.4f s", own, tuned.Latency)
		}
		if own := lastStep(s).After.P99 + f.Tick.Seconds(); own < 0.7*tuned.P99 {
			t.Errorf("the tuner estimates a p99 latency of %.4f s, and the service measures %.4f s", own, tuned.P99)
		}
	})
}

// TestCatchesUpFromOneTask raises the input to three times the highest rate of the job's one task. The moves lose and
// repeat no record.
func TestCatchesUpFromOneTask(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const rise = 20 * time.Second
		f := start(rise, append([]float64{0.5}, slices.Repeat([]float64{5}, 15)...)...)
		r := launch(t, f, actors.Config{
			Hosts: 2, Fabric: fabric.Connect, Tune: actors.Tuning{Mode: tune.On, MaxParallelism: 10},
		})
		env.Wait(t.Context(), rise+2*time.Second)
		for m := measure(t, f, 3); m.Latency > 0.2; m = measure(t, f, 3) {
			if f.Elapsed() > f.Input.Length()-10*time.Second {
				s := r.Stats().Tuning
				t.Fatalf("%v after the rise: %+v\n%v\n%v", f.Elapsed()-rise, m, s.Steps, s.Rejections)
			}
		}
		t.Logf("caught up %v after the rise", f.Elapsed()-rise)
		if n, limit := r.Parallelism(), r.Stats().Tuning.MaxParallelism; n > 10 || limit != 10 {
			t.Errorf("%d tasks with a limit of %d, want 10 at most", n, limit)
		}

		want := f.End()
		<-r.done
		if got := f.Counted(); got != want || r.err != nil {
			t.Errorf("counted %d records, error %v; want %d", got, r.err, want)
		}
	})
}

func TestKillInTrial(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(time.Hour, 0.5)
		cfg := actors.Config{Dir: t.TempDir(), CheckpointInterval: time.Second, Tune: actors.Tuning{Mode: tune.On}}
		r := launch(t, f, cfg)
		for _, k := range []tune.Knob{tune.Parallelism, tune.Linger} {
			// The latest checkpoint has been taken in the trial, and after the latest step.
			since, steps := int64(0), -1
			s := r.await("a trial of "+k.String(), func(s *tune.Status) bool {
				completed := r.Stats().Checkpoints.Completed
				if x := knob(s, k); x.Now == x.Accepted || len(s.Steps) != steps {
					since, steps = completed, len(s.Steps)
				}
				return completed > since
			})
			r.kill()

			r = launch(t, f, cfg)
			after := r.await("its start", func(*tune.Status) bool { return true })
			for i, x := range after.Knobs {
				if want := s.Knobs[i].Accepted; x.Now != want {
					t.Errorf("after a kill in a trial of %v: %s is %s, want %s", k, x.Name, x.Now, want)
				}
			}
			if len(after.Steps) != len(s.Steps) {
				t.Errorf("%d steps after the kill, %d before", len(after.Steps), len(s.Steps))
			}
		}
	})
}

// The service becomes too slow for the goal as soon as a trial begins.
func TestLatencyGoalInTrials(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const goal = 120 * time.Millisecond
		f := start(time.Hour, 0.1)
		r := launch(t, f, actors.Config{
			Linger: 20 * time.Millisecond, Goals: governor.Goals{Latency: goal},
			Tune: actors.Tuning{Fixed: []tune.Knob{tune.Parallelism}},
		})
		measure(t, f, 5)
		if m := measure(t, f, 2); m.P99 > goal.Seconds()/2 {
			t.Fatalf("before the trial: %+v", m)
		}
		r.setMode(tune.On)
		r.await("a trial", func(s *tune.Status) bool { return s.InTrial })

		f.SetCall(goal)
		began := f.Elapsed()
		s := r.await("the end of the trial", func(s *tune.Status) bool { return len(s.Rejections) > 0 })
		took, end := f.Elapsed()-began, s.Rejections[0]
		if s.InTrial || end.Outcome != tune.Aborted || !strings.Contains(end.Why, "p99") || took > 5*goal {
			t.Errorf("after %v: %v; %s", took, end, s.Doing)
		}
	})
}

func TestUndoAndModes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(time.Hour, 0.1)
		r := launch(t, f, actors.Config{
			Parallelism: 8, Linger: 250 * time.Millisecond, Tune: actors.Tuning{Mode: tune.Advise},
		})
		s := r.await("advice", func(s *tune.Status) bool { return s.Advice != "" })
		if err := r.UndoTuning(); !errors.Is(err, tune.ErrNoStep) || s.Counts.Trials > 0 {
			t.Errorf("while it advises: %d trials, and undo returns %v", s.Counts.Trials, err)
		}

		if _, err := r.Rescale(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		measure(t, f, 10)
		untuned := measure(t, f, 3)
		r.setMode(tune.On)
		s = r.await("a low latency", func(s *tune.Status) bool {
			if n := r.Parallelism(); n != 2 {
				t.Fatalf("the user has fixed the parallelism at 2, but it is %d", n)
			}
			return len(s.Steps) > 0 && lastStep(s).After.Latency < untuned.Latency/2
		})
		r.setMode(tune.Advise)
		tuned := measure(t, f, 3)

		r.setMode(tune.On)
		for range s.Steps {
			if err := r.UndoTuning(); err != nil {
				t.Fatal(err)
			}
		}
		measure(t, f, 3)
		undone := measure(t, f, 3)
		if tuned.Latency > 0.7*untuned.Latency || math.Abs(undone.Latency/untuned.Latency-1) > 0.2 {
			t.Errorf("latency %.3f s at first, %.3f s tuned, %.3f s undone", untuned.Latency, tuned.Latency,
				undone.Latency)
		}
		if mode := r.Stats().Tuning.Mode; mode != tune.Advise {
			t.Errorf("mode %s after an undo", mode)
		}
	})
}

func TestMicroBatchesAreTuned(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(time.Hour, 1)
		r := launch(t, f, actors.Config{
			Parallelism: 2, Linger: 2 * time.Millisecond, Tune: actors.Tuning{Mode: tune.On},
			MicroBatch: &actors.MicroBatch{
				Interval: time.Second,
				Policy:   func() governor.BatchPolicy { return governor.FixedBatch(math.MaxInt32) },
			},
		})
		env.Wait(t.Context(), time.Second)
		untuned := measure(t, f, 2)
		s := r.await("a pause", pauses)
		tuned := measure(t, f, 5)
		t.Logf("at %v: %v\nuntuned %+v\ntuned %+v", f.Elapsed(), s.Steps, untuned, tuned)
		if gain := untuned.Cost(tune.Goals{}) / tuned.Cost(tune.Goals{}); gain < 3 {
			t.Errorf("the cost has fallen by the factor %.2f, want 3 or more", gain)
		}
	})
}

// In virtual time only the service takes any, so a further latency is a wait for the linger time.
func TestTunedJobSendsWhenIdle(t *testing.T) {
	latency := map[tune.Mode]float64{}
	for _, mode := range []tune.Mode{tune.Off, tune.On} {
		virtual.Test(t, func(t *testing.T) {
			f := start(time.Hour, 0.001)
			f.Tick = 71 * time.Millisecond
			launch(t, f, actors.Config{Parallelism: 2, Tune: actors.Tuning{Mode: mode, Fixed: []tune.Knob{tune.Parallelism}}})
			measure(t, f, 2)
			latency[mode] = measure(t, f, 20).Latency
		})
	}
	if math.Abs(latency[tune.On]-latency[tune.Off]) > 0.0005 {
		t.Errorf("latencies in seconds: %v", latency)
	}
}
