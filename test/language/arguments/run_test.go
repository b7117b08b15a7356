//go:build system

package arguments

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 2)
}

// A rec is an input record. Its event time is in seconds.
type rec struct{ Key, V, At int64 }

func timeOf(e rec) time.Time { return time.Unix(e.At, 0) }

// The input has three phases, each with a record for each of 40 seconds of event time. The flow changes after the
// first. Keys 4 and 5 occur only in that.
const (
	phases    = 3
	phaseLen  = 40
	phaseTime = time.Second // on the clock
)

var input = func() (all []rec) {
	r := rand.New(rand.NewPCG(5, 7))
	for at := range int64(phases * phaseLen) {
		e := rec{r.Int64N(4), r.Int64N(100), at}
		if at < phaseLen && at%5 == 4 {
			e.Key = 4 + at%2
		}
		all = append(all, e)
	}
	return all
}()

// A source has the records of a phase from its beginning on.
type source struct {
	begins time.Time
	next   int
}

func (*source) Grows() bool      { return true }
func (*source) Replayable() bool { return true }
func (s *source) Offset() []byte { return make([]byte, s.next) }
func (*source) Close() error     { return nil }

func (*source) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}

func (s *source) Open(_ context.Context, _ operator.Split, offset []byte) (dataflow.Reader[rec], error) {
	return &source{s.begins, len(offset)}, nil
}

func (s *source) Read(ctx context.Context, in *operator.Intake[rec]) error {
	wait := time.Until(s.begins.Add(time.Duration(s.next/phaseLen)*phaseTime + phaseTime/10))
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(wait):
	}
	for end := s.next + phaseLen/4; s.next < end; s.next++ {
		in.Append(input[s.next], operator.MinTimestamp)
	}
	return nil
}

// A flow is being built, with the old or the new arguments.
type flow struct {
	all   dataflow.Stream[rec]
	keyed dataflow.Keyed[int64, rec]
	isNew bool
	opts  []dataflow.Option // of the step that changes
}

// arg returns the old or the new value of an argument.
func arg[T any](f *flow, old, new T) T {
	if f.isNew {
		return new
	}
	return old
}

type lines = dataflow.Stream[string]

func text[T any](s dataflow.Stream[T]) lines {
	return dataflow.Map(s, "text", func(v T) string { return fmt.Sprint(v) })
}

// rows returns a line "key=row" for each update, with an empty row for a deletion.
func rows[K comparable, V any](t dataflow.Table[K, V]) lines {
	return dataflow.Map(t.Updates(), "text", func(u dataflow.Update[K, V]) string {
		if u.Kind == dataflow.Deleted {
			return fmt.Sprint(u.Key, "=")
		}
		return fmt.Sprint(u.Key, "=", u.After)
	})
}

// An output has the lines of each phase.
type output [phases][]string

func (o output) from(phase int) []string {
	return slices.Sorted(slices.Values(slices.Concat(o[phase:]...)))
}

// table returns the rows that the updates of some phases make.
func (o output) table(from int) map[string]string {
	all := map[string]string{}
	for _, line := range slices.Concat(o[from:]...) {
		key, row, _ := strings.Cut(line, "=")
		all[key] = row
		if row == "" {
			delete(all, key)
		}
	}
	return all
}

// play runs one flow for the first phase and, unless it is the same, another one for the others.
func play(t *testing.T, build func(*flow) lines, first, then *flow) (o output, err error) {
	src, sink := &source{begins: time.Now()}, dataflowtest.NewCollected[string]()
	cfg := actors.Config{Dir: t.TempDir(), Parallelism: 1, CheckpointInterval: phaseTime / 3, StoreBytes: 16 << 20}
	run := func(f *flow, from, to int) error {
		g, err := dataflow.Define("changed", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			f.all = dataflow.Read(g, "in", src, dataflow.EventTime(timeOf, 0))
			f.keyed = dataflow.KeyBy(f.all, "by-key", key)
			dataflow.Write(build(f), "out", sink.Sink(), dataflow.Fill())
		}).WithKeyGroups(4).Build(&struct{}{})
		if err != nil {
			t.Fatal(err)
		}
		job, err := actors.New(g, cfg)
		if err != nil {
			return err
		}
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan error)
		go func() { done <- errors.Join(job.Run(ctx), job.Close()) }()
		for phase := from; phase < to; phase++ {
			time.Sleep(time.Until(src.begins.Add(time.Duration(phase+1)*phaseTime - time.Millisecond)))
			o[phase] = sink.Values()[len(slices.Concat(o[:phase]...)):]
		}
		stop()
		return <-done
	}
	if first == then {
		err = run(first, 0, phases)
	} else if err = run(first, 0, 1); err != nil {
		t.Fatal(err)
	} else {
		err = run(then, 1, phases)
	}
	return o, err
}

// unchanged returns the output of a flow that never changes, which is played at the first call.
func unchanged(t *testing.T, build func(*flow) lines, f *flow) func() output {
	return sync.OnceValue(func() output {
		o, err := play(t, build, f, f)
		if err != nil {
			t.Error(err)
		}
		return o
	})
}

// An effect is what a change does. The oracle is a flow that has had the new arguments from the beginning.
type effect string

const (
	none    effect = "none"    // the arguments do not change the results, and the state is kept
	applied effect = "applied" // all results after the change are the oracle's
	open    effect = "open"    // it also ends what is open, so all results together are the oracle's
	gradual effect = "gradual" // the results are the oracle's when the stored entries have been replaced
	mixed   effect = "mixed"   // the state of the old arguments stays, so the results are not the oracle's
	kept    effect = "kept"    // rows of the old arguments stay, so the table is not the oracle's
	rebuilt effect = "rebuilt" // a fill brings the oracle's table
	refused effect = "refused" // the flow does not start
	fails   effect = "fails"   // it starts, and ends with the remedy
)

// has reports whether the output and error of a changed flow show the effect.
func (e effect) has(got output, old, oracle func() output, err error) bool {
	_, isRefused := errors.AsType[*restore.Error](err)
	same := func(a output, from int) bool { return slices.Equal(a.from(from), oracle().from(from)) }
	switch {
	case err != nil:
		hasRemedy := strings.Contains(err.Error(), "another dataflow.Version")
		return e == refused && isRefused || e == fails && !isRefused && hasRemedy
	case e == none:
		return same(got, 0) && len(oracle().from(1)) > 0
	case e == open:
		return same(got, 0) && !same(old(), 0)
	case e == applied:
		return same(got, 1) && !same(old(), 1)
	case e == gradual:
		return same(got, 2) && !same(old(), 2)
	case e == mixed:
		return !same(got, 1)
	case e == kept:
		return !maps.Equal(got.table(0), oracle().table(0))
	case e == rebuilt:
		return maps.Equal(got.table(1), oracle().table(0)) && !maps.Equal(old().table(0), oracle().table(0))
	}
	return false
}

func TestArguments(t *testing.T) {
	for _, c := range changes {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			virtual.Test(t, func(t *testing.T) {
				before, after := &flow{}, &flow{isNew: true}
				old, oracle := unchanged(t, c.build, before), unchanged(t, c.build, &flow{isNew: true})
				for _, want := range []effect{c.plain, c.versioned} {
					if want == "" {
						return
					}
					if got, err := play(t, c.build, before, after); !want.has(got, old, oracle, err) {
						t.Errorf("the effect is not %q: %v\ngot    %v\noracle %v", want, err, got, oracle())
					}
					after.opts = []dataflow.Option{dataflow.Version(1)}
				}
			})
		})
	}
}
