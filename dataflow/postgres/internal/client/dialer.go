// Package client opens connections that have known settings, with or without a pooler.
//
// Settings are applied by statement, because poolers refuse them in the startup message and some proxies drop them.
//
// A connection is direct if the handshake has named its backend process. It gets its settings once, and prepares
// statements. Any other connection may lead to a pooler in transaction mode, whose sessions also serve other clients.
// Invariant: such a connection neither relies on the settings, locks and prepared statements of a session, nor changes
// them. [Begin] and [Do] apply the settings to one transaction.
//
// A process has one [locator] for each database, which finds the primary, and ends the requests that will get no
// answer. So a request that may take long needs no separate timeout.
package client

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Dialer opens connections to one database. Any goroutine may call its methods.
type Dialer struct {
	// Config is called for each connection, because secrets and certificates are rotated.
	Config func() (*pgx.ConnConfig, error)
	// Password overrides the configuration's, unless it is empty.
	Password secret.Ref
	// Settings take precedence over the server, the database, the user and the URL.
	Settings Settings
	// IsDurable turns synchronous_commit on if it is off.
	IsDurable bool
	// IsWatched subjects a connection to the locator if it leads to a primary although the configuration asks for none.
	IsWatched bool
	// Login notes the first success. It may be nil.
	Login *remote.Login

	isProxied       atomic.Bool             // the latest connection was not direct
	refusesSettings atomic.Bool             // in the startup message
	lacks           atomic.Pointer[factSet] // on the latest connection
}

// ErrPooled is the error for a pooler where a session or replication is needed.
var ErrPooled = errors.New("the address belongs to a pooler, and reading changes needs a session of its own; give " +
	"the source the direct address of the server. Sinks and lookups may stay behind the pooler")

// poolerHint is the parameter with which URLs for Prisma say that they name a pooler.
const poolerHint = "pgbouncer"

// Dial opens a connection for use with [Begin] and [Do]. Its error wraps a [*LoginError].
func (d *Dialer) Dial(ctx context.Context) (*pgx.Conn, error) {
	conn, err := d.dial(ctx, !d.isProxied.Load())
	if err == nil && IsPooled(conn) && conn.Config().DefaultQueryExecMode == pgx.QueryExecModeCacheStatement {
		HangUp(conn) // its mode is fixed
		conn, err = d.dial(ctx, false)
	}
	return conn, d.conclude(err)
}

// DialSession opens a connection with a session of its own, which has the settings. Its error wraps a [*LoginError].
func (d *Dialer) DialSession(ctx context.Context) (*pgx.Conn, error) {
	conn, err := d.dial(ctx, true)
	if err == nil && IsPooled(conn) {
		if err = d.claimSession(ctx, conn); err != nil {
			HangUp(conn)
			conn = nil
		}
	}
	return conn, d.conclude(err)
}

// claimSession tells a plain proxy from a pooler, and applies the settings behind the former. A pooler either gives the
// session that was used last to the next client, or gives one client several sessions.
func (d *Dialer) claimSession(ctx context.Context, conn *pgx.Conn) error {
	other, err := d.dial(ctx, false)
	if err != nil {
		return err
	}
	defer HangUp(other)
	ctx, cancel := context.WithTimeout(ctx, conn.Config().ConnectTimeout)
	defer cancel()

	own := backendOf(conn)
	for _, c := range []*pgx.Conn{conn, conn, other, conn, other, other, conn} {
		var process int32
		if err := c.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeExec).Scan(&process); err != nil {
			return err
		}
		if (process == own.first) != (c == conn) {
			return ErrPooled
		}
	}
	return own.settle(ctx, conn)
}

// DialOther logs in with a connection that open makes, such as one for replication, at the host of the latest
// connection to the primary. Its error wraps a [*LoginError].
func (d *Dialer) DialOther(ctx context.Context, open func(*pgx.ConnConfig) error) error {
	config, err := d.Config()
	if err == nil {
		s := search{locator: locatorOf(config), dialer: d}
		s.open = func(_ context.Context, c *pgx.ConnConfig) (*pgx.Conn, error) { return nil, open(c) }
		_, err = s.run(ctx, s.locator.arrange(config)[:1])
	}
	if isRefusedParameter(err) {
		err = ErrPooled
	}
	return d.conclude(err)
}

func (d *Dialer) dial(ctx context.Context, mayPrepare bool) (conn *pgx.Conn, err error) {
	config, err := d.Config()
	if err != nil {
		return nil, err
	}
	if !mayPrepare {
		config.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
	}
	link, err := locatorOf(config).dial(ctx, d, config)
	if err != nil {
		return nil, err
	}
	conn = link.conn

	ctx, cancel := context.WithTimeout(ctx, config.ConnectTimeout)
	defer cancel()
	ofURL, _ := splitParameters(config.RuntimeParams)
	b, err := describeBackend(ctx, link, ofURL.With(d.Settings), d.IsDurable)
	if err == nil && uint32(b.first) == conn.PgConn().PID() && config.RuntimeParams[poolerHint] != "true" {
		err = b.settle(ctx, conn)
	}
	if err != nil {
		HangUp(conn)
		return nil, err
	}
	d.isProxied.Store(b.isPooled)
	return conn, nil
}

// logIn calls open with complete copies of a configuration, until one succeeds. The startup message has the parameters
// of the URL unless a pooler refuses them, because some are meant for a proxy or cannot be set later.
func (d *Dialer) logIn(ctx context.Context, config *pgx.ConnConfig, open func(*pgx.ConnConfig) error) error {
	c, isBare := config.Copy(), d.refusesSettings.Load()
	if isBare {
		_, c.RuntimeParams = splitParameters(c.RuntimeParams)
	}
	for name := range c.RuntimeParams {
		if _, isFixed := d.Settings[strings.ToLower(name)]; isFixed || name == poolerHint {
			delete(c.RuntimeParams, name)
		}
	}
	c.RuntimeParams["client_encoding"] = "UTF8"

	err := withPassword(ctx, c, d.Password, open)
	if isRefusedParameter(err) && !isBare {
		d.refusesSettings.Store(true)
		return d.logIn(ctx, config, open)
	}
	return err
}

// isRefusedParameter recognizes the error of PgBouncer, which has one code for all.
func isRefusedParameter(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && strings.HasPrefix(e.Message, "unsupported") && strings.Contains(e.Message, "startup parameter")
}

// HangUp closes a connection, which may be nil or within a query.
func HangUp(conn *pgx.Conn) {
	if conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = conn.Close(ctx) // the server rolls an open transaction back
}
