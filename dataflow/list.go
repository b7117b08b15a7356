package dataflow

import (
	"iter"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// List holds a list of values for each key. It is a handle: keep it in a field of a
// [Processor]. The cost of appending does not depend on the length of the list. A
// checkpoint holds the new elements and repeats only the last few old ones.
type List[T any] struct {
	_    [0]*T
	cell *listCell
}

// NewList makes a handle. The name identifies the state within its step. A [TTL] applies
// to the whole list and counts from the Append with the greatest event time.
func NewList[T any](name string, opts ...StateOption) List[T] {
	return List[T]{cell: newListCell(name, (*T)(nil), (*head[T])(nil), opts)}
}

// Append adds values to the end of the key's list.
func (l List[T]) Append(c Scope, values ...T) error {
	return l.cell.append(c.scope(), raw.SliceOf(values))
}

// All returns the elements of the key's list with their indexes. Elements appended during
// the iteration are not included. If elements contain slices, maps or pointers, do not
// change the data that they share with the state. If the handle cannot be used, the
// sequence is empty and the processor's call fails.
func (l List[T]) All(c Scope) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		l.cell.chunksOf(c.scope(), func(first int, chunk raw.Slice) bool {
			for i, v := range raw.Typed[T](chunk) {
				if !yield(first+i, v) {
					return false
				}
			}
			return true
		})
	}
}

// Len returns the length of the key's list.
func (l List[T]) Len(c Scope) (int, error) { return l.cell.len(c.scope()) }

// Clear removes the key's list.
func (l List[T]) Clear(c Scope) error { return l.cell.clear(c.scope()) }

// chunkLen is the number of elements that are stored in one entry. A checkpoint rewrites
// fewer elements than this for a list that has grown. Smaller chunks would need more
// entries.
const (
	chunkLen = 1 << chunkLog
	chunkLog = 5
)

// head is the main entry of a list. It holds the last elements and the number of full
// chunks before them. The chunks are in a table of their own and never change.
type head[T any] struct {
	Full int
	Tail []T
}

// untypedHead has the memory layout of each head.
type untypedHead struct {
	full int
	tail raw.Slice
}

type listCell struct {
	handle
	element   *raw.Type
	head      reflect.Type
	heads     *state.Table
	chunks    *state.Table // of slices, by key and number of the chunk
	chunkKeys *entryKeys
	expiry    *expiry
	spare     spareTails
}

// newListCell returns the cell of a list. Element and head are nil pointers to its types.
//
//go:noinline
func newListCell(name string, element, head any, opts []StateOption) *listCell {
	return listOf(declare(name, element, opts), reflect.TypeOf(head).Elem())
}

// listOf returns the cell of a list. Its stored heads have the layout of untypedHead.
func listOf(h handle, head reflect.Type) *listCell {
	return &listCell{handle: h, element: raw.TypeOf(h.value), head: head}
}

// usableIn also works for a zero handle, whose cell is nil.
func (l *listCell) usableIn(s *scope) error {
	if l == nil {
		return errZeroHandle
	}
	return l.handle.usableIn(s)
}

func (l *listCell) bind(s *scope, b *state.Backend) (err error) {
	if err = l.setOwner(s); err != nil {
		return err
	}
	if l.heads, err = openKeyTable(s, b, l.valueTable("list"), l.head); err != nil {
		return err
	}
	if l.chunkKeys, err = numberedKeys[int](s.keys); err != nil {
		return err
	}
	full := l.valueTable("list")
	full.name, full.putOnly = full.name+"/full", true
	if l.chunks, err = l.chunkKeys.open(b, full, reflect.SliceOf(l.value)); err != nil {
		return err
	}
	l.expiry, err = openExpiry(&l.handle, b, s.whole, l)
	l.present()
	return err
}

// chunk returns the key and the hash of the entry for chunk n of a list.
func (l *listCell) chunk(k *key, hash uint64, n int) (unsafe.Pointer, uint64) {
	return l.chunkKeys.of(k, unsafe.Pointer(&n)), state.SubHash(hash, uint64(n))
}

// fetchChunks is called before chunk n of a list is used. Now and then it requests the next ones
// from the disk.
func (l *listCell) fetchChunks(hash uint64, n, full int) {
	const ahead = 16
	if n%ahead != 0 || full < 2 || !l.chunks.HasEvicted() {
		return
	}
	var hashes [ahead]uint64
	for i := range hashes {
		hashes[i] = state.SubHash(hash, uint64(n+i))
	}
	l.chunks.Fetch(hashes[:min(ahead, full-n)])
}

