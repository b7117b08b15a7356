package catalog

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

const flush = `
BEGIN;
SET LOCAL synchronous_commit = on;
SELECT pg_logical_emit_message(true, 'flyball', ''), pg_current_xact_id();
COMMIT;
SELECT pg_current_wal_flush_lsn()`

// Flush makes all transactions durable that are visible now. Others may have committed asynchronously, and a crash of
// the server would take back rows that a snapshot has read. It commits an empty message to the WAL, and returns the ID
// of that transaction and a place behind it.
func Flush(ctx context.Context, conn *pgconn.PgConn) (xid string, end position.LSN, err error) {
	results, err := conn.Exec(ctx, flush).ReadAll()
	if SQLState(err) == "42501" {
		return "", 0, refuse("%w; grant the user EXECUTE on it", err)
	}
	if err != nil {
		return "", 0, err
	}
	if len(results) != 5 || len(results[2].Rows) != 1 || len(results[4].Rows) != 1 {
		return "", 0, errors.New("flush the WAL: the server's answer is incomplete")
	}
	err = end.UnmarshalText(results[4].Rows[0][0])
	return string(results[2].Rows[0][1]), end, err
}

// HaveEnded reports whether all transactions before one have ended.
func HaveEnded(ctx context.Context, conn *pgx.Conn, xid string) (ended bool, err error) {
	const query = `SELECT pg_snapshot_xmin(pg_current_snapshot()) >= $1::text::xid8`
	err = conn.QueryRow(ctx, query, xid).Scan(&ended)
	return ended, err
}

// CurrentSnapshot returns the transactions that are visible now.
func CurrentSnapshot(ctx context.Context, conn *pgx.Conn) (position.Snapshot, error) {
	var text string
	if err := conn.QueryRow(ctx, "SELECT pg_current_snapshot()::text").Scan(&text); err != nil {
		return position.Snapshot{}, err
	}
	return position.ParseSnapshot(text)
}

const oldestTransaction = `
SELECT name, pid FROM (
	SELECT format('process %s (%s)', pid, concat_ws(', ', usename, datname, nullif(application_name, ''))),
		pid, age(backend_xid)
	FROM pg_catalog.pg_stat_activity WHERE backend_xid IS NOT NULL
	UNION ALL
	SELECT format('PREPARE TRANSACTION %L', gid), 0, age(transaction) FROM pg_catalog.pg_prepared_xacts
	UNION ALL
	SELECT '', 0, NULL
) AS open (name, pid, age) ORDER BY age DESC NULLS LAST LIMIT 1`

// OldestTransaction names the oldest open transaction that has written, in any database, or returns "". Its process is
// 0 if it is prepared.
func OldestTransaction(ctx context.Context, conn *pgx.Conn) (name string, pid int32, err error) {
	err = conn.QueryRow(ctx, oldestTransaction).Scan(&name, &pid)
	return name, pid, err
}
