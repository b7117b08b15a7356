package process

import (
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	stored "github.com/flyball-stream/flyball/dataflow/internal/stored"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// A Spec describes a processor that has one input and no type parameters.
type Spec struct {
	In     operator.Batch // a nil pointer of the type of the input
	Hash   func(key unsafe.Pointer) uint64
	Out    operator.Shape
	Expire time.Duration // see dataflow.Expire; 0 without it
}

// newOperator returns the operator of a processor. It calls sweep for timers, if keys expire.
func (spec *Spec) newOperator(
	state stateOpener, process func(record unsafe.Pointer) error, sweep func(time.Time) error,
) *Operator {
	m := New(&Scope{}, operator.ViewOf(spec.In).Key.New(), spec.Hash, spec.Out, nil)
	m.states = append(m.states, state)
	m.AddInput(spec.In, process)
	if spec.Expire > 0 {
		m.HandleTimers(sweep)
	}
	return m
}

// result returns the type of the records that the processor emits.
func (spec *Spec) result() *raw.Type { return resultOf(spec.Out) }

func resultOf(pool operator.Shape) *raw.Type { return operator.ViewOf(pool.New()).Value }

// keyValues is the state of a processor that keeps one value for each key, such as a row or an accumulator.
type keyValues struct {
	table  tableSpec
	value  reflect.Type
	s      *Scope
	values *state.Table
	times  *lifetimes // nil if the step needs no event times
}

func newKeyValues(spec *Spec, table tableSpec, value reflect.Type) keyValues {
	k := keyValues{table: table, value: value}
	if spec.Expire > 0 {
		k.times = &lifetimes{d: spec.Expire}
	}
	return k
}

func (k *keyValues) bind(s *Scope, b *state.Backend) (err error) {
	k.s = s
	if k.values, err = s.whole.open(b, k.table, k.value); err != nil || k.times == nil {
		return err
	}
	return k.times.open(s, b, k.table.name)
}

// emit emits a copy of a result.
func (k *keyValues) emit(result unsafe.Pointer) {
	if s := k.s; s.outErr == nil {
		s.outErr = s.to.Put(result, s.At, s.out)
	}
}

// An Aggregate is an [agg.Aggregate] on pointers.
type Aggregate struct {
	Name        string
	Acc         reflect.Type
	Commutative bool
	Add         func(acc, record unsafe.Pointer, isFirst bool) // the first record replaces the accumulator
	Result      func(acc, to unsafe.Pointer)
	Merge       func(acc, other unsafe.Pointer, isFirst bool) // see eraseMerging; may be nil
}

// state returns the state for the aggregate's accumulators. Their table has a name, and the aggregate as
// the last property of its meaning.
func (a *Aggregate) state(spec *Spec, table string, meaning []state.Property) keyValues {
	meaning = append(meaning, state.Property{Name: "aggregate", Value: a.Name})
	return newKeyValues(spec, tableSpec{name: table, meaning: meaning}, a.Acc)
}

// lifetimes has the event times of the keys of a [keyValues]. A nil one keeps none.
type lifetimes struct {
	s     *Scope
	table *state.Table  // of lifetime
	d     time.Duration // 0 if keys do not expire
}

// A lifetime has the event times of one key. A key has one timer, which records do not move.
// If it fires before the key expires, it is set again.
type lifetime = stored.Lifetime

// open opens the table, whose name follows from that of the values.
func (l *lifetimes) open(s *Scope, b *state.Backend, values string) (err error) {
	l.s = s
	spec := tableSpec{name: values + "/times", meaning: kindProperty("lifetimes")}
	l.table, err = s.whole.open(b, spec, reflect.TypeFor[lifetime]())
	return err
}

// isOvertaken reports whether the key has had a later record than the one in progress.
func (l *lifetimes) isOvertaken() bool {
	if l == nil || l.s.At >= l.s.EventNow {
		return false
	}
	life := (*lifetime)(l.table.Get(l.s.entry, l.s.hash))
	return life != nil && l.s.At < life.Latest
}

// extend notes the record in progress.
func (l *lifetimes) extend() {
	if l == nil {
		return
	}
	s := l.s
	p, created := l.table.Update(s.entry, s.hash)
	life := (*lifetime)(p)
	if created {
		*life = lifetime{Latest: s.At, Timer: operator.MinTimestamp}
	}
	life.Latest = max(life.Latest, s.At)
	if l.d == 0 {
		return
	}

	life.Expires = min(s.EventNow.Add(l.d), operator.MaxTimestamp-1)
	if life.Timer <= s.EventNow || life.Timer > life.Expires { // it has none, or d has become shorter
		s.eventClock.timers.delete(s, life.Timer)
		l.setTimer(life)
	}
}

// setTimer also works after the end of the input, when the timers of users are dropped.
func (l *lifetimes) setTimer(life *lifetime) {
	life.Timer = life.Expires
	l.s.eventClock.timers.set(l.s, life.Timer, 0)
}

// end forgets the current key.
func (l *lifetimes) end() {
	if l == nil {
		return
	}
	s := l.s
	if life := (*lifetime)(l.table.Get(s.entry, s.hash)); life != nil {
		s.eventClock.timers.delete(s, life.Timer)
		l.table.Delete(s.entry, s.hash)
	}
}

// fire handles the timer of the current key, and reports whether the key has expired.
func (l *lifetimes) fire() (hasExpired bool) {
	s := l.s
	if life := (*lifetime)(l.table.Get(s.entry, s.hash)); life == nil || life.Timer != s.firingAt {
		return false // a restore has dropped the values, and not the timers
	}
	p, _ := l.table.Update(s.entry, s.hash)
	life := (*lifetime)(p)
	if life.Timer < life.Expires {
		l.setTimer(life)
		return false
	}
	l.table.Delete(s.entry, s.hash)
	return true
}

// updateLayout has the types and offsets of the fields of an dataflow.Update.
type updateLayout struct {
	key, row            *raw.Type // the key is at offset 0
	kind, before, after uintptr
}

func layoutOfUpdate(t reflect.Type) updateLayout {
	return updateLayout{
		key: raw.TypeOf(t.Field(0).Type), row: raw.TypeOf(t.Field(2).Type),
		kind: t.Field(1).Offset, before: t.Field(2).Offset, after: t.Field(3).Offset,
	}
}

// A rowWriter is the state of a processor that makes a table, and emits its updates. The processor writes the old
// and the new row to before and after, and calls write.
type rowWriter struct {
	keyValues
	before, after unsafe.Pointer // in update

	update   unsafe.Pointer
	layout   updateLayout
	equal    func(a, b unsafe.Pointer) bool
	detacher *tablesteps.Detacher
}

func newRowWriter(spec *Spec, values keyValues) rowWriter {
	t := spec.result()
	w := rowWriter{keyValues: values, layout: layoutOfUpdate(t.Reflect()), update: t.New()}
	w.before, w.after = unsafe.Add(w.update, w.layout.before), unsafe.Add(w.update, w.layout.after)
	w.detacher = tablesteps.NewDetacher(reflect.New(w.layout.row.Reflect()).Interface())
	return w
}

func (w *rowWriter) bind(s *Scope, b *state.Backend) (err error) {
	if w.equal, err = codec.EqualOf(w.layout.row.Reflect()); err != nil {
		return err
	}
	return w.keyValues.bind(s, b)
}

// setResult sets before or after to the result of an accumulator.
func (w *rowWriter) setResult(row unsafe.Pointer, a *Aggregate, acc unsafe.Pointer) {
	a.Result(acc, row)
	if w.detacher != nil {
		w.s.Fail(w.detacher.Detach(row))
	}
}

// write emits the update of the current key, given whether it had a row and has one. It reports
// whether anything has changed.
func (w *rowWriter) write(had, has bool) (changed bool) {
	kind := (*table.ChangeKind)(unsafe.Add(w.update, w.layout.kind))
	switch {
	case had && has && !w.equal(w.before, w.after):
		*kind = table.Changed
	case had == has:
		return false
	case has:
		*kind = table.Inserted
		w.layout.row.Zero(w.before)
	default:
		*kind = table.Deleted
		w.layout.row.Zero(w.after)
	}
	w.layout.key.Copy(w.update, w.s.typedKey)
	w.emit(w.update)
	return true
}

// CountUnknown counts an update that changes or deletes a row that the step does not know.
// The step treats it as an insertion, or ignores it.
func CountUnknown(s *Scope, known bool, kind table.ChangeKind) {
	if !known && kind != table.Inserted && kind != tablesteps.MovedIn {
		s.Count(tablesteps.UnknownRows, 1)
	}
}
