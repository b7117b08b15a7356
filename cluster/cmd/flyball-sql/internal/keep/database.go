package keep

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// Scripts and flags name these variables of the process in place of the URL. So they have no password, and fit each
// machine.
const (
	urlVariable   = "FLYBALL_KEEP_URL"
	stateVariable = "FLYBALL_KEEP_STATE_URL"
)

// lockClass is the first key of the advisory locks. Changes of the schema flyball_keep take the one with the second key
// 0. The processes of a job share the one with its ID.
const lockClass = 0x6b656570

// A database is a session with the search path of its user.
type database struct {
	*pgx.Conn
	address  string // a URL, env:NAME or @FILE
	defaults string // with which the session has begun; see defaultsSQL
	// onlyReads says that the command changes nothing, so a member of the jobs' user may give it.
	onlyReads bool
}

// export sets the variables to the present URL.
func (d *database) export() (err error) {
	text := d.address
	var place secret.Ref
	if place.UnmarshalText([]byte(text)) == nil {
		if text, err = place.Value(); err != nil {
			return err
		}
	}
	u, err := url.Parse(text) // its error would show the password
	if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" {
		return errors.New("want first a URL such as postgres://USER@HOST/DATABASE, or its place as env:NAME or " +
			"@FILE; percent-encode the signs in a password")
	}
	query := u.Query()
	encode := func() string {
		u.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
		return u.String()
	}
	query.Set("target_session_attrs", "primary")
	err = os.Setenv(urlVariable, encode())
	query.Set("search_path", "flyball_keep")
	return errors.Join(err, os.Setenv(stateVariable, encode()))
}

// defaultsSQL is an expression with the settings with which new sessions of the user begin, besides those of the server.
const defaultsSQL = `ARRAY(SELECT setconfig::text FROM pg_db_role_setting
	WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
		AND setrole IN (0, quote_ident(current_user)::regrole::oid) ORDER BY setdatabase, setrole)::text`

func (d *database) connect(ctx context.Context) error {
	conn, err := postgres.Database{URL: "env:" + urlVariable}.Connect(ctx)
	if err != nil {
		return fmt.Errorf("connect to the database: %w", err)
	}
	d.Conn = conn
	// JIT would take longer than the queries of the catalog.
	return d.QueryRow(ctx, "SELECT set_config('jit', 'off', false), "+defaultsSQL).Scan(nil, &d.defaults)
}

func (d *database) close() {
	if d.Conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = d.Close(ctx) // the server rolls an open transaction back
}

func (d *database) exec(ctx context.Context, statement string, args ...any) error {
	_, err := d.Exec(ctx, statement, args...)
	return err
}

// texts returns the only column of a query.
func (d *database) texts(ctx context.Context, query string, args ...any) ([]string, error) {
	rows, _ := d.Query(ctx, query, args...) // rows has the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// execEach executes the statements that a query returns.
func (d *database) execEach(ctx context.Context, query string, args ...any) error {
	statements, err := d.texts(ctx, query, args...)
	if err != nil || len(statements) == 0 {
		return err
	}
	return d.exec(ctx, strings.Join(statements, "; "))
}

// limitLocks ends a wait for a lock long before the default deadlock_timeout. Otherwise the server might end a deadlock
// by aborting a migration.
const limitLocks = "SET LOCAL lock_timeout = '100ms'"

// atomically calls f in a transaction, in which the server prints all names with their schemas.
func (d *database) atomically(ctx context.Context, f func() error) error {
	const begin = "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL search_path = ''; " + limitLocks
	return pgx.BeginTxFunc(ctx, d.Conn, pgx.TxOptions{BeginQuery: begin}, func(pgx.Tx) error { return f() })
}

// patience is the time for which a command repeats what a migration prevents.
const patience = time.Minute

// patiently calls f until no migration is in its way.
func (d *database) patiently(ctx context.Context, f func() error) error {
	for giveUp := time.Now().Add(patience); ; {
		err := f()
		if !isMigrating(err) || time.Now().After(giveUp) || pause(ctx, time.Second) != nil {
			return err
		}
	}
}

// exclusively calls f while no other command changes jobs.
func (d *database) exclusively(ctx context.Context, f func() error) error {
	if err := d.exec(ctx, "SELECT pg_advisory_lock($1, 0)", lockClass); err != nil {
		return err
	}
	err := f()
	if d.exec(ctx, "SELECT pg_advisory_unlock($1, 0)", lockClass) != nil {
		d.close()
	}
	return err
}

// Codes of errors.
const (
	cannotConnectNow       = "57P03"
	hasDependents          = "2BP01"
	idleTimeout            = "25P03"
	insufficientPrivilege  = "42501"
	lockTimeout            = "55P03"
	notInPrerequisiteState = "55000"
	objectInUse            = "55006"
	queryCanceled          = "57014"
	undefinedFunction      = "42883"
	undefinedSchema        = "3F000"
	undefinedTable         = "42P01"
)

// serverError returns the server's error in err, or an empty one.
func serverError(err error) *pgconn.PgError {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e
	}
	return new(pgconn.PgError)
}

// isMissing reports whether an error is for a schema, a table or a function that does not exist.
func isMissing(err error) bool {
	return slices.Contains([]string{undefinedFunction, undefinedSchema, undefinedTable}, serverError(err).Code)
}

func identifier(parts ...string) string { return pgx.Identifier(parts).Sanitize() }

func literal(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// pause waits for a time, and returns the error of ctx.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
