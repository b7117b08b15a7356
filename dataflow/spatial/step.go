package spatial

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A verb adds the steps of one call of a function of this package to a graph.
type verb struct {
	graph *dataflow.Graph
	name  string
	opts  []dataflow.Option
}

func (v verb) builder() process.Builder { return process.BuilderOf(v.graph) }

// add adds a step that has the name of the verb with a suffix. The step gets the options of the verb, and aliases get
// the suffix too.
func (v verb) add(suffix string, s process.Step) (consumed func(port int) bool) {
	s.Name = v.name + suffix
	for _, o := range v.opts {
		s.Options = append(s.Options, o)
	}
	consumed = v.builder().Add(s)
	for i := range s.Aliases {
		s.Aliases[i] += suffix
	}
	return consumed
}

// check records err as a mistake, unless it is nil.
func (v verb) check(err error) {
	if err != nil {
		v.graph.Fail(v.name, err)
	}
}

// newGrid returns the grid of a space in the verb's flow. It also checks the verb's function f, and that its records
// can be kept.
func (v verb) newGrid(space Space, f any, checkRecords func() error) *grid {
	v.graph.Need(v.name, "function", f)
	v.check(space.check())
	if err := checkRecords(); err != nil {
		v.check(fmt.Errorf("record: %w", err))
	}
	return newGrid(space, v.builder().Groups())
}

// checkGrids records a mistake unless both inputs of the verb have the same space.
func (v verb) checkGrids(a, b *grid) {
	switch {
	case a == nil || b == nil:
		v.check(fmt.Errorf("an input is a zero value; use one that a function of package spatial returned"))
	case a.edges != b.edges && a.isEarth && b.isEarth:
		v.check(fmt.Errorf("the inputs have different rules for edges; use one space for both"))
	case a.Space != b.Space:
		v.check(fmt.Errorf("one input is in the %v and the other in the %v; use one space for both", a.Space, b.Space))
	}
}

// ID is the type of the identifiers of objects, areas and searches. Their order breaks ties.
type ID interface {
	~string | ~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

// hashFor returns the hash function of identifiers.
func hashFor[K ID](v verb) func(K) uint64 {
	hash, err := codec.HashFor[K]()
	v.check(err)
	return hash
}

// outlet returns an outlet for an output port without keys.
func outlet[T any](s *plan.Step, port int) operator.Outlet[T] {
	return operator.NewOutlet(s.Outputs[port].(*operator.Pool[T]), port)
}

// A keyedOutlet collects keyed records for an output port in batches.
type keyedOutlet[K comparable, T any] struct {
	pool  operator.Shape
	port  int
	hash  func(K) uint64
	batch *operator.Keyed[K, T] // nil if it would be empty
}

func newKeyedOutlet[K comparable, T any](s *plan.Step, port int, hash func(K) uint64) *keyedOutlet[K, T] {
	return &keyedOutlet[K, T]{pool: s.Outputs[port], port: port, hash: hash}
}

func (o *keyedOutlet[K, T]) put(key K, v *T, at operator.Timestamp, out operator.Outbox) error {
	if o.batch == nil {
		o.batch = o.pool.New().(*operator.Keyed[K, T])
	}
	b := o.batch
	b.Keys, b.Hashes = append(b.Keys, key), append(b.Hashes, o.hash(key))
	b.Values, b.Times = append(b.Values, *v), append(b.Times, at)
	if b.Full() {
		return o.flush(out)
	}
	return nil
}

func (o *keyedOutlet[K, T]) flush(out operator.Outbox) error {
	b := o.batch
	if b == nil {
		return nil
	}
	o.batch = nil
	return out.Emit(o.port, b)
}

// A counter collects events for one of the counters of a step.
type counter int

// flush adds the events to the counter with a name.
func (c *counter) flush(rt *operator.Runtime, name string) {
	if *c > 0 && rt.Count != nil {
		rt.Count(name, int(*c))
	}
	*c = 0
}

// flushLeftOut is flush for records that need the user's attention.
func (c *counter) flushLeftOut(rt *operator.Runtime, name, remedy string) {
	if *c > 0 {
		rt.LeaveOut(name, int(*c), remedy)
	}
	*c = 0
}

// A clock is the event time of an operator. After a restore, some key groups may be ahead of the others.
type clock struct {
	rt        *operator.Runtime
	watermark operator.Timestamp
	ahead     *operator.GroupTimes
}

func newClock(rt *operator.Runtime) clock { return clock{rt, rt.Watermark, rt.Groups} }

// of returns the watermark of a key group. All that was due before it has been done.
func (c *clock) of(group int32) operator.Timestamp {
	return c.ahead.GroupWatermark(int(group), c.watermark)
}

func (c *clock) advance(at operator.Timestamp) {
	c.watermark = max(c.watermark, at)
	c.ahead = c.ahead.Later(c.watermark)
}

// own is [operator.Runtime.OwnWatermark].
func (c *clock) own() operator.Timestamp {
	if c.rt.OwnWatermark == nil {
		return operator.MaxTimestamp
	}
	return c.rt.OwnWatermark()
}

// stopped returns [operator.ErrStopped] if the task is being stopped.
func (c *clock) stopped() error {
	if c.rt.Stopped == nil {
		return nil
	}
	return c.rt.Stopped()
}
