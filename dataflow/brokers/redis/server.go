// Package redis lets package queue read and write the streams of Redis 7 or later.
//
//	orders := queue.ReadJSON[Order](g, "orders", p.Redis.Stream("orders"))
//	queue.WriteJSON(alerts, "alerts", p.Redis.Stream("alerts").MaxLen(1_000_000))
//
// It talks to one server, and follows neither Cluster nor Sentinel. By default Redis loses recent entries when it
// crashes; see docs/connectors/redis.md.
package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	goredis "github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/link"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Server says how to reach Redis. As a field of a flow's parameters it becomes flags.
type Server struct {
	// URL has the number of the database as its path. The scheme rediss demands TLS.
	URL      string     `help:"redis://HOST:PORT/DATABASE, or rediss:// for TLS, or env:NAME or @FILE" default:"redis://localhost"`
	User     string     `help:"user, if it is not the default one"`
	Password secret.Ref `help:"password, as env:NAME or @FILE"`

	// CA, Cert and Key are PEM files, and each of them implies TLS.
	CA   string `help:"file with the authorities that sign the server's certificate; the system's by default"`
	Cert string `help:"file with the client's certificate"`
	Key  string `help:"file with the key of the client's certificate"`
}

func (s Server) link() link.Server {
	return link.Server{
		Scheme: link.Scheme{Name: "redis", Port: "6379", TLSPort: "6379"},
		URL:    s.URL, User: s.User, Password: s.Password, CA: s.CA, Cert: s.Cert, Key: s.Key,
	}
}

// A connection is a client with one socket, which it cannot replace. It logs in with its first command.
type connection struct {
	*goredis.Client
	socket *link.Conn
}

func (s Server) connect(ctx context.Context) (*connection, error) {
	socket, err := s.link().Dial(ctx)
	if err != nil {
		return nil, err
	}
	database, err := strconv.ParseUint(cmp.Or(socket.Path, "0"), 10, 31)
	if err != nil {
		socket.Close()
		return nil, operator.Permanent(errors.New("want the number of a database as the path of the URL"))
	}
	client := goredis.NewClient(&goredis.Options{
		Addr: socket.RemoteAddr().String(), Username: socket.User, Password: socket.Password, DB: int(database),
		// The client closes the socket before it dials again. It would print an error of the dialer.
		Dialer:   func(context.Context, string, string) (net.Conn, error) { return socket, nil },
		Protocol: 2, PoolSize: 1, MaxRetries: -1, DialerRetries: 1, ConnMaxIdleTime: -1,
		ReadTimeout: -1, WriteTimeout: -1, DisableIdentity: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
	return &connection{client, socket}, nil
}

// visit calls f with a connection of its own.
func (s Server) visit(ctx context.Context, f func(*connection) error) error {
	c, err := s.connect(ctx)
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
	case goredis.IsAuthError(err), goredis.IsPermissionError(err):
		return operator.Denied(fmt.Errorf("%w; check the user, the password and the user's ACL", err))
	case hasCode(err, "MOVED"), hasCode(err, "ASK"), hasCode(err, "CROSSSLOT"):
		return fmt.Errorf("%w; Redis Cluster is not followed, so name the node that has all keys", err)
	case goredis.IsReadOnlyError(err):
		return fmt.Errorf("%w; name the primary", err)
	case goredis.IsOOMError(err):
		return fmt.Errorf("%w; trim streams, or raise maxmemory", err)
	}
	return err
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
	return c.Client.Close()
}

// checkServer refuses a server that cannot serve a flow, and warns of settings that lose entries. Hosted servers and
// ACLs may hide them.
func (s Server) checkServer(ctx context.Context, c *connection, site operator.Site) error {
	info := c.InfoMap(ctx)
	if _, isAnswer := errors.AsType[goredis.Error](info.Err()); info.Err() != nil && !isAnswer ||
		goredis.IsAuthError(info.Err()) {
		return info.Err()
	}
	major, _, _ := strings.Cut(info.Item("Server", "redis_version"), ".")
	if n, err := strconv.Atoi(major); err == nil && n < 7 {
		return operator.Permanent(fmt.Errorf("the server has version %d, which hides trimmed entries; want 7 or later",
			n))
	}
	if info.Item("Server", "redis_mode") == "sentinel" {
		return operator.Permanent(errors.New("the server is a Sentinel; use an address that leads to the primary"))
	}
	if info.Item("Replication", "role") == "slave" {
		return errors.New("the server is a replica; name the primary")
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
