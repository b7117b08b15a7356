package postgres

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

const truncatedAtBirth = "a partition may have been truncated by the transaction that created it"

// followFirstRows compares a step of the current change with the first rows of new partitions, and reports whether one
// of these may have been truncated; see [position.FirstRow].
func (r *reader) followFirstRows(l *layout, kind byte, isFirst bool) (isTruncated bool, err error) {
	t, s, c := l.progress, r.stream, r.session
	mayBeFirst := kind == 'I' && s.described != 0 && s.described != l.table.OID
	if len(t.FirstRows) == 0 && !mayBeFirst || l.keyErr != nil {
		return false, nil
	}
	isMoved, key := l.readKeys(&s.change), l.newKey
	if isFirst {
		key = l.oldKey
	}
	primary := l.primaryKey(key)
	r.at.Changed()
	if t.PassFirstRows(s.commit) || t.MeetFirstRow(primary, kind == 'I' || isMoved && !isFirst) {
		return true, nil
	}
	if !mayBeFirst {
		return false, nil
	}

	if err := r.awaitVisible(); err != nil {
		return false, err
	}
	if isNew, err := catalog.IsCreatedSince(c.ctx, c.conn, s.described, s.xid); err != nil || !isNew {
		return false, err
	}
	if primary == nil { // the row cannot be told from others
		return true, nil
	}
	first := position.FirstRow{Key: primary}
	if first.IsFound, err = catalog.HasRow(c.ctx, c.conn, l.table, primary); err != nil {
		return false, err
	}
	if first.Until, err = catalog.EndOfWAL(c.ctx, c.conn); err != nil {
		return false, err
	}
	t.FirstRows = append(t.FirstRows, first)
	return false, nil
}

// primaryKey returns a key of the current change in the order of the table's key, or nil if there is none.
func (l *layout) primaryKey(key [][]byte) (primary []string) {
	for _, c := range l.table.Key {
		i := slices.IndexFunc(l.key, func(k boundColumn) bool { return k.Number == c.Number })
		if i < 0 {
			return nil
		}
		primary = append(primary, string(key[i]))
	}
	return primary
}
