package dataflow

import (
	"errors"
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Processor handles the records of a keyed stream one by one, with state and timers for
// each key. Use it if no other verb does what you need. State is held in fields of type
// [Value], [List] and [MapState]:
//
//	// dedupe lets each order id through once a day.
//	type dedupe struct{ seen dataflow.Value[bool] }
//
//	func newDedupe() *dedupe {
//		return &dedupe{dataflow.NewValue[bool]("seen", dataflow.TTL(24*time.Hour))}
//	}
//
//	func (d *dedupe) Process(c *dataflow.Context[string, Order], o Order) error {
//		seen, err := d.seen.Get(c)
//		if err != nil || seen {
//			return err
//		}
//		c.Emit(o)
//		return d.seen.Set(c, true)
//	}
//
// The flow finds handles in the processor's fields, also through pointers, arrays, slices
// and maps. It does not find a handle in an interface or a closure, and using such a
// handle is an error. Other data in the processor's fields is lost in a failure.
//
// A processor may also be a [TimerProcessor], a [ProcessingTimerProcessor] or a
// [ProcessorOpener]. Each subtask has its own processor and calls it from one goroutine
// at a time. If a method returns an error, the task fails with an error that shows the
// record.
type Processor[K comparable, T, U any] interface {
	Process(c *Context[K, U], v T) error
}

// A CoProcessor handles the records of two keyed streams with shared state and timers.
// See [Connect] and [Processor].
type CoProcessor[K comparable, A, B, U any] interface {
	ProcessLeft(c *Context[K, U], a A) error
	ProcessRight(c *Context[K, U], b B) error
}

// A TimerProcessor is a processor that sets event-time timers. OnTimer is called once for
// each timer, when the watermark has reached the timer's time at. [Context.Key] is then
// the key that the timer was set for. [Context.Time] is at, or the watermark if it had
// already passed at when the timer was set. Records that OnTimer emits with
// [Context.Emit] are therefore on time for the steps that follow. OnTimer may set further
// timers; those that are already due fire next.
//
// When the input has ended, every timer fires, however far in the future, and
// [Context.AtEnd] is true. To let the flow end, timers that are set from then on are
// dropped and counted as "timers dropped". The exception is a timer set by a call whose
// [Context.Time] is not past the last watermark before the end. That watermark is the
// time of the latest record of the source, or of its slowest subtask.
type TimerProcessor[K comparable, U any] interface {
	OnTimer(c *Context[K, U], at time.Time) error
}

// A ProcessingTimerProcessor is a processor that sets processing-time timers.
// OnProcessingTimer is called once for each timer, at the time at or later.
// [Context.Time] is then the event time at which the timer was set: the time of the
// record, or the watermark if the record was late or another timer's call set this timer.
//
// The steps that follow see no later watermark until the timer has fired, so records that
// OnProcessingTimer emits with [Context.Emit] are on time for them. This also means that
// a timer far in the future keeps windows downstream open until then. To drop state after
// a while, use [ProcessingTTL] instead.
//
// When the input has ended, the remaining timers fire early, in order, so that the
// processor can emit all that it holds back. Timers set from then on are dropped and
// counted as "timers dropped".
type ProcessingTimerProcessor[K comparable, U any] interface {
	OnProcessingTimer(c *Context[K, U], at time.Time) error
}

// A ProcessorOpener is a processor that needs to know its step and subtask. Open is
// called before the first record and before the processor's state can be used.
type ProcessorOpener interface {
	Open(rt *operator.Runtime) error
}

// Process passes every record to a processor. The function new must return a processor
// with its own handles at each call. It is called once for each subtask, and also while
// the flow is built, to check the handles.
//
// Records come in the order of their arrival, or with [InOrder] in the order of event
// time. For results of more than one type, see [Output].
func Process[K comparable, T, U any, P Processor[K, T, U]](
	k Keyed[K, T], name string, new func() P, opts ...Option,
) Stream[U] {
	s := &plan.Step{Name: name, Verb: plan.Process, Kind: "process"}
	if k.g.Need(name, "function", new) {
		inspect(k.g, s, func() any { return new() }, typesOf[K, U]())
	}

	pool := operator.NewPool[U]()
	return Stream[U]{addProcessor(s, pool, func() *process.Operator {
		p := new()
		m, c := newProcessor(p, pool, k.hash)
		m.AddInput((*operator.Keyed[K, T])(nil), func(v unsafe.Pointer) error { return p.Process(c, *(*T)(v)) })
		return m
	}, []port{k.port}, opts), pool}
}

// Connect passes the records of two streams with the same type of key to a processor.
// ProcessLeft handles the left stream, ProcessRight the right stream. The order of
// records of different streams is unspecified, unless the step has the option [InOrder].
// Timers and watermarks follow the slower stream. See [Process].
func Connect[K comparable, A, B, U any, P CoProcessor[K, A, B, U]](
	left Keyed[K, A], name string, right Keyed[K, B], new func() P, opts ...Option,
) Stream[U] {
	s := &plan.Step{Name: name, Verb: plan.Connect, Kind: "connect"}
	if left.g.Need(name, "function", new) {
		inspect(left.g, s, func() any { return new() }, typesOf[K, U]())
	}

	pool := operator.NewPool[U]()
	return Stream[U]{addProcessor(s, pool, func() *process.Operator {
		p := new()
		m, c := newProcessor(p, pool, left.hash)
		m.AddInput((*operator.Keyed[K, A])(nil), func(v unsafe.Pointer) error { return p.ProcessLeft(c, *(*A)(v)) })
		m.AddInput((*operator.Keyed[K, B])(nil), func(v unsafe.Pointer) error { return p.ProcessRight(c, *(*B)(v)) })
		return m
	}, []port{left.port, right.port}, opts), pool}
}

// addProcessor adds the step s, whose results are in batches of pool, and returns its output.
//
//go:noinline
func addProcessor(s *plan.Step, pool operator.Shape, new func() *process.Operator, ins []port, opts []Option) port {
	g, p := ins[0].g, &process.Config{}
	s.Outputs, s.NeedsOrder, s.Takes = []operator.Shape{pool}, true, []string{inOrder}
	s.New = func() operator.Operator {
		m := new()
		m.Configure(p)
		return m
	}

	at := g.add(s, ins, opts)
	g.processors[at], p.Held = p, g.applyInOrder(s)
	return port{g: g, step: at}
}

// newProcessor returns the operator, without inputs, and the context of a user's processor that
// inspect has accepted.
func newProcessor[K comparable, U any](
	user any, pool *operator.Pool[U], hash func(K) uint64,
) (*process.Operator, *Context[K, U]) {
	c := &Context[K, U]{}
	m := process.New(&c.s, unsafe.Pointer(&c.key), raw.ByPointer(hash), pool, user)
	if t, ok := user.(TimerProcessor[K, U]); ok {
		m.HandleTimers(func(at time.Time) error { return t.OnTimer(c, at) })
	}
	if t, ok := user.(ProcessingTimerProcessor[K, U]); ok {
		m.HandleProcessingTimers(func(at time.Time) error { return t.OnProcessingTimer(c, at) })
	}
	return m, c
}

// optionalMethod describes an optional method of a processor.
type optionalMethod struct {
	name          string
	interfaceType reflect.Type // interface that a correct method satisfies
}

// processorTypes has the types that a processor must fit.
type processorTypes struct {
	key, result reflect.Type
	optional    []optionalMethod
}

func typesOf[K comparable, U any]() processorTypes {
	return processorTypes{reflect.TypeFor[K](), reflect.TypeFor[U](), []optionalMethod{
		{"OnTimer", reflect.TypeFor[TimerProcessor[K, U]]()},
		{"OnProcessingTimer", reflect.TypeFor[ProcessingTimerProcessor[K, U]]()},
		{"Open", reflect.TypeFor[ProcessorOpener]()},
	}}
}

// inspect creates two processors, as two subtasks would, and records mistakes in them:
// state that could be lost or shared, and optional methods that have the wrong type and
// would never be called. It notes in s whether the processors have rows, and whether they
// depend on event time, through timers or state that expires.
func inspect(g *Graph, s *plan.Step, new func() any, types processorTypes) {
	step, at := s.Name, caller()
	defer func() {
		if v := recover(); v != nil {
			where, p := describePanic(v)
			g.errs = append(g.errs,
				&BuildError{step, at, fmt.Errorf("create a processor, at %v: %w", where, p)})
		}
	}()
	first, second := new(), new()
	if isNil(first) || isNil(second) {
		g.Fail(step, errors.New("the function that makes processors returned nil"))
		return
	}

	expires, errs := process.CheckHandles(first, second)
	for _, m := range types.optional {
		has, ok := reflect.TypeOf(first).MethodByName(m.name)
		if ok && !has.Type.In(0).Implements(m.interfaceType) {
			want, _ := m.interfaceType.MethodByName(m.name)
			errs = append(errs, fmt.Errorf("method %s would never be called: it is not a %v",
				m.name, want.Type))
		} else {
			g.warnIfNearMiss(step, first, m.interfaceType)
		}
	}

	for _, err := range errs {
		g.Fail(step, err)
	}
	for name, ttl := range process.TTLs(first) {
		g.WarnIfTiny(step, fmt.Sprintf("the time to live of state %q", name), ttl)
	}
	_, timers := reflect.TypeOf(first).MethodByName("OnTimer")
	hasRows, err := process.CheckRows(first, types.key, types.result)
	g.failIf(step, err)
	s.ByEventTime, s.HasRows = timers || expires, hasRows
}
