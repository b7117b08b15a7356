package window

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// sliding aggregates windows that overlap. The state has one accumulator for each key and pane, so a record costs one
// update however many windows it belongs to. When windows fire, they are combined from their panes by a slider or, if
// the aggregate can subtract, by a running total. The total is the back of a slider whose front stays empty.
// Windows of few panes are combined directly; see [fewPanes].
type sliding struct {
	aggregation
	line     timeline[slider]
	lastPane *pane[slider] // pane of the last record
	access   *paneAccess   // to the panes of member
	member   *member[slider]
	current  raw.Slice // has the key of member, which errors show

	hasFewPanes bool // and no running total
}

func newSliding(a aggregation) windower {
	if a.spec.uneven { // a slide is several panes, and a running total loses one at a time
		a.agg.subtract = nil
	}
	o := &sliding{aggregation: a}
	o.hasFewPanes = a.agg.subtract == nil && !a.spec.cumulative && a.spec.Size/a.spec.pane <= fewPanes
	o.line = newTimeline(a.spec, a.keys, paneHandler[slider](o))
	o.access = newPaneAccess(a.agg, fieldType(a.types.stored, "Suffix"), o.cell)
	return o
}

// panesOf returns access to the panes of m, which is valid until the next call.
func (o *sliding) panesOf(m *member[slider]) *paneAccess {
	o.member, o.current = m, raw.One(o.line.keyOf(m))
	return o.access
}

// cell returns the accumulator of a pane of o.member, or nil if the member has no such pane.
func (o *sliding) cell(start operator.Timestamp) unsafe.Pointer {
	return o.cells.get(o.current.Data, o.member.hash, uint64(start))
}

func (o *sliding) OpenState(b *state.Backend) error { return o.openCells(b, "Slot", "Cell") }

func (o *sliding) Open(rt *operator.Runtime) error {
	o.begin(rt)
	if err := o.OpenState(rt.State); err != nil {
		return err
	}
	o.line.open(rt.State, rt.Watermark)
	rt.State.Derive(state.Derivation{Add: o.addGroups})
	return nil
}

// addGroups adds the panes of some key groups, the earliest of each key first.
func (o *sliding) addGroups(groups []int) {
	var cells listing
	next := o.line.nextOrder
	for _, group := range groups {
		cells.reset()
		cells.add(&o.cells, group, 0, o.cells.lastOffset)
		slices.SortFunc(cells.entries, func(a, b listed) int {
			return cmp.Or(cmp.Compare(int64(a.part), int64(b.part)), cmp.Compare(a.word, b.word))
		})
		for some := range slices.Chunk(cells.entries, state.LocateSize) {
			o.fetchEntered(some)
			for _, c := range some {
				m := o.line.member(o.keys.At(cells.keys, int(c.key)), c.hash)
				m.order, next = c.word, max(next, c.word+1)
				o.line.add(m, o.line.pane(operator.Timestamp(c.part)))
				if m.active && !o.isDirect(m) {
					o.line.bytes += m.data.measure(o.access)
				}
			}
		}
	}
	o.line.nextOrder = next
}

// fetchEntered fetches those of some cells that go into sliders as soon as they are added.
func (o *sliding) fetchEntered(cells []listed) {
	if o.hasFewPanes {
		return
	}
	for _, c := range cells {
		start := operator.Timestamp(c.part)
		if o.spec.paneEnd(start) <= o.line.lastFired && o.spec.lastWindowEnd(start) > o.line.lastFired {
			o.cells.willNeed(c.hash, c.part)
		}
	}
	o.cells.fetch()
}

func (o *sliding) memoryOf(m *member[slider]) int64 { return m.data.bytes }

func (o *sliding) Process(port int, b operator.Batch, out operator.Outbox) error {
	return o.process(o, port, b, out)
}

func (o *sliding) apply(in *operator.UntypedKeyed, out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, o.in.Value, &in.Values)
	for ; i < len(in.Times); i++ {
		if o.cells.mustFetch(i) {
			o.fetchPanes(in, i)
			o.line.members.fetch(ahead(in.Hashes, i))
		}

		p := o.lastPane
		if !p.has(in.Times[i]) || o.groupTimes != nil {
			if p, err = o.assign(in, i, out); err != nil {
				return err
			} else if p == nil {
				continue
			}
		}

		key, value := o.record(in, i)
		acc, created := o.cells.update(key, in.Hashes[i], uint64(p.start))
		if created {
			o.agg.init(acc)
		}
		o.agg.add(acc, value)
		if created {
			o.addCell(acc, o.line.member(key, in.Hashes[i]), p)
		}

		if p.entered {
			o.amend(p, in, i, created)
		}
		if p.entered || o.groupTimes.Passed(in.Hashes[i], p.end) {
			if err := o.emitAgain(p, key, in.Hashes[i], out); err != nil {
				return err
			}
		}
	}
	return nil
}

// addCell records that m has a new cell in a pane.
func (o *sliding) addCell(c unsafe.Pointer, m *member[slider], p *pane[slider]) {
	*o.orderOf(c) = m.order
	o.line.add(m, p)
}

// assign returns the pane of record i. If no window accepts the record any more, it emits the record as late and
// returns nil. It also returns nil for a record between two windows.
func (o *sliding) assign(
	in *operator.UntypedKeyed, i int, out operator.Outbox,
) (*pane[slider], error) {
	at, value := in.Times[i], o.in.Value.At(in.Values, i)
	if o.spec.lacksTime(at) {
		return nil, o.noTimeError(value)
	}
	if o.spec.isBetween(at) {
		o.late.between++
		return nil, nil
	}
	start := o.spec.paneStart(at)
	if o.spec.expired(o.spec.lastWindowEnd(start), o.watermarkOf(in.Hashes[i])) {
		return nil, o.late.add(in, i, value, out)
	}
	o.lastPane = o.line.pane(start)
	return o.lastPane, nil
}

