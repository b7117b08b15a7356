package table

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// UnknownRows is the counter of updates that change or delete a row that the step does not have.
const UnknownRows = "unknown rows"

// A row is the value of a row that may not exist.
type row[V any] struct {
	Value V
	There bool
}

// Changes compares rows and returns their updates. Rows are equal if [codec.EqualFor] says so, because
// times and pointers of restored rows differ from those before.
type Changes[K comparable, V any] struct {
	equal func(a, b V) bool // nil if == compares the rows
	plain *codec.KeyType    // takes the place of ==, which V need not have
}

// Init must be called before the first update.
func (c *Changes[K, V]) Init() (err error) {
	if c.equal, err = codec.EqualFor[V](); err == nil && c.equal == nil {
		c.plain, err = codec.KeyTypeOf(reflect.TypeOf((*V)(nil)).Elem())
	}
	return err
}

// Update returns the update of a key from the row before, if it had one, to the row after, if it has one.
// It returns false if nothing has changed.
func (c *Changes[K, V]) Update(key K, before V, had bool, after V, has bool) (u table.Update[K, V], changed bool) {
	u.Key = key
	if had {
		u.Before = before
	}
	if has {
		u.After = after
	}
	switch {
	case !had:
		return u, has
	case !has:
		u.Kind = table.Deleted
		return u, true
	}

	u.Kind = table.Changed
	if c.equal != nil {
		return u, !c.equal(before, after)
	}
	if unsafe.Sizeof(before) == 8 && c.plain.Words() == 1 {
		return u, *(*uint64)(unsafe.Pointer(&before)) != *(*uint64)(unsafe.Pointer(&after))
	}
	return u, !c.plain.Equal(unsafe.Pointer(&before), unsafe.Pointer(&after))
}
