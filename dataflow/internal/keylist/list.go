// Package keylist keeps keys outside of their tables, for operators that emit results in the order in which the keys
// came.
package keylist

import (
	"reflect"
	"slices"
	"sort"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// A List has keys with their hashes. Only the methods of its [Store] change it. The zero List is empty.
type List struct {
	Keys   raw.Slice
	Hashes []uint64
	copied int64    // bytes that the keys point at
	orders []uint64 // of the last keys, which are not sorted yet; see Restore
}

// A Store manages the lists of one operator, and counts their memory.
type Store struct {
	key    *raw.Type
	copier Copier
	bytes  int64
}

// NewStore returns a store for keys of type t.
func NewStore(t reflect.Type) Store { return Store{key: raw.TypeOf(t), copier: NewCopier(t)} }

// Memory returns the bytes of all lists.
func (s *Store) Memory() int64 { return s.bytes }

func (s *Store) memoryOf(l *List) int64 {
	return int64(l.Keys.Cap)*int64(s.key.Size()) + 8*int64(cap(l.Hashes)) + l.copied
}

// Add appends a copy of a key.
func (s *Store) Add(l *List, key unsafe.Pointer, hash uint64) {
	if len(l.Hashes) == cap(l.Hashes) || l.Keys.Len == l.Keys.Cap {
		s.bytes -= s.memoryOf(l)
		l.Hashes = slices.Grow(l.Hashes, 1)
		s.key.Grow(&l.Keys, 1)
		s.bytes += s.memoryOf(l)
	}
	listed := s.key.Extend(&l.Keys)
	s.key.Copy(listed, key)
	l.Hashes = append(l.Hashes, hash)

	copied := s.copier.Own(listed, hash)
	l.copied, s.bytes = l.copied+copied, s.bytes+copied
}

// Restore is [Store.Add] for keys that come in no order. The caller must call [Store.Sort] after the last one.
func (s *Store) Restore(l *List, key unsafe.Pointer, hash, order uint64) {
	s.Add(l, key, hash)
	l.orders = append(l.orders, order)
}

// Sort sorts the restored keys by their orders. They stay behind the other keys. Keys that different subtasks have
// listed may have the same order; then the hash decides.
func (s *Store) Sort(l *List) {
	if len(l.orders) > 1 {
		from := len(l.Hashes) - len(l.orders)
		sort.Sort(&restored{s.key, s.key.Sub(l.Keys, from, l.Keys.Len), l.Hashes[from:], l.orders, s.key.New()})
	}
	l.orders = nil
}

// restored sorts the end of a list in place.
type restored struct {
	key            *raw.Type
	keys           raw.Slice
	hashes, orders []uint64
	scratch        unsafe.Pointer // a key
}

func (r *restored) Len() int { return len(r.orders) }

func (r *restored) Less(i, j int) bool {
	return r.orders[i] < r.orders[j] || r.orders[i] == r.orders[j] && r.hashes[i] < r.hashes[j]
}

func (r *restored) Swap(i, j int) {
	r.orders[i], r.orders[j] = r.orders[j], r.orders[i]
	r.hashes[i], r.hashes[j] = r.hashes[j], r.hashes[i]
	a, b := r.key.At(r.keys, i), r.key.At(r.keys, j)
	r.key.Copy(r.scratch, a)
	r.key.Copy(a, b)
	r.key.Copy(b, r.scratch)
}

// Remove removes the keys for whose hashes leaves returns true.
func (s *Store) Remove(l *List, leaves func(hash uint64) bool) {
	n := 0
	for i, hash := range l.Hashes {
		if !leaves(hash) {
			s.key.Copy(s.key.At(l.Keys, n), s.key.At(l.Keys, i))
			l.Hashes[n] = hash
			n++
		}
	}
	if n == 0 {
		s.Free(l)
		return
	}
	s.truncate(l, n)
}

// Clear removes all keys. The list keeps its capacity.
func (s *Store) Clear(l *List) { s.truncate(l, 0) }

func (s *Store) truncate(l *List, n int) {
	copied := int64(float64(l.copied) * float64(n) / float64(max(len(l.Hashes), 1)))
	s.bytes, l.copied = s.bytes-l.copied+copied, copied
	s.key.Truncate(&l.Keys, n)
	l.Hashes = l.Hashes[:n]
}

// Free removes all keys and releases their memory.
func (s *Store) Free(l *List) {
	s.bytes -= s.memoryOf(l)
	*l = List{}
}
