package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

type connectFunc func(context.Context) (*pgx.Conn, error)

// sessions are the connections of a step in one attempt. They are opened when they are needed.
type sessions struct {
	db      Database
	connect connectFunc
	outage  *remote.Outage
	attempt context.Context
	idle    chan *pgx.Conn // nil stands for a connection that is not open
}

// newSessions returns up to n connections, which end with ctx.
func newSessions(ctx context.Context, db Database, connect connectFunc, outage *remote.Outage, n int) *sessions {
	s := &sessions{db: db, connect: connect, outage: outage, attempt: ctx, idle: make(chan *pgx.Conn, n)}
	for range n {
		s.idle <- nil
	}
	context.AfterFunc(ctx, func() {
		for range n {
			hangUp(<-s.idle)
		}
	})
	return s
}

// do calls f with a connection. It repeats that, with a new one, while the server is away or another transaction is in
// the way.
func (s *sessions) do(ctx context.Context, f func(*pgx.Conn) error) error {
	return markLasting(s.outage.Retry(ctx, func() error { return s.try(ctx, f) }, func(err error) string {
		switch sqlState(err) {
		case "40001", "40P01", "55P03", "57014":
			return "another session of the database " + s.db.address() + ", which holds a lock or cancels statements"
		}
		return s.db.awaited(err)
	}))
}

func (s *sessions) try(ctx context.Context, f func(*pgx.Conn) error) (err error) {
	var conn *pgx.Conn
	select {
	case conn = <-s.idle:
	case <-ctx.Done():
		return ctx.Err()
	case <-s.attempt.Done():
		return s.attempt.Err()
	}
	var isSound bool
	defer func() {
		if !isSound {
			hangUp(conn)
			conn = nil
		}
		s.idle <- conn
	}()

	if conn == nil {
		if conn, err = s.connect(ctx); err != nil {
			return err
		}
	}
	err = f(conn)
	isSound = err == nil
	return err
}

// inspect calls f with a connection of its own, for the checks at the start of an attempt. It does not wait for a
// server that is away, so that a flow with a wrong address ends.
func (d Database) inspect(ctx context.Context, connect connectFunc, f func(*pgx.Conn) error) error {
	conn, err := connect(ctx)
	if err == nil {
		defer hangUp(conn)
		err = f(conn)
	}
	if d.awaited(err) != "" {
		return operator.Unavailable(err)
	}
	return markLasting(err)
}

// markLasting marks errors as permanent that only a user can mend: a wrong password, database, name or privilege.
func markLasting(err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || !strings.Contains("0A 28 3D 3F 42", e.Code[:2]) {
		return err
	}
	if more := strings.TrimSpace(e.Detail + " " + e.Hint); more != "" {
		err = fmt.Errorf("%w: %s", err, more)
	}
	return operator.Permanent(err)
}
