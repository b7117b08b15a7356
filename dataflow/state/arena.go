package state

import (
	"encoding/binary"
	"math/bits"
	"reflect"
	"runtime"
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// An arena owns the contents of all strings and slices in the entries of a group. It keeps small contents in a few
// chunks. The garbage collector finds no pointers in chunks and entries, so it never scans them, however many there
// are. It does not free a chunk that an entry points at, because the arena lists all chunks.
//
// Callers may keep strings and slices that they have read from an entry. Their pointers keep the chunk alive, even
// after the arena has dropped it. So the arena never reuses memory that it has allocated for a content.
type arena struct {
	chunks [][]byte
	free   []byte // the unused end of the last chunk
	size   int    // bytes of all chunks and locations
	used   int    // allocated bytes of chunks and locations
	live   int    // the part of used that entries point at; shared contents count once for each entry
	recent *[maxRecent]recentText

	locations []*time.Location // of times in entries; see locationSize
	// large keeps contents above maxInChunk alive, by their addresses. They are not in chunks, so that their memory is
	// freed as soon as they are replaced or deleted.
	large     map[unsafe.Pointer]struct{}
	largeSize int // bytes of the large contents
}

const (
	minChunk = 64
	maxChunk = 64 << 10
	// maxInChunk is the size, in bytes, up to which a content is in a chunk.
	maxInChunk = 2 << 10

	// Strings of at least minShared bytes are compared with recently copied ones, because records often repeat a few
	// strings.
	minShared = 16
	maxRecent = 4
)

// A recentText is a string that was recently copied into the arena.
type recentText struct {
	hash uint64
	text string
}

// Empty slices point at emptySlice, so that they are not nil.
var emptySlice uint64

// assign replaces the value at to, in an entry of the arena's group, by a copy of the value at from. Both have the type
// that s describes. It also copies the contents of strings and slices into the arena, except where the new content lies
// within the old one.
func (a *arena) assign(s *shape, to, from unsafe.Pointer) {
	for i := range s.parts {
		p := &s.parts[i]
		a.assignPart(p, unsafe.Add(to, p.offset), unsafe.Add(from, p.offset))
	}
	for _, g := range s.gaps {
		q, r := unsafe.Add(to, g.offset), unsafe.Add(from, g.offset)
		copy(unsafe.Slice((*byte)(q), g.size), unsafe.Slice((*byte)(r), g.size))
	}
}

func (a *arena) assignPart(p *part, to, from unsafe.Pointer) {
	switch p.kind {
	case reflect.String:
		a.assignText((*string)(to), *(*string)(from))
	case reflect.Slice:
		a.assignSlice((*raw.Slice)(to), *(*raw.Slice)(from), p)
	default:
		a.assignLocation((**time.Location)(to), *(**time.Location)(from))
	}
}

func (a *arena) assignText(to *string, text string) {
	old := *to
	reused := canReuse(textData(text), len(text), textData(old), len(old))
	switch {
	case text == "":
		text = "" // an empty part of a string has a pointer, and this has none
	case !reused:
		text = a.copyText(text)
	}
	*to = text
	a.live += chunkBytes(len(text))
	a.drop(textData(old), len(old), reused)
}

// assignSlice keeps spare capacity, so that a caller who appends to the slice and puts it again does not copy all of it
// each time. It keeps at most as much as the length, because the slice may be a small part of a large array.
func (a *arena) assignSlice(to *raw.Slice, s raw.Slice, p *part) {
	old, elem := *to, int(p.elem)
	reused := canReuse(s.Data, s.Cap*elem, old.Data, old.Cap*elem)
	switch {
	case s.Data == nil || reused:
	case s.Len == 0:
		s = raw.Slice{Data: unsafe.Pointer(&emptySlice)}
	default:
		s.Cap = min(s.Cap, 2*s.Len)
		memory := a.allocate(s.Cap*elem, int(p.align))
		copy(memory, unsafe.Slice((*byte)(s.Data), s.Len*elem))
		s.Data = unsafe.Pointer(unsafe.SliceData(memory))
	}
	*to = s
	a.live += chunkBytes(s.Cap * elem)
	a.drop(old.Data, old.Cap*elem, reused)
}

// chunkBytes returns how many bytes of a chunk a content of the given size takes: none if the content is large.
func chunkBytes(size int) int {
	if size > maxInChunk {
		return 0
	}
	return size
}

// drop records that an entry no longer has the content of the given size at p. If reused is true, the new content of
// the entry lies within it.
func (a *arena) drop(p unsafe.Pointer, size int, reused bool) {
	a.live -= chunkBytes(size)
	if size > maxInChunk && !reused {
		delete(a.large, p)
		a.largeSize -= size
	}
}

// canReuse reports whether the new content of a string or slice needs no copy, because it lies within the old content.
// A large content can be reused only as a whole, because arena.large has the address where it begins.
func canReuse(content unsafe.Pointer, size int, old unsafe.Pointer, oldSize int) bool {
	if size == 0 || oldSize > maxInChunk {
		return size > 0 && content == old && size == oldSize
	}
	skipped := uintptr(content) - uintptr(old) // wraps around to a huge number if content is before old
	return skipped <= uintptr(oldSize) && skipped+uintptr(size) <= uintptr(oldSize)
}

func textData(text string) unsafe.Pointer { return unsafe.Pointer(unsafe.StringData(text)) }

// assignLocation does not copy the location, but lists it to keep it alive. It often gets the same few locations, so it
// first looks for them at the end of the list.
func (a *arena) assignLocation(to **time.Location, l *time.Location) {
	a.live += locationSize(l) - locationSize(*to)
	*to = l
	last := a.locations[max(0, len(a.locations)-maxRecent):]
	if locationSize(l) > 0 && !slices.Contains(last, l) {
		a.locations = append(a.locations, l)
		a.size += locationSize(l)
		a.used += locationSize(l)
	}
}

// The garbage collector never frees these locations.
var utc, local = time.UTC, time.Local

// locationSize estimates the memory, in bytes, that the arena keeps alive by listing a location.
func locationSize(l *time.Location) int {
	if l == nil || l == utc || l == local {
		return 0
	}
	return 128
}

// release records that the value at p is about to be deleted, with its contents.
func (a *arena) release(s *shape, p unsafe.Pointer) {
	for i := range s.parts {
		x := &s.parts[i]
		switch q := unsafe.Add(p, x.offset); x.kind {
		case reflect.String:
			text := *(*string)(q)
			a.drop(textData(text), len(text), false)
		case reflect.Slice:
			slice := (*raw.Slice)(q)
			a.drop(slice.Data, slice.Cap*int(x.elem), false)
		default:
			a.live -= locationSize(*(**time.Location)(q))
		}
	}
}

// copyText returns an equal text whose content is in the arena. It may be the copy of an earlier text.
func (a *arena) copyText(text string) string {
	if len(text) < minShared || len(text) > maxInChunk || a.recent == nil {
		return a.appendText(text)
	}
	first, last := unsafe.Slice(unsafe.StringData(text), 8), unsafe.Slice(unsafe.StringData(text[len(text)-8:]), 8)
	hash := binary.LittleEndian.Uint64(first) + 31*binary.LittleEndian.Uint64(last) + uint64(len(text))
	hash *= 0x9e3779b97f4a7c15
	r := &a.recent[hash>>32%maxRecent]
	if r.hash != hash || r.text != text {
		*r = recentText{hash, a.appendText(text)}
	}
	return r.text
}

func (a *arena) appendText(text string) string {
	memory := a.allocate(len(text), 1)
	copy(memory, text)
	return unsafe.String(unsafe.SliceData(memory), len(memory))
}

// allocate returns zeroed memory for a content. Align is a power of two.
func (a *arena) allocate(size, align int) []byte {
	if size > maxInChunk {
		memory := make([]byte, size)
		if a.large == nil {
			a.large = map[unsafe.Pointer]struct{}{}
		}
		a.large[unsafe.Pointer(unsafe.SliceData(memory))] = struct{}{}
		a.largeSize += size
		return memory
	}

	skip := len(a.free) & (align - 1) // padding; a chunk ends at an aligned address
	if skip+size > len(a.free) {
		if a.size > 0 && a.recent == nil { // not for the first chunk, because small arenas should stay small
			a.recent = new([maxRecent]recentText)
		}
		// Each new chunk doubles the size of the arena, until chunks have their maximum size.
		a.free = a.addChunk(min(max(minChunk, 1<<bits.Len(uint(max(a.size, size)-1))), maxChunk))
		skip = 0
	}
	memory := a.free[skip : skip+size : skip+size]
	a.free = a.free[skip+size:]
	a.used += skip + size
	return memory
}

func (a *arena) addChunk(size int) []byte {
	chunk := make([]byte, size)
	a.chunks = append(a.chunks, chunk)
	a.size += size
	return chunk
}

// isSparse reports whether less than 4/9 of the used memory is live. Then the live contents should move to new chunks
// before more is added. With this limit, moves copy no more bytes in the long run than were added.
func (a *arena) isSparse() bool { return a.live*9 < a.used*4 && a.used > maxChunk/64 }

// isNearlyEmpty reports whether less than 1/4 of the used memory is live. Then the live contents should move even if
// nothing is added. Deletions check this lower limit, because they do not make an arena larger, and each move costs
// time.
func (a *arena) isNearlyEmpty() bool { return a.live*4 < a.used && a.used > maxChunk/64 }

// memory returns the bytes that the arena takes.
func (a *arena) memory() int {
	n := a.size + a.largeSize + cap(a.chunks)*int(unsafe.Sizeof([]byte{})) + 8*cap(a.locations)
	if a.recent != nil {
		n += int(unsafe.Sizeof(*a.recent))
	}
	return n + 16*len(a.large) // the map has an address and a tag for each content, and empty slots
}

// compact gives a group a new arena and moves the contents of its live entries there. Entries stay where they are.
func (t *Table) compact(g *group) {
	if invariants.Enabled {
		g.checks.Ptr().captured = watched{} // its pointers change
	}
	old := g.arena
	g.arena = arena{large: old.large, largeSize: old.largeSize}
	if old.live > 0 {
		g.arena.free = g.arena.addChunk(min(1<<bits.Len(uint(old.live)), maxChunk))
	}
	for pos := range g.len() {
		if g.meta(pos).live() {
			g.arena.move(t.keyShape, g.entry(pos))
			g.arena.move(t.valueShape, g.value(pos))
		}
	}
	// Until here, entries have pointed into the old chunks, which the GC does not see.
	runtime.KeepAlive(old.chunks)
	runtime.KeepAlive(old.locations)
}

// move copies the contents of the value at p from the chunks of another arena to this one. Large contents stay where
// they are; the caller has passed on the list of them.
func (a *arena) move(s *shape, p unsafe.Pointer) {
	for i := range s.parts {
		x := &s.parts[i]
		q := unsafe.Add(p, x.offset)
		if x.contentSize(q) > maxInChunk {
			continue
		}

		// Assign the part as if it were new: an old part at q would allow assignPart to reuse the old memory.
		memory := unsafe.Slice((*byte)(q), x.size)
		var old raw.Slice // large enough for each kind of part
		copy(unsafe.Slice((*byte)(unsafe.Pointer(&old)), x.size), memory)
		clear(memory)
		a.assignPart(x, q, unsafe.Pointer(&old))
	}
}

// contentSize returns the size, in bytes, of the content of the string or slice at q. Locations have none.
func (x *part) contentSize(q unsafe.Pointer) int {
	switch x.kind {
	case reflect.String:
		return len(*(*string)(q))
	case reflect.Slice:
		return (*raw.Slice)(q).Cap * int(x.elem)
	}
	return 0
}
