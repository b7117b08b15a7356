package operator

import (
	"errors"
	"sync"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// A Pool hands out empty batches of one type and takes them back. It is safe for
// concurrent use, because one task fills a batch and another one releases it.
type Pool[T any] struct{ shape }

// NewPool makes a pool for batches of T.
func NewPool[T any]() *Pool[T] {
	return &Pool[T]{newShape(func() Batch { return new(Records[T]) }, nil)}
}

// Get returns an empty batch with the capacity of a full one.
func (p *Pool[T]) Get() *Records[T] { return (*Records[T])(unsafe.Pointer(p.pool.get())) }

// A KeyedPool is a [Pool] of keyed batches.
type KeyedPool[K comparable, T any] struct{ shape }

// NewKeyedPool makes a pool for batches of T keyed by K.
func NewKeyedPool[K comparable, T any]() *KeyedPool[K, T] {
	return &KeyedPool[K, T]{newShape(func() Batch { return new(Keyed[K, T]) }, scatter[K, T])}
}

// Get returns an empty batch with the capacity of a full one.
func (p *KeyedPool[K, T]) Get() *Keyed[K, T] { return (*Keyed[K, T])(unsafe.Pointer(p.pool.get())) }

// A pool is a [Pool] or a [KeyedPool] without its types.
type pool struct {
	View
	free        sync.Pool
	newBatch    func() Batch // returns a zero batch
	scatter     scatterFunc  // nil if the batches have no keys
	fixed       int          // size of a record with its event time, key and hash
	keySizer    *codec.Sizer // measures the data that keys point to; nil if there is none
	valueSizer  *codec.Sizer // the same for records
	limit       int          // records in a full batch
	fullBytes   int          // memory of a full batch
	hasPointers bool         // keys or records must be measured, and cleared on release

	codecs func() (*link, error) // compileLink, called once

	// smaller has the shapes of [Smaller], by their bytes. Every flow would compile the generic code of a sync.Map.
	smaller   map[int]Shape
	smallerMu sync.Mutex
}

func newPool(newBatch func() Batch, scatter scatterFunc) *pool {
	p := &pool{View: ViewOf(newBatch()), newBatch: newBatch, scatter: scatter, fullBytes: BatchBytes}
	p.smaller = map[int]Shape{}
	p.fixed, p.valueSizer = int(p.Value.Size())+8, codec.SizerOf(p.Value.Reflect())
	if p.Key != nil {
		p.fixed, p.keySizer = p.fixed+int(p.Key.Size())+keyOverhead, codec.SizerOf(p.Key.Reflect())
	}
	p.limit, p.codecs = limitFor(p.fixed), sync.OnceValues(p.compileLink)
	p.hasPointers = p.keySizer != nil || p.valueSizer != nil
	return p
}

// limitFor returns the number of records of a size in a full batch.
func limitFor(size int) int { return max(1, min(BatchSize, BatchBytes/size)) }

// keyOverhead is what a key counts besides its own size: its hash, and 8 bytes more.
const keyOverhead = 16

// get returns an empty batch with the capacity of a full one.
func (p *pool) get() *UntypedRecords {
	if r, ok := p.free.Get().(*UntypedRecords); ok {
		r.released = false
		return r
	}
	r := p.bare()
	n := p.limit
	if p.fullBytes == BatchBytes { // the capacity of a batch without keys, so that KeyBy can swap their buffers
		n = min(limitFor(int(p.Value.Size())+8), p.limit+p.limit/2)
	}
	r.Values, r.Times = p.Value.Make(n), make([]Timestamp, 0, n)
	if p.Key != nil {
		k := keyedOf(r)
		k.Keys, k.Hashes = p.Key.Make(p.limit), make([]uint64, 0, p.limit)
	}
	return r
}

// bare returns a batch of the pool without memory for records.
func (p *pool) bare() *UntypedRecords {
	b := p.newBatch()
	r := p.Records(b)
	r.pool, r.self = p, b
	return r
}

var errReleased = errors.New("a batch was released twice")

// put takes a batch back. It panics if the batch has already been released. Otherwise two
// tasks could get the same batch from the pool and mix their records.
func (p *pool) put(r *UntypedRecords) {
	if r.released {
		panic(errReleased)
	}
	if r.shared {
		r.shared = false
		return
	}
	r.released = true
	if p == nil || !p.keeps(r) { // a batch need not come from a pool
		return
	}

	if p.Key != nil {
		k := keyedOf(r)
		p.Key.Truncate(&k.Keys, 0)
		k.Hashes = k.Hashes[:0]
	}
	p.Value.Truncate(&r.Values, 0)
	r.Times, r.measured, r.bytes, r.borrowed = r.Times[:0], 0, 0, false
	p.free.Put(r)
}

// keeps reports whether the memory of a batch suits the pool. Intake.Trim makes it smaller, and an operator may make it
// too large.
func (p *pool) keeps(r *UntypedRecords) bool {
	return min(r.Values.Cap, cap(r.Times)) >= p.limit && r.Values.Cap <= 2*p.limit
}

// append appends the records of src with indexes from to to-1.
func (p *pool) append(dst, src *UntypedRecords, from, to int) {
	if p.Key != nil {
		d, s := keyedOf(dst), keyedOf(src)
		p.Key.AppendAll(&d.Keys, p.Key.Sub(s.Keys, from, to))
		d.Hashes = append(d.Hashes, s.Hashes[from:to]...)
	}
	p.Value.AppendAll(&dst.Values, p.Value.Sub(src.Values, from, to))
	dst.Times = append(dst.Times, src.Times[from:to]...)
	dst.borrowed = dst.borrowed || src.borrowed
}

// sizeOf returns the memory of the records with indexes from to to-1.
func (p *pool) sizeOf(r *UntypedRecords, from, to int) int {
	n := to - from
	bytes := p.fixed * n
	if p.valueSizer != nil && n > 0 {
		bytes += p.valueSizer.All(p.Value.At(r.Values, from), n)
	}
	if p.keySizer != nil && n > 0 {
		bytes += p.keySizer.All(p.Key.At(keyedOf(r).Keys, from), n)
	}
	return bytes
}

// sizeAt returns the memory of a record. Key is ignored if the batches have no keys.
func (p *pool) sizeAt(key, value unsafe.Pointer) int {
	bytes := p.fixed
	if p.valueSizer != nil {
		bytes += p.valueSizer.Of(value)
	}
	if p.keySizer != nil {
		bytes += p.keySizer.Of(key)
	}
	return bytes
}
