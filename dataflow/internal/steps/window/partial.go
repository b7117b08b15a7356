package window

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// PartialPort is the output port of the operator of [NewSplitter] for batches of the type Keyed[K, Partial[T, A]], and
// the input port for them of the operator of [NewAggregate].
const PartialPort = 1

// partialRecords is the end of a [window.Partial], behind its accumulator.
type partialRecords struct {
	count  int
	values raw.Slice
	times  []operator.Timestamp
}

// recordsOffset returns the offset of the partialRecords in a type of Partial.
func recordsOffset(partial *raw.Type) uintptr { return partial.Reflect().Field(1).Offset }

// A merger is an operator for windows with fixed bounds, which takes partials.
type merger interface {
	// apply processes records.
	apply(in *operator.UntypedKeyed, out operator.Outbox) error
	// merge merges an accumulator into a pane of a key. The pane accepts records and causes no updates.
	merge(key unsafe.Pointer, hash uint64, start operator.Timestamp, acc unsafe.Pointer)
}

// process applies a batch of records, or one of partials if it comes from their port.
func (a *aggregation) process(m merger, port int, b operator.Batch, out operator.Outbox) (err error) {
	if port == PartialPort {
		err = a.applyPartials(m, a.partials.Keyed(b), out)
	} else {
		err = m.apply(a.in.Keyed(b), out)
	}
	if err != nil {
		return err
	}
	b.Release()
	return a.flush(out)
}

func (a *aggregation) applyPartials(m merger, in *operator.UntypedKeyed, out operator.Outbox) (err error) {
	i, offset := 0, recordsOffset(a.partials.Value)
	defer operator.GuardUntyped(&err, &i, a.keys.Type, &in.Keys)
	for ; i < len(in.Times); i++ {
		if a.cells.mustFetch(i) {
			a.fetchPanes(in, i)
		}
		key, hash, acc := a.keys.At(in.Keys, i), in.Hashes[i], a.partials.Value.At(in.Values, i)
		p := (*partialRecords)(unsafe.Add(acc, offset))
		start, watermark := a.spec.paneStart(in.Times[i]), a.watermarkOf(hash)
		switch {
		case a.spec.isBetween(start):
			a.late.between += p.count
		case p.values.Len > 0 && a.spec.paneEnd(start) <= watermark:
			if err := m.apply(a.recordsOf(key, hash, p), out); err != nil {
				return err
			}
		case a.spec.expired(a.spec.lastWindowEnd(start), watermark):
			a.late.count += p.count
		default:
			m.merge(key, hash, start, acc)
		}
	}
	return nil
}

// recordsOf returns the records of a partial as a batch that belongs to no pool.
func (a *aggregation) recordsOf(key unsafe.Pointer, hash uint64, p *partialRecords) *operator.UntypedKeyed {
	records := &operator.UntypedKeyed{}
	records.Values, records.Times = p.values, p.times
	for range p.times {
		a.keys.Append(&records.Keys, key)
		records.Hashes = append(records.Hashes, hash)
	}
	return records
}

func (o *tumbling) merge(key unsafe.Pointer, hash uint64, start operator.Timestamp, acc unsafe.Pointer) {
	c, created := o.cells.update(key, hash, uint64(start))
	if created {
		o.initCell(c, o.windowAt(start), key, hash)
	}
	o.agg.merge(c, acc)
}

func (o *sliding) merge(key unsafe.Pointer, hash uint64, start operator.Timestamp, acc unsafe.Pointer) {
	p, m := o.line.pane(start), o.line.member(key, hash)
	c, created := o.cells.update(key, hash, uint64(start))
	if created {
		o.agg.init(c)
	}
	o.agg.merge(c, acc)
	switch {
	case created:
		o.addCell(c, m, p)
	case !p.entered || o.spec.lastWindowEnd(start) <= o.line.lastFired: // from here on as amend does for a record
	case o.agg.subtract != nil:
		o.agg.merge(o.agg.In(&m.data.back), acc)
	default:
		m.data.stale = true
	}
}
