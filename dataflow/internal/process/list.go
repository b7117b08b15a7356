package process

import (
	"math/bits"
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// chunkLen is the number of elements that are stored in one entry. A checkpoint rewrites
// fewer elements than this for a list that has grown. Smaller chunks would need more
// entries.
const (
	chunkLen = 1 << chunkLog
	chunkLog = 5
)

// untypedHead has the memory layout of each head.
type untypedHead struct {
	full int
	tail raw.Slice
}

// A ListCell holds a list for each key.
type ListCell struct {
	Handle
	element   *raw.Type
	head      reflect.Type
	heads     *state.Table
	chunks    *state.Table // of slices, by key and number of the chunk
	chunkKeys *entryKeys
	expiry    *expiry
	spare     spareTails
}

// NewListCell returns the cell of a list. Its stored heads have the layout of untypedHead.
func NewListCell(h Handle, head reflect.Type) *ListCell {
	return &ListCell{Handle: h, element: raw.TypeOf(h.value), head: head}
}

// usableIn also works for a zero handle, whose cell is nil.
func (l *ListCell) usableIn(s *Scope) error {
	if l == nil {
		return errZeroHandle
	}
	return l.Handle.usableIn(s)
}

func (l *ListCell) bind(s *Scope, b *state.Backend) (err error) {
	if err = l.setOwner(s); err != nil {
		return err
	}
	if l.heads, err = s.whole.open(b, l.valueTable("list"), l.head); err != nil {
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
	l.expiry, err = openExpiry(&l.Handle, b, s.whole, l)
	l.present()
	return err
}

// chunk returns the key and the hash of the entry for chunk n of a list.
func (l *ListCell) chunk(k *key, hash uint64, n int) (unsafe.Pointer, uint64) {
	return l.chunkKeys.of(k, unsafe.Pointer(&n)), state.SubHash(hash, uint64(n))
}

// fetchChunks is called before chunk n of a list is used. Now and then it requests the next ones
// from the disk.
func (l *ListCell) fetchChunks(hash uint64, n, full int) {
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

// Append adds values to the end of the key's list.
func (l *ListCell) Append(s *Scope, values raw.Slice) error {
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
func (l *ListCell) appendCurrent(entry unsafe.Pointer, hash uint64, values raw.Slice) {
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
func (l *ListCell) joinNext(s *Scope, written *life) {
	e := l.expiry
	later := e.later.of(s.entry, s.hash)
	i := firstAfter(later, s.EventNow)
	if i == len(later) || later[i].from >= s.EventNow.Add(l.ttl) {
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

// ChunksOf calls f for the parts of the key's list, each with the index of its first element, until
// f returns false.
func (l *ListCell) ChunksOf(s *Scope, f func(first int, chunk raw.Slice) bool) {
	if err := l.usableIn(s); err != nil {
		s.Fail(err)
		return
	}
	if later, isCurrent := l.expiry.read(s.entry, s.hash); later != nil {
		f(0, later.values)
	} else if isCurrent {
		l.currentChunks(s, f)
	}
}

// currentChunks is ChunksOf for the current life.
func (l *ListCell) currentChunks(s *Scope, f func(first int, chunk raw.Slice) bool) {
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

// Len returns the length of the key's list.
func (l *ListCell) Len(s *Scope) (int, error) {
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

// Clear removes the key's list.
func (l *ListCell) Clear(s *Scope) error {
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

func (l *ListCell) has(entry unsafe.Pointer, hash uint64) bool {
	return l.heads.Get(entry, hash) != nil
}

func (l *ListCell) fetch(hashes []uint64) { l.heads.Fetch(hashes) }

func (l *ListCell) adopt(entry unsafe.Pointer, hash uint64, values raw.Slice) {
	l.remove(entry, hash)
	l.appendCurrent(entry, hash, values)
}

func (l *ListCell) remove(entry unsafe.Pointer, hash uint64) {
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

// present shows the elements of both tables as one list.
func (l *ListCell) present() {
	elements := func(chunk int, values reflect.Value, yield func(state.Item)) {
		for i := range values.Len() {
			yield(state.Item{Label: reflect.ValueOf(chunk*chunkLen + i), Value: values.Index(i)})
		}
	}
	heads, chunks := l.heads.Presenter(), l.chunks.Presenter()
	heads.Items = func(_, head reflect.Value, yield func(state.Item)) {
		elements(int(head.Field(0).Int()), head.Field(1), yield)
	}
	chunks.Name, chunks.Items = l.name, func(entry, values reflect.Value, yield func(state.Item)) {
		elements(int(entry.Field(0).Int()), values, yield)
	}
	l.expiry.present(l.heads)
	if l.expiry != nil {
		chunks.Expires = func(entry unsafe.Pointer, hash uint64) *int64 {
			return heads.Expires(unsafe.Add(entry, l.chunkKeys.keyOffset), hash)
		}
	}
}

// spareTails reuses the memory of the tails of lists. Many lists are cleared soon, such as those of records that wait
// for their partner in a join, and each doubling of a tail would be garbage.
//
// Invariant: only its head points at a tail, except during an iteration, whose caller may clear the list or append to
// it. So no tail is reused while there is a reader.
type spareTails struct {
	readers int
	byLog   [chunkLog + 1][]unsafe.Pointer // zeroed memory, by the logarithm of its capacity
}

// spareBytes limits the spare tails of each capacity. That is about what the records of one batch release.
const spareBytes = 16 << 10

// get returns an empty tail with at least a capacity, which is from 1 to chunkLen.
func (s *spareTails) get(t *raw.Type, capacity int) raw.Slice {
	log := bits.Len(uint(capacity - 1))
	last := len(s.byLog[log]) - 1
	if last < 0 {
		return t.Make(1 << log)
	}
	tail := raw.Slice{Data: s.byLog[log][last], Cap: 1 << log}
	s.byLog[log][last], s.byLog[log] = nil, s.byLog[log][:last]
	return tail
}

// put takes a tail that is no longer in the state. A restored one may have any capacity.
func (s *spareTails) put(t *raw.Type, tail *raw.Slice) {
	log := min(bits.TrailingZeros(uint(tail.Cap)), chunkLog)
	bytes := (len(s.byLog[log]) + 1) * (8 + tail.Cap*int(t.Size()))
	if s.readers == 0 && tail.Cap == 1<<log && bytes <= spareBytes {
		t.Truncate(tail, 0)
		s.byLog[log] = append(s.byLog[log], tail.Data)
	}
	*tail = raw.Slice{}
}

// grow makes room in a tail of less than chunkLen elements.
func (s *spareTails) grow(t *raw.Type, tail *raw.Slice) {
	larger := s.get(t, tail.Len+1)
	for i := range tail.Len {
		t.Append(&larger, t.At(*tail, i))
	}
	s.put(t, tail)
	*tail = larger
}
