package steps

import (
	"slices"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/analytic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// An outline lets a [Partition] step compute only the parts of a partition that have changed. It is not stored, and may
// be dropped at any time: a partition without one is computed as a whole, which makes a new one.
//
// Invariant: no call has a failed input in the partition. Apart from the changed entries, each mark has the carry of
// the entries before its key.
type outline struct {
	marks   []mark   // in ascending order; the first has the empty key
	changed []string // the keys of the entries that have had a record since the last barrier
	entries int      // at the last barrier
	bytes   int
}

type mark struct {
	key   string
	carry analytic.Carry
}

func (m mark) size() int { return int(unsafe.Sizeof(m)) + len(m.key) + m.carry.Size() }

const (
	// markGap is the number of entries between new marks. Twice as many get a mark between them.
	markGap = 32
	// minOutlined is the number of entries from which a partition is worth an outline.
	minOutlined = 2 * markGap
	// outlineBytes is the memory of an outline with only its first mark.
	outlineBytes = 200
)

func newOutline() *outline { return &outline{marks: make([]mark, 1), bytes: outlineBytes} }

// outlines has the outlines of a subtask.
type outlines struct {
	byKey   map[row.Row]*outline
	bytes   int64
	backend *state.Backend
}

// derive drops the outlines of key groups that leave a backend, and all if its memory is short.
func (s *outlines) derive(b *state.Backend) {
	s.byKey, s.backend = map[row.Row]*outline{}, b
	drop := func(isDropped func(hash uint64) bool) {
		for key := range s.byKey {
			if isDropped(Hash(key)) {
				s.take(key)
			}
		}
	}
	b.Derive(state.Derivation{
		Remove: func(_ []int, leaves func(uint64) bool) { drop(leaves) },
		Memory: func() int64 { return s.bytes },
		Spill: func() bool {
			if b.IsCrowdedBy(s.bytes) {
				drop(func(uint64) bool { return true })
			}
			return false
		},
	})
}

// take removes the outline of a partition and returns it, or nil.
func (s *outlines) take(partition row.Row) *outline {
	o := s.byKey[partition]
	if o != nil {
		delete(s.byKey, partition)
		s.bytes -= int64(o.bytes)
	}
	return o
}

// put keeps the outline of a partition with some entries, unless there is no room, or deletions have left the marks
// too dense.
func (s *outlines) put(partition row.Row, o *outline, entries int) {
	if entries >= max(minOutlined, 4*len(o.marks)) && !s.backend.IsCrowdedBy(s.bytes+int64(o.bytes)) {
		o.entries, s.byKey[own(partition)] = entries, o
		s.bytes += int64(o.bytes)
	}
}

// note records that an entry has changed. With too many changes, it is cheaper to compute the whole partition.
func (s *outlines) note(partition row.Row, key string) {
	switch o := s.byKey[partition]; {
	case o == nil:
	case len(o.changed) >= o.entries/2:
		s.take(partition)
	default:
		o.changed = append(o.changed, strings.Clone(key))
		o.bytes += changeBytes(key)
		s.bytes += int64(changeBytes(key))
	}
}

func changeBytes(key string) int { return int(unsafe.Sizeof(key)) + len(key) }

// takeChanges returns the changed keys in ascending order, and forgets them.
func (o *outline) takeChanges() []string {
	keys := o.changed
	o.changed = nil
	for _, key := range keys {
		o.bytes -= changeBytes(key)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// markAt returns the index of the last mark that is not after a key.
func (o *outline) markAt(key string) int {
	i, found := slices.BinarySearchFunc(o.marks, key, func(m mark, key string) int { return strings.Compare(m.key, key) })
	if found {
		return i
	}
	return i - 1
}

// A survey passes the entries of a partition from a mark on, and renews the marks on its way.
type survey struct {
	outline    *outline
	window     *analytic.Window
	carry      analytic.Carry // of the entries so far
	from, next int            // the marks that it has passed
	fresh      []mark         // their replacements
	run        int            // the entries since the last of these
	half       mark           // markGap entries into the run
}

func (o *outline) survey(w *analytic.Window, start int) survey {
	return survey{outline: o, window: w, carry: o.marks[start].carry.Clone(), from: start + 1, next: start + 1}
}

// pass passes the next entry. It reports whether there is a mark directly before it whose carry has stayed the same.
func (s *survey) pass(key string, e analytic.Entry) (isSame bool) {
	if !s.window.Carries() {
		return true
	}
	isMarked := false
	for marks := s.outline.marks; s.next < len(marks) && marks[s.next].key <= key; s.next++ {
		isMarked, isSame = true, marks[s.next].carry.Equal(s.carry)
	}
	if isMarked && s.run > 0 {
		s.fresh, s.run = append(s.fresh, mark{key, s.carry.Clone()}), 0
	}
	if e.Copies == 0 {
		return isSame
	}
	if s.run == 2*markGap {
		s.fresh, s.run = append(s.fresh, s.half), markGap
	}
	if s.run == markGap {
		s.half = mark{key, s.carry.Clone()}
	}
	s.run++
	s.window.Extend(&s.carry, e)
	return isSame
}

// end stores the renewed marks. IsAtEnd says that the survey has passed the last entry.
func (s *survey) end(isAtEnd bool) {
	o := s.outline
	if isAtEnd {
		s.next = len(o.marks)
	}
	for _, m := range o.marks[s.from:s.next] {
		o.bytes -= m.size()
	}
	for _, m := range s.fresh {
		o.bytes += m.size()
	}
	o.marks = slices.Replace(o.marks, s.from, s.next, s.fresh...)
}
