package actors

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A price is the time for a call of a service, and for each of its records.
type price struct{ call, each time.Duration }

func (p price) String() string { return fmt.Sprintf("%v a call, %v a record", p.call, p.each) }

// period is about the time of a call.
func (p price) period() time.Duration {
	if p.each == 0 {
		return p.call
	}
	return max(100*time.Millisecond, 2*p.call, p.each)
}

// A slowSink is a sink whose calls have a price.
type slowSink struct {
	mu      sync.Mutex
	price   price
	sizes   []int // of the calls that have ended
	records int
}

func (*slowSink) Delivery() operator.Delivery                      { return operator.Idempotent }
func (*slowSink) Recover(context.Context, operator.Recovery) error { return nil }
func (*slowSink) Commit(context.Context, []byte) error             { return nil }
func (*slowSink) Prepare(uint64) (operator.Prepared, error)        { return nil, nil }
func (*slowSink) Close() error                                     { return nil }

func (s *slowSink) Open(context.Context, operator.Place) (dataflow.Writer[int64], error) {
	return s, nil
}

func (s *slowSink) Write(ctx context.Context, b *operator.Records[int64]) error {
	s.mu.Lock()
	p := s.price
	s.mu.Unlock()
	env.Wait(ctx, p.call+time.Duration(b.Len())*p.each)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sizes, s.records = append(s.sizes, b.Len()), s.records+b.Len()
	return ctx.Err()
}

func (s *slowSink) setPrice(p price) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.price = p
}

// awaitCalls waits for some number of calls in all, and returns the records so far.
func (s *slowSink) awaitCalls(n int) int {
	for {
		s.mu.Lock()
		calls, records, period := len(s.sizes), s.records, s.price.period()
		s.mu.Unlock()
		if calls >= n {
			return records
		}
		env.Wait(context.Background(), period/2)
	}
}

// A feeding is a way from a source without end to a sink.
type feeding struct {
	shape  string // chained, keyed or rebalanced
	splits int
}

func (f feeding) build(to *slowSink) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		in := gen.Records(g, "in", -1, func(i int64) int64 { return i }, gen.Splits[int64](f.splits))
		switch f.shape {
		case "keyed":
			byKey := dataflow.KeyBy(in, "by-key", func(i int64) int64 { return i })
			in = dataflow.Process(byKey, "pass", func() passer { return passer{} })
		case "rebalanced":
			in = dataflow.Rebalance(in)
		}
		dataflow.Write(in, "out", to)
	}
}

type passer struct{}

func (passer) Process(c *dataflow.Context[int64, int64], i int64) error {
	c.Emit(i)
	return nil
}

// behindSink returns the records a second that some subtasks of a sink get from their tenth call on, and the time that
// a savepoint then takes.
func behindSink(t *testing.T, p price, f feeding, subtasks int) (rate float64, checkpoint time.Duration) {
	virtual.Test(t, func(t *testing.T) {
		s := &slowSink{price: p}
		r := runJob(t, Config{
			Parallelism: subtasks, Assign: plan.Assign, CheckpointInterval: time.Hour, StopTimeout: time.Hour,
		}, f.build(s))
		before, window := s.awaitCalls(10*subtasks), 100*p.period()
		time.Sleep(window)
		rate = float64(s.awaitCalls(0)-before) / window.Seconds()

		began := time.Now()
		if _, err := r.Savepoint(t.Context(), ""); err != nil {
			t.Error(err)
		}
		checkpoint = time.Since(began)
		r.end(true)
	})
	return rate, checkpoint
}

// TestFirstCheckpointsBehindUnion has quick tasks between the sources and a slow sink. They must not fill their queues
// before they know how little the sink takes.
func TestFirstCheckpointsBehindUnion(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s := &slowSink{price: price{each: 4 * time.Millisecond}}
		r := runJob(t, Config{Parallelism: 2, CheckpointInterval: time.Hour, StopTimeout: time.Hour},
			func(g *dataflow.Graph) {
				source := func(name string) dataflow.Stream[int64] {
					return gen.Records(g, name, -1, func(i int64) int64 { return i }, gen.Splits[int64](2))
				}
				all := dataflow.Union(source("a"), "all", source("b"), source("c"))
				dataflow.Write(all, "out", s, dataflow.Parallelism(1))
			})
		for i := range 5 {
			time.Sleep(250 * time.Millisecond)
			began := time.Now()
			if _, err := r.Savepoint(t.Context(), ""); err != nil {
				t.Error(err)
			}
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("checkpoint %d took %v, want at most 2s", i+1, took)
			}
		}
		if got, most := s.awaitCalls(0), 5*250/4; got < most {
			t.Errorf("the sink got %d records, and had time for more than %d", got, most)
		}
		r.end(true)
	})
}

