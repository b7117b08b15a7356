package process

import (
	"fmt"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	stored "github.com/flyball-stream/flyball/dataflow/internal/stored"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A sorter has the records that a processor with dataflow.InOrder holds.
//
// Invariant: between calls of the engine, no held record is before the watermark of its key. So the
// step is no [operator.Holder]: like a window, it emits before it passes a watermark on.
type sorter struct {
	inputs []*heldInput // by port; nil for an input that is processed at once
	due    []dueRecord  // see takeDue
	// remaining counts the held records by the hash of their key, once the input has ended. The input
	// ends for each key after its own last record, so that its timers do not depend on other keys.
	remaining map[uint64]int
}

// A heldInput has the held records of one input: a table, and a queue that is derived from it.
type heldInput struct {
	*processorInput
	table *state.Table // from ticket to a struct of event time, key and record
	young *state.Log   // of table, by the Seq of the tickets
	queue timeIndex    // of tickets
	seq   uint64       // of the next ticket, unless key groups with later ones have come
	rows  *heldRows    // nil unless the records are the updates of a table

	entry                   *raw.Type
	scratch                 unsafe.Pointer // an entry outside the table
	keyOffset, recordOffset uintptr

	// If the input has afterPeers, peers has the entries that were processed at the latest event time.
	peers      raw.Slice
	peerHashes []uint64
}

// A ticket identifies a held record. It has the hash of the key and not the key, so that the queue
// needs no copy of that. Seq rises with each arrival, also for a key group that moves.
type ticket = stored.Ticket

// A dueRecord is a held record whose turn has come.
type dueRecord struct {
	ticket
	from *heldInput
}

// newSorter returns the sorter of a step, or nil if the step holds no records.
func newSorter(p *Config) *sorter {
	if p.Held == nil {
		return nil
	}
	o := &sorter{inputs: make([]*heldInput, len(p.Held))}
	for port := range p.Held {
		if p.Held[port] {
			o.inputs[port] = &heldInput{}
		}
		if p.RowHashes != nil {
			o.inputs[port].rows = &heldRows{hash: p.RowHashes[port]}
		}
	}
	return o
}

// open opens the tables. It does nothing if o is nil.
func (o *sorter) open(b *state.Backend, inputs []processorInput) error {
	if o == nil {
		return nil
	}
	for port, h := range o.inputs {
		if h == nil {
			continue
		}
		h.processorInput = &inputs[port]
		if err := h.open(b, fmt.Sprintf("held/%d", port)); err != nil {
			return err
		}
	}
	return nil
}

func (h *heldInput) open(b *state.Backend, name string) (err error) {
	entry := reflect.StructOf([]reflect.StructField{
		{Name: "At", Type: reflect.TypeFor[operator.Timestamp]()},
		{Name: "Key", Type: h.Key.Reflect()},
		{Name: "Record", Type: h.Value.Reflect()},
	})
	h.entry, h.keyOffset, h.recordOffset = raw.TypeOf(entry), entry.Field(1).Offset, entry.Field(2).Offset
	h.scratch = h.entry.New()

	h.table, err = state.OpenTable(b, state.TableSpec{
		Name: name, Group: name, Key: reflect.TypeFor[ticket](), Value: entry, PutOnly: true,
		// Values may change their type between runs, but the hashes of the tickets are those of these keys.
		Meaning: append(kindProperty("held records"), state.Property{Name: "key", Value: keyLayout(h.Key.Reflect())}),
		Hash:    func(t unsafe.Pointer) uint64 { return (*ticket)(t).EntryHash() },
		Due: func(t, entry unsafe.Pointer) state.Due {
			return state.Due{At: *(*int64)(entry), Order: (*ticket)(t).Seq, Hash: (*ticket)(t).Hash}
		},
	})
	if err == nil && h.rows != nil {
		err = h.rows.open(b, name)
	}
	if err != nil {
		return err
	}
	h.young = h.table.OpenLog()
	h.present()
	h.queue = state.NewTimeIndex(b, state.IndexSpec[struct{}]{
		Table: h.table, Ascending: true, Item: func(_, _ unsafe.Pointer) struct{} { return struct{}{} },
	})
	return nil
}

// keyLayout describes a type of keys without the names of types and fields, on which hashes do not depend.
func keyLayout(t reflect.Type) string {
	switch {
	case encodesItself(t):
		return t.Name()
	case t.Kind() == reflect.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), keyLayout(t.Elem()))
	case t.Kind() == reflect.Struct:
		var fields []string
		for f := range t.Fields() {
			fields = append(fields, keyLayout(f.Type))
		}
		return fmt.Sprint(fields)
	}
	return t.Kind().String()
}

