// Package redis lets package queue read and write the streams of Redis 7 or later.
//
//	orders := queue.ReadJSON[Order](g, "orders", p.Redis.Stream("orders"))
//	queue.WriteJSON(alerts, "alerts", p.Redis.Stream("alerts").MaxLen(1_000_000))
//
// It follows the failovers of Sentinel, but not Cluster. By default Redis loses recent entries when it crashes; see
// docs/connectors/redis.md.
package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync/atomic"

	goredis "github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/link"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Server says how to reach Redis. As a field of a flow's parameters it becomes flags.
type Server struct {
	// URL has the number of the database as its path. The scheme rediss demands TLS. For Sentinel it has the form
	// redis+sentinel://HOST:PORT,HOST:PORT/MASTER/DATABASE, with the hosts of the Sentinels.
	URL      string     `help:"redis://HOST:PORT/DATABASE, or rediss:// for TLS, or env:NAME or @FILE" default:"redis://localhost"`
	User     string     `help:"user, if it is not the default one"`
	Password secret.Ref `help:"password, as env:NAME or @FILE"`

	// CA, Cert and Key are PEM files, and each of them implies TLS.
	CA   string `help:"file with the authorities that sign the server's certificate; the system's by default"`
	Cert string `help:"file with the client's certificate"`
	Key  string `help:"file with the key of the client's certificate"`

	// The Sentinels get only these, and never User or Password. TLS applies to them as to the primary.
	SentinelUser     string     `help:"user at the Sentinels, if it is not the default one"`
	SentinelPassword secret.Ref `help:"password of the Sentinels, if they have one, as env:NAME or @FILE"`
}

func (s Server) link() link.Server {
	return link.Server{
		Scheme: link.Scheme{Name: "redis", Port: "6379", TLSPort: "6379", SentinelPort: "26379"},
		URL:    s.URL, User: s.User, Password: s.Password, CA: s.CA, Cert: s.Cert, Key: s.Key,
	}
}

// A primary is the server that the URL names, or that its Sentinels do.
type primary struct {
	view
	server   Server
	route    link.Route
	master   string // its name among the Sentinels
	database int
}

func (s Server) findPrimary(ctx context.Context) (primary, error) {
	route, err := s.link().Resolve()
	if err != nil {
		return primary{}, err
	}
	p, path := primary{address: route.Addresses[0], server: s, route: route}, route.Path
	if route.IsSentinel {
		p.master, path, _ = strings.Cut(path, "/")
	}
	database, err := strconv.ParseUint(cmp.Or(path, "0"), 10, 31)
	p.database = int(database)
	switch {
	case route.IsSentinel && (p.master == "" || err != nil):
		err = operator.Permanent(errors.New("want /MASTER or /MASTER/DATABASE as the path of the URL"))
	case route.IsSentinel:
		p.view, err = p.askSentinels(ctx)
	case err != nil:
		err = operator.Permanent(errors.New("want the number of a database as the path of the URL"))
	}
	return p, err
}

// connect checks the role of a server that Sentinels have named, because they may not know of a failover yet.
func (p primary) connect(ctx context.Context) (*connection, error) {
	if !p.route.IsSentinel {
		return dial(ctx, p.route, p.address, p.database)
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	c, err := dial(ctx, p.route, p.address, p.database)
	if err != nil {
		return nil, fmt.Errorf("the primary %s: %w", p.address, err)
	}
	err = c.do(ctx, func() error {
		facts, err := c.hello(ctx)
		if err == nil && facts["role"] != "master" {
			return errors.New("it is a replica; wait for the failover to end, or check the Sentinels")
		}
		return err
	})
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("the primary %s: %w", p.address, err)
	}
	return c, nil
}

// A connection is a client with one socket, which it cannot replace. It logs in with its first command.
type connection struct {
	*goredis.Client
	socket    *link.Conn
	endWatch  func()                 // see [primary.watch]
	successor atomic.Pointer[string] // the address of the new primary, after a failover
}

