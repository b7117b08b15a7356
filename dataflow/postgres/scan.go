package postgres

import (
	"fmt"
	"strings"
	"unsafe"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// A scan reads one range of a table; see package position.
type scan struct {
	*binding
	result   *pgconn.ResultReader
	hasRow   bool // result has a row that has not been emitted
	snapshot position.Snapshot
	end      position.LSN
	limit    int      // of the query; 0 for none
	rows     int      // emitted
	last     [][]byte // the latest key
	isListed bool     // the position has the range
}

// startScan starts the next range of a table, and waits for its first row.
//
// The lock is that of any query. It comes before the snapshot, because an older snapshot would find a table empty that
// has been rewritten or truncated since.
func (r *reader) startScan(b *binding) error {
	c, s := r.session, &scan{binding: b, last: make([][]byte, len(b.key))}
	defer r.site.Idle("the first rows of table " + b.table.SQL)()
	begin := "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; LOCK TABLE " + b.table.SQL + " IN ACCESS SHARE MODE"
	if _, err := c.conn.Exec(c.ctx, begin); err != nil {
		return err
	}
	var snapshot string
	err := c.conn.QueryRow(c.ctx, "SELECT pg_current_snapshot()::text").Scan(&snapshot)
	if err == nil {
		s.snapshot, err = position.ParseSnapshot(snapshot)
	}
	if err == nil {
		err = r.review(b)
	}
	if err == nil {
		_, s.end, err = catalog.Flush(c.ctx, c.stream.PgConn)
	}
	if err != nil {
		return err
	}

	var after [][]byte
	for _, text := range b.progress.After() {
		after = append(after, append([]byte{}, text...))
	}
	s.result = c.conn.PgConn().ExecParams(c.ctx, s.query(len(after) > 0, r.rangeRows), after, nil, nil, nil)
	if s.hasRow = s.result.NextRow(); !s.hasRow {
		_, err = s.result.Close()
	}
	r.scan = s
	return err
}

// query returns the query for the rows behind a key, which is in its parameters, and sets the limit.
//
// Go must order keys as the query does, and knows no collation. Integers and UUIDs come in the order of their index.
// For other keys the server sorts the bytes of their text, so the rest of the table is one range.
func (s *scan) query(continues bool, rangeRows int) string {
	var selected, order, after []string
	for _, c := range s.columns() {
		selected = append(selected, "t."+c.SQL)
	}
	s.limit = rangeRows
	for i, c := range s.key {
		column, parameter := selected[i], fmt.Sprintf("$%d", i+1)
		if !isInteger(c.Column) && c.Base != pgtype.UUIDOID {
			column = "convert_to(format('%s', " + column + "), 'UTF8')"
			parameter, s.limit = "convert_to("+parameter+"::text, 'UTF8')", 0
		}
		order, after = append(order, column), append(after, parameter)
	}

	query := "SELECT " + strings.Join(selected, ", ") + " FROM " + s.table.SQL + " AS t"
	if continues {
		query += " WHERE (" + strings.Join(order, ", ") + ") > (" + strings.Join(after, ", ") + ")"
	}
	query += " ORDER BY " + strings.Join(order, ", ")
	if s.limit > 0 {
		query += fmt.Sprint(" LIMIT ", s.limit)
	}
	return query
}

// readRange fills the batch with rows of the range.
func (r *reader) readRange() error {
	s := r.scan
	for ; s.hasRow && !r.isFull(); s.hasRow = s.result.NextRow() {
		r.emitRow(s, s.result.Values())
	}
	var err error
	if !s.hasRow {
		_, err = s.result.Close()
	}
	isDone := !s.hasRow && err == nil && (s.limit == 0 || s.rows < s.limit)
	if s.rows > 0 || isDone {
		r.recordRange(s, isDone)
	}
	if s.hasRow || err != nil {
		return err
	}

	r.scan = nil
	if isDone {
		r.site.Log.Info("read the rows of a table", "table", s.table.SQL)
	}
	_, err = r.session.conn.Exec(r.session.ctx, "COMMIT")
	return err
}

func (r *reader) emitRow(s *scan, values [][]byte) {
	change, key, size := s.newChange(), values[:len(s.key)], 0
	(*changeHead)(change).op = Snapshot
	err := decodeAll(s.key, key, unsafe.Add(change, s.keyOffset))
	if err == nil {
		err = decodeAll(s.row, values[len(key):], unsafe.Add(change, s.rowOffset))
	}
	for _, v := range values {
		size += len(v)
	}
	r.emit(s.binding, change, key, size, err)

	for i, text := range key {
		s.last[i] = append(s.last[i][:0], text...)
	}
	s.rows++
}

// recordRange extends the range in the position to the latest row, or to the end of the table.
func (r *reader) recordRange(s *scan, isDone bool) {
	t := s.progress
	if !s.isListed {
		t.Ranges, s.isListed = append(t.Ranges, position.Range{Snapshot: s.snapshot}), true
	}
	var last []string
	for i := 0; i < len(s.last) && !isDone; i++ {
		last = append(last, string(s.last[i]))
	}
	t.Ranges[len(t.Ranges)-1].Last, t.Done, t.End = last, isDone, s.end
	r.at.Seen = max(r.at.Seen, s.end)
	r.at.Changed()
}
