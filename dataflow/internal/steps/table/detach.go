package table

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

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
	t := reflect.TypeOf(row).Elem()
	c, err := codec.OfType(t)
	if t.Comparable() || err != nil { // Build has reported the error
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