// add stores record i of a batch until a time.
func (h *heldInput) add(in *operator.UntypedKeyed, i int, at operator.Timestamp) {
	t := ticket{Hash: in.Hashes[i], Seq: max(h.seq, ticketsIn(h.queue).NextOrder())}
	h.seq = t.Seq + 1

	*(*operator.Timestamp)(h.scratch) = at
	h.Key.Copy(unsafe.Add(h.scratch, h.keyOffset), h.Key.At(in.Keys, i))
	h.Value.Copy(unsafe.Add(h.scratch, h.recordOffset), h.Value.At(in.Values, i))
	h.young.Put(t.Seq, unsafe.Pointer(&t), t.EntryHash(), h.scratch)
	ticketsIn(h.queue).Push(state.Due{At: int64(at), Order: t.Seq, Hash: t.Hash}, struct{}{})
	if h.rows != nil {
		h.rows.add(t.Hash, h.Value.At(in.Values, i), at)
	}
}

// take moves a record from the table to scratch, and returns its event time.
func (h *heldInput) take(t ticket) operator.Timestamp {
	if entry := h.young.Get(t.Seq); entry != nil {
		h.entry.Copy(h.scratch, entry)
		h.young.Delete(t.Seq)
	} else {
		hash := t.EntryHash()
		h.entry.Copy(h.scratch, h.table.Get(unsafe.Pointer(&t), hash))
		h.table.Delete(unsafe.Pointer(&t), hash)
	}
	if h.rows != nil {
		h.rows.remove(t.Hash, unsafe.Add(h.scratch, h.recordOffset))
	}
	return *(*operator.Timestamp)(h.scratch)
}

// earliest returns the input with the first record before a time, or nil.
func (o *sorter) earliest(before int64) (first *heldInput) {
	for _, h := range o.inputs {
		if h == nil || !ticketsIn(h.queue).IsDue(before-1) {
			continue
		}
		if x := ticketsIn(h.queue).First(); x != nil && x.At < before {
			first, before = h, x.At
		}
	}
	return first
}

// takeDue removes the next records before a time from the queues, and requests their entries and
// the state of their keys. The caller must take them from their tables before it calls again,
// because an empty queue may fill itself from its table.
func (o *sorter) takeDue(s *Scope, before operator.Timestamp) []dueRecord {
	o.due = o.due[:0]
	for h := o.earliest(int64(before)); h != nil; h = o.earliest(int64(before)) {
		x, _ := ticketsIn(h.queue).Pop(int64(before))
		o.due = append(o.due, dueRecord{ticket{Hash: x.Hash, Seq: x.Order}, h})
		if len(o.due) == state.LocateSize || ticketsIn(h.queue).Len() == 0 {
			break
		}
	}

	var keys, entries [state.LocateSize]uint64
	for _, h := range o.inputs {
		n := 0
		for i := range o.due {
			r := &o.due[i]
			keys[i] = r.Hash
			if r.from == h && !h.young.Fetch(r.Seq) {
				entries[n] = r.EntryHash()
				n++
			}
		}
		if n > 0 {
			h.table.Fetch(entries[:n])
		}
	}
	s.fetch(keys[:len(o.due)])
	return o.due
}

