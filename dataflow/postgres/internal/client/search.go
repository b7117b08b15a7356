package client

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// An opener logs in. Its connection is nil if it is of another kind.
type opener func(context.Context, *pgx.ConnConfig) (*pgx.Conn, error)

// A link is the result of a login at one host.
type link struct {
	conn   *pgx.Conn
	socket *socket // nil unless the server is a primary that is to be watched
	lacks  factSet
	err    error
}

func (k link) close() {
	HangUp(k.conn)
	if k.socket != nil {
		_ = k.socket.Close() // HangUp may have done so
	}
}

// guard returns a copy of a configuration with one host, whose logins refuse a former primary. They store their socket
// in latest, and in k if it is to be watched.
func (l *locator) guard(d *Dialer, config *pgx.ConnConfig, k *link) (*pgx.ConnConfig, *atomic.Pointer[socket]) {
	c, latest := config.Copy(), new(atomic.Pointer[socket]) // pgx also dials to cancel a request
	isNeeded := needsPrimary(config)
	if lacks := d.lacks.Load(); lacks != nil {
		k.lacks = *lacks
	}
	c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := config.DialFunc(ctx, network, address)
		if err != nil {
			return nil, err
		}
		s := &socket{Conn: conn, locator: l, dialer: d}
		latest.Store(s)
		return s, nil
	}
	c.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		socket := latest.Load()
		if config.ValidateConnect != nil && !asksFor(config, pgconn.ValidateConnectTargetSessionAttrsPrimary) {
			if err := config.ValidateConnect(ctx, conn); err != nil {
				return err
			}
		}
		if !isNeeded && !d.IsWatched {
			return nil
		}
		s, err := k.lacks.inspect(ctx, conn, "SET LOCAL statement_timeout = 0; ")
		if !isNeeded && errors.Is(err, pgconn.ErrStandbyConnection) {
			return nil
		}
		if err != nil {
			return err
		}
		d.lacks.Store(new(k.lacks))
		s.host = hostOf(config)
		if err = l.admit(s); err == nil {
			socket.server, k.socket = s, socket
		}
		return err
	}
	return c, latest
}

// try logs in at the only host of a configuration, and refuses a former primary.
func (l *locator) try(ctx context.Context, d *Dialer, config *pgx.ConnConfig, open opener) (k link) {
	c, latest := l.guard(d, config, &k)
	k.err = d.logIn(ctx, c, func(c *pgx.ConnConfig) (err error) {
		k.conn, err = open(ctx, c)
		return err
	})
	if s := latest.Load(); s != nil && s.heard.Load() != 0 {
		l.hear(hostOf(config))
	} else if e, ok := errors.AsType[net.Error](k.err); ok && e.Timeout() && ctx.Err() == nil {
		l.mu.Lock()
		l.timeouts[hostOf(config)] = time.Now()
		l.mu.Unlock()
	}
	return k
}

const (
	// headStart is the time after which the other hosts are tried, too, if the primary has not answered.
	headStart = 300 * time.Millisecond
	// rivalWait is the time for which a new primary is held back, because another host may have a later one.
	rivalWait = 2 * time.Second
)

// A search tries hosts concurrently to find the primary.
type search struct {
	locator *locator
	dialer  *Dialer
	open    opener
	// isSurvey says that the search goes on when the present primary has answered, and that its result is not watched.
	isSurvey bool
}

// run returns a link to the primary. The first host is the most promising one. All tries have ended when it returns.
func (s search) run(ctx context.Context, hosts []*pgx.ConnConfig) (link, error) {
	l := s.locator
	l.mu.Lock()
	changes, isKnown := l.changes, l.servers.present.host != ""
	l.mu.Unlock()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	links, done := make([]link, len(hosts)), make(chan int, len(hosts))
	others, startOthers := context.WithTimeout(ctx, headStart)
	defer startOthers()
	if s.isSurvey || !isKnown {
		startOthers()
	}
	for i, c := range hosts {
		go func() {
			if i > 0 {
				<-others.Done()
			}
			if links[i].err = ctx.Err(); i == 0 || links[i].err == nil {
				links[i] = l.try(ctx, s.dialer, c, s.open)
			}
			done <- i
		}()
	}
	for range hosts {
		switch isPresent, outranks := l.rank(links[<-done]); {
		case isPresent && !s.isSurvey:
			cancel()
		case outranks:
			defer time.AfterFunc(rivalWait, cancel).Stop()
		}
		startOthers()
	}

	winner, err := s.decide(links, changes)
	for _, k := range links {
		if k.socket != winner.socket {
			k.close()
		}
	}
	return winner, err
}

// rank says how the server of a link compares with the present primary.
func (l *locator) rank(k link) (isPresent, outranks bool) {
	if k.err != nil {
		return false, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.servers.isPresent(k.socket.server), l.servers.outranks(k.socket.server)
}

// decide adopts the best server. If the primary has changed during the search, answers may be older than that change,
// so only the present primary and its successors count.
func (s search) decide(links []link, changes int) (link, error) {
	l := s.locator
	l.mu.Lock()
	defer l.mu.Unlock()
	var candidates []link
	var servers []sighting
	var failures hostErrors
	for _, k := range links {
		if k.err == nil && (changes == l.changes || l.servers.isPresent(k.socket.server) ||
			k.socket.server.succeeds(l.servers.present)) {
			candidates, servers = append(candidates, k), append(servers, k.socket.server)
		} else {
			failures = append(failures, cmp.Or(k.err, errReplaced))
		}
	}
	if candidates == nil {
		return link{}, failures
	}
	winner := candidates[l.servers.choose(servers)]
	l.adopt(winner.socket.server)
	if !s.isSurvey {
		l.enter(winner.socket)
	}
	return winner, nil
}