func dial(ctx context.Context, route link.Route, address string, database int) (*connection, error) {
	socket, err := route.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	client := goredis.NewClient(&goredis.Options{
		Addr: socket.RemoteAddr().String(), Username: socket.User, Password: socket.Password, DB: database,
		// The client closes the socket before it dials again. It would print an error of the dialer.
		Dialer:   func(context.Context, string, string) (net.Conn, error) { return socket, nil },
		Protocol: 2, PoolSize: 1, MaxRetries: -1, DialerRetries: 1, ConnMaxIdleTime: -1,
		ReadTimeout: -1, WriteTimeout: -1, DisableIdentity: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
	return &connection{Client: client, socket: socket, endWatch: func() {}}, nil
}

// hello returns facts about the server, such as its role and version. Unlike INFO and ROLE, it needs no permission.
func (c *connection) hello(ctx context.Context) (map[string]string, error) {
	pairs, err := c.Do(ctx, "HELLO").Slice()
	facts := map[string]string{}
	for i := 1; i < len(pairs); i += 2 {
		facts[fmt.Sprint(pairs[i-1])] = fmt.Sprint(pairs[i])
	}
	return facts, err
}

// majorOf returns the first number of a version, or 0.
func majorOf(version string) int {
	major, _, _ := strings.Cut(version, ".")
	n, _ := strconv.Atoi(major)
	return n
}

// visit calls f with a connection of its own.
func (s Server) visit(ctx context.Context, f func(*connection) error) error {
	p, err := s.findPrimary(ctx)
	if err != nil {
		return err
	}
	c, err := p.connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.do(ctx, func() error { return f(c) })
}

// do calls f until ctx ends, and explains its error.
func (c *connection) do(ctx context.Context, f func() error) error {
	err := c.socket.Do(ctx, f)
	switch {
	case err == nil:
		return nil
	case c.successor.Load() != nil:
		return fmt.Errorf("the Sentinels have made %s the primary", *c.successor.Load())
	case goredis.IsAuthError(err), goredis.IsPermissionError(err):
		return operator.Denied(fmt.Errorf("%w; check the user, the password and the user's ACL", err))
	case hasCode(err, "MOVED"), hasCode(err, "ASK"), hasCode(err, "CROSSSLOT"):
		return fmt.Errorf("%w; Redis Cluster is not followed, so name the node that has all keys", err)
	case goredis.IsReadOnlyError(err):
		return fmt.Errorf("%w; name the primary, or its Sentinels", err)
	case goredis.IsOOMError(err):
		return fmt.Errorf("%w; trim streams, or raise maxmemory", err)
	}
	return err
}

// isAnswer reports whether err comes from the server, and not from the connection.
func isAnswer(err error) bool {
	_, ok := errors.AsType[goredis.Error](err)
	return ok
}

// hasCode reports whether err is an answer of the server that begins with a code.
func hasCode(err error, code string) bool { return goredis.HasErrorPrefix(err, code+" ") }

// transact runs commands atomically, and returns the first error that is more than a consequence of another.
func (c *connection) transact(ctx context.Context, add func(goredis.Pipeliner)) error {
	commands, err := c.TxPipelined(ctx, func(p goredis.Pipeliner) error {
		add(p)
		return nil
	})
	for _, command := range commands {
		if err := command.Err(); err != nil && !goredis.IsExecAbortError(err) {
			return err
		}
	}
	return err
}

func (c *connection) Close() error {
	c.socket.Close()
	c.endWatch()
	return c.Client.Close()
}

// checkServer refuses a server that cannot serve a flow, and warns of settings that lose entries. Hosted servers and
// ACLs may hide them.
func (s Server) checkServer(ctx context.Context, c *connection, site operator.Site) error {
	info := c.InfoMap(ctx)
	if err := info.Err(); err != nil && !isAnswer(err) || goredis.IsAuthError(err) {
		return err
	}
	if n := majorOf(info.Item("Server", "redis_version")); n > 0 && n < 7 {
		return operator.Permanent(fmt.Errorf("the server has version %d, which hides trimmed entries; want 7 or later",
			n))
	}
	if info.Item("Server", "redis_mode") == "sentinel" {
		return operator.Permanent(errors.New("the server is a Sentinel; use a URL such as " +
			"redis+sentinel://HOST,HOST/MASTER"))
	}
	if info.Item("Replication", "role") == "slave" {
		return errors.New("the server is a replica; name the primary, or its Sentinels")
	}

	warn := func(what, remedy string) { site.Trouble(fmt.Sprintf("Redis at %v %s", s.link(), what), remedy) }
	if info.Item("Persistence", "aof_enabled") == "0" {
		warn("loses all entries since its last snapshot when it crashes", "set appendonly yes and appendfsync always")
	} else if sync := c.ConfigGet(ctx, "appendfsync").Val()["appendfsync"]; sync != "" && sync != "always" {
		warn("loses its latest entries when its machine fails", "set appendfsync always")
	}
	evicts := strings.HasPrefix(info.Item("Memory", "maxmemory_policy"), "allkeys")
	if evicts && info.Item("Memory", "maxmemory") != "0" {
		warn("deletes whole streams when its memory is full", "set maxmemory-policy noeviction")
	}
	return nil
}
