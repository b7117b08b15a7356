package state

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

// An extent has up to extentPages pages, and never changes. A page is what a look-up reads:
//
//	page:  checksum (4 bytes), number of its first entry in the extent (2 bytes), entries
//	entry: low half of the hash (4 bytes), epoch and flag, length of the key and of the value (uvarints), key, value
//
// Key and value are encoded as in a block. A page has up to PageBytes, or one larger entry. The checksum includes a
// salt of the extent, so that a page from another place, or from before a lost write, is an error and not a page that
// lacks the key.
type extent struct {
	place Place
	ends  []uint32 // of the pages
	dead  []uint64 // a bit for each entry that was read back or deleted
	salt  uint32

	live, liveBytes uint32
	newest          uint32 // latest epoch of its entries
	walked          uint32 // the last capture that needs nothing more of it
	// isForeign says that the epochs in the pages are those of another backend. The entries count as restored.
	isForeign bool
	number    uint16 // in its group

	// If the table has a function Due, the entries are in its order. None that is live is before first or firstPage.
	firstPage uint8
	first     Due
}

const (
	// extentPages is the number of pages that a slot of a [coldIndex] can tell apart.
	extentPages = 1 << pageBits
	extentBytes = extentPages * PageBytes
	pageHeader  = 6
	// maxPadding is the largest gap behind a page that lets the next one begin at a multiple of PageBytes.
	maxPadding = PageBytes / 8
)

// A coldEntry is an entry in a page.
type coldEntry struct {
	hash    uint32 // the low half
	changed uint32 // see meta
	stored  bool   // see flagStored
	data    []byte // key and value
	keyLen  int

	// Where it was read.
	size, number int // its bytes in the page, and its number in the extent
	page         int
	extent       *extent
}

func (e *coldEntry) key() []byte   { return e.data[:e.keyLen] }
func (e *coldEntry) value() []byte { return e.data[e.keyLen:] }

func wholePages(bytes int) int { return (bytes + PageBytes - 1) / PageBytes * PageBytes }

// nextPage returns where the page behind one with the given end begins.
func nextPage(end int) int {
	if aligned := wholePages(end); aligned-end <= maxPadding {
		return aligned
	}
	return end
}

// bounds returns where a page begins and ends.
func (x *extent) bounds(page int) (from, to int) {
	if page > 0 {
		from = nextPage(int(x.ends[page-1]))
	}
	return from, int(x.ends[page])
}

func (x *extent) size() int { return int(x.ends[len(x.ends)-1]) }

func (x *extent) isDead(number int) bool { return x.dead[number/64]&(1<<(number%64)) != 0 }

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (x *extent) checksum(page int, data []byte) uint32 {
	return crc32.Update(x.salt+uint32(page), castagnoli, data[4:])
}

var errChecksum = errors.New("a page has a wrong checksum")

// A pageReader reads the live entries of a page.
type pageReader struct {
	rest []byte
	coldEntry
}

// open checks a page of the extent and returns a reader for it.
func (x *extent) open(page int, data []byte) (r pageReader, err error) {
	if binary.LittleEndian.Uint32(data) != x.checksum(page, data) {
		return r, errChecksum
	}
	r.rest, r.number = data[pageHeader:], int(binary.LittleEndian.Uint16(data[4:]))-1
	r.extent, r.page = x, page
	return r, nil
}

// next moves to the next live entry. It returns false at the end of the page.
func (r *pageReader) next() bool { return r.nextWith(0, 0) }

// nextWith is next for the entries whose hash equals the given one in the bits of mask.
func (r *pageReader) nextWith(hash, mask uint32) bool {
	for p := r.rest; len(p) > 0; {
		epoch, i := uvarint(p, 4)
		keyLen, i := uvarint(p, i)
		valueLen, i := uvarint(p, i)
		end, h := i+keyLen+valueLen, binary.LittleEndian.Uint32(p)
		r.number++
		if (h^hash)&mask != 0 || r.extent.isDead(r.number) {
			p = p[end:]
			continue
		}

		r.hash, r.changed, r.stored = h, uint32(epoch>>1), epoch&1 != 0
		if r.extent.isForeign {
			r.changed = epochRestored
		}
		r.data, r.keyLen, r.size, r.rest = p[i:end], keyLen, end, p[end:]
		return true
	}
	r.rest = nil
	return false
}

// uvarint returns the number at p[i], and the index behind it.
func uvarint(p []byte, i int) (v, next int) {
	for shift := 0; ; shift += 7 {
		b := p[i]
		v, i = v|int(b&0x7f)<<shift, i+1
		if b < 0x80 {
			return v, i
		}
	}
}

// An extentWriter builds an extent.
type extentWriter struct {
	data  []byte
	ends  []uint32 // of the pages before the last
	start int      // of the last page
	slots []uint32 // for a coldIndex, by entry
	bytes int      // of the entries
	last  int      // bytes of the last entry

	newest, salt uint32
}

// reset begins an extent. Serial should differ from extent to extent.
func (w *extentWriter) reset(serial uint32) {
	if cap(w.data) > 2*extentBytes {
		w.data = nil
	}
	*w = extentWriter{data: w.data[:0], ends: w.ends[:0], slots: w.slots[:0], salt: serial * extentPages}
}

// isFull reports whether the extent has no space for another entry like the last.
func (w *extentWriter) isFull() bool {
	isLastPage := len(w.ends) == extentPages-1
	return len(w.data)+w.last > extentBytes || isLastPage && len(w.data)+w.last > w.start+PageBytes
}

// add adds an entry. The last page takes it even if it gets too long.
func (w *extentWriter) add(e *coldEntry) {
	var buf [4 + 3*binary.MaxVarintLen64]byte
	epoch := uint64(e.changed) << 1
	if e.stored {
		epoch |= 1
	}
	head := binary.AppendUvarint(binary.LittleEndian.AppendUint32(buf[:0], e.hash), epoch)
	head = binary.AppendUvarint(binary.AppendUvarint(head, uint64(e.keyLen)), uint64(len(e.data)-e.keyLen))
	w.last = len(head) + len(e.data)

	if len(w.slots) == 0 {
		w.salt ^= e.hash
		w.beginPage()
	} else if len(w.data)+w.last > w.start+PageBytes && len(w.ends) < extentPages-1 {
		w.ends = append(w.ends, uint32(len(w.data)))
		w.beginPage()
	}
	w.data = append(append(w.data, head...), e.data...)
	w.slots = append(w.slots, markOf(e.hash)|uint32(len(w.ends)))
	w.bytes, w.newest = w.bytes+w.last, max(w.newest, e.changed)
}

func (w *extentWriter) beginPage() {
	w.start = nextPage(len(w.data))
	w.data = append(w.data, make([]byte, w.start-len(w.data)+4)...)
	w.data = binary.LittleEndian.AppendUint16(w.data, uint16(len(w.slots)))
}

// finish completes w.data and returns its description, without a place.
func (w *extentWriter) finish() *extent {
	x := &extent{
		ends: make([]uint32, len(w.ends)+1), dead: make([]uint64, (len(w.slots)+63)/64), salt: w.salt,
		live: uint32(len(w.slots)), liveBytes: uint32(w.bytes), newest: w.newest,
	}
	x.ends[copy(x.ends, w.ends)] = uint32(len(w.data))
	for page := range x.ends {
		from, to := x.bounds(page)
		binary.LittleEndian.PutUint32(w.data[from:], x.checksum(page, w.data[from:to]))
	}
	return x
}