// present shows each held record with its event time.
func (h *heldInput) present() {
	*h.table.Presenter() = state.Presenter{
		KeyOf: func(_, entry unsafe.Pointer) unsafe.Pointer { return unsafe.Add(entry, h.keyOffset) }, KeyInValue: true,
		Items: func(t, entry reflect.Value, yield func(state.Item)) {
			yield(state.Item{Label: t.Field(1), At: new(entry.Field(0).Int()), Value: entry.Field(2)})
		},
	}
}

// hold stores the records of a batch. It processes those at once that are late, or that have no
// event time, such as those of a preloaded source.
func (m *Operator) hold(h *heldInput, in *operator.UntypedKeyed) error {
	s, late := m.s, 0
	for i, at := range in.Times {
		mustWait := false
		if h.rows != nil {
			at, mustWait = h.rows.timeOf(in.Hashes[i], h.Value.At(in.Values, i), at)
		}
		if at != operator.MinTimestamp {
			if mustWait || at >= s.groups.Watermark(in.Hashes[i], s.watermark) {
				h.add(in, i, at)
				continue
			}
			late++
			operator.ReportLate(s.out, in.Batch(), i, -1)
		}
		r := keyedRecord{h.Key.At(in.Keys, i), h.Value.At(in.Values, i), in.Hashes[i], at}
		if err := m.applyOne(h.Value, h.process, r); err != nil {
			return err
		}
	}
	if late > 0 {
		s.Count("late", late)
	}
	return nil
}

// release processes the held records before a watermark, and the timers between them.
func (m *Operator) release(watermark operator.Timestamp) error {
	if watermark == operator.MaxTimestamp {
		m.sorter.countRemaining()
	}
	for s := m.s; watermark > operator.MinTimestamp; {
		due := m.sorter.takeDue(s, watermark)
		if len(due) == 0 {
			break
		}
		if err := s.stopped(); err != nil {
			return err
		}
		for _, r := range due {
			if err := m.releaseOne(r); err != nil {
				return err
			}
		}
	}
	return m.revisitPeers(m.sorter.inputs[0], operator.MaxTimestamp)
}

// releaseOne fires the timers up to the time of a record, and processes the record.
func (m *Operator) releaseOne(r dueRecord) error {
	s, h := m.s, r.from
	at := h.take(r.ticket)
	if err := m.revisitPeers(h, at); err != nil {
		return err
	}
	if s.eventClock.timers.isDue(at) {
		if err := m.fireEvent(at); err != nil {
			return err
		}
	}
	m.sorter.enter(s, at, r.Hash)
	s.eventClock.expire(at)

	if h.afterPeers != nil {
		h.entry.Append(&h.peers, h.scratch)
		h.peerHashes = append(h.peerHashes, r.Hash)
	}
	err := m.applyOne(h.Value, h.process, h.record(h.scratch, r.Hash))
	if m.sorter.remaining != nil {
		m.sorter.remaining[r.Hash]--
	}
	return err
}

// revisitPeers calls afterPeers for the records of the latest event time, if the next record has a
// later one. They need not be state, because one watermark releases all records of a time.
func (m *Operator) revisitPeers(h *heldInput, next operator.Timestamp) error {
	if h == nil || h.peers.Len == 0 || *(*operator.Timestamp)(h.peers.Data) == next {
		return nil
	}
	for i, hash := range h.peerHashes {
		if err := m.applyOne(h.Value, h.afterPeers, h.record(h.entry.At(h.peers, i), hash)); err != nil {
			return err
		}
	}
	h.entry.Truncate(&h.peers, 0)
	h.peerHashes = h.peerHashes[:0]
	return nil
}

// A keyedRecord is a record with its key and event time.
type keyedRecord struct {
	key, value unsafe.Pointer
	hash       uint64
	at         operator.Timestamp
}

// record returns the record of an entry.
func (h *heldInput) record(entry unsafe.Pointer, hash uint64) keyedRecord {
	at := *(*operator.Timestamp)(entry)
	return keyedRecord{unsafe.Add(entry, h.keyOffset), unsafe.Add(entry, h.recordOffset), hash, at}
}

