package postgres

import (
	"bytes"
	"errors"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
)

// Bags
//
// A table without a key is followed as the number of copies of each distinct row. A change takes one from its old row,
// and adds one to its new row.
//
// Invariant: a change is counted if and only if the snapshot does not see its transaction. Nothing in the stream tells
// which range would have a row, so there is only one range, also in a reread. A cursor holds it, and the stream rests
// until all its rows are emitted. If the session ends before that, a new round counts from zero.
//
// TODO: the slot retains WAL while the stream rests. Changes could pass if the counts might be negative for a while.

const (
	firstPortion = 16
	maxPortion   = 8192 // rows; unlike a range, a portion cannot be cut if they turn out to be large
)

// openBag is fetch for a bag.
func (r *reader) openBag(s *scan) (snapshot string, err error) {
	defer r.site.Idle("the server's copy of the rows of table " + s.table.SQL)()
	s.cursor, err = catalog.OpenCursor(r.session.ctx, r.session.conn.PgConn(), s.table, s.columns())
	if err != nil {
		return "", err
	}
	s.load.limit = firstPortion
	return s.cursor.Snapshot, nil
}

// fetchPortion reads the next rows from the cursor of a scan.
func (r *reader) fetchPortion(s *scan) (err error) {
	s.data, s.rows = nil, 0
	s.isLast, err = s.cursor.Fetch(r.session.ctx, min(s.load.limit, r.rangeRows), s.append)
	if s.rows > 0 {
		growth := min(8, 0.5*float64(s.room)/float64(len(s.data)))
		s.load.limit = min(1+int(float64(s.rows)*growth), maxPortion)
	}
	return err
}

// applyToBag takes a step of a change of a bag.
func (r *reader) applyToBag(l *layout, kind byte, isFirst bool) error {
	c := &r.stream.change
	switch {
	case l.progress.SkipsInBag(r.stream.xid, r.stream.commit):
		return nil
	case l.rowErr != nil:
		return r.pass(l.binding, l.rowErr)
	case kind != 'I' && !c.IsWhole:
		return r.pass(l.binding, errors.New("it did not have REPLICA IDENTITY FULL"))
	case kind == 'U' && !slices.ContainsFunc(l.rowAt, func(at int) bool { return differ(c.Old[at], c.New[at]) }):
		return nil
	}

	op, texts, size := Insert, make([][]byte, len(l.rowAt)), 0
	if isFirst {
		op = Delete
	}
	for i, at := range l.rowAt {
		if isFirst || kind == 'U' && c.New[at].IsUnchanged {
			texts[i] = c.Old[at].Text
		} else {
			texts[i] = c.New[at].Text
		}
		size += len(texts[i])
	}
	change, _ := r.newChange(l.binding, op)
	r.emit(l.binding, change, texts, size, decodeAll(l.row, texts, unsafe.Add(change, l.rowOffset)))
	return nil
}

// weightOf returns the copies of its row that a change adds.
func weightOf(change unsafe.Pointer) int64 {
	if (*changeHead)(change).op == Delete {
		return -1
	}
	return 1
}

// differ reports whether an update changes a value.
func differ(before, after wal.Value) bool {
	return !after.IsUnchanged && ((before.Text == nil) != (after.Text == nil) || !bytes.Equal(before.Text, after.Text))
}
