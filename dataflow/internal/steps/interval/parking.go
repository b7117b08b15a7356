package interval

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A parking takes the place of the index and the queue of a join when these crowd a step with a disk. Its table evicts,
// and its queue has a horizon.
//
// Invariant: once it is in use, each key with records has an entry between two records. The key is also in the index
// only if it has too many moments to copy them for each record.
type parking struct {
	isInUse bool
	table   *state.Table // of parked, by key
	queue   *state.TimeIndex[raw.Box]
}

// parked is a member in the table. It has no moments if the member is in the index.
type parked struct {
	Due         operator.Timestamp
	Left, Right []moment
}

// openParking opens the parking, which stays empty until the join is crowded.
func (j *join) openParking(b *state.Backend) (err error) {
	p := &j.parking
	p.table, err = state.OpenScratch(b, state.TableSpec{
		Name: "keys", Key: j.index.keys.Reflect(), Value: reflect.TypeFor[parked](), Hash: j.spec.Hash, PutOnly: true,
		Due: func(key, value unsafe.Pointer) state.Due {
			return state.Due{At: int64((*parked)(value).Due), Hash: j.spec.Hash(key)}
		},
	})
	if err == nil {
		p.queue = state.NewTimeIndex(b, state.IndexSpec[raw.Box]{Table: p.table, Item: j.boxOf})
	}
	return err
}

func (j *join) boxOf(key, _ unsafe.Pointer) (box raw.Box) {
	keys := j.index.keys
	keys.Copy(keys.In(&box), key)
	j.index.copier.Own(keys.In(&box), j.spec.Hash(key))
	return box
}

// parkAll begins to use the parking if the index takes too much memory, and reports whether it has.
func (j *join) parkAll() bool {
	if j.parking.isInUse || !j.sides[0].table.HasEvicted() && !j.sides[1].table.HasEvicted() ||
		!j.backend.IsCrowdedBy(j.index.memory()) {
		return false
	}
	j.parking.isInUse = true
	j.queue.Clear()
	all := j.index.members
	j.index = newIndex(j.index.keys)
	for _, m := range all {
		for ; m != nil; m = m.next {
			own := j.index.add(j.index.keys.In(&m.key), m.hash)
			j.index.moments += m.times[0].capacity() + m.times[1].capacity() -
				own.times[0].capacity() - own.times[1].capacity()
			own.times, own.due, own.isQueued, own.isMoved = m.times, m.due, true, true
			j.park(own)
		}
	}
	return true
}

// memberOf returns the member of a key, or nil. The caller must park it afterwards.
func (j *join) memberOf(key unsafe.Pointer, hash uint64) *member {
	m := j.index.get(key, hash)
	if m != nil || !j.parking.isInUse {
		return m
	}
	p := (*parked)(j.parking.table.Get(key, hash))
	if p == nil {
		return nil
	}
	m = j.index.add(key, hash)
	m.due, m.isQueued = p.Due, true
	for port, moments := range [2][]moment{p.Left, p.Right} {
		for _, x := range moments {
			listed, allocated := m.times[port].add(x.at)
			*listed, j.index.moments = x, j.index.moments+allocated
		}
	}
	return m
}

// park moves a member that has records into the parking, if that is in use. The member may be nil.
func (j *join) park(m *member) {
	if m == nil || !j.parking.isInUse {
		return
	}
	key, p := j.index.keys.In(&m.key), parked{Due: m.due}
	isSmall := len(m.times[0].leaves) <= 1 && len(m.times[1].leaves) <= 1
	if isSmall {
		p.Left, p.Right = m.times[0].takeLeaf(), m.times[1].takeLeaf()
	}
	j.parking.table.Put(key, m.hash, unsafe.Pointer(&p))
	if due := (state.Due{At: int64(m.due), Hash: m.hash}); m.isMoved && j.parking.queue.Lists(due) {
		j.parking.queue.Push(due, j.boxOf(key, nil))
	}
	m.isMoved = false
	if isSmall {
		j.index.remove(m)
	}
}

// nextDue takes the next item that is due at a time from the queue in use. It returns the item's member, or nil if the
// item is outdated.
func (j *join) nextDue(now operator.Timestamp) (m *member, ok bool) {
	if !j.parking.isInUse {
		item, ok := j.queue.Pop(int64(now))
		if !ok || !item.Item.isQueued || int64(item.Item.due) != item.At {
			return nil, ok
		}
		return item.Item, true
	}

	if j.popped, ok = j.parking.queue.Pop(int64(now)); ok {
		key := j.index.keys.In(&j.popped.Item)
		if p := (*parked)(j.parking.table.Get(key, j.popped.Hash)); p != nil && int64(p.Due) == j.popped.At {
			m = j.memberOf(key, j.popped.Hash)
		}
	}
	return m, ok
}

// forget removes a member without records.
func (j *join) forget(m *member) {
	if j.parking.isInUse {
		j.parking.table.Delete(j.index.keys.In(&m.key), m.hash)
	}
	j.index.remove(m)
}
