package postgres

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/keyset"
)

// ReadEvents returns each row of a table once: the existing rows, and then the inserted ones in the order of
// their commits. V is as for [ReadTable]. Updates, deletions, truncations and dropped partitions are ignored, but the
// server reports an update that moves a row to another partition as an insertion.
//
// A new field or a changed column applies to later events. After changes were lost, a reread delivers only the rows
// that the flow lacks. If dataflow.Reset empties the aggregates of the events, they get the table's rows again. That
// is refused if another step would get rows twice, or if the table no longer has all events.
//
// For rereads, the step name/keys stores the primary keys, so keys must not be reused. A serial or identity column
// stands for the whole key, and consecutive numbers take almost no space. Other keys, such as UUIDs, take an entry of
// state each, which is never removed; see [NoKeys].
func ReadEvents[V any](f *Feed, name, table string, opts ...TableOption) dataflow.Stream[V] {
	t := &followed{step: name, name: table, isEvents: true}
	index := f.add(t, reflect.TypeFor[Change[eventKey, V]](), opts)
	events := dataflow.FilterMap(f.events, name, func(e Event) (keyedEvent[V], bool) {
		if e.table != index {
			return keyedEvent[V]{}, false
		}
		c := (*Change[eventKey, V])(e.change)
		return keyedEvent[V]{c.Key, c.Row}, true
	}, t.adjust)
	if !t.storesKeys() {
		return dataflow.Map(events, t.keysStep(), func(e keyedEvent[V]) V { return e.Row }, t.adjustKeys)
	}

	byBlock := dataflow.KeyBy(events, name+"/key", func(e keyedEvent[V]) keyset.Block { return e.Key.Block },
		dataflow.Parallelism(1))
	return dataflow.Process(byBlock, t.keysStep(), func() *eventFilter[V] {
		return &eventFilter[V]{dataflow.NewValue[keyset.Set]("keys")}
	}, t.adjustKeys)
}

// NoKeys makes [ReadEvents] store no keys, as [NoSnapshot] does. After changes were lost, the flow must then go on
// without them, or count all rows from zero.
func NoKeys() TableOption { return func(t *followed) { t.skipsKeys = true } }

// AcceptGap lets [ReadEvents] or [ReadChanges] go on without rows that cannot be delivered exactly once. It applies to
// the first start with each new label, such as "2027-03 lost slot". The error that asks for it names the gap.
func AcceptGap(label string) TableOption { return func(t *followed) { t.gapLabel = label } }

// AllowRepeats names steps behind [ReadChanges] or [ReadEvents] that may get rows a second time, because they handle
// [Gap] or duplicates do them no harm. Otherwise no table is read again into an aggregate or a sink that appends.
func AllowRepeats(steps ...string) TableOption {
	return func(t *followed) { t.repeatable = append(t.repeatable, steps...) }
}

func (t *followed) storesKeys() bool { return t.isEvents && !t.skipsKeys && !t.skipsSnapshot }

func (t *followed) keysStep() string { return t.step + "/keys" }

// adjustKeys is the option of the step with the keys. Only in a flow with a version or a table does the engine record
// which steps lose their state.
func (t *followed) adjustKeys(s *plan.Step) {
	s.Parallelism, s.Version = 1, 1
	for _, old := range t.aliases {
		s.Aliases = append(s.Aliases, old+"/keys")
	}
}

// An eventKey identifies an event, and says whether to deliver it.
type eventKey struct {
	Block     keyset.Block
	Index     uint16
	Epoch     uint32
	MayRepeat bool // the event is delivered only if its key is new
	IsSilent  bool // only its key is stored
}

type keyedEvent[V any] struct {
	Key eventKey
	Row V
}

// An eventFilter stores the keys of events, and drops the events that a reread repeats.
type eventFilter[V any] struct{ keys dataflow.Value[keyset.Set] }

// Process implements [dataflow.Processor].
func (p *eventFilter[V]) Process(c *dataflow.Context[keyset.Block, V], e keyedEvent[V]) error {
	set, err := p.keys.Get(c)
	if err != nil {
		return err
	}
	isNew := set.Add(e.Key.Epoch, e.Key.Index)
	switch {
	case e.Key.IsSilent:
	case isNew:
		c.Emit(e.Row)
	case !e.Key.MayRepeat:
		c.Count("reused_keys", 1)
		c.Emit(e.Row)
	}
	if !isNew {
		return nil
	}
	return p.keys.Set(c, set)
}

// identify sets the key of an event. It reports whether the flow needs only that, and not the row.
func (b *binding) identify(change unsafe.Pointer, key [][]byte) (isSilent bool) {
	t, op := b.progress, (*changeHead)(change).op
	if !b.storesKeys() {
		return false
	}
	keys, k := &t.Counting.Keys, (*eventKey)(unsafe.Add(change, b.keyOffset))
	k.Block, k.Index = keys.Scheme.Locate(key)
	k.Epoch, k.MayRepeat = keys.Epoch, t.IsAgain && !keys.IsPartial
	k.IsSilent = op == Update || op == Snapshot && keys.IsPartial
	return k.IsSilent
}

// applyEvent applies an insertion, an update or a deletion in a table of events.
func (r *reader) applyEvent(l *layout, kind byte, isFirst, isMoved bool) error {
	switch {
	case kind == 'I':
		return r.setRow(l, Insert)
	case kind == 'D':
		r.notePruned(l.progress)
	case isMoved && !isFirst && l.storesKeys(): // a reread must not take the new key for a new event
		change, _ := r.newChange(l.binding, Update)
		r.emit(l.binding, change, l.newKey, 0, nil)
	}
	return nil
}

// truncateEvents applies the truncation of a table of events.
func (r *reader) truncateEvents(b *binding, restartsIdentity bool) {
	r.notePruned(b.progress)
	if restartsIdentity && b.storesKeys() {
		b.progress.Counting.Keys.Epoch = newRound(true)
		r.at.Changed()
	}
}

// keyScheme returns the scheme for the table's present key.
func (b *binding) keyScheme() (s keyset.Scheme) {
	serials := 0
	for i, c := range b.table.Key {
		switch {
		case !isInteger(c):
		case b.origins[c.Number].IsSerial:
			s.Number, serials = i+1, serials+1
		case serials == 0:
			s.Number = i + 1
		}
	}
	s.IsUnique = serials == 1 || s.Number > 0 && len(b.table.Key) == 1
	return s
}
