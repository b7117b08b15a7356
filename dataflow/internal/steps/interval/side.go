package interval

import (
	"math"
	"reflect"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A side is one input with its stored records.
type side struct {
	operator.View
	// The partners of a record have event times from first to last after its own.
	first, last time.Duration

	// The key of an entry is a struct of the record's key, time and number, and its value one of the
	// record and whether it has had a pair.
	table       *state.Table
	entry       unsafe.Pointer // a key of the table
	placeOffset uintptr
	stored      *raw.Type
	value       unsafe.Pointer // a value of the table
	pairedAt    uintptr        // offset in a value

	// The note of a young record is the field last that its moment had before it.
	young   *state.Log
	next    uint64   // number of the next record in young
	numbers []uint64 // see youngOf
	keys    *codec.KeyType

	argument unsafe.Pointer // a record for the user's function
}

// A place tells the records of a key and side apart.
type place struct {
	At     operator.Timestamp
	Number int64
}

func (p place) hash(key uint64) uint64 {
	return state.SubHash(key, uint64(p.At)+uint64(p.Number)*0x9e3779b97f4a7c15)
}

// open opens the table. The bounds are no part of its meaning, so they may change between runs.
func (s *side) open(b *state.Backend, name string, keys *codec.KeyType, hash func(unsafe.Pointer) uint64) (err error) {
	entry := reflect.StructOf([]reflect.StructField{
		{Name: "Key", Type: s.Key.Reflect()},
		{Name: "At", Type: reflect.TypeFor[operator.Timestamp]()}, {Name: "Number", Type: reflect.TypeFor[int64]()},
	})
	value := reflect.StructOf([]reflect.StructField{
		{Name: "Record", Type: s.Value.Reflect()}, {Name: "Paired", Type: reflect.TypeFor[bool]()},
	})
	s.entry, s.placeOffset = reflect.New(entry).UnsafePointer(), entry.Field(1).Offset
	s.stored, s.pairedAt = raw.TypeOf(value), value.Field(1).Offset
	s.value, s.argument, s.keys = s.stored.New(), s.Value.New(), keys
	s.table, err = state.OpenTable(b, state.TableSpec{
		Name: name, Group: "records", Key: entry, Value: value, PutOnly: true,
		Hash:    func(entry unsafe.Pointer) uint64 { return s.placeOf(entry).hash(hash(entry)) },
		Meaning: []state.Property{{Name: "kind", Value: "interval join"}},
	})
	if err == nil {
		s.young, s.table.Presenter().Items = s.table.OpenLog(), present
	}
	return err
}

// present shows a stored record with its event time; see [state.Presenter].
func present(entry, value reflect.Value, yield func(state.Item)) {
	yield(state.Item{Label: entry.Field(2), At: new(entry.Field(1).Int()), Value: value.Field(0)})
}

func (s *side) placeOf(entry unsafe.Pointer) *place {
	return (*place)(unsafe.Add(entry, s.placeOffset))
}

func (s *side) isPaired(value unsafe.Pointer) *bool { return (*bool)(unsafe.Add(value, s.pairedAt)) }

// locate returns the key and the hash of a record's entry. The key is valid until the next call.
func (s *side) locate(m *member, at place) (unsafe.Pointer, uint64) {
	s.Key.Copy(s.entry, s.Key.In(&m.key))
	*s.placeOf(s.entry) = at
	return s.entry, at.hash(m.hash)
}

// valueOf returns a value of the table. It is valid until the next call.
func (s *side) valueOf(record unsafe.Pointer, isPaired bool) unsafe.Pointer {
	s.Value.Copy(s.value, record)
	*s.isPaired(s.value) = isPaired
	return s.value
}

// add stores a record as the last one of a moment.
func (s *side) add(m *member, x *moment, record unsafe.Pointer, isPaired bool) {
	entry, hash := s.locate(m, place{x.at, int64(x.records)})
	s.young.Put(s.next, entry, hash, s.valueOf(record, isPaired))
	if _, note := s.young.Note(s.next); note != nil {
		*note = x.last
	}
	x.records, x.last = x.records+1, uint32(s.next)
	s.next++
}

// A ref refers to a stored record.
type ref struct {
	place
	number uint64 // in the log, or notYoung
}

const notYoung = math.MaxUint64

// numberOf returns the latest number in the log that has a low half.
func (s *side) numberOf(link uint32) uint64 { return s.next - uint64(uint32(s.next)-link) }

// youngOf returns the numbers in the log of a moment's young records, the last one first. They are valid until the next
// call.
//
// Invariant: the records of a moment age in their order, because the log ages its oldest entries first, and because
// they are read in this order. A link may be outdated and lead to any record, so each is checked.
func (s *side) youngOf(m *member, x moment) []uint64 {
	s.numbers = s.numbers[:0]
	for link, n := x.last, int64(x.records)-1; n >= 0; n-- {
		number := s.numberOf(link)
		entry, note := s.young.Note(number)
		if entry == nil || *s.placeOf(entry) != (place{x.at, n}) || !s.keys.Equal(entry, s.keys.In(&m.key)) {
			break
		}
		s.numbers, link = append(s.numbers, number), *note
	}
	return s.numbers
}

// each calls f for the records of a moment in their order, until it fails.
func (s *side) each(m *member, x moment, f func(ref) error) error {
	young := s.youngOf(m, x)
	for n := range int64(x.records) {
		r := ref{place{x.at, n}, notYoung}
		if later := int64(x.records) - 1 - n; later < int64(len(young)) {
			r.number = young[later]
		}
		if err := f(r); err != nil {
			return err
		}
	}
	return nil
}

// get returns the value of a stored record, and whether it is in the log. Only there it may be changed in place.
func (s *side) get(m *member, r ref) (value unsafe.Pointer, isYoung bool) {
	if value = s.young.Get(r.number); value != nil {
		return value, true
	}
	return s.table.Get(s.locate(m, r.place)), false
}

// fetch requests a record of each of some moments up to a time, from the log or from the disk.
func (s *side) fetch(m *member, moments []moment, last operator.Timestamp) {
	n := 0
	for ; n < min(len(moments), state.LocateSize) && moments[n].at <= last; n++ {
		s.young.Fetch(s.numberOf(moments[n].last))
	}
	if s.table.HasEvicted() {
		var hashes [state.LocateSize]uint64
		for i, x := range moments[:n] {
			hashes[i] = place{At: x.at}.hash(m.hash)
		}
		s.table.Fetch(hashes[:n])
	}
}
