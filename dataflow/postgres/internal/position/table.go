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
	Shape Shape  `json:"shape"`
	Label string `json:"label,omitempty"` // another label has the table read again

	Ranges []Range `json:"ranges,omitempty"` // in the order of keys, until the stream has passed End
	Done   bool    `json:"done,omitempty"`   // all rows have been read
	End    LSN     `json:"end,omitempty"`    // all transactions that a range has seen have committed before it
	Resume LSN     `json:"resume,omitempty"` // where the stream stops for a table that is read again
}

// A Range is the keys behind those of the range before it, up to Last.
type Range struct {
	Last     []string `json:"last,omitempty"` // the text of each column; nil for the end of the table
	Snapshot Snapshot `json:"snapshot"`
}

// After returns the last key that has been read of a table that is not done, or nil.
func (t *Table) After() []string {
	if len(t.Ranges) == 0 {
		return nil
	}
	return t.Ranges[len(t.Ranges)-1].Last
}

// Shows reports whether the rows that have been read include a change of a key by a transaction. The table is done.
func (t *Table) Shows(key [][]byte, xid uint32, commit LSN) bool {
	if commit >= t.End {
		return false
	}
	i := sort.Search(len(t.Ranges)-1, func(i int) bool { return t.Shape.compare(key, t.Ranges[i].Last) <= 0 })
	return t.Ranges[i].Snapshot.Sees(xid)
}

// AllShow is Shows for a change of all keys.
func (t *Table) AllShow(xid uint32, commit LSN) bool {
	return commit < t.End && t.Ranges[0].Snapshot.Sees(xid) // later snapshots see more
}

// compare orders keys as the query of a range does: integers by value, and all else by the bytes of its text.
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
