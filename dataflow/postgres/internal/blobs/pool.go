package blobs

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

const (
	// maxIdle serves the lease, a commit and a checkpoint at the same time, or a download.
	maxIdle = 4
	// idleTime is the time without a request after which all connections are closed.
	idleTime = time.Minute
)

// A pool keeps connections between requests. Unlike pgxpool it has no goroutine, because stores are never closed, and
// it never makes a renewal of the lease wait for an upload. Its callers limit their requests.
type pool struct {
	connect func(context.Context) (*pgx.Conn, error)

	mu     sync.Mutex
	idle   []*pgx.Conn
	closer *time.Timer
}

// use calls f with a connection.
func (p *pool) use(ctx context.Context, f func(*pgx.Conn) error) error {
	conn, err := p.take(ctx)
	if err != nil {
		return err
	}
	err = explainDenied(conn, f(conn))
	p.release(conn, err)
	return err
}

func (p *pool) take(ctx context.Context) (*pgx.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	p.mu.Lock()
	if len(p.idle) == 0 {
		p.mu.Unlock()
		return p.connect(ctx)
	}
	defer p.mu.Unlock()
	conn := p.idle[0] // in turns, so that none meets an idle timeout of the server
	p.idle = p.idle[1:]
	return conn, nil
}

// release returns a connection, given the error of its request. After a failure the idle ones are closed, too, because
// the server may have restarted or failed over.
func (p *pool) release(conn *pgx.Conn, err error) {
	switch {
	case err != nil && !isMissingTable(err):
		client.HangUp(conn)
		p.closeIdle()
	case conn.PgConn().TxStatus() != 'I' || !p.keep(conn):
		client.HangUp(conn)
	}
}

func (p *pool) keep(conn *pgx.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == maxIdle {
		return false
	}
	p.idle = append(p.idle, conn)
	if p.closer == nil {
		p.closer = time.AfterFunc(idleTime, p.closeIdle)
	}
	p.closer.Reset(idleTime)
	return true
}

func (p *pool) closeIdle() {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, conn := range idle {
		client.HangUp(conn)
	}
}
