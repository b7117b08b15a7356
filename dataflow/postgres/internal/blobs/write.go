package blobs

import (
	"context"
	"fmt"
	"io"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// A view is a store whose writes require some objects.
type view struct {
	*Store
	required [][]byte
	started  int64
}

// Given implements [blob.Fallible].
func (s *Store) Given(names []string, started int64) blob.Store {
	return view{s, keysOf(names), started}
}

// Put implements [blob.Store].
func (s *Store) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	return s.Given(nil, 0).Put(ctx, name, body, size)
}

// Delete implements [blob.Store].
func (s *Store) Delete(ctx context.Context, names []string) error {
	return s.Given(nil, 0).Delete(ctx, names)
}

func keysOf(names []string) [][]byte {
	keys := make([][]byte, len(names))
	for i, name := range names {
		keys[i] = []byte(name)
	}
	return keys
}

// durably makes the commit of a transaction durable, whatever the default of the database is.
const durably = "SELECT set_config('synchronous_commit', 'on', true) " +
	"WHERE current_setting('synchronous_commit') = 'off'"

// require fails unless the prefix $1 has all objects in $2, and the server has the start $3, or that is 0. An error,
// unlike a result, undoes the rest of the transaction without a further round trip.
const require = `/* flyball: has the store its latest writes, and its server? */
SELECT 1 / (count(*) = cardinality($2::bytea[]))::int, ln(($3::int8 IN (0, ` + client.StartedSQL + `))::int)
FROM flyball_blobs WHERE prefix = $1 AND name = ANY($2) AND part = 0`

// The codes with which require fails.
const (
	missingObject = "22012" // a division by zero
	otherServer   = "2201E" // the logarithm of zero
)

// queueStart queues the first statements of a write.
func (v view) queueStart(b *pgx.Batch) {
	b.Queue(durably)
	if len(v.required) > 0 {
		b.Queue(require, v.prefix, v.required, v.started)
	}
}

// transact calls f for a write that has a condition. Without the tables, the required objects are missing, too.
func (v view) transact(ctx context.Context, f func(*pgx.Conn) error) error {
	err := v.pool.use(ctx, f)
	switch catalog.SQLState(err) {
	case undefinedTable, missingObject:
		return blob.ErrLost
	case otherServer:
		return blob.ErrReplaced
	}
	return v.explain(err)
}

// Put takes one round trip for an object of one part, or two behind a pooler. The lock on the first part orders two
// calls with one name.
func (v view) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if err := blob.CheckName(name); err != nil {
		return err
	}
	run := v.write
	if len(v.required) > 0 {
		run = v.transact
	}
	key, buffer := []byte(name), make([]byte, min(size, partBytes))
	return run(ctx, func(conn *pgx.Conn) error {
		b, err := client.Begin(ctx, conn)
		if err != nil {
			return err
		}
		v.queueStart(b)
		r := io.NewSectionReader(body, 0, size)
		for part, left := 0, size; ; part, b = part+1, new(pgx.Batch) {
			data := buffer[:min(left, partBytes)]
			if _, err := io.ReadFull(r, data); err != nil {
				return fmt.Errorf("read the body of %s: %w", name, err)
			}
			b.Queue(`INSERT INTO flyball_blobs (prefix, name, part, data) VALUES ($1, $2, $3, $4)
				ON CONFLICT (prefix, name, part) DO UPDATE SET data = excluded.data`, v.prefix, key, part, data)
			if left -= int64(len(data)); left == 0 {
				b.Queue("DELETE FROM flyball_blobs WHERE prefix = $1 AND name = $2 AND part > $3", v.prefix, key, part)
				b.Queue("COMMIT")
			}
			if err := conn.SendBatch(ctx, b).Close(); err != nil || left == 0 {
				return err
			}
		}
	})
}

// Delete writes no WAL if it has no name.
func (v view) Delete(ctx context.Context, names []string) error {
	for _, name := range names {
		if err := blob.CheckName(name); err != nil {
			return err
		}
	}
	run := v.ifCreated
	if len(v.required) > 0 {
		run = v.transact
	}
	return run(ctx, func(conn *pgx.Conn) error {
		return client.Transact(ctx, conn, func(b *pgx.Batch) {
			v.queueStart(b)
			b.Queue("DELETE FROM flyball_blobs WHERE prefix = $1 AND name = ANY($2)", v.prefix, keysOf(names))
		})
	})
}
