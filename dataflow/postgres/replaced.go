package postgres

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
)

// Truncated and replaced targets
//
// TRUNCATE keeps the OID of a table, but gives it new files. So do VACUUM FULL and some migrations, which keep the
// rows. A table with new files and no rows thus gets a fill. If it was empty before, that fill has nothing to write.
// If all its rows are younger than its files, it was loaded after the truncation, perhaps from an older copy. That gets
// a fill only with a choice in Others: SET LOGGED looks the same, and must not stop a flow.
//
// Invariant: a transaction reads the files under the lock that its writes need, and before it writes. Otherwise its own
// rows could hide a truncation.

// selectStorage sums the numbers of the files of the table $1 and its partitions. It takes no lock.
const selectStorage = `
WITH RECURSIVE tree (id) AS (
	SELECT $1::oid UNION ALL SELECT inhrelid FROM pg_catalog.pg_inherits JOIN tree ON inhparent = id)
SELECT coalesce(sum(pg_catalog.pg_relation_filenode(id)::bigint), 0)::bigint FROM tree`

// selectTruncation has the transaction that has last changed the table $1 and all its partitions, unless that has also
// changed a column, as a migration that rewrites the rows does. It needs the right to read the rows' xmin.
const selectTruncation = `
WITH RECURSIVE tree (id) AS (
	SELECT $1::oid UNION ALL SELECT inhrelid FROM pg_catalog.pg_inherits JOIN tree ON inhparent = id)
SELECT min(c.xmin::text) FROM tree JOIN pg_catalog.pg_class c ON c.oid = id
WHERE relkind = 'r' AND pg_catalog.has_table_privilege($1::oid, 'SELECT')
HAVING count(DISTINCT c.xmin::text) = 1
	AND NOT bool_or(EXISTS (SELECT FROM pg_catalog.pg_attribute a WHERE attrelid = id AND a.xmin = c.xmin))`

// lostTable is the OID of no table. In the ledger it has each start ask for a fill, until one is durable.
const lostTable = 1

// queueStorage queues the statements that set the storage of a part, if that concerns the table which its sink keeps.
func (p *commitPart) queueStorage(b *pgx.Batch) {
	plan := p.today
	if p.isSuperseded() {
		plan = p.Plan
	}
	if plan == nil || p.entry != p.sink.entry {
		return
	}
	if p.advances {
		b.Queue("LOCK TABLE ONLY " + plan.Table.SQL + " IN ROW EXCLUSIVE MODE")
	}
	p.tableOID = plan.Table.OID
	b.Queue(selectStorage, p.tableOID).QueryRow(func(row pgx.Row) error { return row.Scan(&p.storage) })
}

// recordStorage enters the storage of a part into the ledger. It returns [operator.Differs] if the table was truncated.
func (p *commitPart) recordStorage(ctx context.Context, conn *pgx.Conn) error {
	if p.storage == 0 || p.storage == p.status.Target.Storage {
		return nil
	}
	status, err := p.entry.Status(ctx, conn)
	if err != nil || status.Target.Table != p.tableOID {
		return err
	}
	next := status.Target
	next.Storage = p.storage
	err = p.sink.checkStorage(ctx, conn, status, p.storage)
	switch isTruncated := errors.As(err, new(operator.Differs)); {
	case isTruncated && p.isSuperseded():
		next.Table = lostTable
	case isTruncated && p.sink.opening.isDue: // the fill has all rows
	case err != nil:
		return err
	}
	return p.entry.SetTarget(ctx, conn, next)
}

// checkStorage returns [operator.Differs] if the target in a ledger, which has some storage now, was truncated.
func (s *sink) checkStorage(ctx context.Context, conn *pgx.Conn, status ledger.Status, storage int64) error {
	t := status.Target
	if t.Storage == 0 || t.Storage == storage || t.Ledger != status.Ledger {
		return nil
	}
	has, err := hasRows(ctx, conn, t.Name)
	if has && s.target.Others != 0 {
		has, err = mayHaveEarlierRows(ctx, conn, t)
	}
	if has || err != nil {
		return err
	}
	return operator.Differs("table " + t.Name + " was truncated")
}

// mayHaveEarlierRows reports whether a target with new files may have kept its rows.
func mayHaveEarlierRows(ctx context.Context, conn *pgx.Conn, t ledger.Target) (has bool, err error) {
	var truncation string
	if err := conn.QueryRow(ctx, selectTruncation, t.Table).Scan(&truncation); errors.Is(err, pgx.ErrNoRows) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	err = conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM "+t.Name+" WHERE age(xmin) > age($1::text::xid))",
		pgx.QueryExecModeExec, truncation).Scan(&has)
	return has, err
}

// checkTarget returns [operator.Differs] if the table with a name was truncated, or is not the target in a ledger. A
// missing table passes, because a migration may have dropped it only for a moment.
func (s *sink) checkTarget(ctx context.Context, conn *pgx.Conn, status ledger.Status, name string) error {
	if status.Target.Table == 0 || status.Target.Ledger != status.Ledger {
		return nil
	}
	return client.Do(ctx, conn, func() error {
		var oid uint32
		var storage int64
		err := conn.QueryRow(ctx, "SELECT coalesce(to_regclass($1)::oid, 0)", name).Scan(&oid)
		switch {
		case err != nil || oid == 0:
			return err
		case oid != status.Target.Table:
			return operator.Differs("table " + name + " was dropped and made again")
		}
		if err := conn.QueryRow(ctx, selectStorage, oid).Scan(&storage); err != nil {
			return err
		}
		status.Target.Name = name
		return s.checkStorage(ctx, conn, status, storage)
	})
}

func hasRows(ctx context.Context, conn *pgx.Conn, table string) (has bool, err error) {
	err = conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM "+table+")", pgx.QueryExecModeExec).Scan(&has)
	return has, err
}
