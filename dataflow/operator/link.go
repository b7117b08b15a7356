package operator

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/codec/column"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// A Link encodes the batches of one [Shape] as frames for another process of the
// same build, and decodes them. Only one task uses a link.
type Link interface {
	// Digest identifies the types of keys and records. A process refuses frames
	// from a link with another digest.
	Digest() uint64
	// Append appends the frame of b to dst and returns the extended slice. It does
	// not change b. If a record cannot be encoded, it returns dst unchanged and an
	// error.
	Append(dst []byte, b Batch) ([]byte, error)
	// Decode decodes a complete frame into a batch from the pool. It does not keep
	// the frame. The batch is borrowed if its records have strings or byte slices.
	// It returns an error if the frame is corrupt, or from a link with another digest.
	Decode(frame []byte) (Batch, error)
	// Own copies the keys of a borrowed batch to memory of their own. If values is
	// true, it also copies the records, and the batch is no longer borrowed.
	Own(b Batch, values bool) error
}

// A Borrower is a batch whose records may share one block of memory, as the records
// of a decoded frame do. Code that keeps a part of one record keeps the whole block
// alive, so it should keep a copy. A batch that receives records from a borrowed
// batch becomes borrowed. Both kinds of batches are Borrowers.
type Borrower interface {
	// Borrowed reports whether the batch is borrowed. A batch from a pool is not.
	Borrowed() bool
	// Borrow marks the batch as borrowed.
	Borrow()
}

// link is the [Link] of a pool. A frame has the keys and their hashes, if there are some,
// then the records and their event times.
type link struct {
	pool          *pool
	values, times *column.Codec
	keys, hashes  *column.Codec // nil if the batches have no keys
	keyType       *codec.KeyType
	recentKeys    raw.Slice // copies of keys, by hash; empty until the first call of ownKeys
}

// A link remembers the copies of recentKeyCount keys, so that it does not copy
// frequent keys again. It does not remember keys larger than recentKeySize bytes.
const (
	recentKeyCount = 1024
	recentKeySize  = 256
)

// newLink returns a link that shares its codecs with the others of the pool.
func newLink(p *pool) (Link, error) {
	shared, err := p.codecs()
	if err != nil {
		return nil, err
	}
	l := *shared
	return &l, nil
}

// compileLink returns the link of which all others of a pool are copies.
func (p *pool) compileLink() (l *link, err error) {
	l = &link{pool: p}
	if l.values, err = column.Of(p.Value.Reflect()); err == nil {
		l.times, err = column.Of(reflect.TypeFor[Timestamp]())
	}
	if err != nil {
		return nil, fmt.Errorf("records cannot be sent to another process: %w", err)
	}
	if p.Key == nil {
		return l, nil
	}

	if l.keys, err = column.Of(p.Key.Reflect()); err == nil {
		l.hashes, err = column.Of(reflect.TypeFor[uint64]())
	}
	if err == nil {
		l.keyType, err = codec.KeyTypeOf(p.Key.Reflect())
	}
	if err != nil {
		return nil, fmt.Errorf("keys cannot be sent to another process: %w", err)
	}
	return l, nil
}

func (l *link) Digest() uint64 {
	if l.keys == nil {
		return l.values.Digest()
	}
	var both [16]byte
	binary.LittleEndian.PutUint64(both[:], l.keys.Digest())
	binary.LittleEndian.PutUint64(both[8:], l.values.Digest())
	return xxhash.Sum64(both[:])
}

// A field is one of the slices of a batch with its codec.
type field struct {
	codec *column.Codec
	slice *raw.Slice
}

// fields appends the fields of a batch to a list, in the order of a frame.
func (l *link) fields(to []field, r *UntypedRecords) []field {
	if l.keys != nil {
		k := keyedOf(r)
		to = append(to, field{l.keys, &k.Keys}, field{l.hashes, (*raw.Slice)(unsafe.Pointer(&k.Hashes))})
	}
	return append(to, field{l.values, &r.Values}, field{l.times, (*raw.Slice)(unsafe.Pointer(&r.Times))})
}

func (l *link) Append(dst []byte, b Batch) (out []byte, err error) {
	out = dst
	for _, f := range l.fields(make([]field, 0, 4), l.pool.Records(b)) {
		if out, err = f.codec.Append(out, *f.slice); err != nil {
			return dst, err
		}
	}
	return out, nil
}

// Decode does not return the batch to the pool after an error, because it may hold corrupt
// records.
func (l *link) Decode(frame []byte) (Batch, error) {
	r := l.pool.get()
	if err := l.decodeInto(r, frame); err != nil {
		return nil, err
	}
	return r.self, nil
}

// decodeInto replaces the records of r with those of a frame.
func (l *link) decodeInto(r *UntypedRecords, frame []byte) (err error) {
	for _, f := range l.fields(make([]field, 0, 4), r) {
		if frame, err = f.codec.Decode(frame, f.slice); err != nil {
			return err
		}
		r.borrowed = r.borrowed || f.codec.Borrows()
	}

	n := r.Len()
	if len(r.Times) != n || len(frame) > 0 {
		return fmt.Errorf("decode a batch of %d records: %w: %d event times, %d bytes left",
			n, codec.ErrCorrupt, len(r.Times), len(frame))
	}
	if l.keys == nil {
		return nil
	}
	if k := keyedOf(r); k.Keys.Len != n || len(k.Hashes) != n {
		return fmt.Errorf("decode a batch of %d records: %w: %d keys and %d hashes",
			n, codec.ErrCorrupt, k.Keys.Len, len(k.Hashes))
	}
	return nil
}

func (l *link) Own(b Batch, values bool) error {
	r := l.pool.Records(b)
	if !r.borrowed {
		return nil
	}
	if l.pool.keySizer != nil {
		if err := l.ownKeys(keyedOf(r)); err != nil {
			return err
		}
	}
	if !values {
		return nil
	}
	r.borrowed = false
	return l.values.Own(r.Values)
}

// ownKeys replaces keys with copies. Equal keys share a copy if the link remembers
// it.
func (l *link) ownKeys(k *UntypedKeyed) error {
	t := l.keyType
	if l.recentKeys.Len == 0 {
		l.recentKeys = t.Make(recentKeyCount)
		l.recentKeys.Len = recentKeyCount
	}

	for i, hash := range k.Hashes {
		key, recent := t.At(k.Keys, i), t.At(l.recentKeys, int(hash%recentKeyCount))
		if t.Equal(recent, key) {
			t.Copy(key, recent)
			continue
		}

		if err := l.keys.Own(raw.One(key)); err != nil {
			return err
		}
		if int(t.Size())+l.pool.keySizer.Of(key) <= recentKeySize {
			t.Copy(recent, key)
		}
	}
	return nil
}
