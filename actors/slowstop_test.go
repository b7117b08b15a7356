package actors

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// lazy is a processor that takes long.
type lazy struct{ took time.Duration }

func (l *lazy) Process(c *dataflow.Context[int, int], i int) error {
	c.Emit(slowly(l.took)(i))
	return nil
}

func slowly(took time.Duration) func(int) int {
	return func(i int) int { <-time.After(took); return i }
}

// lazySink is a sink whose writers take long for a record.
type lazySink struct {
	*ledger[int]
	took time.Duration
}

func (s lazySink) Open(ctx context.Context, p operator.Place) (dataflow.Writer[int], error) {
	w, err := s.ledger.Open(ctx, p)
	return lazyWriter{w, s.took}, err
}

type lazyWriter struct {
	dataflow.Writer[int]
	took time.Duration
}

func (w lazyWriter) Write(ctx context.Context, b *operator.Records[int]) error {
	<-time.After(time.Duration(b.Len()) * w.took)
	return w.Writer.Write(ctx, b)
}

// lazySource takes long for a record.
type lazySource struct {
	*numbers
	took time.Duration
}

func (s lazySource) Open(ctx context.Context, sp operator.Split, offset []byte) (dataflow.Reader[int], error) {
	r, err := s.numbers.Open(ctx, sp, offset)
	return lazyReader{r.(*numberReader), s.took}, err
}

type lazyReader struct {
	*numberReader
	took time.Duration
}

func (r lazyReader) Read(ctx context.Context, in *operator.Intake[int]) error {
	env.Wait(ctx, r.took)
	return r.numberReader.Read(ctx, in)
}

// TestSlowStop stops flows with a step that takes 20 ms for a record. The final checkpoint is complete within
// seconds, for each position of the step and each number of channels, and the next run has each record exactly
// once.
func TestSlowStop(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const took = 20 * time.Millisecond
	for name, build := range map[string]func(in dataflow.Stream[int], out *ledger[int]){
		"map in the source's task": func(in dataflow.Stream[int], out *ledger[int]) {
			dataflow.Write(dataflow.Map(in, "slow", slowly(took)), "out", out)
		},
		"map behind channels": func(in dataflow.Stream[int], out *ledger[int]) {
			slow := dataflow.Map(dataflow.Rebalance(in), "slow", slowly(took), dataflow.Parallelism(2))
			dataflow.Write(slow, "out", out)
		},
		"process": func(in dataflow.Stream[int], out *ledger[int]) {
			byKey := dataflow.KeyBy(in, "by-key", func(i int) int { return i % 10 })
			dataflow.Write(dataflow.Process(byKey, "slow", func() *lazy { return &lazy{took} }), "out", out)
		},
		"sink": func(in dataflow.Stream[int], out *ledger[int]) {
			dataflow.Write(in, "out", lazySink{out, took})
		},
		"many of one": func(in dataflow.Stream[int], out *ledger[int]) {
			many := dataflow.FlatMap(in, "many", func(i int) iter.Seq[int] {
				return func(yield func(int) bool) {
					for j := range 20 {
						if !yield(20*i + j) {
							return
						}
					}
				}
			})
			dataflow.Write(dataflow.Map(many, "slow", slowly(took)), "out", out)
		},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				out, dir := newLedger[int](), t.TempDir()
				for run := range 3 {
					r := runJob(t, Config{Dir: dir, Parallelism: 2, CheckpointInterval: time.Second},
						func(g *dataflow.Graph) {
							build(dataflow.Read(g, "in", &numbers{n: 100_000, splits: 4}), out)
						})
					time.Sleep(time.Duration(run+1) * 3 * time.Second)
					began := time.Now()
					r.stop()
					<-r.done
					if took := time.Since(began); took > 5*time.Second || r.err != nil {
						t.Errorf("run %d: stopped after %v: %v", run, took, r.err)
					}
					if err := r.Close(); err != nil {
						t.Error(err)
					}
				}
				got := out.all()
				slices.Sort(got)
				if n := len(got); n < 300 || len(slices.Compact(got)) != n {
					t.Errorf("got %d records, %d of them different", n, len(slices.Compact(got)))
				}
				time.Sleep(time.Minute)
			})
		})
	}
}

