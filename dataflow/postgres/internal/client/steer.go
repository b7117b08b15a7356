package client

import (
	"cmp"
	"context"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Steer prepares the configuration of one connection that its caller opens, such as a pool. That connection leads to
// the present primary, and is watched like a [Dialer]'s. Timeout limits the logins that look for the primary.
func Steer(ctx context.Context, config *pgx.ConnConfig, timeout time.Duration) error {
	all := config.Copy()
	all.ConnectTimeout = cmp.Or(all.ConnectTimeout, timeout)
	if !needsPrimary(all) {
		all.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
	l, d := locatorOf(all), &Dialer{Config: func() (*pgx.ConnConfig, error) { return all.Copy(), nil }}
	found, err := l.dial(ctx, d, all)
	if err != nil {
		return d.conclude(err)
	}
	found.close()

	var k link
	guarded, _ := l.guard(d, l.arrange(all)[0], &k)
	*config = *guarded
	config.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		if err := guarded.ValidateConnect(ctx, conn); err != nil {
			return err
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if !l.servers.isPresent(k.socket.server) {
			return errReplaced
		}
		l.enter(k.socket)
		return nil
	}
	return nil
}