// TestSlowSinksAreKeptBusy compares sinks behind channels with the same sinks in the tasks of their sources.
func TestSlowSinksAreKeptBusy(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	const ms = time.Millisecond
	prices, counts := []price{{100 * ms, 0}, {0, ms}, {0, 100 * ms}, {10 * ms, 5 * ms}}, []int{8}
	if long.Cases(0, 0, 1) == 1 {
		prices, counts = append(prices, price{ms, 0}, price{1000 * ms, 0}, price{0, 1000 * ms}), []int{1, 4, 8, 16}
	}
	for _, p := range prices {
		for _, n := range counts {
			t.Run(fmt.Sprintf("%v, %d subtasks", p, n), func(t *testing.T) {
				long.Sample(t, 2)
				want, direct := behindSink(t, p, feeding{"chained", n}, n)
				for _, f := range []feeding{{"keyed", 1}, {"keyed", n}, {"rebalanced", 1}, {"rebalanced", n}} {
					got, checkpoint := behindSink(t, p, f, n)
					t.Logf("%v: %.2f of the rate; a checkpoint takes %v, and %v without channels",
						f, got/want, checkpoint, direct)
					// A single sender fills some batches only in part, as the scheduler orders the credits of one
					// instant. If only calls cost time, that takes up to 12% of the rate.
					share := 0.9
					if f.splits == 1 && p.each == 0 {
						share = 0.85
					}
					if got < share*want {
						t.Errorf("%v: got %.0f records a second, want %v of %.0f", f, got, share, want)
					}
					// Each sender has a record in flight to each subtask, and keys favor some of them.
					limit := 2*direct + 2*time.Second + 2*p.period() + time.Duration(3*n)*p.each
					if checkpoint > limit {
						t.Errorf("%v: a checkpoint took %v, want at most %v", f, checkpoint, limit)
					}
				}
			})
		}
	}
}

// TestCostOutlivesRestart resumes a flow whose sink takes a second for any call.
func TestCostOutlivesRestart(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		for _, want := range []int{1, operator.BatchSize} {
			s := &slowSink{price: price{call: time.Second}}
			r := runJob(t, Config{Dir: dir}, feeding{"keyed", 1}.build(s))
			s.awaitCalls(10)
			r.end(true)
			if s.sizes[1] < want || want == 1 && s.sizes[0] != 1 {
				t.Errorf("the calls have %v records, want %d at once", s.sizes, want)
			}
		}
	})
}

// TestSinkTurnsSlower stops a flow just after its sink has become 100 times slower.
func TestSinkTurnsSlower(t *testing.T) {
	t.Parallel()
	says := regexp.MustCompile(`step "out" in .+ holds about [1-9]\d* records, (which is|and its call)`)
	for _, p := range []price{{0, 20 * time.Microsecond}, {0, 5 * time.Millisecond}, {100 * time.Millisecond, 0}} {
		for _, shape := range []string{"chained", "keyed"} {
			virtual.Test(t, func(t *testing.T) {
				s := &slowSink{price: p}
				cfg := Config{Parallelism: 2, Hosts: 1, StopTimeout: 5 * time.Second}
				r := runJob(t, cfg, feeding{shape, 2}.build(s))
				s.awaitCalls(40)
				s.setPrice(price{100 * p.call, 100 * p.each})
				time.Sleep(time.Second)
				r.stop()
				<-r.done
				t.Logf("%v, %s: %v", p, shape, r.err)
				if r.err != nil && (!errors.Is(r.err, ErrUnfinished) || !says.MatchString(r.err.Error())) {
					t.Errorf("%v, %s: got %v, want the step and its work", p, shape, r.err)
				}
				if err := r.Close(); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

// TestStopPausesSources stops a flow while a checkpoint waits behind its records. The final one finds none left.
func TestStopPausesSources(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		s := &slowSink{price: price{each: 100 * time.Millisecond}}
		r := runJob(t, Config{Hosts: 1, CheckpointInterval: 10 * time.Second}, feeding{"keyed", 1}.build(s))
		for r.Stats().Checkpoints.InProgress == 0 {
			time.Sleep(time.Millisecond)
		}
		read := r.Stats().Tasks[0].RecordsIn
		r.end(true)
		if more := int64(s.records) - read; more > 2 {
			t.Errorf("the source has read %d records after the stop", more)
		}
	})
}