// errorAt returns the error of a processor together with its record.
func errorAt(record any, err error) error {
	return operator.Errorf("record %s: %w", operator.Quote(record), operator.Conceal(err, record))
}

// applyOne is [Operator.apply] for one record of type t.
func (m *Operator) applyOne(t *raw.Type, process func(record unsafe.Pointer) error, r keyedRecord) (err error) {
	s := m.s
	defer operator.GuardRecord(&err, func() any { return t.Value(r.value) })
	if err = m.enterRecord(r.key, r.hash, r.at); err == nil {
		err = m.callError(process(r.value))
	}

	switch {
	case s.outErr != nil:
		return s.outErr
	case err != nil:
		return errorAt(t.Value(r.value), err)
	case s.eventClock.timers.isDue(s.watermark):
		return m.fireEvent(s.watermark)
	}
	return nil
}

// enter prepares the call for a record or timer of the key with a hash. It raises the watermark that
// the processor sees to the time at, as if a watermark had come for each call.
func (o *sorter) enter(s *Scope, at operator.Timestamp, hash uint64) {
	s.previousWatermark = max(s.previousWatermark, at)
	s.watermark = s.previousWatermark
	if o.remaining != nil {
		s.Ended = o.remaining[hash] == 0
	}
}

func (o *sorter) countRemaining() {
	o.remaining = map[uint64]int{}
	for _, h := range o.inputs {
		if h == nil {
			continue
		}
		h.table.Range(func(t, _ unsafe.Pointer) bool {
			o.remaining[(*ticket)(t).Hash]++
			return true
		})
	}
}

// A RowHash tells the rows among the updates of one key apart.
type RowHash func(update unsafe.Pointer) uint64

// OneRow is the RowHash of an input that has one row for each key.
func OneRow(unsafe.Pointer) uint64 { return 0 }

// heldRows keeps the updates of each row in their order while they wait in a [sorter].
//
// Invariant: the times of the held updates of a row never fall. An update with an earlier time than one before it takes
// that time. Such updates come from late records, and from tables without InOrder. Sorted by their own times they
// would take back rows that were never added, and the tables behind them would stay wrong permanently.
type heldRows struct {
	hash  RowHash
	table *state.Table // of heldRow, by a ticket of the hashes of key and row
}

type heldRow = stored.HeldRow

func (r *heldRows) open(b *state.Backend, group string) (err error) {
	r.table, err = state.OpenTable(b, state.TableSpec{
		Name: group + "/rows", Group: group, Key: reflect.TypeFor[ticket](), Value: reflect.TypeFor[heldRow](),
		Meaning: kindProperty("rows with held updates"),
		Hash:    func(t unsafe.Pointer) uint64 { return (*ticket)(t).EntryHash() },
	})
	return err
}

// timeOf returns the time for which an update must wait, and whether earlier updates of its row wait.
func (r *heldRows) timeOf(key uint64, update unsafe.Pointer, at operator.Timestamp) (operator.Timestamp, bool) {
	t := ticket{Hash: key, Seq: r.hash(update)}
	if row := (*heldRow)(r.table.Get(unsafe.Pointer(&t), t.EntryHash())); row != nil {
		return max(at, row.Latest), true
	}
	return at, false
}

// add notes an update that waits for a time.
func (r *heldRows) add(key uint64, update unsafe.Pointer, at operator.Timestamp) {
	t := ticket{Hash: key, Seq: r.hash(update)}
	p, _ := r.table.Update(unsafe.Pointer(&t), t.EntryHash())
	row := (*heldRow)(p)
	row.Latest, row.Updates = at, row.Updates+1
}

// remove notes that an update waits no longer.
func (r *heldRows) remove(key uint64, update unsafe.Pointer) {
	t := ticket{Hash: key, Seq: r.hash(update)}
	p, _ := r.table.Update(unsafe.Pointer(&t), t.EntryHash())
	row := (*heldRow)(p)
	row.Updates--
	if row.Updates <= 0 {
		r.table.Delete(unsafe.Pointer(&t), t.EntryHash())
	}
}
