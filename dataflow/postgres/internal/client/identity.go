package client

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// An Identity tells a primary from the others that a database has had.
type Identity struct {
	// System is the same for all servers that descend from one initdb.
	System string
	// Timeline rises with each promotion, and with each restore to a point in time.
	Timeline int32
	// Started is the value of [StartedSQL].
	Started int64
}

// StartedSQL is an expression for the start of the server, in microseconds. While it stays the same, the server has
// lost no transaction that it has flushed. Any role may evaluate it.
const StartedSQL = "(extract(epoch FROM pg_catalog.pg_postmaster_start_time()) * 1000000)::int8"

const identify = `
SELECT system_identifier::text, ('x' || left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8))::bit(32)::int4,
	` + StartedSQL + ` FROM pg_catalog.pg_control_system()`

// Identify returns the identity of the primary that answers the next request of a connection.
func Identify(ctx context.Context, conn *pgx.Conn) (id Identity, err error) {
	err = conn.QueryRow(ctx, identify).Scan(&id.System, &id.Timeline, &id.Started)
	return id, err
}
