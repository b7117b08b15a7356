// Package bottleneck has flows with one known slow part, for tests of the code that names it.
//
//   - A [Case] is a flow of a source "in", a keyed step, a step "work" and a sink "out", with the expected answer.
//   - A [Verdict] is an answer without its numbers.
//
// This runs each of them:
//
//	for _, c := range bottleneck.All() {
//		job, stop := c.Start(t, 100*time.Millisecond)
//		…
//		stop()
//	}
//
// Cases that only wait can run in virtual time. Those that compute need real time.
package bottleneck

import (
	"context"
	"encoding/binary"
	"runtime"
	"runtime/debug"
	"strconv"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Case is a flow with one slow part.
type Case struct {
	Name        string
	Computes    bool // its slow part uses CPUs, so other programs matter
	Parallelism int
	Read        func(ctx context.Context, i int64) // called by the source for each record
	Key         func(i int64) uint64
	Work        func(i int64) int64 // called by the keyed step for each record
	Write       func(records int)   // called by the sink for each batch
	Faults      func(point string)
	Prepare     func(t *testing.T)
	Stuck       bool    // no checkpoint completes
	Want        Verdict // about a task, or about checkpoints
	Help        string  // part of the expected advice
}

// A Verdict is an answer without its numbers.
type Verdict struct {
	Cause stats.Cause
	Step  string
	Hops  int // length of the chain; 0 for an answer about checkpoints
}

const (
	interval = time.Second // between checkpoints
	waiting  = 2 * time.Millisecond
)

// All returns all cases.
func All() []Case {
	cpus := runtime.GOMAXPROCS(0)
	return []Case{
		{Name: "slow sink", Write: func(n int) { pause(time.Duration(n) * waiting) },
			Want: Verdict{stats.CauseSink, "out", 2}},
		{Name: "hot key", Parallelism: 4, Key: mostlyOne, Work: func(i int64) int64 { pause(waiting); return i },
			Want: Verdict{stats.CauseHotKey, "work", 2}},
		{Name: "slow step", Work: func(i int64) int64 { pause(waiting); return i },
			Want: Verdict{stats.CauseService, "work", 2}},
		{Name: "slow source", Read: func(ctx context.Context, _ int64) { pause(10 * time.Millisecond) },
			Want: Verdict{stats.CauseInput, "in", 1}},
		{Name: "slow disk", Read: func(ctx context.Context, _ int64) { pause(time.Millisecond) },
			Faults: func(point string) {
				if point == "flush" {
					pause(600 * time.Millisecond)
				}
			}, Want: Verdict{stats.CauseDisk, "", 0}},
		{Name: "slow commit", Read: func(ctx context.Context, _ int64) { pause(time.Millisecond) },
			Faults: func(point string) {
				if point == "commit" {
					pause(700 * time.Millisecond)
				}
			}, Want: Verdict{stats.CauseSink, "out", 0}},
		{Name: "stuck sink", Read: func(ctx context.Context, _ int64) { pause(time.Millisecond) },
			Faults: func(point string) {
				if point == "persist" {
					pause(30 * time.Second)
				}
			}, Stuck: true, Want: Verdict{stats.CauseSink, "out", 0}},
		{Name: "slow encoding", Computes: true, Write: func(n int) {
			for i := range n {
				runtime.KeepAlive(burn(int64(i)))
			}
		}, Help: "a cheaper encoding", Want: Verdict{stats.CauseSink, "out", 2}},
		{Name: "slow parse", Computes: true, Read: func(_ context.Context, i int64) { runtime.KeepAlive(burn(i)) },
			Want: Verdict{stats.CauseReader, "in", 1}},
		{Name: "processors", Computes: true, Parallelism: cpus, Work: burn,
			Want: Verdict{stats.CauseCPU, "work", 2}},
		{Name: "collector", Computes: true, Work: litter, Prepare: clutter,
			Want: Verdict{stats.CauseCollector, "work", 2}},
	}
}

// pause waits without using a CPU.
func pause(d time.Duration) { <-time.After(d) }

// burn computes for some tens of microseconds and returns a value that depends on the result.
func burn(i int64) int64 {
	x := uint64(i)
	for range 20_000 {
		x = (x ^ x>>29) * 0xbf58476d1ce4e5b9
	}
	return int64(x)
}

// mostlyOne returns the same key for nine of ten records. The first subtask does not have that key.
func mostlyOne(i int64) uint64 {
	if i%10 > 0 {
		return 5
	}
	return uint64(i)
}

type tree struct{ left, right *tree }

// grow returns a tree of 2^depth leaves.
func grow(depth int) *tree {
	if depth == 0 {
		return &tree{}
	}
	return &tree{grow(depth - 1), grow(depth - 1)}
}

// litter allocates objects with pointers, which the collector has to follow.
func litter(i int64) int64 {
	if t := grow(8); t.left == t.right {
		return 5
	}
	return i
}

// clutter makes the collector run often, with many objects to mark each time.
func clutter(t *testing.T) {
	kept := grow(20)
	before := debug.SetGCPercent(5)
	t.Cleanup(func() {
		debug.SetGCPercent(before)
		runtime.KeepAlive(kept)
	})
}

// flow returns a flow of a source, a keyed step and a sink, one of which is slow.
func (b Case) flow() *dataflow.Flow {
	key := b.Key
	if key == nil {
		key = func(i int64) uint64 { return uint64(i) % 1000 }
	}
	return dataflow.Define("why", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		in := dataflow.Read(g, "in", source{b.Read})
		byKey := dataflow.KeyBy(in, "by-key", key)
		counts := dataflow.Rolling(byKey, "count", agg.Count[int64]())
		worked := dataflow.Map(counts, "work", func(e operator.Entry[uint64, int64]) int64 {
			if b.Work != nil {
				return b.Work(int64(e.Key))
			}
			return e.Value
		})
		dataflow.Write(worked, "out", sink{b.Write})
	})
}

