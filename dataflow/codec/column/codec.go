package column

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// ErrLayout is wrapped by the error for a frame from a build in which T has another layout.
var ErrLayout = errors.New("the layouts differ")

var errShort = fmt.Errorf("%w: the frame ends early", codec.ErrCorrupt)

// headerSize is the size of the digest, the number of values and the size of the blob.
const headerSize = 8 + 4 + 4

// A Codec encodes slices of one type, which is known only at run time. It is safe for concurrent use.
type Codec struct {
	elem       *raw.Type
	name       string
	columns    []column
	texts      []text // the columns whose values are in the blob
	rowEncoded []rowEncoded
	minSize    int  // smallest number of bytes of a value
	hasGaps    bool // some memory of a T belongs to no column
	digest     uint64
}

// A column encodes one part of all values.
type column interface {
	// append appends the part of all rows to the frame.
	append(w writer, r rows) (writer, error)
	// decode reads the column from the beginning of f and returns the rest.
	decode(f frame, r rows) (frame, error)
	// minSize returns the smallest number of bytes of one row.
	minSize() int
}

// rows is the memory of a part of all values. The part of row i is i strides after the first.
type rows struct {
	first  unsafe.Pointer
	stride uintptr
	n      int
}

func (r rows) at(i int) unsafe.Pointer { return unsafe.Add(r.first, uintptr(i)*r.stride) }

// writer is a frame that is being written. Columns append to dst and copy strings to the offset
// blob, where there is space for them.
type writer struct {
	dst  []byte
	blob int
}

// frame is the part of a frame that has not been decoded yet. The columns are the sender's bytes.
// The blob is a copy of the sender's blob, because the decoded strings keep its memory.
type frame struct{ columns, blob []byte }

// next returns the next n bytes of the columns, and the rest.
func (f frame) next(n int) ([]byte, frame, error) {
	if len(f.columns) < n {
		return nil, f, errShort
	}
	return f.columns[:n], frame{f.columns[n:], f.blob}, nil
}

// Of returns the codec of slices of t. If a field cannot be encoded, it returns the same error as
// [codec.For]. Compiling a codec takes microseconds, so keep it instead of calling Of for each
// batch.
func Of(t reflect.Type) (*Codec, error) {
	leaves, err := codec.Leaves(t)
	if err != nil {
		return nil, err
	}

	c := &Codec{elem: raw.TypeOf(t), name: t.String()}
	covered := uintptr(0)
	for _, l := range leaves {
		invariants.Field(t, l.Offset, l.Type)
		covered += l.Type.Size()
		if err := c.add(l); err != nil {
			return nil, err
		}
	}

	c.hasGaps = covered < t.Size()
	if len(c.columns) == 1 && covered == t.Size() { // a type of adjacent numbers is copied as a whole
		if f, ok := c.columns[0].(numbers); ok {
			c.columns[0] = sliceMemory{f.size}
		}
	}

	for _, col := range c.columns {
		if invariants.Enabled {
			c.check(col)
		}
		c.minSize += col.minSize()
	}
	if c.minSize == 0 {
		c.columns, c.minSize = append(c.columns, emptyColumn{}), 1
	}
	c.digest = digestOf(t, leaves, c.rowEncoded)
	return c, nil
}

// add adds the column of a leaf. Adjacent numbers share a column.
func (c *Codec) add(l codec.Leaf) error {
	switch l.Kind {
	case codec.LeafBool:
		c.columns = append(c.columns, bools{l.Offset})
	case codec.LeafString, codec.LeafBytes:
		t := text{off: l.Offset, slice: l.Kind == codec.LeafBytes}
		c.columns, c.texts = append(c.columns, t), append(c.texts, t)
	case codec.LeafTime:
		c.columns = append(c.columns, times{l.Offset})
	case codec.LeafWhole:
		u, err := codec.OfType(l.Type)
		if err != nil {
			return err
		}
		w := rowEncoded{l.Offset, l.Path, u}
		c.columns, c.rowEncoded = append(c.columns, w), append(c.rowEncoded, w)
	default:
		if n := len(c.columns); n > 0 {
			if f, ok := c.columns[n-1].(numbers); ok && f.off+f.size == l.Offset {
				c.columns[n-1] = newNumbers(f.off, f.size+l.Type.Size())
				return nil
			}
		}
		c.columns = append(c.columns, newNumbers(l.Offset, l.Type.Size()))
	}
	return nil
}

// check checks that a column lies at a part of its kind. Numbers are copied as bytes, so they must cover no pointer.
func (c *Codec) check(col column) {
	t := c.elem.Reflect()
	switch col := col.(type) {
	case numbers:
		end := col.off + col.size
		covers := func(p uintptr) bool { return col.off <= p && p < end }
		if end > t.Size() || slices.ContainsFunc(c.elem.Pointers(), covers) {
			invariants.Failf("%v has no %d bytes of numbers at offset %d", t, col.size, col.off)
		}
	case text:
		if !slices.Contains(c.elem.Pointers(), col.off) {
			invariants.Failf("%v has no string at offset %d", t, col.off)
		}
	}
}

