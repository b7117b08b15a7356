package state

import (
	"math/bits"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// A Log has the young entries of a table. It is for records that wait for a watermark: most of them are gone before the
// next checkpoint, and a table would cost a cache miss for each insertion, look-up and deletion. A log has its entries
// in the order of their arrival, and finds them by numbers that the caller gives them.
//
// An entry ages when it moves from the log into the table. The oldest entries age when the log is full, and when a
// capture, a range, an eviction or a move of key groups needs them. So the caller asks the log for an entry first, and
// the table if the log does not have it. The methods of the table that take a key see only aged entries. All other
// methods of table and backend include the young ones.
//
// Invariants:
//   - Each entry is in the log or in the table, and never in both.
//   - No capture has written a young entry, so its removal leaves no trace.
//   - The entries that were young when the capture in progress began are frozen. Each ages before it is read, changed
//     or removed, and before the walk of the capture begins. It then counts as changed in the epoch of that capture.
//     So a barrier does not wait for the log.
type Log struct {
	t          *Table
	entry      *raw.Type // a struct of key, value and logHead
	headOffset uintptr
	sizer      *codec.Sizer // nil if entries point at nothing
	// contents has copies of the strings and slices of the last entries, if the table has shapes. The garbage collector
	// scans the log, so the entries keep the chunks of earlier arenas alive.
	contents arena

	chunks []chunk // the first one has entries
	first  uint64  // number of the first place in chunks
	next   uint64  // above the numbers of all entries
	frozen uint64  // entries with lower numbers are frozen
	spare  []unsafe.Pointer

	live    int   // entries
	used    int   // chunks with entries
	outside int64 // bytes behind the pointers of the entries
}

// A chunk has the places for chunkLen adjacent numbers. Places without an entry have no pointers.
type chunk struct {
	places unsafe.Pointer // nil if there is no entry
	has    uint64         // a bit for each place
}

type logHead struct {
	hash    uint64
	outside uint32 // bytes behind the entry's pointers
	note    uint32 // see Log.Note
}

const (
	chunkLen = 64
	// maxLogBytes limits the memory of a log, and so the time that a move of key groups waits for it. With a disk, a log
	// takes at most 1/logShare of the backend's limit.
	maxLogBytes, logShare = 16 << 20, 16
)

// maxLogSpan limits the difference between the numbers in a log.
var maxLogSpan = failpoint.NewThreshold("state.log-span", 1<<20)

// OpenLog gives the table a log. It must be called at most once.
func (t *Table) OpenLog() *Log {
	entry := reflect.StructOf([]reflect.StructField{
		{Name: "Key", Type: t.keyType.Reflect()}, {Name: "Value", Type: t.valueType.Reflect()},
		{Name: "Head", Type: reflect.TypeFor[logHead]()},
	})
	t.log = &Log{t: t, entry: raw.TypeOf(entry), headOffset: entry.Field(2).Offset, sizer: codec.SizerOf(entry)}
	return t.log
}

// Put adds an entry, and copies key and value as [Table.Put] does. The key must be new to the table. The number must be
// above the numbers of all earlier entries, including restored and attached ones.
func (l *Log) Put(number uint64, key unsafe.Pointer, hash uint64, value unsafe.Pointer) {
	t := l.t
	if invariants.Enabled {
		l.checkPut(number, key, hash, value)
	}
	e := l.addPlace(number)
	if t.valueShape != nil {
		l.contents.assign(t.keyShape, e, key)
		l.contents.assign(t.valueShape, unsafe.Add(e, t.valueOffset), value)
		if l.contents.size+l.contents.largeSize > maxChunk/4 {
			l.contents = arena{}
		}
	} else {
		t.keyType.Copy(e, key)
		t.valueType.Copy(unsafe.Add(e, t.valueOffset), value)
		if t.own != nil {
			t.own(e)
		}
	}

	head := logHead{hash: hash}
	if l.sizer != nil {
		head.outside = uint32(min(l.sizer.Of(e), 1<<30))
	}
	*l.head(e) = head
	l.outside += int64(head.outside)
	l.count(hash, 1)

	for l.isFull() {
		l.ageChunk()
	}
	if t.spills {
		t.b.spill.credit -= int64(l.entry.Size()) + int64(head.outside) + entryCharge
		t.makeRoom()
	}
}

// Get returns the value of the entry with a number, or nil if the log does not have it. The caller may change the parts
// of the value that are not pointers. The result is valid until the next call of the log, its table or its backend.
func (l *Log) Get(number uint64) unsafe.Pointer {
	e := l.find(number)
	if e == nil {
		return nil
	}
	if number < l.frozen {
		l.age(number, e)
		return nil
	}
	return unsafe.Add(e, l.t.valueOffset)
}

// Delete removes the entry with a number, and reports whether the log had it.
func (l *Log) Delete(number uint64) bool {
	value := l.Get(number)
	if value != nil {
		l.remove(number, unsafe.Add(value, -int(l.t.valueOffset)))
	}
	return value != nil
}

// Fetch brings the entry with a number into the CPU's caches, and reports whether the log has it.
func (l *Log) Fetch(number uint64) bool {
	e := l.find(number)
	if e != nil {
		codec.Touch(e, l.entry.Size())
	}
	return e != nil
}

// Note returns the key of the entry with a number, and a word that the caller may set while the entry is young. Both
// are nil if the log does not have the entry. Note lets no entry age.
func (l *Log) Note(number uint64) (key unsafe.Pointer, note *uint32) {
	if e := l.find(number); e != nil {
		return e, &l.head(e).note
	}
	return nil, nil
}

func (l *Log) head(e unsafe.Pointer) *logHead { return (*logHead)(unsafe.Add(e, l.headOffset)) }

// find returns the entry with a number, or nil.
func (l *Log) find(number uint64) unsafe.Pointer {
	if i := (number - l.first) / chunkLen; i < uint64(len(l.chunks)) {
		if c := l.chunks[i]; c.has>>(number%chunkLen)&1 != 0 {
			return unsafe.Add(c.places, uintptr(number%chunkLen)*l.entry.Size())
		}
	}
	return nil
}

// addPlace returns the memory for a new entry.
func (l *Log) addPlace(number uint64) unsafe.Pointer {
	for len(l.chunks) > 0 && number-l.first >= uint64(maxLogSpan.Get()) {
		l.ageChunk()
	}
	if len(l.chunks) == 0 {
		l.first = number - number%chunkLen
	}
	i := int((number - l.first) / chunkLen)
	for len(l.chunks) <= i {
		l.chunks = append(l.chunks, chunk{})
	}

	c := &l.chunks[i]
	if c.has == 0 {
		if n := len(l.spare) - 1; n >= 0 {
			c.places, l.spare[n], l.spare = l.spare[n], nil, l.spare[:n]
		} else {
			c.places = l.entry.Make(chunkLen).Data
		}
		l.used++
	}
	c.has |= 1 << (number % chunkLen)
	l.next = number + 1
	return unsafe.Add(c.places, uintptr(number%chunkLen)*l.entry.Size())
}

// count records that the log has n more entries with a hash.
func (l *Log) count(hash uint64, n int) {
	l.live += n
	l.t.live += n
	l.t.group(hash).young += n
}

// remove removes the entry e.
func (l *Log) remove(number uint64, e unsafe.Pointer) {
	head := l.head(e)
	l.count(head.hash, -1)
	l.outside -= int64(head.outside)
	if l.entry.HasPointers() {
		l.entry.Zero(e)
	}

	c := &l.chunks[(number-l.first)/chunkLen]
	if c.has &^= 1 << (number % chunkLen); c.has != 0 {
		return
	}
	l.spare, c.places = append(l.spare, c.places), nil
	if l.used--; l.used == 0 {
		l.chunks = l.chunks[:0]
	}
	for len(l.chunks) > 0 && l.chunks[0].has == 0 {
		l.chunks, l.first = l.chunks[1:], l.first+chunkLen
	}
}

// isFull reports whether the oldest entries must age: the log takes too much memory, or few entries keep many chunks.
func (l *Log) isFull() bool {
	limit := int64(maxLogBytes)
	if l.t.spills {
		limit = min(limit, l.t.b.spill.limit/logShare)
	}
	return l.chunkBytes(l.used)+l.outside > limit || l.used > 4+l.live/(chunkLen/4)
}

func (l *Log) chunkBytes(n int) int64 { return int64(n) * chunkLen * int64(l.entry.Size()) }

// memory returns the bytes that the log takes. L may be nil.
func (l *Log) memory() int64 {
	if l == nil {
		return 0
	}
	lists := cap(l.chunks)*int(unsafe.Sizeof(chunk{})) + 8*cap(l.spare)
	return l.chunkBytes(l.used+len(l.spare)) + l.outside + int64(lists+len(l.contents.free))
}

// age moves the entry e into the table.
func (l *Log) age(number uint64, e unsafe.Pointer) {
	t, hash := l.t, l.head(e).hash
	g := t.group(hash)
	pos := t.insert(g, e, uint32(hash))
	if number < l.frozen {
		*g.meta(pos) = meta{g.plan.upto, (g.plan.upto - 1) | flagLive}
		g.captured = append(g.captured, uint32(pos))
	} else {
		t.markAdded(g, pos)
	}
	t.setValue(g, g.value(pos), unsafe.Add(e, t.valueOffset))
	l.remove(number, e)
	if t.spills {
		t.measureEntry(g, g.entry(pos))
		t.makeRoom()
	}
}

// ageChunk lets the entries of the first chunk age, and returns their number.
func (l *Log) ageChunk() (n int) {
	var numbers, hashes [chunkLen]uint64
	for has := l.chunks[0].has; has != 0; has &= has - 1 {
		numbers[n] = l.first + uint64(bits.TrailingZeros64(has))
		hashes[n] = l.head(l.find(numbers[n])).hash
		n++
	}
	l.t.Fetch(hashes[:n])
	for _, number := range numbers[:n] {
		l.age(number, l.find(number))
	}
	return n
}

// drain lets all entries age, and frees the memory of the log. L may be nil.
func (l *Log) drain() {
	if l == nil {
		return
	}
	for len(l.chunks) > 0 {
		l.spare = nil
		l.ageChunk()
	}
	l.chunks, l.spare, l.contents = nil, nil, arena{}
}

// ageAll lets all entries age, and keeps the memory for the next ones. L may be nil.
func (l *Log) ageAll() {
	for l != nil && len(l.chunks) > 0 {
		l.ageChunk()
	}
}

// drainLogs drains the logs of all tables, and reports whether they had memory.
func (b *Backend) drainLogs() (had bool) {
	for _, t := range b.tables {
		had = had || t.log.memory() > 0
		t.log.drain()
	}
	return had
}

// freeze freezes all entries for a capture. It also frees half of the spare chunks, so that the memory of a burst goes
// in time. L may be nil.
func (l *Log) freeze() {
	if l != nil {
		l.frozen, l.spare = l.next, slices.Delete(l.spare, len(l.spare)/2, len(l.spare))
	}
}

// ageFrozen lets about budget frozen entries age, and returns their number. If that is less than budget, no entry is
// frozen any more. L may be nil.
func (l *Log) ageFrozen(budget int) (spent int) {
	for l != nil && spent < budget {
		if len(l.chunks) == 0 || l.first >= l.frozen {
			l.thaw()
			break
		}
		spent += l.ageChunk()
	}
	return spent
}

// thaw makes the frozen entries ordinary ones, which the next capture gets. L may be nil.
func (l *Log) thaw() {
	if l != nil {
		l.frozen = 0
	}
}

// each calls f for the entries of a group, and changes nothing. L may be nil if the group has no young entries.
func (l *Log) each(g *group, f func(key, value unsafe.Pointer)) {
	for i := 0; g.young > 0 && i < len(l.chunks); i++ {
		for has := l.chunks[i].has; has != 0; has &= has - 1 {
			e := l.find(l.first + uint64(i*chunkLen+bits.TrailingZeros64(has)))
			if GroupOf(l.head(e).hash, l.t.totalGroups) == g.number {
				f(e, unsafe.Add(e, l.t.valueOffset))
			}
		}
	}
}
