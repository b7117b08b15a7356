package state

import (
	"reflect"
	"unsafe"
)

// A Presenter says how the entries of a table are shown to people, by the keys of the step's input. These are here
// called stream keys. Its functions change nothing, and call tables only by [Table.Peek].
//
// The zero Presenter fits a table whose keys are stream keys, or structs that begin with one.
type Presenter struct {
	// Hidden says that the table is not shown, because its entries belong to no stream key or are shown with another
	// table.
	Hidden bool
	// Name is the name under which the entries are shown, if it is that of another table.
	Name string
	// EntryOf returns the key of the only entry of a stream key. It is nil if there may be several.
	EntryOf func(streamKey unsafe.Pointer) (key unsafe.Pointer)
	// KeyOf returns the stream key of an entry, which is valid until the next call. Value is nil unless KeyInValue is
	// set.
	KeyOf      func(key, value unsafe.Pointer) (streamKey unsafe.Pointer)
	KeyInValue bool
	// Items yields what an entry has. By default that is its value.
	Items func(key, value reflect.Value, yield func(Item))
	// Expires returns when the entry with a key expires, or nil. Hash is that of its stream key.
	Expires func(key unsafe.Pointer, hash uint64) *int64
}

// An Item is a value, an element of a list or map, a window, a timer or a record. Each of its fields may be zero.
type Item struct {
	Label, Value reflect.Value
	Start, End   *int64 // of a window
	At           *int64 // of a timer or a record
}

// Presenter returns the presenter of the table, which the operator may change while it opens its state.
func (t *Table) Presenter() *Presenter { return &t.presenter }

// Name returns the name of the table.
func (t *Table) Name() string { return t.name }

// Types returns the types of the keys and the values.
func (t *Table) Types() (key, value reflect.Type) { return t.keyType.Reflect(), t.valueType.Reflect() }

// Tables returns the tables in the order in which they were opened. The caller must not change the list.
func (b *Backend) Tables() []*Table { return b.tables }
