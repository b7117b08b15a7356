package pattern

import (
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Find searches the records of each key for a pattern. It returns the matches, and the partial
// matches that have reached the time limit. The second stream needs no consumer.
//
// Each record that fits the beginning of the pattern starts a partial match, which ends in at most
// one result. All its records must be less than within after the first. It matches with the first
// record that completes it, and the result has that record's event time. If records can be assigned
// to steps in several ways, earlier steps get as many as they can.
//
// A time-out, and the match of a pattern that ends with Without, have the limit as event time. When
// the input ends, all limits pass.
//
// Records are processed as with [dataflow.InOrder]. Late records are dropped and counted as "late".
//
// The state is the records that partial matches have taken, and a few numbers for each partial
// match. It has more for each record that [Pattern.If] refuses in a step that repeats. A record
// costs time for each partial match of its key. Functions and within may change between runs, and
// apply to the partial matches, too. State of other steps or other bounds of Times is refused.
func Find[K comparable, T any](
	k dataflow.Keyed[K, T], name string, p Pattern[T], within time.Duration, opts ...dataflow.Option,
) (found, timedOut dataflow.Stream[Match[K, T]]) {
	timeOuts := dataflow.NewOutput[Match[K, T]]("timed out")
	found = dataflow.Process(k, name, func() *finder[K, T] {
		f := &finder[K, T]{machine: newMachine(p.spec, within), timeOuts: timeOuts}
		f.state = dataflow.NewValue[progress[T]]("partial matches", p.spec.stateOptions(f.due)...)
		f.machine.view, f.machine.emit, f.machine.trails = f.view, f.emit, &f.key.Trails
		return f
	}, stepOptions(opts)...)
	report(found.Graph(), name, p.spec, within)
	return found, dataflow.OutputOf(found, timeOuts)
}

//go:noinline
func (p spec) stateOptions(due process.DueOf) []dataflow.StateOption {
	hasTrails := slices.ContainsFunc(p.steps, func(s step) bool { return s.most > fewTakes })
	return []dataflow.StateOption{
		process.WithProperty("pattern", p.String()),
		process.WithLayout("with trails", hasTrails),
		process.WithDue(due),
	}
}

//go:noinline
func stepOptions(opts []dataflow.Option) []dataflow.Option {
	return append(slices.Clip(opts), dataflow.InOrder(), func(s *plan.Step) {
		s.Verb, s.Kind, s.Spare = plan.Pattern, "pattern", 1
	})
}

// report records the mistakes in the arguments of Find.
//
//go:noinline
func report(g *dataflow.Graph, name string, p spec, within time.Duration) {
	if err := p.check(); err != nil {
		g.Fail(name, err)
	}
	g.WarnIfTiny(name, "the time limit", within)
	if within <= 0 {
		g.Fail(name, fmt.Errorf("the time limit is %v; it must be positive", within))
	}
}

// progress is the state of a key. It has each record once, however many readings have taken it.
type progress[T any] struct {
	Search  search
	Records []dated[T]
	First   int64 // the number of Records[0]
	Trails  trails
}

type dated[T any] struct {
	At     operator.Timestamp
	Record T
}

// A finder is the processor of Find. It keeps the records, and leaves all decisions to its machine.
//
// A key with partial matches has a timer at or before the first limit.
type finder[K comparable, T any] struct {
	machine  *machine
	state    dataflow.Value[progress[T]]
	timeOuts dataflow.Output[Match[K, T]]

	// Of the call in progress.
	c       *dataflow.Context[K, Match[K, T]]
	key     progress[T]
	record  dated[T]
	steps   Steps[T] // the last result of view
	numbers []int64  // of the records of one step
}

// Process passes a record to the partial matches of its key.
func (f *finder[K, T]) Process(c *dataflow.Context[K, Match[K, T]], v T) (err error) {
	at := c.Time()
	if at.Before(c.Watermark()) {
		return nil
	}
	if f.key, err = f.state.Get(c); err != nil {
		return err
	}
	f.c, f.record = c, dated[T]{operator.TimestampOf(at), v}
	p, now := &f.key, f.record.At

	expired := len(p.Search) > 0 && f.machine.expire(&p.Search, now, now) // if the limit was longer in an earlier run
	hasTimer := len(p.Search) > 0 && !expired
	changed, keeps := f.machine.advance(&p.Search, unsafe.Pointer(&f.record.Record), p.First+int64(len(p.Records)), now)
	if !changed && !expired {
		return nil
	}
	if keeps && len(p.Search) > 0 {
		p.Records = append(p.Records, f.record)
	}
	return f.store(hasTimer)
}

// OnTimer ends the partial matches whose limit has come.
func (f *finder[K, T]) OnTimer(c *dataflow.Context[K, Match[K, T]], _ time.Time) (err error) {
	if f.key, err = f.state.Get(c); err != nil || len(f.key.Search) == 0 {
		return err
	}
	f.c = c
	now := operator.TimestampOf(c.Time())
	upto := now
	if c.AtEnd() { // further timers would be dropped
		upto = operator.MaxTimestamp
	}
	f.machine.expire(&f.key.Search, upto, now)
	return f.store(false)
}

// due returns the first limit of a key's stored progress.
func (f *finder[K, T]) due(_, stored unsafe.Pointer) operator.Timestamp {
	return f.machine.deadline((*progress[T])(stored).Search)
}

// store saves the key's progress, without the records before the first partial match.
func (f *finder[K, T]) store(hasTimer bool) error {
	p := &f.key
	if len(p.Search) == 0 {
		return f.state.Clear(f.c)
	}
	if !hasTimer {
		f.c.SetTimer(f.machine.deadline(p.Search).Time())
	}
	if unused := p.Search[0].first() - p.First; unused > 0 {
		clear(p.Records[:unused])
		p.Records, p.First = p.Records[unused:], p.First+unused
		p.Trails.dropBefore(p.First)
	}
	return f.state.Set(f.c, *p)
}

// recordOf returns a stored record, or the one in progress.
func (f *finder[K, T]) recordOf(number int64) *dated[T] {
	if i := int(number - f.key.First); i < len(f.key.Records) {
		return &f.key.Records[i]
	}
	return &f.record
}

// stepsOf returns the steps with their records. They share no memory with the state's slices.
func (f *finder[K, T]) stepsOf(taken []take) Steps[T] {
	records, steps := make([]T, countRecords(taken)), make(Steps[T], 0, len(f.machine.steps))
	for i := range f.machine.steps {
		switch s := &f.machine.steps[i]; {
		case len(taken) > 0 && int(taken[0].Step) == i:
			f.numbers, taken = f.key.Trails.appendNumbers(f.numbers[:0], taken)
			for j, number := range f.numbers {
				records[j] = f.recordOf(number).Record
			}
			n := len(f.numbers)
			steps, records = append(steps, Step[T]{s.name, records[:n:n]}), records[n:]
		case s.kind != without:
			steps = append(steps, Step[T]{Name: s.name})
		}
	}
	return steps
}

func (f *finder[K, T]) view(taken []take) unsafe.Pointer {
	f.steps = f.stepsOf(taken)
	return unsafe.Pointer(&f.steps)
}

func (f *finder[K, T]) emit(taken []take, at operator.Timestamp, isComplete bool) {
	start, end := f.recordOf(taken[0].Record).At, f.recordOf(taken[len(taken)-1].Record).At
	m := Match[K, T]{f.c.Key(), start.Time(), end.Time(), f.stepsOf(taken)}
	if isComplete {
		f.c.EmitAt(m, at.Time())
	} else {
		f.timeOuts.EmitAt(f.c, m, at.Time())
	}
}
