// Package blobs keeps the objects of a [blob.Store] and its lease in two tables.
//
// flyball_blobs has a row for each MiB of an object, so that neither side holds a whole one in memory.
//
// flyball_leases is unlogged. A renewal therefore waits neither for a disk nor for a synchronous standby, and no
// publication has it. A crash of the server empties the table, and the holder writes its row again.
//
// No request depends on the session of another, so the store works behind a pooler in transaction mode.
package blobs

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"iter"
	"net/url"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/acl"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// partBytes is the size of all parts of an object but the last. Stored objects depend on it.
const partBytes = 1 << 20

// A Store has the objects with one prefix. It creates its tables at the first write.
type Store struct {
	prefix string
	pool   pool
	server Server
}

var _ interface {
	blob.Store
	blob.Auditor
	blob.Fallible
	blob.Leaser
	blob.Reloader
	blob.Shared
	operator.CommitCoster
} = (*Store)(nil)

// New returns a store.
func New(prefix string, server Server) *Store {
	s := &Store{prefix: prefix, server: server}
	s.pool.connect = s.server.dialer().Dial
	return s
}

// ReloadWith implements [blob.Reloader].
func (s *Store) ReloadWith(latest func() (*url.URL, error)) { s.server.reload = latest }

// Audit implements [blob.Auditor].
func (s *Store) Audit(ctx context.Context) (warning string, err error) {
	err = s.pool.use(ctx, func(conn *pgx.Conn) (err error) {
		warning, err = acl.Audit(ctx, conn, "flyball_blobs", "flyball_leases")
		return err
	})
	return warning, s.explain(err)
}

// Server implements [blob.Fallible].
func (s *Store) Server(ctx context.Context) (server operator.Primary, err error) {
	err = s.pool.use(ctx, func(conn *pgx.Conn) (err error) {
		server, err = client.DescribePrimary(ctx, conn)
		return err
	})
	return server, s.explain(err)
}

// ForJob implements [blob.Shared].
func (s *Store) ForJob(name string) (_ blob.Store, prefix string) {
	prefix = cmp.Or(s.prefix, name)
	return New(prefix, s.server), prefix
}

// CommitCost says that the store takes the commits between checkpoints.
func (*Store) CommitCost() operator.CommitCost { return operator.Cheap }

// CloseIdleConnections is called at the end of a run.
func (s *Store) CloseIdleConnections() { s.pool.closeIdle() }

// ifCreated calls f, and takes missing tables for empty ones.
func (s *Store) ifCreated(ctx context.Context, f func(*pgx.Conn) error) error {
	if err := s.pool.use(ctx, f); !isMissingTable(err) {
		return s.explain(err)
	}
	return nil
}

// read is ifCreated for a query.
func (s *Store) read(ctx context.Context, f func(*pgx.Conn) error) error {
	return s.ifCreated(ctx, func(conn *pgx.Conn) error {
		return client.Do(ctx, conn, func() error { return f(conn) })
	})
}

// write calls f, and once more if it had to create the tables.
func (s *Store) write(ctx context.Context, f func(*pgx.Conn) error) error {
	err := s.pool.use(ctx, f)
	if isMissingTable(err) {
		if err = s.pool.use(ctx, func(conn *pgx.Conn) error { return createTables(ctx, conn) }); err == nil {
			err = s.pool.use(ctx, f)
		}
	}
	return s.explain(err)
}

// explain classifies an error, which may be nil. A missing socket or secret must not pass for a missing object.
func (s *Store) explain(err error) error {
	switch {
	case errors.Is(err, fs.ErrNotExist) && operator.IsDenied(err):
		return operator.Denied(errors.New(err.Error()))
	case errors.Is(err, fs.ErrNotExist):
		return errors.New(err.Error())
	case err == nil || operator.IsPermanent(err):
		return err
	}
	return s.server.Classify(err)
}

// List implements [blob.Store].
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[blob.Object, error] {
	return func(yield func(blob.Object, error) bool) {
		var all []blob.Object
		if err := s.read(ctx, func(conn *pgx.Conn) (err error) {
			rows, _ := conn.Query(ctx, `SELECT name, sum(octet_length(data)) FROM flyball_blobs
				WHERE prefix = $1 AND name >= $2 AND name < $3 GROUP BY name`,
				s.prefix, []byte(prefix), []byte(prefix+"\xff")) // no name has that byte
			var name []byte
			var size int64
			_, err = pgx.ForEachRow(rows, []any{&name, &size}, func() error {
				all = append(all, blob.Object{Name: string(name), Size: size})
				return nil
			})
			return err
		}); err != nil {
			yield(blob.Object{}, err)
			return
		}
		for _, o := range all {
			if !yield(o, nil) {
				return
			}
		}
	}
}

// ReadLease implements [blob.Leaser].
func (s *Store) ReadLease(ctx context.Context) (value string, err error) {
	err = s.read(ctx, func(conn *pgx.Conn) error {
		const query = "SELECT coalesce((SELECT value FROM flyball_leases WHERE prefix = $1), '')"
		return conn.QueryRow(ctx, query, s.prefix).Scan(&value)
	})
	return value, err
}

// SwapLease implements [blob.Leaser].
func (s *Store) SwapLease(ctx context.Context, old, value string) (swapped bool, err error) {
	const swap = `INSERT INTO flyball_leases AS l (prefix, value) VALUES ($1, $2)
		ON CONFLICT (prefix) DO UPDATE SET value = excluded.value WHERE l.value IN ($3, '')`
	err = s.write(ctx, func(conn *pgx.Conn) error {
		return client.Transact(ctx, conn, func(b *pgx.Batch) {
			b.Queue(swap, s.prefix, value, old).Exec(func(tag pgconn.CommandTag) error {
				swapped = tag.RowsAffected() == 1
				return nil
			})
		})
	})
	return swapped && err == nil, err
}
