package window

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/internal/keylist"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// cell is the state of one key's pane. Order numbers the cells in the order of their creation, in which their results
// are emitted, also after a restore.
type cell[A any] struct {
	Acc   A
	Order uint64
}

// orderOf returns the field Order of a cell. The accumulator is at the cell's own address.
func (a *aggregation) orderOf(cell unsafe.Pointer) *uint64 { return (*uint64)(a.cells.lastField(cell)) }

// tumbling aggregates windows that do not overlap: tumbling ones and the global one. The state has an accumulator for
// each key and window. The list of keys in each window is derived from it.
type tumbling struct {
	aggregation
	lists      keylist.Store
	open       map[operator.Timestamp]*openWindow // by start
	due        *state.TimeIndex[*openWindow]
	lastWindow *openWindow // window of the last record
	expired    *openWindow // lends its memory to the next window; may be nil
	nextOrder  uint64      // of the next cell
}

// openWindow is one window with the keys that have records in it.
type openWindow struct {
	start, end operator.Timestamp
	fired      bool
	keylist.List
}

// has reports whether t is in the window.
func (w *openWindow) has(t operator.Timestamp) bool {
	return w != nil && uint64(t-w.start) < uint64(w.end-w.start)
}

func newTumbling(a aggregation) windower {
	return &tumbling{
		aggregation: a, lists: keylist.NewStore(a.keys.Reflect()), open: map[operator.Timestamp]*openWindow{},
	}
}

func (o *tumbling) OpenState(b *state.Backend) error { return o.openCells(b, "Slot", "Cell") }

func (o *tumbling) Open(rt *operator.Runtime) error {
	o.begin(rt)
	if err := o.OpenState(rt.State); err != nil {
		return err
	}
	o.due = state.NewTimeIndex(rt.State, state.IndexSpec[*openWindow]{Shared: true})
	rt.State.Derive(state.Derivation{Add: o.addGroups, Remove: o.removeGroups, Memory: o.memory})
	return nil
}

// addGroups adds the keys of some key groups to their windows.
func (o *tumbling) addGroups(groups []int) {
	o.cells.each(groups, func(key unsafe.Pointer, start uint64, c unsafe.Pointer) {
		order := *o.orderOf(c)
		o.lists.Restore(&o.windowAt(operator.Timestamp(start)).List, key, o.keys.hash(key), order)
		o.nextOrder = max(o.nextOrder, order+1)
	})
	for _, w := range o.open {
		o.lists.Sort(&w.List)
	}
}

// removeGroups removes the keys of some key groups from their windows. A window without keys ends without a result.
func (o *tumbling) removeGroups(_ []int, leaves func(hash uint64) bool) {
	for _, w := range o.open {
		o.lists.Remove(&w.List, leaves)
	}
}

func (o *tumbling) memory() int64 {
	n := len(o.open)
	return o.lists.Memory() + int64(n)*footprint.Object(unsafe.Sizeof(openWindow{})) + footprint.Map(n, 16)
}

func (o *tumbling) Process(port int, b operator.Batch, out operator.Outbox) error {
	return o.process(o, port, b, out)
}

func (o *tumbling) apply(in *operator.UntypedKeyed, out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, o.in.Value, &in.Values)
	var recent recentCells
	for ; i < len(in.Times); i++ {
		if o.cells.mustFetch(i) {
			o.fetchPanes(in, i)
		}

		// If some key groups are ahead, the window may accept records of one key and not of another.
		w := o.lastWindow
		if !w.has(in.Times[i]) || o.groupTimes != nil {
			if w, err = o.assign(in, i, out); err != nil {
				return err
			} else if w == nil {
				continue
			}
		}

		key, value := o.record(in, i)
		acc, created := recent.update(&o.cells, key, in.Hashes[i], uint64(w.start))
		if created {
			o.initCell(acc, w, key, in.Hashes[i])
		}
		o.agg.add(acc, value)

		if w.fired || o.groupTimes.Passed(in.Hashes[i], w.end) {
			if err := o.emit(key, w.start, w.end, acc, out); err != nil {
				return err
			}
		}
	}
	return nil
}

// initCell prepares the new cell of a key in a window.
func (o *tumbling) initCell(c unsafe.Pointer, w *openWindow, key unsafe.Pointer, hash uint64) {
	o.agg.init(c)
	*o.orderOf(c) = o.nextOrder
	o.nextOrder++
	o.lists.Add(&w.List, key, hash)
}

