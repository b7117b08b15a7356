//go:build linux

package pgtest

import (
	"context"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
)

// An idleSession holds the connection of the latest query for the next one. Tests poll, and a new session costs the
// server far more than their queries.
type idleSession struct{ conn atomic.Pointer[pgx.Conn] }

// replace closes the held connection, if any, and holds another.
func (s *idleSession) replace(conn *pgx.Conn) {
	if old := s.conn.Swap(conn); old != nil {
		old.Close(context.Background())
	}
}

func (s *idleSession) close() { s.replace(nil) }

// takeSession returns a connection with the time zone UTC. It is the idle one if that still works.
func (db DB) takeSession() *pgx.Conn {
	db.t.Helper()
	const setZone = "SET TimeZone = 'UTC'"
	ctx := context.Background()
	if conn := db.idle.conn.Swap(nil); conn != nil {
		if _, err := conn.Exec(ctx, setZone); err == nil && conn.Config().ConnString() == db.URL {
			return conn
		}
		conn.Close(ctx)
	}
	conn := db.connect()
	conn.Exec(ctx, setZone) // the query reports a failure
	return conn
}

// releaseSession resets a connection and makes it the idle one. Once the test has ended, it closes it.
func (db DB) releaseSession(conn *pgx.Conn) {
	if _, err := conn.Exec(db.t.Context(), "DISCARD ALL"); err != nil {
		conn.Close(context.Background())
		return
	}
	db.idle.replace(conn)
}
