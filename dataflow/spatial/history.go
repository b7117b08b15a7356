package spatial

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"sort"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A change is the effect of one record on an area, an object or a search.
type change[K ID, V any] struct {
	ID     K
	Shape  Shape // none if the record is a removal
	Count  int   // of a search
	Until  operator.Timestamp
	Record V
}

func (c *change[K, V]) isRemoval() bool { return c.Shape.kind == noShape }

// A stamp identifies a change among the changes of its ID.
type stamp struct {
	At  operator.Timestamp
	Tie uint32 // number of changes with the same event time that it has replaced
}

func (s stamp) compare(t stamp) int {
	return cmp.Or(cmp.Compare(s.At, t.At), cmp.Compare(s.Tie, t.Tie))
}

// A version is a change that is in force from its event time to just before Change.Until. A version without a shape is
// a message to a tile that the version with its ID and stamp ends earlier than the tile was told.
type version[K ID, V any] struct {
	Stamp  stamp
	Change change[K, V]
}

// A historian turns the changes of each ID into versions, and sends them to their tiles.
//
// It sends each change at once, and shortens a version when it learns of the next one, in whatever order the two come.
// For that it keeps the changes that the watermark has not passed, and the one before them. So it needs no time that an
// idle source takes from others, and goes by its own watermark: a change that ends the silence is delayed, and not
// lost.
type historian[K ID, V any] struct {
	grid *grid
	hash func(K) uint64

	clock      clock
	table      *state.Table // from K to []version[K, V], in the order of event time
	spec       state.TableSpec
	reviews    reviewer
	out, large *keyedOutlet[int32, version[K, V]]
	late       operator.Outlet[V]
	lates, tie counter
	warner     warner
	fields     shapeFields
	records    codec.Codec[V] // nil until the first tie
	tiles      []int32
	id         K // of the change that is inserted, which would otherwise be allocated
}

func newHistorian[K ID, V any](s *plan.Step, g *grid, hash func(K) uint64) *historian[K, V] {
	return &historian[K, V]{
		grid: g, hash: hash,
		out: newKeyedOutlet[int32, version[K, V]](s, 0, g.hash), late: outlet[V](s, 1),
		large: newKeyedOutlet[int32, version[K, V]](s, 2, g.hash), fields: shapeFieldsOf(reflect.TypeFor[V]()),
	}
}

func (h *historian[K, V]) OpenState(b *state.Backend) (err error) {
	h.spec = state.TableSpec{
		Name: "history", Meaning: h.grid.meaning(),
		Key: reflect.TypeOf((*K)(nil)).Elem(), Value: reflect.TypeOf([]version[K, V](nil)),
		Due: func(id, history unsafe.Pointer) state.Due {
			return state.Due{At: int64(forgetAt(*(*[]version[K, V])(history))), Hash: h.hash(*(*K)(id))}
		},
	}
	h.table, err = state.OpenTable(b, h.spec)
	return err
}

func (h *historian[K, V]) Open(rt *operator.Runtime) error {
	h.clock = newClock(rt)
	if err := h.OpenState(rt.State); err != nil {
		return err
	}
	h.reviews = newReviewer(rt.State, h.table, h.spec)
	return nil
}

// Derives reports that the operator reads all entries of the key groups that it gets; see [operator.Derives].
func (h *historian[K, V]) Derives() bool { return true }

func (h *historian[K, V]) Process(_ int, b operator.Batch, out operator.Outbox) error {
	in := b.(*operator.Keyed[K, change[K, V]])
	fetch(h.table, len(in.Hashes), func(i int) uint64 { return in.Hashes[i] })
	own := h.clock.own()
	for i, at := range in.Times {
		var err error
		if hash := in.Hashes[i]; at < min(own, h.clock.ahead.Watermark(hash, h.clock.watermark)) {
			h.lates++
			operator.ReportLate(out, b, i, 1)
			err = h.late.Put(in.Values[i].Record, at, out)
		} else {
			err = h.insert(&version[K, V]{stamp{At: at}, in.Values[i]}, hash, out)
		}
		if err != nil {
			return err
		}
	}
	in.Release()

	h.lates.flush(h.clock.rt, "late")
	h.tie.flushLeftOut(h.clock.rt, "tied", "another ID or event time for each record; the log names some")
	if err := h.out.flush(out); err != nil {
		return err
	}
	if err := h.large.flush(out); err != nil {
		return err
	}
	return h.late.Flush(out)
}