func (l *listCell) append(s *scope, values raw.Slice) error {
	if err := l.usableIn(s); err != nil || values.Len == 0 {
		return err
	}
	later := l.expiry.write(s.entry, s.hash)
	if later != nil {
		l.element.AppendAll(&later.values, values)
	} else {
		l.appendCurrent(s.entry, s.hash, values)
	}
	if l.expiry != nil {
		l.joinNext(s, later)
	}
	return nil
}

// appendCurrent appends values to the current life of a list.
func (l *listCell) appendCurrent(entry unsafe.Pointer, hash uint64, values raw.Slice) {
	p, _ := l.heads.Update(entry, hash)
	h := (*untypedHead)(p)
	for i := range values.Len {
		if h.tail.Len == chunkLen {
			k := l.owner.whole.streamKey(entry)
			chunk, chunkHash := l.chunk(&k, hash, h.full)
			l.chunks.Put(chunk, chunkHash, unsafe.Pointer(&h.tail))
			h.full, h.tail = h.full+1, l.spare.get(l.element, chunkLen)
		} else if h.tail.Len == h.tail.Cap {
			l.spare.grow(l.element, &h.tail)
		}
		l.element.Append(&h.tail, l.element.At(values, i))
	}
}

// joinNext appends the next life to the one that was just written, if that now lasts beyond its
// start. So the lives of a list never overlap. Written is nil for the current life.
func (l *listCell) joinNext(s *scope, written *life) {
	e := l.expiry
	later := e.later.of(s.entry, s.hash)
	i := firstAfter(later, s.eventNow)
	if i == len(later) || later[i].from >= s.eventNow.Add(l.ttl) {
		return
	}

	next := later[i]
	if written != nil {
		l.element.AppendAll(&written.values, next.values)
		written.until = next.until
	} else {
		l.appendCurrent(s.entry, s.hash, next.values)
		e.extend(s.entry, s.hash, next.until)
	}
	e.later.remove(s.entry, s.hash, i)
}

// chunksOf calls f for the parts of the key's list, each with the index of its first element, until
// f returns false.
func (l *listCell) chunksOf(s *scope, f func(first int, chunk raw.Slice) bool) {
	if err := l.usableIn(s); err != nil {
		s.fail(err)
		return
	}
	if later, isCurrent := l.expiry.read(s.entry, s.hash); later != nil {
		f(0, later.values)
	} else if isCurrent {
		l.currentChunks(s, f)
	}
}

// currentChunks is chunksOf for the current life.
func (l *listCell) currentChunks(s *scope, f func(first int, chunk raw.Slice) bool) {
	h := (*untypedHead)(l.heads.Get(s.entry, s.hash))
	if h == nil {
		return
	}

	full, tail := h.full, h.tail // f may append to the list
	l.spare.readers++
	defer func() { l.spare.readers-- }()
	for n := range full {
		l.fetchChunks(s.hash, n, full)
		// There is no chunk if the list was cleared while it was being read.
		if chunk := l.chunks.Get(l.chunk(&s.key, s.hash, n)); chunk == nil || !f(n*chunkLen, *(*raw.Slice)(chunk)) {
			return
		}
	}
	f(full*chunkLen, tail)
}

func (l *listCell) len(s *scope) (int, error) {
	if err := l.usableIn(s); err != nil {
		return 0, err
	}
	later, isCurrent := l.expiry.read(s.entry, s.hash)
	if later != nil {
		return later.values.Len, nil
	}
	if h := (*untypedHead)(l.heads.Get(s.entry, s.hash)); h != nil && isCurrent {
		return h.full*chunkLen + h.tail.Len, nil
	}
	return 0, nil
}

func (l *listCell) clear(s *scope) error {
	if err := l.usableIn(s); err != nil {
		return err
	}
	if l.expiry == nil {
		l.remove(s.entry, s.hash)
	} else {
		l.expiry.clear(s.entry, s.hash)
	}
	return nil
}

func (l *listCell) has(entry unsafe.Pointer, hash uint64) bool {
	return l.heads.Get(entry, hash) != nil
}

func (l *listCell) fetch(hashes []uint64) { l.heads.Fetch(hashes) }

func (l *listCell) adopt(entry unsafe.Pointer, hash uint64, values raw.Slice) {
	l.remove(entry, hash)
	l.appendCurrent(entry, hash, values)
}

func (l *listCell) remove(entry unsafe.Pointer, hash uint64) {
	h := (*untypedHead)(l.heads.Get(entry, hash))
	if h == nil {
		return
	}
	k := l.owner.whole.streamKey(entry)
	for n := range h.full {
		l.fetchChunks(hash, n, h.full)
		l.chunks.Delete(l.chunk(&k, hash, n))
	}
	l.spare.put(l.element, &h.tail) // Get has encoded the entry if a capture needs it
	l.heads.Delete(entry, hash)
}
