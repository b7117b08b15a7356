package position

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// A Table says how far a table has been read.
type Table struct {
	Shape     Shape `json:"shape"`
	Wishes          // that have been fulfilled
	IsSuspect bool  `json:"suspect,omitempty"` // rows may have come or gone without a change

	Counting Counting `json:"counting,omitzero"`
	Bad      BadRows  `json:"bad,omitzero"`

	From    LSN      `json:"from,omitempty"`   // the snapshot begins when the stream is here; 0 from then on
	Waits   bool     `json:"waits,omitempty"`  // and when the transactions that were open at its start have ended
	IsAgain bool     `json:"again,omitempty"`  // it is not the first one
	Order   string   `json:"order,omitempty"`  // of the keys, if only the server knows it
	After   []string `json:"after,omitempty"`  // the last key of the ranges whose ends the stream has passed
	Latest  *Range   `json:"latest,omitempty"` // the range behind them, until the stream has passed End
	End     LSN      `json:"end,omitempty"`    // all transactions that a range has seen have committed before it
	Done    bool     `json:"done,omitempty"`   // all rows have been read
	Unseen  []uint32 `json:"unseen,omitempty"` // transactions that the stream has had, and that may not be visible yet

	Gaps []LSN `json:"gaps,omitempty"` // where readers of changes must be told that some are lost

	FirstRows []FirstRow `json:"first_rows,omitempty"` // of new partitions, until it is known that they have survived

	// Round is not 0 until the rows that are gone have been deleted. Swept is the number of key groups that are done.
	Round       uint32 `json:"round,omitempty"`
	Swept       int    `json:"swept,omitempty"`
	IsTruncated bool   `json:"truncated,omitempty"` // the round is a part of a transaction
	// Rows estimates the rows of the flow that are known to exist, and Former those from before the round.
	Rows   int64 `json:"rows,omitempty"`
	Former int64 `json:"former,omitempty"`

	// Earlier releases have read all ranges before the stream, in the order of [Shape.compare]. Their keys keep these
	// ranges. With Resume they were reading the table again, and skipping changes.
	Ranges []Range `json:"ranges,omitempty"`
	Resume LSN     `json:"resume,omitempty"`
}

// Wishes have a table read again when they change.
type Wishes struct {
	Label   string `json:"label,omitempty"`   // of the table's option
	Asked   string `json:"asked,omitempty"`   // the label of a start
	Renewal uint64 `json:"renewal,omitempty"` // of the step with the rows
}

// A Range is the keys behind those of the range before it, up to Last.
type Range struct {
	Last     []string `json:"last,omitempty"` // the text of each column; nil for the end of the table
	Snapshot Snapshot `json:"snapshot"`
}

// IsUntouched reports whether a snapshot is due, and none of its rows has been read.
func (t *Table) IsUntouched() bool {
	return t.From != 0 || !t.Done && t.After == nil && t.Latest == nil && len(t.Ranges) == 0
}

// IsEmpty reports whether the flow has got nothing of the table.
func (t *Table) IsEmpty() bool { return t.IsUntouched() && !t.IsAgain && t.Resume == 0 }

// isRead reports whether the flow has all rows, as of the position in the stream.
func (t *Table) isRead() bool { return t.Done && t.From == 0 && t.End == 0 }

// IsLoading reports whether the flow's rows may differ from those of the table at the position in the stream.
func (t *Table) IsLoading() bool {
	return !t.isRead() || t.Round != 0 || len(t.Gaps) > 0 || t.Counting.Lost != ""
}

// WantsRange reports whether the next range may be read, once the transactions in Unseen are visible.
func (t *Table) WantsRange() bool { return !t.Done && t.From == 0 && !t.Waits && t.End == 0 }

// WantsSweep reports whether the round has seen all keys that exist.
func (t *Table) WantsSweep() bool { return t.Round != 0 && t.isRead() }

// Restart has the table read from its beginning, once the stream is at from. Round is 0 unless rows must be swept.
func (t *Table) Restart(from LSN, round uint32, hasSnapshot bool) {
	isAgain := !t.IsEmpty()
	t.begin(round)
	t.From, t.IsAgain, t.Waits, t.Done = from, isAgain, hasSnapshot, !hasSnapshot
}

// Truncate says that the table is empty at the position in the stream. Round is as for Restart.
func (t *Table) Truncate(round uint32) {
	t.begin(round)
	t.Done, t.IsTruncated = true, round != 0
}

// begin gives up the snapshot and the round in progress.
func (t *Table) begin(round uint32) {
	*t = Table{
		Shape: t.Shape, Wishes: t.Wishes, Counting: t.Counting, Gaps: t.Gaps, Round: round,
		Former: t.Former + max(t.Rows, 0),
	}
}

// AddGap says that changes before a place are lost, which matters if the flow has got anything.
func (t *Table) AddGap(at LSN) {
	if i, has := slices.BinarySearch(t.Gaps, at); !has && !t.IsEmpty() {
		t.Gaps = slices.Insert(t.Gaps, i, at)
	}
}

