package postgres

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// sessions are the connections of a step in one attempt. They are opened when they are needed.
type sessions struct {
	db      Database
	dialer  *client.Dialer
	outage  *remote.Outage
	attempt context.Context
	idle    chan backend
	closer  *time.Timer // see release
}

// A backend is a connection and its age. The zero value is not open.
type backend struct {
	conn   *pgx.Conn
	opened time.Time
}

// maxBackendAge is the time after which a connection is replaced. Vacuum cannot reach its temporary tables, which
// would in the end bring the database to the wraparound of transaction IDs.
const maxBackendAge = time.Hour

// newSessions returns up to n connections, which end with ctx.
func newSessions(ctx context.Context, db Database, dialer *client.Dialer, outage *remote.Outage, n int) *sessions {
	s := &sessions{db: db, dialer: dialer, outage: outage, attempt: ctx, idle: make(chan backend, n)}
	for range n {
		s.idle <- backend{}
	}
	s.closer = time.AfterFunc(maxBackendAge, s.closeIdle)
	s.closer.Stop()
	context.AfterFunc(ctx, func() {
		for range n {
			client.HangUp((<-s.idle).conn)
		}
	})
	return s
}

// release closes an idle connection after a pause, unless release is called again before that.
func (s *sessions) release(pause time.Duration) { s.closer.Reset(pause) }

func (s *sessions) closeIdle() {
	select {
	case b := <-s.idle:
		client.HangUp(b.conn)
		s.idle <- backend{}
	default:
	}
}

// do calls f with a connection. It repeats that, with a new one, while the server is unavailable or another
// transaction is in the way.
func (s *sessions) do(ctx context.Context, f func(*pgx.Conn) error) error {
	return markLasting(s.outage.RetryFor(ctx, func() error { return s.try(ctx, f) }, func(err error) remote.Cause {
		switch catalog.SQLState(err) {
		case "40001", "40P01", "55P03", "57014":
			return remote.Cause{
				What: "another session of the database " + s.db.address() +
					", which holds a lock or cancels statements",
				Remedy: lockRemedy + ", or raise statement_timeout",
			}
		}
		return s.db.causeOf(err)
	}))
}

func (s *sessions) try(ctx context.Context, f func(*pgx.Conn) error) (err error) {
	var b backend
	select {
	case b = <-s.idle:
	case <-ctx.Done():
		return ctx.Err()
	case <-s.attempt.Done():
		return s.attempt.Err()
	}
	var isSound bool
	defer func() {
		if !isSound {
			client.HangUp(b.conn)
			b = backend{}
		}
		s.idle <- b
	}()

	if b.conn == nil || time.Since(b.opened) > maxBackendAge {
		client.HangUp(b.conn)
		if b.conn, err = s.dialer.Dial(ctx); err != nil {
			return err
		}
		b.opened = time.Now()
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	socket, process := b.conn.PgConn().Conn(), client.Process(b.conn)
	var seen atomic.Pointer[remote.Cause]
	defer time.AfterFunc(slowRequest, func() { s.watch(ctx, socket, process, &seen) }).Stop()
	err = f(b.conn)
	isSound = err == nil
	if c := seen.Load(); c != nil && c.What != "" && errors.Is(err, context.DeadlineExceeded) {
		return &blockedError{err, *c}
	}
	return err
}

// slowRequest is the time after which the server is asked about a request, and between such questions.
const slowRequest = 3 * time.Second

// maxPoolWait is the time after which a request is sent again if a pooler has not passed it on.
const maxPoolWait = 3 * time.Minute

// describeWait returns the process whose lock the process $1 waits for, and whether either of them waits for a standby.
// It has no row if the process has ended, or has long waited for its client.
const describeWait = `
SELECT blocker,
	EXISTS (SELECT FROM pg_catalog.pg_stat_activity s WHERE s.pid IN ($1, blocker) AND s.wait_event = 'SyncRep')
FROM pg_catalog.pg_stat_activity,
	LATERAL (SELECT CASE WHEN wait_event_type = 'Lock' THEN (pg_blocking_pids(pid))[1] END) AS b (blocker)
WHERE pid = $1 AND (wait_event_type = 'Client' AND state_change < now() - interval '3 minutes') IS NOT TRUE`

// watch reports the cause of a slow request, until ctx ends. It closes the socket if the server does not work on the
// request, as after a failover or behind a stalled proxy. A timeout could not tell that from a large commit. It
// keeps the latest cause in seen.
func (s *sessions) watch(
	ctx context.Context, socket io.Closer, process func() int32, seen *atomic.Pointer[remote.Cause],
) {
	end, served := func() {}, time.Now()
	defer func() { end() }()
	for pauses := (remote.Backoff{First: slowRequest, Max: slowRequest}); ctx.Err() == nil; _ = pauses.Pause(ctx) {
		pid := process()
		if pid != 0 {
			served = time.Now()
		}
		cause, err := s.askAbout(ctx, pid)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, pgx.ErrNoRows), pid == 0 && time.Since(served) > maxPoolWait:
			_ = socket.Close()
			return
		case err != nil:
			cause = s.db.causeOf(err)
		}
		seen.Store(&cause)
		next := func() {}
		if cause.What != "" {
			next = s.outage.BeginFor(cause)
		}
		end()
		end = next
	}
}

func (s *sessions) askAbout(ctx context.Context, pid int32) (c remote.Cause, err error) {
	if pid == 0 {
		return remote.Cause{
			What:   "the pooler " + s.db.address() + ", which has no free connection to its server",
			Remedy: "check that the server runs and the pooler is not paused, or raise the size of the pool",
		}, nil
	}
	conn, err := s.dialer.Dial(ctx)
	if err != nil {
		return c, err
	}
	defer client.HangUp(conn)
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	var blocker *int32
	var awaitsStandby bool
	err = conn.QueryRow(ctx, describeWait, pid).Scan(&blocker, &awaitsStandby)
	if awaitsStandby {
		c = awaitedStandby(s.db)
	} else if blocker != nil {
		c.What = fmt.Sprintf("a lock of process %d in the database %s", *blocker, s.db.address())
		c.Remedy = endRemedy(*blocker)
	}
	return c, err
}

// inspect calls f once, for the checks at the start of an attempt. It does not wait for a server that is unavailable,
// so that a flow with a wrong address ends.
func (s *sessions) inspect(ctx context.Context, f func(*pgx.Conn) error) error {
	err := s.try(ctx, f)
	if s.db.awaited(err) != "" {
		return operator.Unavailable(err)
	}
	return markLasting(err)
}

// markLasting marks errors as permanent that only a user can mend: a wrong name or a missing privilege.
func markLasting(err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || !strings.Contains("0A 28 3D 3F 42", e.Code[:2]) || errors.As(err, new(*client.LoginError)) {
		return err
	}
	if more := strings.TrimSpace(e.Detail + " " + e.Hint); more != "" {
		err = fmt.Errorf("%w: %s", err, more)
	}
	return operator.Permanent(err)
}
