package client

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// An Identity tells a primary from the others that a database has had. A field is zero if the role or the server
// lacks the function for it.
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

// Identify returns the identity of the primary that answers the next request of a connection.
func Identify(ctx context.Context, conn *pgx.Conn) (Identity, error) {
	s, err := backendOf(conn).lacks.inspect(ctx, conn.PgConn(), "")
	if errors.Is(err, pgconn.ErrStandbyConnection) {
		err = &LoginError{Err: err}
	}
	return s.Identity, err
}

// facts are the expressions for a [sighting].
var facts = [...]string{
	"(SELECT system_identifier FROM pg_catalog.pg_control_system())",
	"('x' || left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8))::bit(32)::int4",
	StartedSQL,
	"pg_catalog.pg_current_wal_flush_lsn() - '0/0'",
	"EXISTS (SELECT FROM pg_catalog.pg_get_replication_slots() WHERE slot_type = 'logical')",
}

// A factSet has the facts that a server refuses to tell. They are not asked for again, because the error would end an
// open transaction, and fill the server's log.
type factSet [len(facts)]bool

// inspect describes a primary, or returns [pgconn.ErrStandbyConnection]. It adds refused functions to the set.
// Its queries begin with prefix, and work on a replication connection, too.
func (lacks *factSet) inspect(ctx context.Context, conn *pgconn.PgConn, prefix string) (s sighting, err error) {
	row, err := lacks.ask(ctx, conn, prefix)
	if isLacking(err) && conn.TxStatus() == 'I' {
		for i := range facts {
			var others factSet
			for j := range others {
				others[j] = j != i
			}
			_, err := others.ask(ctx, conn, prefix)
			lacks[i] = isLacking(err)
		}
		row, err = lacks.ask(ctx, conn, prefix)
	}
	if err != nil {
		return s, err
	}
	number := func(text []byte) int64 {
		n, _ := strconv.ParseInt(string(text), 10, 64) // NULL is 0
		return n
	}
	s.Identity = Identity{System: string(row[0]), Timeline: int32(number(row[1])), Started: number(row[2])}
	s.flushed, s.hasSlots, s.lacksSlots = number(row[3]), string(row[4]) == "t", string(row[4]) == "f"
	return s, nil
}

// ask returns the facts of a primary, with NULL for those in the set.
func (lacks *factSet) ask(ctx context.Context, conn *pgconn.PgConn, prefix string) ([][]byte, error) {
	columns := facts
	for i := range columns {
		if lacks[i] {
			columns[i] = "NULL"
		}
	}
	query := prefix + "SELECT " + strings.Join(columns[:], ", ") + " WHERE NOT pg_catalog.pg_is_in_recovery()"
	results, err := conn.Exec(ctx, query).ReadAll()
	if err != nil {
		return nil, err
	}
	if len(results[len(results)-1].Rows) == 0 {
		return nil, pgconn.ErrStandbyConnection
	}
	return lastRow(results), nil
}

// isLacking reports whether an error says that a function is missing, forbidden or not supported.
func isLacking(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains([]string{"42883", "42501", "0A000", "55000"}, e.Code)
}