// advance reports whether the table changes when the stream comes to a place.
func (t *Table) advance(to LSN) bool {
	passesFrom, passesEnd := t.From != 0 && to >= t.From, t.End != 0 && to >= t.End
	if passesFrom {
		t.From = 0
	}
	if passesEnd {
		if t.Latest != nil {
			t.After = t.Latest.Last
		}
		t.Latest, t.End = nil, 0
	}
	if (passesFrom || passesEnd) && t.isRead() {
		t.IsAgain, t.Order, t.After, t.Unseen, t.Ranges = false, "", nil, nil, nil
		t.Counting.Keys.IsPartial = false
	}
	return passesFrom || passesEnd
}

// Bounds returns the keys with which that of a change must be compared for [Table.Skips], in ascending order.
func (t *Table) Bounds() (keys [][]string) {
	if t.After != nil && !t.IsAgain {
		keys = append(keys, t.After)
	}
	if t.Latest != nil && t.Latest.Last != nil && !t.IsAgain {
		keys = append(keys, t.Latest.Last)
	}
	return keys
}

// Rank returns the number of bounds below a key of integers and UUIDs.
func (t *Table) Rank(key [][]byte) (n int) {
	for _, bound := range t.Bounds() {
		if t.Shape.compare(key, bound) > 0 {
			n++
		}
	}
	return n
}

// Filters reports whether [Table.Skips] may be true.
func (t *Table) Filters() bool { return !t.IsAgain && !t.isRead() }

// Skips reports whether the rows of the snapshot include a change of a key by a transaction, or will do so. Rank is the
// number of bounds below the key.
func (t *Table) Skips(key [][]byte, rank int, xid uint32, commit LSN) bool {
	if t.After == nil {
		rank++
	}
	has := t.EarlierRange(key)
	switch {
	case !t.Filters() || has == nil && rank == 0:
		return false
	case has == nil && rank == 1:
		has = t.Latest
	}
	return has == nil || commit < t.End && has.Snapshot.Sees(xid)
}

// SkipsAll is Skips for a change of all keys.
func (t *Table) SkipsAll(xid uint32, commit LSN) bool {
	first := t.Latest // later snapshots see more
	if len(t.Ranges) > 0 {
		first = &t.Ranges[0]
	} else if t.After != nil || t.IsAgain {
		return false
	}
	return t.IsEmpty() || first != nil && commit < t.End && first.Snapshot.Sees(xid)
}

// SkipsInBag is Skips for a table without a key. That has one range, and skips changes in a reread, too.
func (t *Table) SkipsInBag(xid uint32, commit LSN) bool {
	return !t.Done || t.Latest != nil && commit < t.End && t.Latest.Snapshot.Sees(xid)
}

// EarlierRange returns the range in which an earlier release has read a key, or nil.
func (t *Table) EarlierRange(key [][]byte) *Range {
	i := sort.Search(len(t.Ranges), func(i int) bool {
		return t.Ranges[i].Last == nil || t.Shape.compare(key, t.Ranges[i].Last) <= 0
	})
	if i == len(t.Ranges) {
		return nil
	}
	return &t.Ranges[i]
}

// compare orders integers by value, and all else by the bytes of its text. For UUIDs that is the order of the index.
func (s *Shape) compare(key [][]byte, last []string) int {
	for i, c := range s.Key {
		a, b := string(key[i]), last[i]
		order := strings.Compare(a, b)
		if c.IsInteger {
			order = compareIntegers(a, b)
		}
		if order != 0 {
			return order
		}
	}
	return 0
}

func compareIntegers(a, b string) int {
	x, _ := strconv.ParseInt(a, 10, 64)
	y, _ := strconv.ParseInt(b, 10, 64)
	return cmp.Compare(x, y)
}

// A Snapshot says which transactions a query has seen. The stream has only the low 32 bits of their IDs.
type Snapshot struct {
	Next    uint32   `json:"next"`              // this and all later ones were not seen
	Running []uint32 `json:"running,omitempty"` // nor these
}

// ParseSnapshot reads a value of type pg_snapshot.
func ParseSnapshot(text string) (s Snapshot, err error) {
	ids := strings.FieldsFunc(text, func(r rune) bool { return r == ':' || r == ',' })
	if len(ids) < 2 {
		return s, fmt.Errorf("%q is no snapshot", text)
	}
	for i, id := range ids[1:] {
		n, err := strconv.ParseUint(id, 10, 64)
		if err != nil {
			return s, err
		}
		if i == 0 {
			s.Next = uint32(n)
		} else {
			s.Running = append(s.Running, uint32(n))
		}
	}
	return s, nil
}

// Sees reports whether a committed transaction was visible. IDs wrap around, and the server keeps those in use less
// than 2³¹ apart.
func (s Snapshot) Sees(xid uint32) bool {
	return int32(xid-s.Next) < 0 && !slices.Contains(s.Running, xid)
}