// TestSlowStepWithManySplits checks that a checkpoint and a stop do not wait for a batch of each split, and that the
// checkpoints do not keep any split from its turn.
func TestSlowStepWithManySplits(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const splits, took = 30, 400 * time.Millisecond
	virtual.Test(t, func(t *testing.T) {
		out := newLedger[int]()
		r := runJob(t, Config{Dir: t.TempDir(), Parallelism: 1, CheckpointInterval: time.Second},
			func(g *dataflow.Graph) {
				in := dataflow.Read(g, "in", lazySource{&numbers{n: 100_000, splits: splits}, time.Second})
				dataflow.Write(dataflow.Map(in, "slow", slowly(took)), "out", out)
			})
		time.Sleep(2 * time.Minute)
		if n := r.Stats().Checkpoints.Completed; n < 40 {
			t.Errorf("%d checkpoints in two minutes, want at least 40", n)
		}

		began := time.Now()
		r.stop()
		<-r.done
		if took := time.Since(began); took > 3*time.Second || r.err != nil {
			t.Errorf("stopped after %v: %v", took, r.err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}

		read := make([]int, splits)
		for _, i := range out.all() {
			read[i%splits]++
		}
		if slices.Min(read) < 3 {
			t.Errorf("the splits have delivered %v records, want at least 3 each", read)
		}
		time.Sleep(time.Minute)
	})
}

// TestStopOfSlowSource stops a flow without waiting for a source that takes long.
func TestStopOfSlowSource(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		r := runJob(t, Config{}, func(g *dataflow.Graph) {
			in := dataflow.Read(g, "in", lazySource{&numbers{n: 1000, splits: 2}, time.Hour})
			dataflow.Write(in, "out", newLedger[int]())
		})
		synctest.Wait()
		began := time.Now()
		r.stop()
		<-r.done
		if took := time.Since(began); took > time.Second || r.err != nil {
			t.Errorf("stopped after %v: %v", took, r.err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
	})
}

// TestUnfinishedStop stops a flow while a function does not return. The run ends in time, and the next one resumes
// from the checkpoint before.
func TestUnfinishedStop(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		hang, dir, out := make(chan struct{}), t.TempDir(), newLedger[int]()
		build := func(stuck bool) func(g *dataflow.Graph) {
			return func(g *dataflow.Graph) {
				in := dataflow.Map(dataflow.Read(g, "in", lazySource{&numbers{n: 3000, splits: 1}, time.Second}),
					"stuck", func(i int) int {
						if stuck && i > 1500 {
							<-hang
						}
						return i
					})
				dataflow.Write(in, "out", out)
			}
		}
		r := runJob(t, Config{Dir: dir, StopTimeout: 7 * time.Second, CheckpointInterval: time.Second}, build(true))
		time.Sleep(time.Minute)
		began := time.Now()
		r.stop()
		<-r.done
		took := time.Since(began)
		if !errors.Is(r.err, ErrUnfinished) || took < 7*time.Second || took > 7*time.Second+host.LastHalt+time.Second {
			t.Errorf("stopped after %v: got %v, want ErrUnfinished", took, r.err)
		}
		close(hang)
		time.Sleep(time.Minute)
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		r = runJob(t, Config{Dir: dir}, build(false))
		<-r.done
		got := out.all()
		slices.Sort(got)
		if r.err != nil || len(got) != 3000 || len(slices.Compact(got)) != 3000 {
			t.Errorf("the next run: got %d records, %v", len(got), r.err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
	})
}

// TestDrain drains sources that never end. Open windows fire, all output is committed, and the next run has nothing
// to do. A drain continues after a failure.
func TestDrain(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		out, dir, fails := newLedger[string](), t.TempDir(), true
		src := &scripted{order: []string{"0", "1"}, grows: true, endless: true, splits: map[string][]cue{
			"0": {{0, ev{Key: 1, At: 1000}}, {time.Second, ev{Key: 2, At: 2000}}},
			"1": {{time.Second, ev{Key: 3, At: 3000}}},
		}}
		build := func(g *dataflow.Graph) {
			in := dataflow.Read(g, "in", src, dataflow.EventTime(evTime, time.Hour))
			byKey := dataflow.KeyBy(in, "by-key", func(e ev) int { return e.Key })
			p := dataflow.Process(byKey, "alarms", func() *alarm { return &alarm{fails: &fails} })
			dataflow.Write(p, "out", out)
		}
		r := runJob(t, Config{Dir: dir, CheckpointInterval: 10 * time.Second}, build)
		time.Sleep(15 * time.Second)
		r.Drain()
		<-r.done
		got := out.all()
		slices.Sort(got)
		if want := []string{"1", "2", "3"}; r.err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, want %q: %v", got, want, r.err)
		}
		if n := r.Stats().Attempt; n != 2 {
			t.Errorf("%d attempts, want 2: one fails when it drains", n)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		r = runJob(t, Config{Dir: dir}, build)
		<-r.done
		if r.err != nil || len(out.all()) != 3 {
			t.Errorf("after the drain: got %d records: %v", len(out.all()), r.err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
	})
}

// alarm emits each key when its timer fires. The first time it fails.
type alarm struct{ fails *bool }

func (a *alarm) Process(c *dataflow.Context[int, string], e ev) error {
	c.SetTimer(c.Time().Add(time.Hour))
	return nil
}

func (a *alarm) OnTimer(c *dataflow.Context[int, string], at time.Time) error {
	if *a.fails {
		*a.fails = false
		return errors.New("not yet")
	}
	c.Emit(string(rune('0' + c.Key())))
	return nil
}

// TestStopOfADrain stops a drain that does not end. It then has the time of a stop.
func TestStopOfADrain(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		r := runJob(t, Config{StopTimeout: 3 * time.Second}, func(g *dataflow.Graph) {
			in := dataflow.Read(g, "in", &numbers{n: 10, splits: 1},
				dataflow.EventTime(func(i int) time.Time { return time.Unix(int64(i), 0) }, 0))
			p := dataflow.Process(dataflow.KeyBy(in, "by-key", func(i int) int { return i }), "ever", newEver)
			dataflow.Write(p, "out", newLedger[int]())
		})
		time.Sleep(time.Second)
		r.Drain()
		r.stop()
		<-r.done
		if !errors.Is(r.err, ErrUnfinished) {
			t.Errorf("got %v, want ErrUnfinished", r.err)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
	})
}

// ever has a timer that sets itself again before the watermark, one nanosecond later each time. In effect it never
// ends.
type ever struct{}

func newEver() *ever { return &ever{} }

func (*ever) Process(c *dataflow.Context[int, int], i int) error {
	c.SetTimer(c.Time().Add(time.Nanosecond))
	return nil
}

func (*ever) OnTimer(c *dataflow.Context[int, int], at time.Time) error {
	<-time.After(time.Millisecond)
	c.SetTimer(at.Add(time.Nanosecond))
	return nil
}

// TestLastingFailure fails with an error that every attempt would meet. The job does not restart, and reports the
// error once.
func TestLastingFailure(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		src := &numbers{n: 100, splits: 1, fail: func(int) error {
			return operator.Permanent(errors.New("no column of the name"))
		}}
		r := runJob(t, Config{}, func(g *dataflow.Graph) {
			dataflow.Write(dataflow.Read(g, "in", src), "out", newLedger[int]())
		})
		<-r.done
		if r.err == nil || r.Stats().Attempt != 1 || strings.Count(r.err.Error(), "no column") != 1 ||
			strings.Contains(r.err.Error(), "attempt") {
			t.Errorf("got %v after %d attempts, want one", r.err, r.Stats().Attempt)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
	})
}