// Start runs the flow until stop is called.
func (b Case) Start(t *testing.T, period time.Duration) (job *actors.Job, stop func()) {
	t.Helper()
	f := b.flow()
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	job, err = actors.New(g, actors.Config{
		Dir: t.TempDir(), Parallelism: max(1, b.Parallelism), ControlPeriod: period,
		CheckpointInterval: interval, StopTimeout: 5 * time.Minute, Faults: b.Faults,
	})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		err := job.Run(ctx)
		if ctx.Err() == nil {
			t.Errorf("the flow has ended: %v", err)
		}
		done <- err
	}()
	return job, func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
		if err := job.Close(); err != nil {
			t.Error(err)
		}
	}
}

// IsMeasured reports whether the statistics cover a whole window of ten steps, and a checkpoint if the answer is about
// checkpoints.
func (b Case) IsMeasured(s stats.Job, step time.Duration) bool {
	c := &s.Checkpoints
	return s.Measured > 9*step && (b.Want.Hops > 0 || c.Completed > 1 || b.Stuck && c.Pending > 3*c.Interval)
}

// source emits the numbers from 0 on, without an end.
type source struct {
	read func(ctx context.Context, i int64)
}

func (s source) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}
func (s source) Grows() bool      { return false }
func (s source) Replayable() bool { return true }
func (s source) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[int64], error) {
	r := &reader{source: s}
	if offset != nil {
		r.next = int64(binary.BigEndian.Uint64(offset))
	}
	return r, nil
}

type reader struct {
	source
	next int64
}

func (r *reader) Read(ctx context.Context, in *operator.Intake[int64]) error {
	for !in.Full() && ctx.Err() == nil {
		if r.read != nil {
			r.read(ctx, r.next)
		}
		in.Append(r.next, operator.MinTimestamp)
		r.next++
		if r.next%100 == 0 {
			break
		}
	}
	return ctx.Err()
}
func (r *reader) Offset() []byte { return binary.BigEndian.AppendUint64(nil, uint64(r.next)) }
func (r *reader) Close() error   { return nil }

// sink discards its records.
type sink struct{ write func(records int) }

func (s sink) Delivery() operator.Delivery { return operator.Idempotent }
func (s sink) Open(context.Context, operator.Place) (dataflow.Writer[int64], error) {
	return s, nil
}
func (s sink) Commit(context.Context, []byte) error             { return nil }
func (s sink) Recover(context.Context, operator.Recovery) error { return nil }
func (s sink) Write(_ context.Context, b *operator.Records[int64]) error {
	if s.write != nil {
		s.write(b.Len())
	}
	return nil
}
func (s sink) Prepare(uint64) (operator.Prepared, error) { return s, nil }
func (s sink) Persist(context.Context) ([]byte, error)   { return nil, nil }
func (s sink) Close() error                              { return nil }

// String returns the cause and the step.
func (v Verdict) String() string {
	return string(v.Cause) + " in " + strconv.Quote(v.Step)
}