// insert adds a change to the history of its ID, and tells the tiles.
func (h *historian[K, V]) insert(v *version[K, V], hash uint64, out operator.Outbox) error {
	if c := &v.Change; c.Shape.corners() >= largeCorners {
		c.Shape = c.Shape.indexed()
		if h.tiles = h.grid.cover(h.tiles, &c.Shape); isLarge(&c.Shape, h.tiles) {
			h.fields.strip(unsafe.Pointer(&c.Record), &c.Shape)
		}
	}
	h.id = v.Change.ID
	entry, _ := h.table.Update(unsafe.Pointer(&h.id), hash)
	stored := (*[]version[K, V])(entry)
	history, at, reviewAt := *stored, v.Stamp.At, forgetAt(*stored)
	i := sort.Search(len(history), func(i int) bool { return history[i].Stamp.At >= at })

	var replaced version[K, V]
	if i < len(history) && history[i].Stamp.At == at {
		h.tie++
		if wins, err := h.wins(&v.Change, &history[i].Change); err != nil || !wins {
			return err
		}
		v.Stamp.Tie = history[i].Stamp.Tie + 1
		replaced, history[i] = history[i], *v
	} else {
		history = insertAt(history, i, v)
		if i > 0 {
			replaced = history[i-1]
		}
	}
	*stored = history
	if next := forgetAt(history); next != reviewAt {
		h.reviews.schedule(unsafe.Pointer(&h.id), hash, next)
	}

	if replaced.Change.Until > at {
		end := version[K, V]{replaced.Stamp, change[K, V]{ID: v.Change.ID, Until: at}}
		if err := h.send(&end, &replaced.Change, at, out); err != nil {
			return err
		}
	}
	if i+1 < len(history) {
		v.Change.Until = min(v.Change.Until, history[i+1].Stamp.At)
	}
	if v.Change.Until <= at {
		return nil
	}
	return h.send(v, &v.Change, at, out)
}

// wins reports whether a change counts in place of another with the same ID and event time. The order of arrival must
// not matter, so a removal wins, and otherwise the record with the greater encoding.
func (h *historian[K, V]) wins(c, other *change[K, V]) (_ bool, err error) {
	if c.isRemoval() || other.isRemoval() {
		return !other.isRemoval(), nil
	}
	if h.records == nil {
		if h.records, err = codec.For[V](); err != nil {
			return false, err
		}
	}

	var encoded [2][]byte
	for i, c := range [...]change[K, V]{*c, *other} {
		h.fields.fill(unsafe.Pointer(&c.Record), &c.Shape)
		if encoded[i], err = h.records.Append(nil, &c.Record); err != nil {
			return false, err
		}
	}
	order := bytes.Compare(encoded[0], encoded[1])
	if order != 0 && c.Shape.kind != pointShape && c.Count == 0 { // an area
		record := c.Record
		h.fields.fill(unsafe.Pointer(&record), &c.Shape)
		h.warner.warn(h.clock.rt, tiedWarning, record)
	}
	return order > 0, nil
}

// send sends a version to the tiles of a change. A removal has none. If the change has a large shape, the version goes
// to the shelves, and the tiles get stubs.
func (h *historian[K, V]) send(v *version[K, V], to *change[K, V], at operator.Timestamp, out operator.Outbox) error {
	if to.isRemoval() {
		return nil
	}
	h.tiles = h.grid.cover(h.tiles, &to.Shape)
	var stub *version[K, V]
	if isLarge(&to.Shape, h.tiles) {
		for _, shelf := range h.grid.allShelves() {
			if err := h.large.put(shelf, v, at, out); err != nil {
				return err
			}
		}
		if !v.Change.isRemoval() {
			stub = &version[K, V]{v.Stamp, change[K, V]{ID: v.Change.ID, Until: v.Change.Until}}
		}
	}

	for _, tile := range h.tiles {
		if stub != nil {
			v, stub.Change.Shape = stub, h.grid.stub(tile, &to.Shape)
		}
		if err := h.out.put(tile, v, at, out); err != nil {
			return err
		}
	}
	return nil
}

// forgetAt returns the event time after which no change can affect the first version of a history.
func forgetAt[K ID, V any](history []version[K, V]) operator.Timestamp {
	if len(history) == 0 {
		return operator.MaxTimestamp
	}
	switch first := &history[0]; {
	case len(history) > 1:
		return history[1].Stamp.At
	case first.Change.isRemoval():
		return first.Stamp.At
	default:
		return max(first.Stamp.At, first.Change.Until)
	}
}

// Watermark forgets the versions that no change can affect any more.
func (h *historian[K, V]) Watermark(at operator.Timestamp, _ operator.Outbox) error {
	h.clock.advance(at)
	at = min(at, h.clock.own())
	h.reviews.review(at, func(id unsafe.Pointer, hash uint64) {
		if found := (*[]version[K, V])(h.table.Get(id, hash)); found == nil || forgetAt(*found) >= at {
			return
		}
		entry, _ := h.table.Update(id, hash)
		stored, past := (*[]version[K, V])(entry), 0
		for forgetAt((*stored)[past:]) < at {
			past++
		}
		if past == len(*stored) {
			h.table.Delete(id, hash)
			return
		}
		*stored = slices.Delete(*stored, 0, past)
		h.reviews.schedule(id, hash, forgetAt(*stored))
	})
	return nil
}
