package postgres

import (
	"bytes"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// The stream does not report that a partition is truncated, so the source looks for a new file in the catalog. But the
// transaction that has created a partition truncates it in place, which leaves no trace there. The source therefore
// looks for the first row that this transaction has inserted.
//
// Invariant: if the table has that key at some position of the WAL, and the stream has no second insertion of it up to
// there, then the row has survived, and so have all after it. A row that was deleted is a false alarm.

// A firstRow is the first insertion into a partition by the transaction that has created it.
type firstRow struct {
	step    string
	key     [][]byte
	foundAt position.LSN // the table had the key when the WAL ended here
}

// firstRows has those that the table had, until the stream reaches the position at which it had them.
type firstRows []firstRow

const truncatedAtBirth = "a partition may have been truncated by the transaction that created it"

// check reports whether the current insertion is evidence of such a truncation.
func (all *firstRows) check(c *session, s *stream, l *layout) (isTruncated bool, err error) {
	*all = slices.DeleteFunc(*all, func(f firstRow) bool { return s.commit >= f.foundAt })
	if len(*all) == 0 && s.described == 0 {
		return false, nil
	}
	l.readKeys(&s.change)
	isAgain := func(f firstRow) bool { return f.step == l.step && slices.EqualFunc(f.key, l.newKey, bytes.Equal) }
	if slices.ContainsFunc(*all, isAgain) {
		return true, nil
	}
	if s.described == 0 || s.described == l.table.OID {
		return false, nil
	}

	if isNew, err := catalog.IsCreatedSince(c.ctx, c.conn, s.described, s.xid); err != nil || !isNew {
		return false, err
	}
	key, ok := l.primaryKey()
	if !ok {
		return true, nil
	}
	if isFound, err := catalog.HasRow(c.ctx, c.conn, l.table, key); err != nil || !isFound {
		return err == nil, err
	}
	first := firstRow{step: l.step}
	for _, part := range l.newKey {
		first.key = append(first.key, bytes.Clone(part))
	}
	if first.foundAt, err = catalog.EndOfWAL(c.ctx, c.conn); err == nil {
		*all = append(*all, first)
	}
	return false, err
}

// primaryKey returns the new key of the current change in the order of the table's key, if it has one.
func (l *layout) primaryKey() (key []string, ok bool) {
	for _, c := range l.table.Key {
		i := slices.IndexFunc(l.key, func(k boundColumn) bool { return k.Number == c.Number })
		if i < 0 {
			return nil, false
		}
		key = append(key, string(l.newKey[i]))
	}
	return key, len(key) > 0
}
