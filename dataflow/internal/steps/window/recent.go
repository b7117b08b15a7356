package window

import "unsafe"

// recentCells remembers the cells that the records of one batch have updated, because few keys have most records in
// many streams. No capture begins within a batch, so these cells still count as changed.
type recentCells [256]struct {
	hash, part uint64
	moves      uint64 // of the table
	key, value unsafe.Pointer
}

// update is like [table.update]. The key must stay unchanged while r is used.
func (r *recentCells) update(t *table, key unsafe.Pointer, hash, part uint64) (value unsafe.Pointer, created bool) {
	c := &r[uint8(hash)]
	if c.hash == hash && c.part == part && c.moves == t.entries.Moves() && c.key != nil && t.keys.Equal(c.key, key) {
		return c.value, false
	}
	value, created = t.update(key, hash, part)
	c.hash, c.part, c.moves, c.key, c.value = hash, part, t.entries.Moves(), key, value
	return value, created
}
