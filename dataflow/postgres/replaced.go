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
//
// Invariant: a transaction reads the files under the lock that its writes need, and before it writes. Otherwise its own
// rows could hide a truncation.

// selectStorage sums the numbers of the files of the table $1 and its partitions. It takes no lock.
const selectStorage = `
WITH RECURSIVE tree (id) AS (
	SELECT $1::oid UNION ALL SELECT inhrelid FROM pg_catalog.pg_inherits JOIN tree ON inhparent = id)
SELECT coalesce(sum(pg_catalog.pg_relation_filenode(id)::bigint), 0)::bigint FROM tree`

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
	err = checkStorage(ctx, conn, status, p.storage)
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
func checkStorage(ctx context.Context, conn *pgx.Conn, s ledger.Status, storage int64) error {
	if s.Target.Storage == 0 || s.Target.Storage == storage || s.Target.Ledger != s.Ledger {
		return nil
	}
	if has, err := hasRows(ctx, conn, s.Target.Name); has || err != nil {
		return err
	}
	return operator.Differs("table " + s.Target.Name + " was truncated")
}

// checkTarget returns [operator.Differs] if the table with a name was truncated, or is not the target in a ledger. A
// missing table passes, because a migration may have dropped it only for a moment.
func checkTarget(ctx context.Context, conn *pgx.Conn, s ledger.Status, name string) error {
	if s.Target.Table == 0 || s.Target.Ledger != s.Ledger {
		return nil
	}
	return client.Do(ctx, conn, func() error {
		var oid uint32
		var storage int64
		err := conn.QueryRow(ctx, "SELECT coalesce(to_regclass($1)::oid, 0)", name).Scan(&oid)
		switch {
		case err != nil || oid == 0:
			return err
		case oid != s.Target.Table:
			return operator.Differs("table " + name + " was dropped and made again")
		}
		if err := conn.QueryRow(ctx, selectStorage, oid).Scan(&storage); err != nil {
			return err
		}
		s.Target.Name = name
		return checkStorage(ctx, conn, s, storage)
	})
}

func hasRows(ctx context.Context, conn *pgx.Conn, table string) (has bool, err error) {
	err = conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM "+table+")", pgx.QueryExecModeExec).Scan(&has)
	return has, err
}
