// Package link opens the connections of the drivers, and lets a context interrupt their clients.
package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Conn is a connection on which a client has yet to log in.
type Conn struct {
	net.Conn
	User, Password string
	Path           string // of the URL, without its first slash

	socket  net.Conn
	shun    func() // makes later connections begin with another host
	hasRead atomic.Bool
	readErr atomic.Pointer[error] // the first
}

// explainTLS returns nil unless one side has refused the other's certificate.
func explainTLS(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return operator.Denied(fmt.Errorf("%w; use a host that the certificate names, and give its authority as the "+
			"parameter ca", err))
	}
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "remote error" {
		return operator.Denied(fmt.Errorf("%w; give a certificate that the server trusts as the parameters cert "+
			"and key", err))
	}
	return nil
}

// Read keeps the first error for [Conn.Failure].
func (c *Conn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		first := err
		c.readErr.CompareAndSwap(nil, &first)
		if errors.Is(err, os.ErrDeadlineExceeded) { // the client's own, as for heartbeats
			c.shun()
		}
	} else {
		c.hasRead.Store(true)
	}
	return n, err
}

// Write looks for the alert with which a server may have hung up before its first answer.
func (c *Conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if err != nil && !c.hasRead.Load() {
		_, _ = c.Read(make([]byte, 1))
	}
	return n, err
}

// Failure returns why reading has failed, or nil. Some clients keep only the text of that error.
func (c *Conn) Failure() error {
	if err := c.readErr.Load(); err != nil {
		return *err
	}
	return nil
}

// Close closes the socket at once. TLS would wait to say goodbye.
func (c *Conn) Close() error { return c.socket.Close() }

// Do calls f, and closes the connection if ctx ends meanwhile. After a failure or a timeout, the next connection begins
// with another host.
func (c *Conn) Do(ctx context.Context, f func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	err := c.do(ctx, f)
	if err != nil && !errors.Is(err, context.Canceled) {
		c.shun()
	}
	return err
}

func (c *Conn) do(ctx context.Context, f func() error) error {
	stop := context.AfterFunc(ctx, func() { c.Close() })
	err := f()
	if !stop() {
		return ctx.Err()
	}
	if err != nil {
		// In TLS 1.3 the server refuses a certificate after the client's handshake has ended.
		return cmp.Or(explainTLS(c.Failure()), err)
	}
	return nil
}

// Patience is how long [Conn.Leave] waits for a server. Tests may change it.
var Patience = 2 * time.Second

// Leave calls goodbye, and closes the connection.
func (c *Conn) Leave(goodbye func() error) error {
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	return c.do(ctx, goodbye)
}
