package interval

import (
	"reflect"
	"time"
	"unsafe"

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
func (s *side) open(b *state.Backend, name string, hash func(key unsafe.Pointer) uint64) (err error) {
	entry := reflect.StructOf([]reflect.StructField{
		{Name: "Key", Type: s.Key.Reflect()},
		{Name: "At", Type: reflect.TypeFor[operator.Timestamp]()}, {Name: "Number", Type: reflect.TypeFor[int64]()},
	})
	value := reflect.StructOf([]reflect.StructField{
		{Name: "Record", Type: s.Value.Reflect()}, {Name: "Paired", Type: reflect.TypeFor[bool]()},
	})
	s.entry, s.placeOffset = reflect.New(entry).UnsafePointer(), entry.Field(1).Offset
	s.stored, s.pairedAt = raw.TypeOf(value), value.Field(1).Offset
	s.value, s.argument = s.stored.New(), s.Value.New()
	s.table, err = state.OpenTable(b, state.TableSpec{
		Name: name, Group: "records", Key: entry, Value: value, PutOnly: true,
		Hash:    func(entry unsafe.Pointer) uint64 { return s.placeOf(entry).hash(hash(entry)) },
		Meaning: []state.Property{{Name: "kind", Value: "interval join"}},
	})
	if err == nil {
		s.table.Presenter().Items = present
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

// put stores a record, which may be that of its entry.
func (s *side) put(entry unsafe.Pointer, hash uint64, record unsafe.Pointer, isPaired bool) {
	s.Value.Copy(s.value, record)
	*s.isPaired(s.value) = isPaired
	s.table.Put(entry, hash, s.value)
}

// fetch announces the records of some moments to the disk.
func (s *side) fetch(m *member, moments []moment, last operator.Timestamp) {
	var hashes [state.LocateSize]uint64
	n := 0
	for ; n < min(len(moments), len(hashes)) && moments[n].at <= last; n++ {
		hashes[n] = place{At: moments[n].at}.hash(m.hash)
	}
	s.table.Fetch(hashes[:n])
}
