package process

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A ValueCell holds one value for each key.
type ValueCell struct {
	Handle
	valueStore
}

// usableIn also works for a zero handle, whose cell is nil.
func (v *ValueCell) usableIn(s *Scope) error {
	if v == nil {
		return errZeroHandle
	}
	return v.Handle.usableIn(s)
}

func (v *ValueCell) bind(s *Scope, b *state.Backend) (err error) {
	if err = v.setOwner(s); err != nil {
		return err
	}
	values := v.valueTable("value")
	values.putOnly = true
	if v.table, err = s.whole.open(b, values, v.value); err != nil {
		return err
	}
	v.element = raw.TypeOf(v.value)
	v.expiry, err = openExpiry(&v.Handle, b, s.whole, v)
	v.expiry.present(v.table)
	return err
}

// Get returns the key's value, or nil.
func (v *ValueCell) Get(s *Scope) (unsafe.Pointer, error) {
	if err := v.usableIn(s); err != nil {
		return nil, err
	}
	return v.load(s.entry, s.hash), nil
}

// Set replaces the key's value.
func (v *ValueCell) Set(s *Scope, value unsafe.Pointer) error {
	if err := v.usableIn(s); err != nil {
		return err
	}
	v.store(s.entry, s.hash, value)
	return nil
}

// Clear removes the key's value.
func (v *ValueCell) Clear(s *Scope) error {
	if err := v.usableIn(s); err != nil {
		return err
	}
	if v.expiry == nil {
		v.remove(s.entry, s.hash)
	} else {
		v.expiry.clear(s.entry, s.hash)
	}
	return nil
}

// A valueStore has one value for each entry, as a dataflow.Value and a dataflow.MapState do.
type valueStore struct {
	table   *state.Table
	element *raw.Type
	expiry  *expiry
}

// load returns the value that the call in progress sees, or nil.
func (v *valueStore) load(entry unsafe.Pointer, hash uint64) unsafe.Pointer {
	p := v.table.Get(entry, hash)
	if v.expiry == nil || p == nil && v.expiry.later.of(entry, hash) == nil {
		return p
	}
	switch later, isCurrent := v.expiry.read(entry, hash); {
	case later != nil:
		return later.values.Data
	case isCurrent:
		return p
	}
	return nil
}

// store sets the value that the call in progress sees. It reports whether the table has a new entry.
func (v *valueStore) store(entry unsafe.Pointer, hash uint64, value unsafe.Pointer) (created bool) {
	later := v.expiry.write(entry, hash)
	if later == nil {
		return v.table.Put(entry, hash, value)
	}
	later.values.Len = 0
	v.element.Append(&later.values, value)
	return false
}

func (v *valueStore) has(entry unsafe.Pointer, hash uint64) bool {
	return v.table.Get(entry, hash) != nil
}

func (v *valueStore) fetch(hashes []uint64) { v.table.Fetch(hashes) }

func (v *valueStore) remove(entry unsafe.Pointer, hash uint64) { v.table.Delete(entry, hash) }

func (v *valueStore) adopt(entry unsafe.Pointer, hash uint64, values raw.Slice) {
	v.table.Put(entry, hash, values.Data)
}