// Digest identifies the layout of T in this process: the types, names, offsets and sizes of its
// parts, and the CPU. Processes with different digests cannot read each other's frames.
func (c *Codec) Digest() uint64 { return c.digest }

// Borrows reports whether the decoded values of a frame share memory with each other.
func (c *Codec) Borrows() bool { return len(c.texts) > 0 }

// Append appends the encoding of values to dst and returns the extended slice. It does not change
// values. If it fails, it returns dst unchanged. It fails if a value's MarshalBinary does, if there
// is a cycle of pointers, or if there are more than 4 GiB of strings.
func (c *Codec) Append(dst []byte, values raw.Slice) ([]byte, error) {
	r := c.rowsOf(values)
	size := blobSize(c.texts, r)
	if uint64(size) >= math.MaxUint32 || uint64(r.n) >= math.MaxUint32 {
		return dst, fmt.Errorf("column: encode %d of %s with %d bytes of strings: "+
			"a frame holds less than 4 GiB; send fewer at a time", r.n, c.name, size)
	}

	head := len(dst)
	out := slices.Grow(dst, headerSize+size+r.n*c.minSize)[:head+headerSize+size]
	binary.LittleEndian.PutUint64(out[head:], c.digest)
	binary.LittleEndian.PutUint32(out[head+8:], uint32(r.n))
	binary.LittleEndian.PutUint32(out[head+12:], uint32(size))
	if r.n == 0 {
		return out, nil
	}

	w := writer{out, head + headerSize}
	for _, col := range c.columns {
		var err error
		if w, err = col.append(w, r); err != nil {
			return dst, fmt.Errorf("column: encode %s: %w", c.name, err)
		}
	}
	return w.dst, nil
}

func (c *Codec) rowsOf(values raw.Slice) rows {
	if invariants.Enabled {
		c.elem.CheckSlice(values)
	}
	return rows{values.Data, c.elem.Size(), values.Len}
}

// offset returns the rows for the part that starts off bytes later.
func (r rows) offset(off uintptr) rows {
	r.first = unsafe.Add(r.first, off)
	return r
}

// Decode decodes a frame from the beginning of src into *values. It overwrites the slice, or replaces
// it if it is too small. It returns the bytes after the frame. The values share no memory with src,
// but their strings and byte slices share the memory of one blob; see [Codec.Own].
//
// The error wraps [ErrLayout] if the frame has another layout, otherwise [codec.ErrCorrupt]. After
// an error, the values are valid but unspecified.
func (c *Codec) Decode(src []byte, values *raw.Slice) (rest []byte, err error) {
	n, size, rest, err := c.header(src)
	if err == nil {
		if values.Cap < n {
			*values = c.elem.Make(n)
		}
		values.Len = n
		if c.hasGaps {
			c.elem.Clear(values)
		}
		rest, err = c.decode(rest, size, c.rowsOf(*values))
	}
	if err != nil {
		return nil, fmt.Errorf("column: decode %s: %w", c.name, err)
	}
	return rest, nil
}

// decode decodes the part after the header.
func (c *Codec) decode(src []byte, size int, r rows) (rest []byte, err error) {
	if r.n == 0 {
		return src, nil
	}
	f := frame{src[size:], append([]byte(nil), src[:size]...)}
	for _, col := range c.columns {
		if f, err = col.decode(f, r); err != nil {
			return nil, err
		}
	}
	if len(f.blob) > 0 {
		return nil, fmt.Errorf("%w: %d bytes belong to no string", codec.ErrCorrupt, len(f.blob))
	}
	return f.columns, nil
}

// header reads and checks the header, which determines how much memory is allocated.
func (c *Codec) header(src []byte) (n, size int, rest []byte, err error) {
	if len(src) < headerSize {
		return 0, 0, nil, errShort
	}
	if d := binary.LittleEndian.Uint64(src); d != c.digest {
		return 0, 0, nil, fmt.Errorf("%w: the frame has layout %016x, this process %016x; "+
			"run the same build on all nodes", ErrLayout, d, c.digest)
	}

	count, length := binary.LittleEndian.Uint32(src[8:]), binary.LittleEndian.Uint32(src[12:])
	rest = src[headerSize:]

	if uint64(length) > uint64(len(rest)) {
		return 0, 0, nil, errShort
	}
	if columns := len(rest) - int(length); uint64(count) > uint64(columns/c.minSize) {
		return 0, 0, nil, errShort
	}
	if count == 0 && length > 0 {
		return 0, 0, nil, fmt.Errorf("%w: strings without values", codec.ErrCorrupt)
	}
	return int(count), int(length), rest, nil
}