// amend adds record i, which is too late for the first of its windows, to the running aggregate of the next windows.
func (o *sliding) amend(
	p *pane[slider], in *operator.UntypedKeyed, i int, created bool,
) {
	if created || o.spec.lastWindowEnd(p.start) <= o.line.lastFired {
		return // the timeline has entered the new pane, or the record belongs to no next window
	}
	key, value := o.record(in, i)
	m := o.line.member(key, in.Hashes[i])
	switch {
	case o.agg.subtract != nil:
		o.agg.add(o.agg.In(&m.data.back), value)
	case !o.agg.commutative:
		m.data.stale = true
	case !o.isDirect(m) && !m.data.stale:
		m.data.amend(p.start, value, o.access)
	}
}

// emitAgain emits the windows of a pane that have fired and still accept records.
func (o *sliding) emitAgain(
	p *pane[slider], key unsafe.Pointer, hash uint64, out operator.Outbox,
) error {
	m := o.line.member(key, hash)
	g := o.panesOf(m)
	// The first window is combined from all its panes. Each later one gains a pane at its end and loses one at its
	// start.
	var again slider
	return o.line.eachFiredWindow(p.start, o.watermarkOf(hash), func(start, end operator.Timestamp) error {
		lastStart := end.Add(-o.spec.Slide) // of the window's last pane
		if again.front.Len == 0 || o.spec.uneven {
			again.stale = true
		} else if o.cell(lastStart) != nil {
			again.push(lastStart, g)
		}
		if again.evict(start, g) {
			again.unfold(m.panesIn(start, end), g)
		}
		return o.emit(o.line.keyOf(m), start, end, again.read(g), out)
	})
}

// Watermark emits the windows that have ended and deletes the panes that no window needs any more.
func (o *sliding) Watermark(at operator.Timestamp, out operator.Outbox) error {
	o.watermark, o.lastPane = max(o.watermark, at), nil
	if err := o.advance(out); err != nil {
		return err
	}
	o.groupTimes = o.groupTimes.Later(o.watermark)
	return o.flush(out)
}

func (o *sliding) next() operator.Timestamp {
	if end, ok := o.line.next(); ok {
		return end
	}
	return operator.MaxTimestamp
}

func (o *sliding) advance(out operator.Outbox) (err error) {
	i := 0
	defer operator.GuardUntyped(&err, &i, o.keys.Type, &o.current)
	return o.line.advance(o.watermark, out)
}

// enter adds a pane to the key's running aggregate.
func (o *sliding) enter(m *member[slider], start operator.Timestamp) {
	switch {
	case o.isDirect(m):
		m.data.note(start, start == m.newest)
	case o.agg.subtract == nil:
		m.data.push(start, o.panesOf(m))
	default:
		m.data.mergeBack(start, o.panesOf(m))
	}
}

// fire emits one key's window. If there is a running total, it subtracts the pane that the next window does not have.
func (o *sliding) fire(
	m *member[slider], start, end operator.Timestamp, out operator.Outbox,
) error {
	g := o.panesOf(m)
	acc := o.slide(m, start, end, g)
	if !o.groupTimes.Passed(m.hash, end) {
		if err := o.emit(o.line.keyOf(m), start, end, acc, out); err != nil {
			return err
		}
	}

	if o.spec.lastWindowEnd(m.newest) <= end {
		o.line.bytes -= m.data.bytes
		m.data = slider{}
		return nil
	}
	if !o.isDirect(m) {
		o.line.bytes += m.data.measure(g)
	}
	if o.maySubtract(m) {
		if c := o.cell(start); c != nil {
			o.agg.subtract(g.In(&m.data.back), c)
			m.data.inBack--
		}
	}
	return nil
}

// maySubtract reports whether m has a running total that may lose a pane when its window fires. With a single pane, the
// total stays until its last window.
func (o *sliding) maySubtract(m *member[slider]) bool {
	return o.agg.subtract != nil && !o.spec.cumulative && m.data.inBack > 1
}

// slide moves a key on to the window [start, end) and returns its aggregate; see [slider.read].
func (o *sliding) slide(m *member[slider], start, end operator.Timestamp, g *paneAccess) unsafe.Pointer {
	if o.isDirect(m) {
		return m.data.mergePanes(start, m.panesIn(start, end), g)
	}
	if o.agg.subtract == nil && m.data.evict(start, g) {
		m.data.unfold(m.panesIn(start, end), g)
	}
	return m.data.read(g)
}

// prefetch fetches panes. A window that fires from a slider needs all its panes only if the slider must unfold.
func (o *sliding) prefetch(ms []*member[slider], next method, start operator.Timestamp) {
	for _, m := range ms {
		switch {
		case next == enterMethod && o.isDirect(m):
		case next != fireMethod || o.maySubtract(m):
			o.cells.willNeed(m.hash, uint64(start))
		case o.isDirect(m) || o.agg.subtract == nil && m.data.mustUnfold(start, o.access):
			for _, at := range m.panes {
				if at >= start {
					o.cells.willNeed(m.hash, uint64(at))
				}
			}
		}
	}
	o.cells.fetch()
}

func (o *sliding) expire(m *member[slider], start operator.Timestamp) {
	o.cells.delete(o.line.keyOf(m), m.hash, uint64(start))
}
