package window

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// side is one input of a join with its records that are in windows.
type side struct {
	port       int
	in         operator.View
	key, value reflect.Type // of table
	table      table
	young      *state.Log     // of table, by the numbers of the records
	stamped    unsafe.Pointer // a value of table
	late       lateOutlet
	scratch    raw.Slice
	numbers    []uint64 // of willNeed
}

// stamped is a record with its event time, from which its windows follow.
type stamped[V any] struct {
	At    operator.Timestamp
	Value V
}

func newSide(t joinTypes, port int) side {
	return side{
		port: port, in: operator.ViewOf(t.in[port]), late: newLateOutlet(t.late[port], 1+port),
		key: reflect.TypeOf(t.key).Elem(), value: reflect.TypeOf(t.stamped[port]).Elem(),
	}
}

func (s *side) open(b *state.Backend, name string, k *keys, spec layout) error {
	err := s.table.open(b, k, state.TableSpec{
		Name: name, Key: s.key, Value: s.value, Meaning: spec.meaning(), Group: "records",
	}, state.Presenter{Items: presentRecord})
	if err == nil {
		s.young, s.stamped = s.table.entries.OpenLog(), reflect.New(s.value).UnsafePointer()
	}
	return err
}

// put stores the record that value points at, as a stamped record under its key and number.
func (s *side) put(a arrival, value unsafe.Pointer) {
	*(*operator.Timestamp)(s.stamped) = a.at
	s.in.Value.Copy(s.table.lastField(s.stamped), value)
	s.young.Put(a.number, s.table.keyOf(a.key, a.number), state.SubHash(a.hash, a.number), s.stamped)
}

// gather returns copies of the numbered records of the stream's key that key points at. The result is a new slice if
// newSlice is true, because the user's function may keep it. Otherwise it is valid until reset.
func (s *side) gather(key unsafe.Pointer, hash uint64, numbers []uint64, newSlice bool) raw.Slice {
	if newSlice {
		s.scratch = s.in.Value.Make(len(numbers))
	}
	for i, n := range numbers {
		s.fetch(hash, numbers, i)
		stamped := s.young.Get(n)
		if stamped == nil {
			stamped = s.table.get(key, hash, n)
		}
		s.in.Value.Append(&s.scratch, s.table.lastField(stamped))
	}
	return s.scratch
}

// maxScratch is the largest scratch slice, in records, that a side keeps for the next window.
const maxScratch = 4 * operator.BatchSize

func (s *side) reset(newSlice bool) {
	if newSlice || s.scratch.Cap > maxScratch {
		s.scratch = raw.Slice{}
	}
	s.in.Value.Truncate(&s.scratch, 0)
}

// fewRecords is the number of a key's records that are fetched from the disk together with those of other keys. The
// records of a key that has more are fetched while it is processed, because there may be any number of them.
const fewRecords = 4

// willNeed collects the first records of a list for the next fetch of the table.
func (s *side) willNeed(hash uint64, list *numberList) {
	n := state.LocateSize - len(s.table.needed)
	if s.table.entries.HasEvicted() {
		n = fewRecords
	}
	if n == 0 {
		return
	}
	s.numbers = list.appendFirst(s.numbers[:0], n)
	for _, number := range s.numbers {
		if !s.young.Fetch(number) {
			s.table.willNeed(hash, number)
		}
	}
}

// fetch fetches the next records of a key from the disk if a loop over their numbers needs them in round i.
func (s *side) fetch(hash uint64, numbers []uint64, i int) {
	if len(numbers) > fewRecords && s.table.mustFetch(i) && s.table.entries.HasEvicted() {
		s.fetchAll(hash, ahead(numbers, i))
	}
}

func (s *side) fetchAll(hash uint64, numbers []uint64) {
	for _, n := range numbers {
		s.table.willNeed(hash, n)
	}
	s.table.fetch()
}

func (s *side) drop(key unsafe.Pointer, hash uint64, numbers []uint64) {
	for i, n := range numbers {
		s.fetch(hash, numbers, i)
		if !s.young.Delete(n) {
			s.table.delete(key, hash, n)
		}
	}
}
