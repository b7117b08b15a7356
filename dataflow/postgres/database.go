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

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Database describes how to connect to a database. As the field Postgres of a flow's parameters it defines the
// flags -postgres-url and -postgres-password.
type Database struct {
	// URL is a connection string as psql takes it, such as postgres://app@db1,db2/shop?sslmode=verify-full. Of several
	// hosts, sources and sinks use the primary. The variables PGHOST, PGUSER and so on supply what it lacks. Parameters
	// for pgx and pgxpool, such as default_query_exec_mode and pool_max_conns, are ignored.
	//
	// Plans and pages show the URL, so it may not contain a password. It may instead be env:NAME or @FILE, the place
	// of a connection string with or without one.
	URL string `help:"postgres://USER@HOST:PORT/DATABASE without a password, or its place as env:NAME or @FILE"`

	// Password is read for each connection, so it can be replaced while a flow runs.
	Password secret.Ref `help:"password, as env:NAME or @FILE"`
}

// Connect opens a connection, for programs that also create tables, for example. The caller closes it.
func (d Database) Connect(ctx context.Context) (*pgx.Conn, error) {
	config, err := d.config()
	if err != nil {
		return nil, err
	}
	return pgx.ConnectConfig(ctx, config)
}

// connectPrimary is Connect for the first host that is no standby.
func (d Database) connectPrimary(ctx context.Context) (*pgx.Conn, error) {
	config, err := d.primaryConfig()
	if err != nil {
		return nil, err
	}
	return pgx.ConnectConfig(ctx, config)
}

// sessionSettings override those of the server, the database and the user. They fix the text of values, let row
// security fail a statement instead of hiding rows, and remove timeouts that a large checkpoint would meet each time.
var sessionSettings = map[string]string{
	"client_encoding":                     "UTF8",
	"DateStyle":                           "ISO, YMD",
	"IntervalStyle":                       "postgres",
	"TimeZone":                            "UTC",
	"bytea_output":                        "hex",
	"extra_float_digits":                  "3",
	"standard_conforming_strings":         "on",
	"row_security":                        "off",
	"statement_timeout":                   "0",
	"idle_in_transaction_session_timeout": "0",
}

// connectTimeout limits the connection to one host, unless the URL has connect_timeout.
const connectTimeout = 10 * time.Second

// keepAlive ends a connection within a minute after its server has vanished.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 10 * time.Second, Count: 4}

// config reads the secrets and returns the configuration of one connection. Its errors are permanent.
func (d Database) config() (*pgx.ConnConfig, error) {
	text, err := d.connectionString()
	if err != nil {
		return nil, operator.Permanent(err)
	}
	config, err := parseConfig(text, d.URL)
	if err != nil {
		return nil, err
	}
	if d.Password != "" {
		if config.Password, err = d.Password.Value(); err != nil {
			return nil, operator.Permanent(fmt.Errorf("the password of the database: %w", err))
		}
	}

	for name := range sessionSettings {
		maps.DeleteFunc(config.RuntimeParams, func(key, _ string) bool { return strings.EqualFold(key, name) })
	}
	maps.Copy(config.RuntimeParams, sessionSettings)
	return config, nil
}

// parseConfig returns the configuration for a connection string, which may be a secret. Errors have shown instead.
func parseConfig(text, shown string) (*pgx.ConnConfig, error) {
	config, err := pgx.ParseConfig(text)
	if parse, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		parse.ConnString = shown
	}
	if err != nil {
		return nil, operator.Permanent(fmt.Errorf("the URL of the database: %w", err))
	}
	dropClientSettings(config)
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], "flyball")
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, connectTimeout)
	config.DialFunc = (&net.Dialer{Timeout: config.ConnectTimeout, KeepAliveConfig: keepAlive}).DialContext
	return config, nil
}

// dropClientSettings removes the URL parameters meant for the service's pgx. The server refuses the parameters of
// pgxpool, and the connector's queries need prepared statements for the types of their arguments.
func dropClientSettings(config *pgx.ConnConfig) {
	const cacheCapacity = 512 // the default of pgx
	maps.DeleteFunc(config.RuntimeParams, func(key, _ string) bool { return strings.HasPrefix(key, "pool_") })
	config.DefaultQueryExecMode = pgx.QueryExecModeCacheStatement
	config.StatementCacheCapacity, config.DescriptionCacheCapacity = cacheCapacity, cacheCapacity
}

// primaryConfig is config for the first host that is no standby.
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
		return place.Value()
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
