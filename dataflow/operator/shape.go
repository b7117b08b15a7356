package operator

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Shape handles the batches of one stream for the engine, which does not know
// their type. It makes batches and copies records from one to another. [Pool] and
// [KeyedPool] are shapes. They are safe for concurrent use.
type Shape interface {
	// New returns an empty batch.
	New() Batch
	// Copy appends records of src to dst, starting at index from. It stops when dst
	// is full or has most records. It returns the index of the first record that it
	// did not copy.
	Copy(dst, src Batch, from, most int) int
	// Scatter distributes the records of src, starting at index from, to the
	// batches dst. A record of key group g goes to dst[route[g]], which gets a new
	// batch if it is nil. Scatter stops when a batch is full. It returns the index of
	// the first record that it did not copy, and the index of the full batch or -1.
	// Only keyed shapes support it.
	Scatter(src Batch, from int, route []uint16, dst []Batch) (next, full int)
	// Link makes a [Link] for the batches. It returns an error that names the type
	// if they cannot be encoded.
	Link() (Link, error)
}

// A shape implements [Shape]. It has no other methods, because the compiler repeats each
// method of an embedded type for each type of pool.
type shape struct{ pool *pool }

//go:noinline
func newShape(newBatch func() Batch, scatter scatterFunc) shape {
	return shape{newPool(newBatch, scatter)}
}

// Smaller returns a shape for the same records whose batches are full at some bytes, at most [BatchBytes], and have no
// capacity for more. All shapes of a type accept each other's batches as the source of a copy.
func Smaller(s Shape, bytes int) Shape {
	if bytes >= BatchBytes {
		return s
	}
	b := s.New()
	defer b.Release()
	full := (*header)(reflect.ValueOf(b).UnsafePointer()).pool
	full.smallerMu.Lock()
	defer full.smallerMu.Unlock()
	if full.smaller[bytes] == nil {
		p := newPool(full.newBatch, full.scatter)
		p.fullBytes, p.limit = bytes, max(1, min(p.limit, bytes/p.fixed))
		full.smaller[bytes] = &shape{p}
	}
	return full.smaller[bytes]
}

// New returns an empty batch.
func (s *shape) New() Batch { return s.pool.get().self }

// Copy appends records of src to dst; see [Shape].
//
//go:noinline
func (s *shape) Copy(dst, src Batch, from, most int) int {
	return s.pool.copy(s.pool.Records(dst), s.pool.Records(src), from, most)
}

// Scatter copies each record to the batch of its key group; see [Shape]. It copies nothing
// if the records have no keys.
func (s *shape) Scatter(src Batch, from int, route []uint16, dst []Batch) (next, full int) {
	if s.pool.scatter == nil {
		return from, -1
	}
	return s.pool.scatter(s.pool, src, from, route, dst)
}

// Link makes a link for batches of the pool. It returns an error that names the field if
// the keys or records cannot be encoded.
func (s *shape) Link() (Link, error) { return newLink(s.pool) }

// copy implements [Shape.Copy].
func (p *pool) copy(dst, src *UntypedRecords, from, most int) int {
	to := min(from+max(0, min(p.limit, most)-dst.Len()), src.Len())
	if p.hasPointers {
		to, dst.bytes = p.fit(dst.Bytes(), src, from, to)
		dst.measured += to - from // scatter goes on from here
	}
	p.append(dst, src, from, to)
	return to
}

// fit returns the index of the first record from from to to-1 that no longer fits into a
// batch with the given number of bytes, or to, and the bytes with the records before it. An empty
// batch takes any record, so a record larger than a batch travels in a batch of its own.
func (p *pool) fit(bytes int, src *UntypedRecords, from, to int) (end, total int) {
	for i := from; i < to; i++ {
		var key unsafe.Pointer
		if p.keySizer != nil {
			key = p.Key.At(keyedOf(src).Keys, i)
		}
		size := p.sizeAt(key, p.Value.At(src.Values, i))
		if bytes > 0 && bytes+size > p.fullBytes {
			return i, bytes
		}
		bytes += size
	}
	return to, bytes
}

type scatterFunc func(p *pool, src Batch, from int, route []uint16, dst []Batch) (next, full int)

// scatter implements [Shape.Scatter]. It is generic because it copies each record by itself.
func scatter[K comparable, T any](p *pool, src Batch, from int, route []uint16, dst []Batch) (next, full int) {
	s := src.(*Keyed[K, T])
	groups := uint64(len(route))
	for i := from; i < len(s.Values); i++ {
		to := route[state.GroupOf(s.Hashes[i], groups)]
		if dst[to] == nil {
			dst[to] = p.get().self
		}
		d := dst[to].(*Keyed[K, T])
		if s.borrowed {
			d.borrowed = true
		}
		if p.hasPointers {
			size := p.sizeAt(unsafe.Pointer(&s.Keys[i]), unsafe.Pointer(&s.Values[i]))
			if d.bytes > 0 && d.bytes+size > p.fullBytes {
				return i, int(to)
			}
			d.bytes, d.measured = d.bytes+size, d.measured+1
		}

		d.Keys = append(d.Keys, s.Keys[i])
		d.Hashes = append(d.Hashes, s.Hashes[i])
		n := len(d.Values)
		if n == cap(d.Values) {
			p.Value.Grow(&recordsOf(&d.header).Values, 1)
		}
		d.Values = d.Values[:n+1]
		d.Values[n] = s.Values[i] // append would copy it twice
		d.Times = append(d.Times, s.Times[i])

		if len(d.Values) >= p.limit || d.bytes >= p.fullBytes {
			return i + 1, int(to)
		}
	}
	return len(s.Values), -1
}
