package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"reflect"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// The watch
//
// An open connection shows neither that another server has been promoted, nor that its address now leads elsewhere, and
// a timeout cannot tell a lost request from a large commit or a wait for a lock. So while a locator has connections, it
// logs in at each host from time to time. That writes nothing.

// limits are the times of a watch.
var limits = struct {
	period  time.Duration // between two surveys
	silence time.Duration // after which the connections to a host end that has answered neither them nor a login
	stall   time.Duration // after which a request ends that its server does not work on
}{4 * time.Second, 30 * time.Second, time.Minute}

var (
	errSilent  = errors.New("the server has fallen silent")
	errStalled = errors.New("the request or its answer is lost")
)

// enter watches a socket. The caller holds the lock, as for leave and drop.
func (l *locator) enter(s *socket) {
	if len(l.sockets) == 0 {
		var ctx context.Context
		ctx, l.stop = context.WithCancel(context.Background())
		go l.watch(ctx)
	}
	l.sockets[s] = true
}

func (l *locator) leave(s *socket) {
	if l.sockets[s] && len(l.sockets) == 1 {
		l.stop()
	}
	delete(l.sockets, s)
}

// drop makes the requests of a socket fail.
func (l *locator) drop(s *socket, cause error) {
	l.leave(s)
	s.cause.Store(&cause)
	_ = s.Conn.Close() // nothing is to be sent
}

// hear notes that a host has answered a login, if only with an error.
func (l *locator) hear(host string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.timeouts, host)
	for s := range l.sockets {
		if s.server.host == host {
			s.heard.Store(uptime())
		}
	}
}

// isConnectedTo reports whether a socket leads to an IP address.
func (l *locator) isConnectedTo(ip string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.sockets {
		if a, ok := s.RemoteAddr().(*net.TCPAddr); ok && a.IP.String() == ip {
			return true
		}
	}
	return false
}

// watch makes surveys until ctx ends. They overlap, because one may wait for a silent host.
func (l *locator) watch(ctx context.Context) {
	tick := time.NewTicker(limits.period)
	defer tick.Stop()
	for last := uptime(); ; last = uptime() {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if wasPaused := uptime()-last > int64(2*limits.period); !wasPaused {
			l.dropSilent()
		}
		go l.survey(ctx)
	}
}

func (l *locator) dropSilent() {
	l.mu.Lock()
	defer l.mu.Unlock()
	isHeard := map[string]bool{}
	for s := range l.sockets {
		if uptime()-s.heard.Load() < int64(limits.silence) {
			isHeard[s.server.host] = true
		}
	}
	for s := range l.sockets {
		if !isHeard[s.server.host] {
			l.drop(s, errSilent)
		}
	}
}

// survey looks for a new primary, and for stalled requests. The owners of the connections report an outage.
func (l *locator) survey(ctx context.Context) {
	d := l.anyDialer()
	if d == nil {
		return
	}
	config, err := d.Config()
	if err != nil || locatorOf(config) != l { // a file may have another URL by now
		return
	}
	config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	lookUp := config.LookupFunc
	config.LookupFunc = func(ctx context.Context, host string) ([]string, error) { // pgx stops at the first primary
		addresses, err := lookUp(ctx, host)
		rand.Shuffle(len(addresses), reflect.Swapper(addresses))
		return addresses, err
	}
	s := search{locator: l, dialer: d, open: pgx.ConnectConfig, isSurvey: true}
	if primary, err := s.run(ctx, splitHosts(config)); err == nil {
		defer primary.close()
		ctx, cancel := context.WithTimeout(ctx, config.ConnectTimeout)
		defer cancel()
		l.dropStalled(ctx, primary)
	}
}

// anyDialer returns the dialer of some socket, or nil. The choice varies, so no single role is relied on.
func (l *locator) anyDialer() *Dialer {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.sockets {
		return s.dialer
	}
	return nil
}

// listStalled selects the processes in $1 that have ended, or have been idle for $2 seconds.
const listStalled = `
SELECT p FROM unnest($1::int4[]) p WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE pid = p
	AND (state LIKE 'idle%' AND state_change < now() - $2::float8 * interval '1 s') IS NOT TRUE)`

// dropStalled ends the requests that have long had no answer, if the primary does not work on them.
func (l *locator) dropStalled(ctx context.Context, primary link) {
	waiting := map[*socket]int64{}
	var processes []int32
	l.mu.Lock()
	for s := range l.sockets {
		asked, process := s.asked.Load(), s.process.Load()
		if asked != 0 && uptime()-asked > int64(limits.stall) && process != 0 && s.server.is(primary.socket.server) {
			waiting[s], processes = asked, append(processes, process)
		}
	}
	l.mu.Unlock()
	if processes == nil {
		return
	}

	rows, _ := primary.conn.Query(ctx, listStalled, pgx.QueryExecModeExec, processes, limits.stall.Seconds())
	stalled, _ := pgx.CollectRows(rows, pgx.RowTo[int32]) // the next survey asks again
	l.mu.Lock()
	defer l.mu.Unlock()
	for s, asked := range waiting {
		if s.asked.Load() == asked && slices.Contains(stalled, s.process.Load()) {
			l.drop(s, errStalled)
		}
	}
}
