package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Server has the fields that the drivers share.
type Server struct {
	Scheme        Scheme
	URL, User     string
	Password      secret.Ref
	CA, Cert, Key string
}

// A Route holds the addresses, the login and the TLS settings for one connection.
type Route struct {
	Addresses      []string
	IsSentinel     bool // see [Scheme.SentinelPort]
	User, Password string
	Path           string // of the URL, without its first slash

	config *tls.Config // nil without TLS
}

// Resolve reads the secrets and the files of TLS. Call it for each connection, because they are rotated.
func (s Server) Resolve() (Route, error) {
	p, err := s.resolve()
	if err != nil {
		return Route{}, err
	}
	password, err := s.Password.Value()
	if err != nil {
		return Route{}, operator.Denied(fmt.Errorf("read the password: %w", err))
	}
	r := Route{
		Addresses: p.addresses, IsSentinel: p.isSentinel, User: p.user, Password: cmp.Or(password, p.password),
		Path: p.path,
	}
	if p.isTLS {
		r.config, err = remote.TLS{CA: s.CA, Cert: s.Cert, Key: s.Key}.Config()
	}
	return r, operator.Denied(err)
}

// Dial connects to an address, which need not be in the URL.
func (r Route) Dial(ctx context.Context, address string) (*Conn, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c := &Conn{Conn: socket, User: r.User, Password: r.Password, Path: r.Path, socket: socket, shun: func() {}}
	if r.config != nil {
		config := r.config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address) // the dialer has checked it
		secure := tls.Client(socket, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			socket.Close()
			return nil, cmp.Or(explainTLS(err), fmt.Errorf("begin TLS, which the port may not have: %w", err))
		}
		c.Conn = secure
	}
	return c, nil
}

// HostPatience is how long one of several hosts may take to answer at first. Tests may change it.
var HostPatience = 3 * time.Second

// firstHosts has an *atomic.Int64 for each list of hosts, with the index of the one to try first. It stays until that
// host fails, so the connections of a process go to the same host, and none waits for a host that is known to be bad.
var firstHosts sync.Map

// Connect returns a connection to the first host on which login succeeds. It calls login within [Conn.Do].
//
// One of several hosts gets only [HostPatience]. If that was too short for one, and no other serves, all get twice the
// time in another round.
func (s Server) Connect(ctx context.Context, login func(*Conn) error) (*Conn, error) {
	r, err := s.Resolve()
	if err != nil {
		return nil, err
	}
	if len(r.Addresses) == 1 {
		return r.try(ctx, r.Addresses[0], login)
	}
	entry, _ := firstHosts.LoadOrStore(strings.Join(r.Addresses, ","), new(atomic.Int64))
	first, n := entry.(*atomic.Int64), int64(len(r.Addresses))
	failures := make([]error, n)
	for patience := HostPatience; ; patience *= 2 {
		start, wasSlow := first.Load(), false
		for i := start; i < start+n && ctx.Err() == nil; i++ {
			host := i % n
			shun := func() { first.CompareAndSwap(host, (host+1)%n) }
			limited, cancel := context.WithTimeout(ctx, patience)
			c, err := r.try(limited, r.Addresses[host], login)
			cancel()
			if err == nil {
				c.shun = shun
				return c, nil
			}
			if !errors.Is(err, context.Canceled) {
				shun()
			}
			failures[host] = fmt.Errorf("%s: %w", r.Addresses[host], err)
			wasSlow = wasSlow || errors.Is(err, context.DeadlineExceeded)
		}
		err := cmp.Or(Worst(failures), ctx.Err())
		if !wasSlow || ctx.Err() != nil || operator.IsPermanent(err) {
			return nil, err
		}
	}
}

func (r Route) try(ctx context.Context, address string, login func(*Conn) error) (*Conn, error) {
	c, err := r.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	if err := c.Do(ctx, func() error { return login(c) }); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Worst returns the error of several hosts that says most: a refusal, then any other answer, then silence.
func Worst(errs []error) error {
	rank := func(err error) int {
		_, isNetwork := errors.AsType[net.Error](err)
		switch {
		case err == nil:
			return 0
		case operator.IsPermanent(err):
			return 3
		case isNetwork:
			return 1
		}
		return 2
	}
	return slices.MaxFunc(errs, func(a, b error) int { return rank(a) - rank(b) })
}
