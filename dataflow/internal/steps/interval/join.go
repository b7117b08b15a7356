// Package interval has the operator of dataflow.Within, the interval join.
//
// Each side has a table with an entry for each record, so a checkpoint writes a record once, and
// once more if it gets its first pair later. Young records are in the table's [state.Log].
//
// From the tables the operator derives the event times of each key in order, and a queue of the
// keys by the time at which their first record leaves. With a disk, both move into a table that
// evicts when they take too much memory.
package interval

import (
	"errors"
	"math"
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Spec describes a join.
type Spec struct {
	Left, Right operator.Batch // nil pointers of the types of the keyed batches
	Out         operator.Shape // the pool of the results
	From, To    time.Duration  // bounds of the right time minus the left time
	Hash        func(key unsafe.Pointer) uint64
	// Pair sets the result of two records, one of which may be nil, and reports whether there is one.
	Pair func(key, left, right, result unsafe.Pointer) bool
}

// New returns the operator of a join. Its states are named "left" and "right".
func New(spec Spec) operator.Operator {
	from, to := max(spec.From, -math.MaxInt64), max(spec.To, -math.MaxInt64) // so that they can be negated
	empty := spec.Out.New()
	defer empty.Release()
	result := operator.ViewOf(empty).Value
	return &join{
		spec: spec, out: operator.NewUntypedOutlet(spec.Out, 0), result: result.New(),
		keepsArguments: codec.HasReferences(result.Reflect()),
		sides: [2]side{
			{View: operator.ViewOf(spec.Left), first: from, last: to},
			{View: operator.ViewOf(spec.Right), first: -to, last: -from},
		},
	}
}

// A join pairs each record with the stored records of the other side, and then stores it.
//
// Invariant: a record that is not late is stored until the watermark is past the last time that a
// partner may have. So of two partners that are not late, the second to come finds the first.
type join struct {
	spec  Spec
	sides [2]side // by input port
	index *index
	queue *state.TimeIndex[*member] // by the last time of a partner of each member's first record

	backend *state.Backend
	parking parking
	popped  state.Timed[raw.Box] // from the parking's queue

	out    operator.UntypedOutlet
	result unsafe.Pointer
	// keepsArguments says that a result may point at the arguments of Pair, which then need memory of their own.
	keepsArguments bool

	rt        *operator.Runtime
	watermark operator.Timestamp
	groups    *operator.GroupTimes
}

func (j *join) OpenState(b *state.Backend) error {
	keys, err := codec.KeyTypeOf(j.sides[0].Key.Reflect())
	if err != nil {
		return err
	}
	for port, name := range []string{"left", "right"} {
		if err := j.sides[port].open(b, name, keys, j.spec.Hash); err != nil {
			return err
		}
	}
	j.index, j.queue = newIndex(keys), state.NewTimeIndex(b, state.IndexSpec[*member]{})
	j.backend = b
	if b.HasDisk() {
		if err := j.openParking(b); err != nil {
			return err
		}
	}
	b.Derive(state.Derivation{ // parkAll replaces the index
		Add: j.addGroups, Spill: j.parkAll, Memory: func() int64 { return j.index.memory() },
		Remove: func(groups []int, leaves func(uint64) bool) { j.index.removeGroups(groups, leaves) },
	})
	return nil
}

func (j *join) Open(rt *operator.Runtime) error {
	j.rt, j.watermark, j.groups = rt, rt.Watermark, rt.Groups
	return j.OpenState(rt.State)
}

// Derives reports that the operator reads all entries of the key groups that it gets; see [operator.Derives].
func (j *join) Derives() bool { return true }

// addGroups lists the stored records of some key groups.
func (j *join) addGroups(groups []int) {
	for group := range slices.Chunk(groups, 1) {
		j.listStored(group)
		j.parkAll()
	}
}

func (j *join) listStored(groups []int) {
	for port := range j.sides {
		s := &j.sides[port]
		s.table.RangeGroups(groups, func(entry, _ unsafe.Pointer) bool {
			hash, at := j.spec.Hash(entry), s.placeOf(entry)
			m := j.memberOf(entry, hash)
			if m == nil {
				m = j.index.add(entry, hash)
			}
			listed := j.list(m, port, at.At)
			listed.records = max(listed.records, uint32(at.Number)+1)
			j.park(m)
			return true
		})
	}
}

// list returns the moment of a member for a new record, and makes sure that the member is due in time for it.
func (j *join) list(m *member, port int, at operator.Timestamp) *moment {
	listed, allocated := m.times[port].add(at)
	j.index.moments += allocated
	j.schedule(m, at.Add(j.sides[port].last))
	return listed
}

// schedule makes a member due at a time, unless it is due by then already.
func (j *join) schedule(m *member, at operator.Timestamp) {
	if !m.isQueued || at < m.due {
		m.due, m.isQueued, m.isMoved = at, true, j.parking.isInUse
		if !j.parking.isInUse {
			j.queue.Push(state.Due{At: int64(at), Hash: m.hash}, m)
		}
	}
}

func (j *join) Process(port int, b operator.Batch, out operator.Outbox) error {
	if err := j.processAll(port, j.sides[port].Keyed(b), out); err != nil {
		return err
	}
	b.Release()
	j.parkAll()
	return j.out.Flush(out)
}

// An arrival is the record in progress.
type arrival struct {
	port        int
	key, record unsafe.Pointer
	hash        uint64
	at          operator.Timestamp
	isPaired    bool
}

func (j *join) processAll(port int, in *operator.UntypedKeyed, out operator.Outbox) (err error) {
	s, i, late := &j.sides[port], 0, 0
	defer operator.GuardUntyped(&err, &i, s.Value, &in.Values)
	for ; i < len(in.Times) && err == nil; i++ {
		if j.parking.isInUse && i%state.LocateSize == 0 {
			j.parking.table.Fetch(in.Hashes[i:])
		}
		watermark := j.groups.Watermark(in.Hashes[i], j.watermark)
		if in.Times[i] < watermark {
			late++
			operator.ReportLate(out, in.Batch(), i, -1)
			continue
		}
		a := arrival{port, s.Key.At(in.Keys, i), s.Value.At(in.Values, i), in.Hashes[i], in.Times[i], false}
		err = j.process(&a, watermark, out)
	}
	if late > 0 {
		j.rt.Count("late", late)
	}
	return err
}

var errCrowded = errors.New("a key has more than 4 billion records with one event time; use finer keys or times")

// process pairs a record that is not late, and stores it if further partners may come.
func (j *join) process(a *arrival, watermark operator.Timestamp, out operator.Outbox) error {
	s, m := &j.sides[a.port], j.memberOf(a.key, a.hash)
	if m != nil && !m.times[1-a.port].isEmpty() {
		if err := j.pairWithStored(a, m, out); err != nil {
			return err
		}
	}

	if a.at.Add(s.last) < watermark { // its partners are earlier than itself, and have all come
		j.park(m)
		if a.isPaired || !j.call(a.key, a.port, a.record, nil) {
			return nil
		}
		return j.out.Put(j.result, a.at, out)
	}
	if m == nil {
		m = j.index.add(a.key, a.hash)
	}
	listed := j.list(m, a.port, a.at)
	if listed.records == math.MaxUint32 {
		return errCrowded
	}
	s.add(m, listed, a.record, a.isPaired)
	j.park(m)
	return nil
}

// pairWithStored pairs a record with its stored partners, in the order of their times.
func (j *join) pairWithStored(a *arrival, m *member, out operator.Outbox) error {
	s, other, times := &j.sides[a.port], &j.sides[1-a.port], &m.times[1-a.port]
	last := a.at.Add(s.last)
	for n, i := times.find(a.at.Add(s.first)); n < len(times.leaves); n, i = n+1, 0 {
		moments := times.leaves[n][i:]
		other.fetch(m, moments, last)
		for _, x := range moments {
			if x.at > last {
				return nil
			}
			if err := other.each(m, x, func(r ref) error { return j.pair(a, m, r, out) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// pair pairs a record with a stored one.
func (j *join) pair(a *arrival, m *member, r ref, out operator.Outbox) error {
	other := &j.sides[1-a.port]
	stored, isYoung := other.get(m, r)
	if !j.call(a.key, a.port, a.record, stored) {
		return nil
	}
	a.isPaired = true
	if isYoung {
		*other.isPaired(stored) = true
	} else if !*other.isPaired(stored) {
		entry, hash := other.locate(m, r.place)
		other.table.Put(entry, hash, other.valueOf(stored, true))
	}
	return j.out.Put(j.result, max(a.at, r.At), out)
}

// call calls the user's function with copies of a record from a port and of its partner, which may be nil.
func (j *join) call(key unsafe.Pointer, port int, record, partner unsafe.Pointer) bool {
	var arguments [2]unsafe.Pointer
	arguments[port] = j.copyOf(j.sides[port].Value, j.sides[port].argument, record)
	if partner != nil {
		arguments[1-port] = j.copyOf(j.sides[1-port].Value, j.sides[1-port].argument, partner)
	}
	return j.spec.Pair(key, arguments[0], arguments[1], j.result)
}

func (j *join) copyOf(t *raw.Type, scratch, record unsafe.Pointer) unsafe.Pointer {
	if j.keepsArguments {
		scratch = t.New()
	}
	t.Copy(scratch, record)
	return scratch
}
