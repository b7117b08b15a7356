package catalog

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Cursor has all rows that a table has had in one snapshot. A connection has at most one.
//
// The server copies the rows to a temporary file at once. So it holds the lock and the snapshot for one scan, however
// slow the flow is.
type Cursor struct {
	Snapshot string
	conn     *pgconn.PgConn
}

// OpenCursor returns a cursor for some columns of a table. Its query resembles the query of [ReadRange].
func OpenCursor(ctx context.Context, conn *pgconn.PgConn, t *Table, columns []schema.Column) (*Cursor, error) {
	declare := fmt.Sprintf("DECLARE flyball_rows NO SCROLL CURSOR WITH HOLD FOR SELECT pg_current_snapshot()::text%s "+
		"UNION ALL SELECT NULL, %s FROM %s", strings.Repeat(", NULL", len(columns)), schema.List(columns), t.SQL)
	if err := t.ReadAll(ctx, conn, declare, nil, nil, "SET LOCAL lock_timeout = 100"); err != nil {
		return nil, err
	}
	first := conn.ExecParams(ctx, "FETCH flyball_rows", nil, nil, nil, nil).Read()
	if first.Err != nil {
		return nil, first.Err
	}
	return &Cursor{Snapshot: string(first.Rows[0][0]), conn: conn}, nil
}

// Fetch calls row for each of the next n rows. If there are fewer, it closes the cursor.
func (c *Cursor) Fetch(ctx context.Context, n int, row func([][]byte)) (isClosed bool, err error) {
	result := c.conn.ExecParams(ctx, fmt.Sprintf("FETCH %d FROM flyball_rows", n), nil, nil, nil, nil)
	for ; result.NextRow(); n-- {
		row(result.Values()[1:])
	}
	if _, err := result.Close(); err != nil || n == 0 {
		return false, err
	}
	return true, c.conn.Exec(ctx, "CLOSE flyball_rows").Close()
}
