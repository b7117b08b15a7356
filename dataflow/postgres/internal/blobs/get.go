package blobs

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"math"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// selectRange returns the bytes from $3 to $4 of each part, whose size is $5. The first part always has a row, which
// shows that the object exists.
const selectRange = `
SELECT substr(data, first::int + 1, (last - first)::int)
FROM flyball_blobs,
	least(greatest($3::int8 - part * $5::int8, 0), $5) AS first,
	least(greatest($4::int8 - part * $5, 0), $5) AS last
WHERE prefix = $1 AND name = $2 AND (part = 0 OR first < last)
ORDER BY part`

// Get implements [blob.Store]. It is one query, so it sees one version of the object.
func (s *Store) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	if err := blob.CheckName(name); err != nil {
		return nil, err
	}
	end := int64(math.MaxInt64)
	if 0 <= n && n < end-offset {
		end = offset + n
	}
	conn, err := s.pool.take(ctx)
	if err != nil {
		return nil, s.explain(err)
	}
	r := &reader{ctx: ctx, pool: &s.pool, conn: conn}
	if r.end, err = client.Hold(ctx, conn); err != nil {
		s.pool.release(conn, err)
		return nil, s.explain(err)
	}
	r.rows, _ = conn.Query(ctx, selectRange, s.prefix, []byte(name), offset, end, partBytes) // rows has the error
	if err = explainDenied(conn, r.next()); err == nil {
		return r, nil
	}
	_ = r.Close()
	if err == io.EOF || isMissingTable(err) {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return nil, s.explain(err)
}

// A reader reads the rows of selectRange.
type reader struct {
	ctx  context.Context
	pool *pool
	conn *pgx.Conn    // nil after Close
	end  func() error // of its transaction
	rows pgx.Rows
	data []byte // the rest of the current row
}

func (r *reader) next() error {
	if !r.rows.Next() {
		return cmp.Or(r.rows.Err(), io.EOF)
	}
	r.data = r.rows.RawValues()[0]
	return nil
}

func (r *reader) Read(p []byte) (int, error) {
	err := r.ctx.Err()
	for err == nil && len(r.data) == 0 {
		err = r.next()
	}
	if err != nil {
		return 0, err
	}
	n := copy(p, r.data)
	r.data = r.data[n:]
	return n, nil
}

func (r *reader) Close() error {
	if r.conn != nil {
		r.rows.Close()
		r.pool.release(r.conn, cmp.Or(r.rows.Err(), r.end()))
		r.conn, r.data = nil, nil
	}
	return nil
}
