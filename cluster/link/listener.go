package link

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
)

// A connListener is a [net.Listener] for connections that the network has accepted and identified.
type connListener struct {
	addr  net.Addr
	conns chan net.Conn
	ctx   context.Context
	close context.CancelFunc
}

func newConnListener(a net.Addr) *connListener {
	l := &connListener{addr: a, conns: make(chan net.Conn)}
	l.ctx, l.close = context.WithCancel(context.Background())
	return l
}

// pass returns when Accept has returned the connection, or with an error.
func (l *connListener) pass(ctx context.Context, c net.Conn) error {
	select {
	case l.conns <- c:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-l.ctx.Done():
		return net.ErrClosed
	}
}

// Accept implements [net.Listener].
func (l *connListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Addr implements [net.Listener].
func (l *connListener) Addr() net.Addr { return l.addr }

// Close implements [net.Listener].
func (l *connListener) Close() error {
	l.close()
	return nil
}

// A prefixedConn is a connection from which some bytes have been read. Read returns these bytes first.
type prefixedConn struct {
	net.Conn
	in io.Reader
}

func (c *prefixedConn) Read(to []byte) (int, error) { return c.in.Read(to) }

// CloseWrite closes the sending side. Package net/http looks for this method: it calls it before it closes a
// connection, so that the client can read the answer to the end.
func (c *prefixedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Bind returns a connection that is closed when ctx ends. That ends reads and writes in any goroutine, whose errors
// then also wrap the cause of ctx.
func Bind(ctx context.Context, c net.Conn) net.Conn {
	return &boundConn{c, ctx, context.AfterFunc(ctx, func() { _ = c.Close() })}
}

type boundConn struct {
	net.Conn
	ctx    context.Context
	unbind func() bool
}

func (c *boundConn) Read(b []byte) (int, error)  { return c.explain(c.Conn.Read(b)) }
func (c *boundConn) Write(b []byte) (int, error) { return c.explain(c.Conn.Write(b)) }

func (c *boundConn) explain(n int, err error) (int, error) {
	if errors.Is(err, net.ErrClosed) && c.ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", context.Cause(c.ctx), err)
	}
	return n, err
}

func (c *boundConn) Close() error {
	c.unbind()
	return c.Conn.Close()
}

// A serviceConn is a connection that another node has opened for a service.
type serviceConn struct {
	net.Conn
	caller string
}

// Caller returns the name of the node that has opened a connection from a listener of [Network.Listen]. It returns ""
// for any other connection.
func Caller(c net.Conn) string {
	s, _ := c.(serviceConn)
	return s.caller
}

// maxPending limits the number of connections that have not said hello.
const maxPending = 64

// pendingConns has the connections that have not said hello, oldest first.
type pendingConns struct {
	mu    sync.Mutex
	conns []net.Conn
}

// add adds a connection. If there are too many, it closes the oldest. Nodes say hello at once, so connections that stay
// silent do not keep them out, however many there are.
func (p *pendingConns) add(c net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = append(p.conns, c)
	if len(p.conns) > maxPending {
		_ = p.conns[0].Close()
		p.conns = p.conns[1:]
	}
}

// remove removes a connection. It returns false if add has closed it.
func (p *pendingConns) remove(c net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.conns, c)
	if i < 0 {
		return false
	}
	p.conns = slices.Delete(p.conns, i, i+1)
	return true
}
