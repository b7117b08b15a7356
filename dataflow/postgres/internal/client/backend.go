package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// A backend is the server's side of a connection. It is in the connection's custom data.
type backend struct {
	isPooled  bool
	isDurable bool
	settings  string       // as rows of VALUES, quoted by the server
	first     int32        // the process that has answered first
	process   atomic.Int32 // see Process
	lacks     factSet
	socket    *socket // nil unless a locator watches the connection
}

const backendKey = "flyball backend"

// backendOf takes a connection that no Dialer has opened for a direct one.
func backendOf(conn *pgx.Conn) *backend {
	if b, ok := conn.PgConn().CustomData()[backendKey].(*backend); ok {
		return b
	}
	return &backend{}
}

// listSettings has the process, and the settings in $1 that a statement can apply. The role comes last, because it
// may lack the right to apply the others.
const listSettings = `
SELECT pg_backend_pid(), string_agg(format('(%L, %L)', key, value), ', ' ORDER BY key = 'role')
FROM json_each_text($1) LEFT JOIN pg_catalog.pg_settings ON lower(name) = key
WHERE coalesce(context IN ('user', 'superuser'), key = 'role' OR key LIKE '%.%')`

// describeBackend gives a new connection its backend, which counts as pooled.
func describeBackend(ctx context.Context, l link, s Settings, isDurable bool) (*backend, error) {
	conn := l.conn
	if conn.PgConn().ParameterStatus("client_encoding") != "UTF8" { // poolers keep this one for each client
		if _, err := conn.Exec(ctx, "SET client_encoding = 'UTF8'"); err != nil {
			return nil, err
		}
	}
	text, _ := json.Marshal(s) // it has only strings
	var batch pgconn.Batch
	batch.ExecParams(begin, nil, nil, nil, nil)
	batch.ExecParams("SET LOCAL statement_timeout = 0", nil, nil, nil, nil)
	batch.ExecParams("SET LOCAL idle_in_transaction_session_timeout = 0", nil, nil, nil, nil)
	batch.ExecParams(listSettings, [][]byte{text}, nil, nil, nil)
	results, err := conn.PgConn().ExecBatch(ctx, &batch).ReadAll()
	if err == nil {
		err = Rollback(ctx, conn) // a round trip of its own, which a pooler in statement mode refuses
	}
	if err != nil {
		return nil, err
	}
	row := lastRow(results)
	b := &backend{isPooled: true, isDurable: isDurable, first: parseProcess(row[0]), settings: string(row[1])}
	b.lacks, b.socket = l.lacks, l.socket
	conn.PgConn().CustomData()[backendKey] = b
	return b, nil
}

func lastRow(results []*pgconn.Result) [][]byte { return results[len(results)-1].Rows[0] }

func parseProcess(text []byte) int32 {
	n, _ := strconv.ParseInt(string(text), 10, 32) // it is an int4
	return int32(n)
}

// statement returns the SQL that applies the settings to the transaction or to the session.
func (b *backend) statement(isLocal bool) string {
	sql := fmt.Sprintf("SELECT FROM (VALUES %s) s (name, value) WHERE set_config(name, value, %t) IS NULL",
		b.settings, isLocal)
	if b.isDurable {
		sql += fmt.Sprintf("; SELECT set_config('synchronous_commit', 'on', %t) "+
			"WHERE current_setting('synchronous_commit') = 'off'", isLocal)
	}
	return sql
}

// settle applies the settings to a session that the connection has to itself.
func (b *backend) settle(ctx context.Context, conn *pgx.Conn) error {
	b.isPooled = false
	b.process.Store(b.first)
	if b.socket != nil {
		b.socket.process.Store(b.first)
	}
	return CopySettings(ctx, conn.PgConn(), conn)
}

// CopySettings applies the settings of a connection to the session of another one.
func CopySettings(ctx context.Context, to *pgconn.PgConn, from *pgx.Conn) error {
	return to.Exec(ctx, backendOf(from).statement(false)).Close()
}

// IsPooled reports whether each transaction of a connection may get another session.
func IsPooled(conn *pgx.Conn) bool { return backendOf(conn).isPooled }

// Process returns a function for the ID of the process that serves the next request of an idle connection. Behind a
// pooler that is 0 until a transaction has begun. Any goroutine may call the function.
func Process(conn *pgx.Conn) func() int32 {
	b := backendOf(conn)
	b.forgetProcess()
	return b.process.Load
}

func (b *backend) forgetProcess() {
	if b.isPooled {
		b.process.Store(0)
	}
}

const begin = "BEGIN ISOLATION LEVEL READ COMMITTED"

// Begin returns a batch for the first statements of a transaction that has the settings. On a direct connection the
// transaction begins with that batch, which saves a round trip.
func Begin(ctx context.Context, conn *pgx.Conn) (*pgx.Batch, error) {
	var batch pgx.Batch
	b := backendOf(conn)
	if !b.isPooled {
		batch.Queue(begin)
		return &batch, nil
	}
	b.forgetProcess()
	results, err := conn.PgConn().Exec(ctx, begin+"; "+b.statement(true)+"; SELECT pg_backend_pid()").ReadAll()
	if err != nil {
		return nil, err
	}
	b.process.Store(parseProcess(lastRow(results)[0]))
	return &batch, nil
}

// Transact commits the statements that queue adds to a batch. They hold no lock while the server waits for the client.
func Transact(ctx context.Context, conn *pgx.Conn, queue func(*pgx.Batch)) error {
	batch, err := Begin(ctx, conn)
	if err != nil {
		return err
	}
	defer backendOf(conn).forgetProcess()
	queue(batch)
	batch.Queue("COMMIT")
	return conn.SendBatch(ctx, batch).Close()
}

// Do calls f with the settings in effect. That may take a transaction, so f must end at the first error of the server.
func Do(ctx context.Context, conn *pgx.Conn, f func() error) error {
	end, err := Hold(ctx, conn)
	if err != nil {
		return err
	}
	return cmp.Or(f(), end())
}

// Hold is like [Do], and keeps the settings in effect until end is called.
func Hold(ctx context.Context, conn *pgx.Conn) (end func() error, err error) {
	if !IsPooled(conn) || conn.PgConn().TxStatus() != 'I' {
		return func() error { return nil }, nil
	}
	_, err = Begin(ctx, conn)
	return func() error { return finish(ctx, conn, "COMMIT") }, err // after an error, COMMIT rolls back
}

// Rollback ends the open transaction.
func Rollback(ctx context.Context, conn *pgx.Conn) error { return finish(ctx, conn, "ROLLBACK") }

func finish(ctx context.Context, conn *pgx.Conn, statement string) error {
	defer backendOf(conn).forgetProcess()
	return conn.PgConn().Exec(ctx, statement).Close()
}

// DryRun calls f in a transaction that has the settings, and rolls that back.
func DryRun(ctx context.Context, conn *pgx.Conn, f func() error) error {
	batch, err := Begin(ctx, conn)
	if err == nil {
		err = conn.SendBatch(ctx, batch).Close()
	}
	if err != nil {
		return err
	}
	return cmp.Or(f(), Rollback(ctx, conn))
}
