package catalog

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// A Slot is the state of a replication slot.
type Slot struct {
	Confirmed position.LSN // its stream starts here at the earliest; 0 while it is being created
	Process   int32        // that uses it, or 0
	Lost      string       // why it cannot be used any more, or ""
}

// The column invalidation_reason exists from version 17 on.
const describeSlot = `
SELECT coalesce(confirmed_flush_lsn, '0/0')::text, coalesce(active_pid, 0),
	coalesce(to_jsonb(s) ->> 'invalidation_reason', CASE wal_status WHEN 'lost' THEN 'wal_removed' END, '')
FROM pg_catalog.pg_replication_slots s WHERE slot_name = $1 AND database = current_database()`

// DescribeSlot returns nil if the database has no such slot.
func DescribeSlot(ctx context.Context, conn *pgx.Conn, name string) (*Slot, error) {
	var s Slot
	var confirmed string
	err := conn.QueryRow(ctx, describeSlot, name).Scan(&confirmed, &s.Process, &s.Lost)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &s, s.Confirmed.UnmarshalText([]byte(confirmed))
}

// DatabaseOfSlot returns the database of the server that has a slot, or "".
func DatabaseOfSlot(ctx context.Context, conn *pgx.Conn, name string) (database string, err error) {
	const query = `SELECT coalesce(min(database::text), '') FROM pg_catalog.pg_replication_slots WHERE slot_name = $1`
	err = conn.QueryRow(ctx, query, name).Scan(&database)
	return database, err
}

// An InUse is the error for a slot that another process has.
type InUse struct {
	Slot    string
	Process int32
}

// Error names both.
func (e *InUse) Error() string {
	return fmt.Sprintf("the replication slot %s, which process %d of the server uses", e.Slot, e.Process)
}

// ExplainInUse turns the server's error for a slot that is in use into an [InUse].
func ExplainInUse(ctx context.Context, conn *pgx.Conn, name string, err error) error {
	if c := SQLState(err); c != "55006" && c != "42710" {
		return err
	}
	inUse := &InUse{Slot: name}
	if s, _ := DescribeSlot(ctx, conn, name); s != nil { // the process may have ended since
		inUse.Process = s.Process
	}
	return inUse
}

// CreateSlot creates a slot, which standbys may copy if the server can do that. It waits for open transactions.
func (s *Server) CreateSlot(ctx context.Context, conn *pgx.Conn, name string) error {
	statement := `SELECT pg_create_logical_replication_slot($1, 'pgoutput')`
	if s.Version >= 17 {
		statement = `SELECT pg_create_logical_replication_slot($1, 'pgoutput', failover => true)`
	}
	_, err := conn.Exec(ctx, statement, name)
	if SQLState(err) == "53400" {
		return s.noFreeSlot()
	}
	return ExplainInUse(ctx, conn, name, err)
}

func (s *Server) noFreeSlot() error {
	return refuse("the server has no free replication slot; drop one of pg_replication_slots, or %s",
		s.settingRemedy("max_replication_slots", s.MaxSlots+10))
}

// CheckFreeSlot returns an error unless a slot exists or can be created.
func (s *Server) CheckFreeSlot(ctx context.Context, conn *pgx.Conn, name string) error {
	const query = `SELECT count(*) < current_setting('max_replication_slots')::int
FROM pg_catalog.pg_replication_slots WHERE slot_name <> $1`
	var isFree bool
	if err := conn.QueryRow(ctx, query, name).Scan(&isFree); err != nil || isFree {
		return err
	}
	return s.noFreeSlot()
}

// DropSlot drops a slot if it exists.
func DropSlot(ctx context.Context, conn *pgx.Conn, name string) error {
	_, err := conn.Exec(ctx, `SELECT pg_drop_replication_slot($1)`, name)
	if SQLState(err) == "42704" {
		return nil
	}
	return ExplainInUse(ctx, conn, name, err)
}

const listNames = `
SELECT slot_name::text FROM pg_catalog.pg_replication_slots
WHERE starts_with(slot_name, $1) AND database = current_database()
UNION SELECT pubname::text FROM pg_catalog.pg_publication WHERE starts_with(pubname, $1)`

// DropAll drops the slots and the publications whose names have a prefix. It reports whether there were any.
func DropAll(ctx context.Context, conn *pgx.Conn, prefix string) (found bool, err error) {
	rows, _ := conn.Query(ctx, listNames, prefix) // rows has the error
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	for _, name := range names {
		if err == nil {
			err = DropSlot(ctx, conn, name)
		}
		if err == nil {
			_, err = conn.Exec(ctx, "DROP PUBLICATION IF EXISTS "+pgx.Identifier{name}.Sanitize())
		}
	}
	return len(names) > 0, err
}

// An IdleSlot is the slot of a flow that does not run.
type IdleSlot struct {
	Name     string
	Retained string // the size of its WAL, such as "12 MB"
}

const listIdleSlots = `
SELECT slot_name::text, coalesce(pg_size_pretty(pg_current_wal_lsn() - restart_lsn), 'none')
FROM pg_catalog.pg_replication_slots
WHERE slot_name ~ $1 AND NOT active AND database = current_database() ORDER BY 1`

// IdleSlots returns the slots of the database that match a regular expression, and that no process uses.
func IdleSlots(ctx context.Context, conn *pgx.Conn, pattern string) ([]IdleSlot, error) {
	rows, _ := conn.Query(ctx, listIdleSlots, pattern) // rows has the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[IdleSlot])
}