// assign returns the window of record i. If the window accepts no more records, it emits the record as late and returns
// nil.
func (o *tumbling) assign(
	in *operator.UntypedKeyed, i int, out operator.Outbox,
) (*openWindow, error) {
	at, value := in.Times[i], o.in.Value.At(in.Values, i)
	if o.spec.lacksTime(at) {
		return nil, o.noTimeError(value)
	}
	start := o.spec.paneStart(at)
	if o.spec.expired(o.spec.paneEnd(start), o.watermarkOf(in.Hashes[i])) {
		return nil, o.late.add(in, i, value, out)
	}
	o.lastWindow = o.windowAt(start)
	return o.lastWindow, nil
}

// windowAt returns the window that starts at start. It creates the window if there is none.
func (o *tumbling) windowAt(start operator.Timestamp) *openWindow {
	w := o.open[start]
	if w == nil {
		end := o.spec.paneEnd(start)
		w = &openWindow{start: start, end: end, fired: end <= o.watermark}
		if o.expired != nil {
			w.List, o.expired = o.expired.List, nil
		}
		o.open[start] = w
		o.schedule(w)
	}
	return w
}

// schedule queues a window until it fires or, if it has fired, until it accepts no more records.
func (o *tumbling) schedule(w *openWindow) {
	due := w.end
	if w.fired {
		due = w.end.Add(o.spec.Lateness)
	}
	o.due.Push(state.Due{At: int64(due), Order: uint64(w.start)}, w)
}

// Watermark emits the windows that have ended and deletes those that accept no more records.
func (o *tumbling) Watermark(at operator.Timestamp, out operator.Outbox) error {
	o.watermark = max(o.watermark, at)
	for o.due.IsDue(int64(o.watermark)) {
		first, _ := o.due.Pop(int64(o.watermark))
		w := first.Item
		expired := o.spec.expired(w.end, o.watermark)
		if err := o.processDue(w, expired, out); err != nil {
			return err
		}
		if expired {
			o.forget(w)
			continue
		}
		w.fired = true
		o.schedule(w)
	}
	o.groupTimes = o.groupTimes.Later(o.watermark)
	return o.flush(out)
}

// forget forgets a window that has expired.
func (o *tumbling) forget(w *openWindow) {
	delete(o.open, w.start)
	if o.expired != nil {
		o.lists.Free(&o.expired.List)
	}
	o.lists.Clear(&w.List)
	o.lastWindow, o.expired = nil, w
}

func (o *tumbling) next() operator.Timestamp { return operator.Timestamp(o.due.Next()) }

// processDue processes a window that the queue says is due. It emits the results, unless the window has fired before,
// and deletes the state if the window has expired.
func (o *tumbling) processDue(w *openWindow, expired bool, out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, o.keys.Type, &w.Keys)
	for ; i < len(w.Hashes); i++ {
		if o.cells.mustFetch(i) {
			for _, hash := range ahead(w.Hashes, i) {
				o.cells.willNeed(hash, uint64(w.start))
			}
			o.cells.fetch()
		}

		key, hash := o.keys.At(w.Keys, i), w.Hashes[i]
		if !w.fired && !o.groupTimes.Passed(hash, w.end) {
			acc := o.cells.get(key, hash, uint64(w.start))
			if err := o.emit(key, w.start, w.end, acc, out); err != nil {
				return err
			}
		}
		if expired {
			o.cells.delete(key, hash, uint64(w.start))
		}
	}
	return nil
}

// recentCells remembers the cells that the records of one batch have updated, because few keys have most records in
// many streams. No capture begins within a batch, so these cells still count as changed.
type recentCells [256]struct {
	hash, part uint64
	moves      uint64 // of the table
	key, value unsafe.Pointer
}

// update is like [table.update]. The key must stay unchanged while r is used.
func (r *recentCells) update(t *table, key unsafe.Pointer, hash, part uint64) (value unsafe.Pointer, created bool) {
	c := &r[uint8(hash)]
	if c.hash == hash && c.part == part && c.moves == t.entries.Moves() && c.key != nil && t.keys.Equal(c.key, key) {
		t.entries.Check(c.value)
		return c.value, false
	}
	value, created = t.update(key, hash, part)
	c.hash, c.part, c.moves, c.key, c.value = hash, part, t.entries.Moves(), key, value
	return value, created
}
