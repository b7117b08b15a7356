package spatial

import (
	"math"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/footprint"
	"github.com/flyball-stream/flyball/dataflow/spatial/internal/tree"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// fetchEvicted is fetch for entries that are needed much later. It does nothing if the table is all in memory.
//
//go:noinline
func fetchEvicted(t *state.Table, n int, hash func(i int) uint64) {
	if t.HasEvicted() {
		fetch(t, n, hash)
	}
}

// fetch requests n entries from the disk or into the CPU's caches, given their hashes.
//
//go:noinline
func fetch(t *state.Table, n int, hash func(i int) uint64) {
	var hashes [state.LocateSize]uint64
	for from := 0; from < n; from += len(hashes) {
		some := hashes[:min(len(hashes), n-from)]
		for i := range some {
			some[i] = hash(from + i)
		}
		t.Fetch(some)
	}
}

// unshared returns the part of some bytes that a table does not count. The bytes are those that copies of all its
// values point at. A copy shares them with its entry until the entry is evicted.
func unshared(bytes int64, t *state.Table) int64 {
	return int64(float64(bytes) * float64(t.Evicted()) / float64(max(t.Len(), 1)))
}

// A census counts the memory of the residents of a layer.
type census struct {
	size, keySize uintptr      // of an identified and of a residentKey
	named         *codec.Sizer // of IDs and records; nil if they point at nothing
	namedOffset   uintptr      // in an identified
	shapes        shapeFields  // in an identified

	residents, peak int
	outlines        map[*index]int // number of residents with each indexed shape
	indexes         int64          // bytes
	values          int64          // bytes that IDs, records and shapes point at
}

// newCensus returns the census for types of [identified] and [residentKey].
//
//go:noinline
func newCensus(identified, key reflect.Type) *census {
	named := identified.Field(1)
	c := &census{
		size: identified.Size(), keySize: key.Size(), named: codec.SizerOf(named.Type), namedOffset: named.Offset,
		outlines: map[*index]int{},
	}
	for _, offset := range shapeFieldsOf(named.Type) {
		c.shapes = append(c.shapes, named.Offset+offset)
	}
	return c
}

// add counts a new resident.
func (c *census) add(r *resident) {
	c.residents++
	c.peak = max(c.peak, c.residents)

	var bytes int64
	if x := indexOf(r.shape.rings); x != nil {
		c.share(x, &r.shape, 1)
	} else {
		bytes = r.shape.memory()
	}
	if c.named != nil {
		bytes += int64(c.named.Of(unsafe.Add(unsafe.Pointer(r), c.namedOffset)))
	}
	for _, offset := range c.shapes { // a record usually has the shape of its area
		if s := (*Shape)(unsafe.Add(unsafe.Pointer(r), offset)); s.sharesPoints(&r.shape) {
			bytes -= s.memory()
		}
	}
	r.bytes = int32(min(bytes, math.MaxInt32))
	c.values += int64(r.bytes)
}

// remove undoes add.
func (c *census) remove(r *resident) {
	c.residents--
	c.values -= int64(r.bytes)
	if x := indexOf(r.shape.rings); x != nil {
		c.share(x, &r.shape, -1)
	}
}

// share adds n, which is 1 or -1, to the residents of an indexed shape. They share its points and its index.
func (c *census) share(x *index, s *Shape, n int) {
	before := c.outlines[x]
	c.outlines[x] += n
	if before+n == 0 {
		delete(c.outlines, x)
	}
	if before == 0 || before+n == 0 {
		c.indexes, c.values = c.indexes+int64(n)*x.memory(), c.values+int64(n)*s.memory()
	}
}

// memory returns the bytes of the residents that their table does not count, with the map that finds them.
func (c *census) memory(t *state.Table) int64 {
	maps := footprint.Map(c.peak, c.keySize+8) + footprint.Map(len(c.outlines), 16)
	return int64(c.residents)*footprint.Object(c.size) + maps + c.indexes + unshared(c.values, t)
}

// memory returns the bytes that the shape points at, without its index.
func (s *Shape) memory() int64 {
	bytes := cap(s.rings) * int(unsafe.Sizeof(ring{}))
	for i := range s.rings {
		bytes += cap(s.rings[i].points) * int(unsafe.Sizeof(Point{}))
	}
	return int64(bytes)
}

// sharesPoints reports whether two polygons have their points in the same memory.
func (s *Shape) sharesPoints(other *Shape) bool {
	return len(s.rings) > 0 && len(other.rings) > 0 &&
		unsafe.SliceData(s.rings[0].points) == unsafe.SliceData(other.rings[0].points)
}

func (x *index) memory() int64 {
	bytes := footprint.Object(unsafe.Sizeof(*x)) + int64(len(x.rings))*int64(unsafe.Sizeof(ringIndex{})+tree.ItemBytes)
	for i := range x.rings {
		for _, level := range x.rings[i].levels {
			bytes += int64(unsafe.Sizeof(level)) + footprint.Object(uintptr(cap(level))*unsafe.Sizeof(tree.Box{}))
		}
	}
	return bytes
}

// copies counts the memory of an operator's own copies of the values of a table.
type copies struct {
	size  int64        // of a copy and a pointer to it
	sizer *codec.Sizer // nil if values point at nothing
	bytes int64        // that the copies point at
}

//go:noinline
func newCopies(t reflect.Type) copies {
	return copies{size: footprint.Object(t.Size()) + 8, sizer: codec.SizerOf(t)}
}

// count counts a copy that is added, if n is 1, or removed, if n is -1.
//
//go:noinline
func (c *copies) count(value unsafe.Pointer, n int) {
	if c.sizer != nil {
		c.bytes = max(c.bytes+int64(n*c.sizer.Of(value)), 0)
	}
}

// memory returns the bytes of the copies that their table does not count, if they are in some lists in a map.
//
//go:noinline
func (c *copies) memory(t *state.Table, lists int, key uintptr) int64 {
	return int64(t.Len())*c.size + unshared(c.bytes, t) + footprint.Map(lists, key+unsafe.Sizeof([]byte{}))
}
