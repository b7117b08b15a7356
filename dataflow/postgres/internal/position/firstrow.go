package position

import "slices"

// A FirstRow is the first insertion into a partition by the transaction that has created it.
//
// The stream does not report that a partition is truncated, so the source looks for a new file in the catalog. But the
// transaction that has created a partition truncates it in place, which leaves no trace there. It is the first row that
// tells: if that has survived, so have all after it.
//
// The next change of the key decides. An update or a deletion shows that the row was there, and an insertion that it
// was not. If the stream reaches Until without one, IsFound decides.
type FirstRow struct {
	Key     []string `json:"key"`
	IsFound bool     `json:"found,omitempty"` // the table had the key when the WAL ended at Until
	Until   LSN      `json:"until"`
}

// MeetFirstRow notes a change of a key, and reports whether it shows that a partition was truncated.
func (t *Table) MeetFirstRow(key []string, isInsertion bool) (isTruncated bool) {
	return t.dropFirstRows(func(f FirstRow) (isDecided, isGone bool) { return slices.Equal(f.Key, key), isInsertion })
}

// PassFirstRows notes that the stream has had all commits before a position, and reports whether that shows that a
// partition was truncated.
func (t *Table) PassFirstRows(at LSN) (isTruncated bool) {
	return t.dropFirstRows(func(f FirstRow) (isDecided, isGone bool) { return at >= f.Until, !f.IsFound })
}

func (t *Table) dropFirstRows(decide func(FirstRow) (isDecided, isGone bool)) (isTruncated bool) {
	var open []FirstRow
	for _, f := range t.FirstRows {
		if isDecided, isGone := decide(f); isDecided {
			isTruncated = isTruncated || isGone
		} else {
			open = append(open, f)
		}
	}
	t.FirstRows = open
	return isTruncated
}
