package client

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A locator knows where the primary of a database is. All connections of a process to that database share it.
//
// Invariant: a connection that asks for a primary is open only while it leads to the present one. It enters the set of
// sockets under the lock under which a change of the primary closes them.
type locator struct {
	mu       sync.Mutex
	servers  succession
	changes  int                  // of the primary
	timeouts map[string]time.Time // of the latest login at a host, unless it has answered since
	sockets  map[*socket]bool     // that are watched
	stop     context.CancelFunc   // ends the watch, which runs while there is a socket
}

// locators has a *locator for each database.
var locators sync.Map

// locatorOf returns the locator for a set of hosts. A pooler may choose the server by the name of the database, or by
// the end of the user's name, as in app.tenant and app@server, so these count, too.
func locatorOf(config *pgx.ConnConfig) *locator {
	var key []string
	for _, c := range splitHosts(config) {
		key = append(key, hostOf(c))
	}
	slices.Sort(key)
	key = append(slices.Compact(key), config.Database)
	if i := strings.LastIndexAny(config.User, ".@"); i >= 0 {
		key = append(key, config.User[i:])
	}
	l, _ := locators.LoadOrStore(strings.Join(key, "\x00"),
		&locator{timeouts: map[string]time.Time{}, sockets: map[*socket]bool{}})
	return l.(*locator)
}

// asksFor reports whether target_session_attrs has set a function, of which pgx keeps no other trace.
func asksFor(config *pgx.ConnConfig, f pgconn.ValidateConnectFunc) bool {
	return reflect.ValueOf(config.ValidateConnect).Pointer() == reflect.ValueOf(f).Pointer()
}

func needsPrimary(config *pgx.ConnConfig) bool {
	return asksFor(config, pgconn.ValidateConnectTargetSessionAttrsPrimary) ||
		asksFor(config, pgconn.ValidateConnectTargetSessionAttrsReadWrite)
}

// arrange returns a configuration for each host, with the primary's first if it is asked for. Of the addresses of
// a name, one that has a connection comes first.
func (l *locator) arrange(config *pgx.ConnConfig) []*pgx.ConnConfig {
	config, lookUp := config.Copy(), config.LookupFunc
	config.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		addresses, err := lookUp(ctx, host)
		return moveToFront(addresses, slices.IndexFunc(addresses, l.isConnectedTo)), err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	hosts := splitHosts(config)
	return moveToFront(hosts, slices.IndexFunc(hosts, func(c *pgx.ConnConfig) bool {
		return needsPrimary(c) && hostOf(c) == l.servers.present.host
	}))
}

// moveToFront keeps the order of the other elements. The index may be -1.
func moveToFront[T any](list []T, i int) []T {
	if i <= 0 {
		return list
	}
	return slices.Concat(list[i:i+1], list[:i], list[i+1:])
}

// dial opens a connection to a server of the kind that the configuration asks for.
func (l *locator) dial(ctx context.Context, d *Dialer, config *pgx.ConnConfig) (link, error) {
	hosts := l.arrange(config)
	if needsPrimary(config) {
		return search{locator: l, dialer: d, open: pgx.ConnectConfig}.run(ctx, hosts)
	}
	validate := config.ValidateConnect
	if asksFor(config, pgconn.ValidateConnectTargetSessionAttrsPreferStandby) {
		prompt, _ := l.divide(hosts)
		if found, _ := l.dialAny(ctx, d, prompt, pgconn.ValidateConnectTargetSessionAttrsStandby); found.conn != nil {
			return found, nil
		}
		validate = nil
	}
	prompt, silent := l.divide(hosts)
	return l.dialAny(ctx, d, append(prompt, silent...), validate)
}

// avoidTime is how long a host is tried last after a timeout.
const avoidTime = 10 * time.Minute

// divide separates the hosts at which a login has timed out of late.
func (l *locator) divide(hosts []*pgx.ConnConfig) (prompt, silent []*pgx.ConnConfig) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range hosts {
		if time.Since(l.timeouts[hostOf(c)]) < avoidTime {
			silent = append(silent, c)
		} else {
			prompt = append(prompt, c)
		}
	}
	return prompt, silent
}

// dialAny tries one host after the other, because their order is the user's preference.
func (l *locator) dialAny(
	ctx context.Context, d *Dialer, hosts []*pgx.ConnConfig, validate pgconn.ValidateConnectFunc,
) (link, error) {
	var failures hostErrors
	for _, c := range hosts {
		c.ValidateConnect = validate
		found := l.try(ctx, d, c, pgx.ConnectConfig)
		if found.err != nil {
			failures = append(failures, found.err)
			continue
		}
		if found.socket != nil {
			l.mu.Lock()
			l.enter(found.socket)
			l.mu.Unlock()
		}
		return found, nil
	}
	return link{}, failures
}

var (
	errFormer   = operator.Unavailable(errors.New("the server is a former primary"))
	errReplaced = operator.Unavailable(errors.New("the primary has been replaced or restarted"))
)

// admit returns an error for a former primary.
func (l *locator) admit(s sighting) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.servers.admit(s, time.Now()) {
		return errFormer
	}
	return nil
}

// adopt makes a server the present primary, and closes the connections to all others. The caller holds the lock.
func (l *locator) adopt(s sighting) {
	if !l.servers.adopt(s) {
		return
	}
	l.changes++
	for socket := range l.sockets {
		if !socket.server.is(s) {
			l.drop(socket, errReplaced)
		}
	}
}
