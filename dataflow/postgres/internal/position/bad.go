package position

// MaxBadRows limits the bad rows of a table, because their keys and errors are in memory.
const MaxBadRows = 10_000

// BadRows are the rows of a table whose present values do not fit the flow. Only their number is stored, so a position
// has no values of them, and a new reader finds them by reading the table again.
type BadRows struct {
	Count int `json:"count"`

	byKey map[string]error
	more  map[string]int // further copies of the rows of a bag
}

// IsZero reports whether there are none.
func (b BadRows) IsZero() bool { return b.Count == 0 }

// AreUnknown reports whether an earlier reader has found the rows.
func (b BadRows) AreUnknown() bool { return b.Count > len(b.byKey) }

// Has reports whether the row of a key is bad.
func (b BadRows) Has(key string) bool { return b.byKey[key] != nil }

// Example returns the error of any of the rows, or nil.
func (b BadRows) Example() error {
	for _, err := range b.byKey {
		return err
	}
	return nil
}

// Add records the error of a row. It returns false if there is no room for it.
func (b *BadRows) Add(key string, err error) bool {
	if b.Count >= MaxBadRows && !b.Has(key) {
		return false
	}
	if b.byKey == nil {
		b.byKey = map[string]error{}
	}
	b.byKey[key] = err
	b.Count = len(b.byKey)
	return true
}

// AddCopy is Add for a row of a bag, which is its own key.
func (b *BadRows) AddCopy(row string, err error) bool {
	if !b.Has(row) {
		return b.Add(row, err)
	}
	if b.more == nil {
		b.more = map[string]int{}
	}
	b.more[row]++
	return true
}

// Remove records that a row has been corrected or deleted.
func (b *BadRows) Remove(key string) {
	if b.more[key] > 0 {
		b.more[key]--
		return
	}
	delete(b.more, key)
	delete(b.byKey, key)
	b.Count = len(b.byKey)
}
