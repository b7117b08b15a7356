package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Database describes how to connect to a database. As the field Postgres of a flow's parameters it defines the
// flags -postgres-url and -postgres-password.
type Database struct {
	// URL is a connection string as psql takes it, such as postgres://app@db1,db2/shop?sslmode=verify-full. Of several
	// hosts, sources and sinks use the primary. The variables PGHOST, PGUSER and so on supply what it lacks. Parameters
	// for pgx and pgxpool, such as default_query_exec_mode and pool_max_conns, are ignored. Sinks and lookups may go
	// through a pooler in transaction mode.
	//
	// Plans and pages show the URL, so it may not contain a password. It may instead be env:NAME or @FILE, the place
	// of a connection string with or without one.
	URL string `help:"postgres://USER@HOST:PORT/DATABASE without a password, or its place as env:NAME or @FILE"`

	// Password is read for each connection, so it can be replaced while a flow runs. For Amazon RDS it may be
	// iam:aws; see the module dataflow/aws.
	Password secret.Ref `help:"password, as env:NAME or @FILE"`
}

// Connect opens a connection, for programs that also create tables, for example. The caller closes it. Its session
// uses UTC and has no statement timeout, unless it belongs to a pooler.
//
// If the URL has target_session_attrs=primary or read-write, the connection goes to the primary that the flows of the
// process use. It breaks when that server is replaced or falls silent.
func (d Database) Connect(ctx context.Context) (*pgx.Conn, error) {
	dialer := d.anyHost(nil)
	conn, err := dialer.DialSession(ctx)
	if errors.Is(err, client.ErrPooled) {
		return dialer.Dial(ctx)
	}
	return conn, err
}

// UsePrimary keeps a service's own connections on the primary that its flows use. It is a BeforeConnect for pgxpool:
//
//	config.BeforeConnect = postgres.UsePrimary
//	pool, err := pgxpool.NewWithConfig(ctx, config)
//
// Without it, pgx takes the first host that answers, which may be a standby, or a former primary whose writes are lost.
// With it, a connection breaks when its server is replaced or falls silent, and the pool opens another. Each new
// connection costs a second login.
func UsePrimary(ctx context.Context, config *pgx.ConnConfig) error {
	return client.Steer(ctx, config, connectTimeout)
}

// anyHost returns a dialer for the first host that answers. Login is nil for a check, which waits for no refusal.
func (d Database) anyHost(login *remote.Login) *client.Dialer {
	return &client.Dialer{
		Config: d.config, Password: d.Password, Settings: client.Basic, IsWatched: login != nil, Login: login,
	}
}

// primary is anyHost for the present primary. It answers a commit only when that is on its disk.
func (d Database) primary(login *remote.Login) *client.Dialer {
	return &client.Dialer{
		Config: d.primaryConfig, Password: d.Password, Settings: client.NoTimeouts, IsDurable: true, Login: login,
	}
}

// connectTimeout limits the connection to one host, unless the URL has connect_timeout.
const connectTimeout = 10 * time.Second

// keepAlive ends a connection within a minute after its server has vanished.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 10 * time.Second, Count: 4}

// config returns the configuration in the URL.
func (d Database) config() (*pgx.ConnConfig, error) {
	text, err := d.connectionString()
	if err != nil {
		return nil, err
	}
	return parseConfig(text, d.URL)
}

// parseConfig returns the configuration for a connection string, which may be a secret. Errors have shown instead.
func parseConfig(text, shown string) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig(text)
	if parse, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		parse.ConnString = shown
	}
	if err != nil {
		return nil, fmt.Errorf("the URL of the database: %w", err)
	}
	dropClientSettings(config)
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "flyball")
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, connectTimeout)
	config.DialFunc = (&net.Dialer{Timeout: config.ConnectTimeout, KeepAliveConfig: keepAlive}).DialContext
	return config, nil
}

// dropClientSettings removes the URL parameters meant for the service's pgx. The server refuses the parameters of
// pgxpool, and the connector's queries need the server to describe the types of their arguments.
func dropClientSettings(config *pgx.ConnConfig) {
	const cacheCapacity = 512 // the default of pgx
	maps.DeleteFunc(config.RuntimeParams, func(key, _ string) bool { return strings.HasPrefix(key, "pool_") })
	config.DefaultQueryExecMode = pgx.QueryExecModeCacheStatement
	config.StatementCacheCapacity, config.DescriptionCacheCapacity = cacheCapacity, cacheCapacity
}

// primaryConfig is config for the present primary.
func (d Database) primaryConfig() (*pgx.ConnConfig, error) {
	config, err := d.config()
	if err == nil {
		config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
	return config, err
}

// inlinePassword matches a password in a URL or among keywords.
var inlinePassword = regexp.MustCompile(`^[^/]*//[^/@:]*:[^/]*@|(^|[\s?&])(ssl)?password\s*=`)

// connectionString returns the URL, or the string that it refers to.
func (d Database) connectionString() (string, error) {
	var place secret.Ref
	if d.URL != "" && place.UnmarshalText([]byte(d.URL)) == nil {
		text, err := place.Value()
		if err == nil && text == "" && strings.HasPrefix(d.URL, "@") { // it is being replaced
			err = fmt.Errorf("secret %s: the file is empty; write the URL of the database into it", place)
		}
		return text, err
	}
	return d.URL, d.checkURL()
}

// checkURL refuses a URL with a password. It reads no secret, so it can run when a flow is built.
func (d Database) checkURL() error {
	if inlinePassword.MatchString(d.URL) {
		return errors.New("the URL of the database has a password, which others could read there; give the " +
			"password, or the whole URL, as env:NAME or @FILE")
	}
	return nil
}

// address returns the hosts and the database for messages, such as "db1:5432,db2:5432/shop". It has no secret.
func (d Database) address() string {
	config, err := d.config()
	if err != nil {
		return "PostgreSQL"
	}
	hosts := []string{net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port)))}
	for _, f := range config.Fallbacks {
		hosts = append(hosts, net.JoinHostPort(f.Host, strconv.Itoa(int(f.Port))))
	}
	return strings.TrimSuffix(strings.Join(slices.Compact(hosts), ",")+"/"+config.Database, "/")
}
