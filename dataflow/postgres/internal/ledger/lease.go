package ledger

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// LeaseTime is the time for which a [Lease] lasts after its renewal.
const LeaseTime = 15 * time.Second

// leaseSuffix ends the name of the row for a step's lease. Its column flow has the keys, and committed the renewal.
const leaseSuffix = " (lease)"

// A Lease shows that a step runs behind a pooler, where it cannot hold a lock; see package rival.
type Lease struct {
	State   string
	Keys    []int32
	Renewed time.Time
}

// Exists reports whether the ledger exists.
func (e Entry) Exists(ctx context.Context, conn *pgx.Conn) (exists bool, err error) {
	err = client.Do(ctx, conn, func() error {
		return conn.QueryRow(ctx, "SELECT to_regclass($1) IS NOT NULL", e.table()).Scan(&exists)
	})
	return exists, err
}

// QueueLeases queues the query for the unexpired leases of all steps.
func (e Entry) QueueLeases(b *pgx.Batch, all *[]Lease) {
	b.Queue("SELECT state, flow::int4[], committed FROM "+e.table()+" WHERE step LIKE $1 AND checkpoint = 0 "+
		"AND committed > clock_timestamp() - $2::interval ORDER BY state, step", "%"+leaseSuffix, LeaseTime).
		Query(func(rows pgx.Rows) (err error) {
			*all, err = pgx.CollectRows(rows, pgx.RowToStructByPos[Lease])
			return err
		})
}

// QueueRenewal queues the statements that renew the step's lease on some keys. Without keys they end it. Their
// transaction waits neither for a disk nor for a standby.
func (e Entry) QueueRenewal(b *pgx.Batch, keys ...int32) {
	b.Queue("SET LOCAL synchronous_commit = off")
	b.Queue("INSERT INTO "+e.table()+" (state, step, flow, committed) "+
		"VALUES ($1, $2, coalesce($3::int4[], '{}'), clock_timestamp()) "+
		"ON CONFLICT (state, step) DO UPDATE SET flow = excluded.flow, committed = excluded.committed",
		e.State, e.Step+leaseSuffix, keys)
}
