// Package table has the operators of tables. Package dataflow/table states what they guarantee.
//
//   - [NewFold] aggregates the records of a keyed stream into rows.
//   - [NewRegroup] aggregates the rows of another table by group. [NewGroupBy] before it assigns the
//     updates to groups.
//   - [NewJoin] combines the rows that two tables have for a key.
//   - [NewMapRows] maps and filters rows.
//   - [EmitRows] emits stored rows, which fill new steps.
//   - [NewServer] keeps rows for requests from outside, whose keys and answers [Text] converts.
//
// The package must keep its name: schemas of stored state contain it, as in "table.row[int]".
package table

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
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

// A Detacher replaces results of an aggregate by copies that share no memory with the accumulator. If
// Result returned the accumulator's own map or slice, Add would change the old row as well, and the
// update would be lost.
type Detacher struct {
	row   *raw.Type
	codec *codec.Untyped
	copy  unsafe.Pointer
	buf   []byte
}

// NewDetacher returns the Detacher for the type of rows that the nil pointer row points at. It returns
// nil if they are comparable, and so have neither maps nor slices of their own.
//
//go:noinline
func NewDetacher(row any) *Detacher {
	if t := reflect.TypeOf(row).Elem(); !t.Comparable() {
		return detacherOf(t)
	}
	return nil
}

func detacherOf(t reflect.Type) *Detacher {
	c, err := codec.OfType(t)
	if err != nil { // Build has reported the error
		return nil
	}
	d := &Detacher{row: raw.TypeOf(t), codec: c}
	d.copy = d.row.New()
	return d
}

// Detach replaces the row at p, which does not escape to the heap.
func (d *Detacher) Detach(p unsafe.Pointer) (err error) {
	d.row.Copy(d.copy, p)
	if d.buf, err = d.codec.Append(d.buf[:0], d.copy); err != nil {
		return err
	}
	d.row.Zero(d.copy)
	if _, err = d.codec.Decode(d.buf, d.copy); err == nil {
		d.row.Copy(p, d.copy)
	}
	return err
}
