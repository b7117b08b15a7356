package window

import (
	"math"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/keylist"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// AtBarrier is the delay with which the operator of [NewEarly] emits changed windows at each barrier.
const AtBarrier time.Duration = -1

// NewEarly returns an operator like that of [NewAggregate] for windows of event time. It also emits each window that
// has changed, a delay of processing time after its first change. It has another state, "changed".
func NewEarly[K comparable, T, A, R any](
	spec window.Spec, a agg.Aggregate[T, A, R], hash func(K) uint64, to EarlyPools[K, T, R], delay time.Duration,
) operator.Operator {
	result := a.Result
	return newReviser(layoutOf(spec), functionsOf(&a), aggregateTypes{
		in: (*operator.Keyed[K, T])(nil), partials: (*operator.Keyed[K, window.Partial[T, A]])(nil),
		out: to.Out, late: to.Late,
		stored: (*aggregateState[K, A])(nil), hash: raw.ByPointer(hash),
		setPane: func(pane, key, acc unsafe.Pointer, start, end operator.Timestamp) {
			p := (*window.Revision[K, R])(pane)
			*p = window.Revision[K, R]{Key: *(*K)(key)}
			if acc != nil {
				p.Value = result(*(*A)(acc))
			}
			setBounds(&p.Start, &p.End, start, end)
		},
	}, delay)
}

// EarlyPools are the pools of the revisions on port 0 and of the late records on port 1.
type EarlyPools[K comparable, T, R any] struct {
	Out  *operator.Pool[window.Revision[K, R]]
	Late *operator.Pool[T]
}

// A revisable is a windower whose windows can be read before and after they fire.
type revisable interface {
	windower
	base() *aggregation
	// read returns the bounds and the accumulator of a key's window, which are valid until the next call. Part is the
	// end of the window, or the number of a session. The accumulator is nil if there is no such window.
	read(key unsafe.Pointer, hash, part uint64) (bounds, unsafe.Pointer)
}

// A reviser emits the windows of another operator as revisions.
//
// Invariant: a window has a mark if and only if it has changed since its last revision. A mark goes when it is
// released, when its window fires, and before its window is dropped. The marks are a table of their own, so the state
// of the windows is that of [NewAggregate].
type reviser struct {
	*aggregation
	inner    revisable
	delay    time.Duration
	marks    table
	toEmit   *state.TimeIndex[marked] // in processing time
	toDrop   *state.TimeIndex[marked] // marks of windows that have fired, in event time
	copier   keylist.Copier
	timingAt uintptr // offset in a revision
	order    uint64  // of the latest mark
	firing   bool    // inner is handling a watermark
	// recent has panes whose open windows are marked, so that most records need not look at the marks. It goes by the
	// hash: of two keys with the same 63 bits, one may miss an early revision, but never another kind.
	recent seenSet
}

// mark is the state of a window that has changed.
type mark struct {
	Since operator.Timestamp // processing time of the first change
	Drop  operator.Timestamp // watermark at which the window is dropped; MaxTimestamp until it has fired
	Shown bool               // there is a valid revision with the present bounds of the session
	Order uint64
}

// marked names a mark. It is outdated if that has another order.
type marked struct {
	key  raw.Box
	part uint64
}

func newReviser(spec layout, f functions, t aggregateTypes, delay time.Duration) operator.Operator {
	inner := newAggregate(spec, f, t).(revisable)
	r := &reviser{aggregation: inner.base(), inner: inner, delay: delay}
	timing, _ := operator.ViewOf(t.out.New()).Value.Reflect().FieldByName("Timing")
	r.reviser, r.timingAt, r.copier = r, timing.Offset, keylist.NewCopier(r.keys.Reflect())
	return r
}

func (r *reviser) OpenState(b *state.Backend) error {
	if err := r.inner.OpenState(b); err != nil {
		return err
	}
	return r.openMarks(b)
}

func (r *reviser) openMarks(b *state.Backend) error {
	return r.marks.open(b, r.keys, state.TableSpec{
		Name: "changed", Group: "windows", Meaning: r.meaning(),
		Key: fieldType(r.types.stored, "Numbered"), Value: reflect.TypeFor[mark](), Due: r.dueAt(r.emitTime),
	}, state.Presenter{})
}

func (r *reviser) Open(rt *operator.Runtime) error {
	if err := r.inner.Open(rt); err != nil {
		return err
	}
	if err := r.openMarks(rt.State); err != nil {
		return err
	}
	r.toEmit, r.toDrop = r.newIndex(nil), r.newIndex(r.dueAt(r.dropTime))
	rt.State.Derive(state.Derivation{Add: func([]int) { r.recent.reset() }, Memory: r.recent.memory})
	return nil
}

// newIndex returns an index of the marks. Without due it has the order of their table, and a horizon.
func (r *reviser) newIndex(due func(key, value unsafe.Pointer) state.Due) *state.TimeIndex[marked] {
	return state.NewTimeIndex(r.rt.State, state.IndexSpec[marked]{
		Table: r.marks.entries, Due: due,
		Item: func(key, _ unsafe.Pointer) marked { return r.item(key, r.keys.hash(key), *r.marks.part(key)) },
	})
}

// dueAt returns a function for the position of a mark in an index.
func (r *reviser) dueAt(at func(*mark) operator.Timestamp) func(key, value unsafe.Pointer) state.Due {
	return func(key, value unsafe.Pointer) state.Due {
		m := (*mark)(value)
		return state.Due{At: int64(at(m)), Order: m.Order, Hash: r.keys.hash(key)}
	}
}

func (r *reviser) item(key unsafe.Pointer, hash, part uint64) marked {
	m := marked{part: part}
	r.keys.Copy(r.keys.In(&m.key), key)
	r.copier.Own(r.keys.In(&m.key), hash)
	return m
}

func (r *reviser) emitTime(m *mark) operator.Timestamp {
	if r.delay == AtBarrier {
		return 0
	}
	return m.Since.Add(r.delay)
}

func (r *reviser) dropTime(m *mark) operator.Timestamp { return m.Drop }

// mark returns the mark of a window for change, and creates it if there is none.
func (r *reviser) mark(key unsafe.Pointer, hash, part uint64) (m *mark, created bool) {
	p, created := r.marks.update(key, hash, part)
	if created {
		r.order = max(r.order+1, r.toEmit.NextOrder())
		m := mark{Since: r.rt.Now(), Drop: operator.MaxTimestamp, Order: r.order}
		*(*mark)(p) = m
		r.toEmit.Push(state.Due{At: int64(r.emitTime(&m)), Order: m.Order, Hash: hash}, r.item(key, hash, part))
		p, _ = r.marks.update(key, hash, part) // the index may have read the table
	}
	return (*mark)(p), created
}

func (r *reviser) Process(port int, b operator.Batch, out operator.Outbox) error {
	if !r.spec.growing {
		r.markOpen(r.in.Keyed(b))
	}
	if err := r.inner.Process(port, b, out); err != nil || r.delay != 0 {
		return err
	}
	return r.release(math.MaxInt64, out)
}

// markOpen marks the windows of some records that have not fired.
func (r *reviser) markOpen(in *operator.UntypedKeyed) {
	var pane bounds
	var salt uint64
	for i, at := range in.Times {
		if at < pane.start || at >= pane.end {
			if r.spec.lacksTime(at) {
				continue
			}
			pane.start = r.spec.paneStart(at)
			pane.end, salt = r.spec.paneEnd(pane.start), state.SubHash(0, uint64(pane.start))
		}
		if hash := in.Hashes[i]; !r.recent.has(hash^salt) && r.recent.add(hash^salt) {
			r.markPane(r.keys.At(in.Keys, i), hash, pane.start)
		}
	}
}

// markPane marks the windows of a key's pane that have not fired.
func (r *reviser) markPane(key unsafe.Pointer, hash uint64, start operator.Timestamp) {
	if r.spec.isBetween(start) {
		return
	}
	for end := range r.spec.windowEnds(start) {
		if end > r.watermarkOf(hash) {
			r.mark(key, hash, uint64(end))
		}
	}
}

// result takes the place of [aggregation.emit]. It emits a window that fires, and marks one that had fired.
func (r *reviser) result(key unsafe.Pointer, b bounds, acc unsafe.Pointer, out operator.Outbox) error {
	hash, part := r.keys.hash(key), uint64(b.end)
	if s, ok := r.inner.(*session); ok {
		part = s.number
	}
	if r.firing {
		r.marks.delete(key, hash, part)
		return r.revise(key, b, acc, window.OnTime, out)
	}
	m, _ := r.mark(key, hash, part)
	if drop := b.end.Add(r.spec.Lateness); m.Drop != drop {
		m.Drop = drop
		r.toDrop.Push(state.Due{At: int64(drop), Order: m.Order, Hash: hash}, r.item(key, hash, part))
	}
	return nil
}

// beforeSession withdraws the revisions of the sessions whose bounds a record is about to change.
func (r *reviser) beforeSession(
	k *keySessions[struct{}], key unsafe.Pointer, at operator.Timestamp, out operator.Outbox,
) error {
	end := at.Add(r.spec.Gap)
	from, to := k.touching(at, end)
	for i, s := range k.all[from:to] {
		m, created := r.mark(key, k.hash, s.number)
		shown, stays := m.Shown || created, to-from == 1 && s.start <= at && end <= s.end
		m.Shown = shown && stays
		if i > 0 { // it is merged into the first
			r.marks.delete(key, k.hash, s.number)
		}
		if shown && !stays {
			if err := r.revise(key, bounds{s.start, s.end}, nil, window.Withdrawn, out); err != nil {
				return err
			}
		}
	}
	return nil
}

// revise emits a revision with the window's last instant as event time.
func (r *reviser) revise(key unsafe.Pointer, b bounds, acc unsafe.Pointer, t window.Timing, out operator.Outbox) error {
	p, err := r.out.Add(b.end.Add(-1), out)
	if err == nil {
		r.types.setPane(p, key, acc, b.start, b.end)
		*(*window.Timing)(unsafe.Add(p, r.timingAt)) = t
	}
	return err
}

// Watermark emits the late changes of the windows that are about to be dropped, and then the windows that end.
func (r *reviser) Watermark(at operator.Timestamp, out operator.Outbox) error {
	if err := r.drain(r.toDrop, int64(at), out); err != nil {
		return err
	}
	r.firing = true
	defer func() { r.firing = false }()
	if err := r.inner.Watermark(at, out); err != nil {
		return err
	}
	return r.flush(out)
}

func (r *reviser) HoldsUntilBarrier() bool { return r.delay == AtBarrier }

func (r *reviser) Barrier(out operator.Outbox) error {
	if r.delay != AtBarrier {
		return nil
	}
	return r.release(math.MaxInt64, out)
}

func (r *reviser) Next() operator.Timestamp {
	if r.delay == AtBarrier {
		return operator.MaxTimestamp
	}
	return operator.Timestamp(r.toEmit.Next())
}

func (r *reviser) Wake(now operator.Timestamp, out operator.Outbox) error {
	return r.release(int64(now), out)
}

func (r *reviser) release(now int64, out operator.Outbox) error {
	r.recent.reset()
	if err := r.drain(r.toEmit, now, out); err != nil {
		return err
	}
	return r.flush(out)
}

// drain emits the windows whose marks are due in an index, and deletes the marks.
func (r *reviser) drain(x *state.TimeIndex[marked], now int64, out operator.Outbox) (err error) {
	i, current := 0, raw.Slice{}
	defer operator.GuardUntyped(&err, &i, r.keys.Type, &current)
	var t state.Timed[marked]
	var ok bool
	for x.IsDue(now) {
		if t, ok = x.Pop(now); !ok { // only the horizon was due
			break
		}
		key, part := r.keys.In(&t.Item.key), t.Item.part
		m := (*mark)(r.marks.get(key, t.Hash, part))
		if m == nil || m.Order != t.Order || x == r.toEmit && int64(r.emitTime(m)) != t.At {
			continue
		}
		if x == r.toDrop && int64(m.Drop) != t.At {
			continue
		}

		current = raw.One(key)
		b, acc := r.inner.read(key, t.Hash, part)
		timing := window.Late
		if b.end > r.watermarkOf(t.Hash) {
			if x == r.toDrop { // it has yet to fire
				continue
			}
			timing = window.Early
		}
		r.marks.delete(key, t.Hash, part)
		if acc == nil { // a shorter allowed lateness has dropped it
			continue
		}
		if err := r.revise(key, b, acc, timing, out); err != nil {
			return err
		}
	}
	return nil
}

func (a *aggregation) base() *aggregation { return a }

func (o *tumbling) read(key unsafe.Pointer, hash, part uint64) (bounds, unsafe.Pointer) {
	end := operator.Timestamp(part)
	start := o.spec.windowStart(end)
	return bounds{start, end}, o.cells.get(key, hash, uint64(start))
}

func (o *sliding) read(key unsafe.Pointer, hash, part uint64) (bounds, unsafe.Pointer) {
	end := operator.Timestamp(part)
	b, m := bounds{o.spec.windowStart(end), end}, o.line.members.get(key, hash)
	if m == nil || len(m.panesIn(b.start, b.end)) == 0 {
		return b, nil
	}
	g := o.panesOf(m)
	g.reset(g.scratch)
	for _, start := range m.panesIn(b.start, b.end) {
		g.merge(g.scratch, o.cell(start))
	}
	return b, g.scratch
}

func (o *session) read(key unsafe.Pointer, hash, part uint64) (bounds, unsafe.Pointer) {
	c := o.cells.get(key, hash, part)
	if c == nil {
		return bounds{}, nil
	}
	return *(*bounds)(c), o.cells.lastField(c)
}
