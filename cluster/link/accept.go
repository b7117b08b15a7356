package link

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/errno"
)

// accept accepts connections until the network is closed.
func (n *Network) accept() {
	for n.ctx.Err() == nil {
		raw, err := n.listener.Accept()
		if err != nil {
			if n.ctx.Err() == nil { // for example, there are too many open files
				n.config.Refused(n.Addr(), err)
				env.Wait(n.ctx, maxRetryWait)
			}
			continue
		}
		n.running.Go(func() {
			err := n.handle(raw)
			if err != nil && n.isHarmless(err) {
				n.config.Log.Debug("a connection has come to nothing", "from", raw.RemoteAddr(), "why", err)
			} else if err != nil {
				n.config.Refused(raw.RemoteAddr(), err)
			}
		})
	}
}

// isHarmless reports whether a connection failed without a mistake of a user:
//
//   - The other side closed it. A busy node does so after a timeout, and monitoring systems do so with every
//     connection.
//   - It comes from a node that this one does not know yet, but may know soon.
//   - It comes from another cluster, which has been reported before.
//   - It comes too late to resume a session.
//   - This network is being closed.
func (n *Network) isHarmless(err error) bool {
	for _, ended := range []error{
		io.EOF, io.ErrUnexpectedEOF, syscall.EPIPE, syscall.ECONNRESET, net.ErrClosed, ErrSession,
	} {
		if errno.Is(err, ended) {
			return true
		}
	}
	if foreign, ok := errors.AsType[*foreignError](err); ok {
		return n.identity.isKnown(foreign)
	}
	unknown, ok := errors.AsType[*unknownNodeError](err)
	if !ok {
		return false
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	now, first := env.Clock{}.Wall(), n.unknown[unknown.from]
	if first.IsZero() {
		if len(n.unknown) >= maxPending { // an attacker could send any number of names
			clear(n.unknown)
		}
		n.unknown[unknown.from] = now
		first = now
	}
	return now.Sub(first) < n.config.Timeouts.Loss
}

// handle identifies the other side of a new connection and passes the connection on. If it completes a link, handle
// runs or resumes the session. It returns the reason if it refuses the connection.
func (n *Network) handle(raw net.Conn) error {
	var c, first *conn // if the new connection c completes a link, first is the link's other connection
	n.pending.add(raw)
	err := n.withHandshakeTimeout(n.ctx, raw, func(ctx context.Context) (err error) {
		if c, err = n.identify(ctx, raw); c != nil {
			first, err = n.answerHello(c)
		}
		return err
	})
	if !n.pending.remove(raw) {
		return ErrBusy
	}

	switch {
	case err != nil || c == nil: // refused, or not from a node
		return err
	case c.hello.Service != "":
		return n.services[c.hello.Service].pass(n.ctx, serviceConn{c.unwrap(), c.hello.From})
	case c.hello.To == "": // the other node only asked for the name of this one
		c.close()
		return nil
	case first == nil: // the second connection of the link is still to come
		return nil
	}
	p := n.peer(c.hello.From)
	switch s := p.resumedBy(c.hello); {
	case s != nil:
		s.offer(s.ctx, connPair{first, c})
		return nil
	case p == nil || resumes(c.hello): // it has just been forgotten, or lost
		connPair{first, c}.close()
		return nil
	}
	p.run(connPair{first, c})
	p.probe(p.ctx) // the link is lost; State soon says whether the peer still runs
	return nil
}

// identify returns a connection if it comes from another node. It passes any other connection to the listener for
// HTTP and returns nil.
func (n *Network) identify(ctx context.Context, raw net.Conn) (*conn, error) {
	const tlsRecord = 22 // first byte of every TLS connection
	var first [1]byte
	if _, err := io.ReadFull(raw, first[:]); err != nil {
		return nil, refuse(ErrHello, "%w", err)
	}
	whole := &prefixedConn{raw, io.MultiReader(bytes.NewReader(first[:]), raw)}
	switch {
	case first[0] == magic:
		return newConn(raw, raw), nil
	case first[0] != tlsRecord:
		return nil, n.others.pass(ctx, whole)
	case n.config.TLS == nil:
		return nil, refuse(ErrTLS, "%s has no certificates: configure all nodes alike", n.config.Name)
	}

	secure, isNode, err := n.config.TLS.server(ctx, whole)
	if err != nil {
		return nil, err
	}
	if !isNode {
		return nil, n.others.pass(ctx, secure)
	}
	return newConn(raw, secure), nil
}

// answerHello reads the hello of a connection and answers it, with a refusal if it does not fit. If the connection is
// the second one of a link, answerHello returns the first.
func (n *Network) answerHello(c *conn) (first *conn, err error) {
	var p *peer
	if c.hello, err = readHello(c.in); err == nil {
		p = n.peer(c.hello.From)
		err = n.check(c, p)
	}
	if err == nil {
		err = cmp.Or(n.checkName(c.hello), n.checkNodeID(c.hello))
	}
	if err == nil && resumes(c.hello) && p.resumedBy(c.hello) == nil {
		err = refuse(ErrSession, "%s considers %s lost", n.config.Name, c.hello.From)
	}
	if err == nil && c.hello.To != "" {
		first, err = p.match(c)
	}

	answer := n.hello(c.hello.GetFrom(), c.hello.GetPair(), c.hello.GetData())
	answer.Session, answer.Refusal = c.hello.GetSession(), refusal(err)
	err = cmp.Or(err, writeHello(c.text, answer)) // the answer is written after an error, too

	// A node of another cluster only has the name of the peer, and an ended session has its own reason.
	if p != nil && err != nil && !errors.Is(err, ErrForeign) && !errors.Is(err, ErrSession) {
		p.setError(err)
	}
	return first, err
}

// match keeps the first connection of a link until the second one comes, and then returns it. A new first connection
// replaces an older one.
func (p *peer) match(c *conn) (first *conn, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	first = p.first
	if c.hello.Data {
		if first == nil || first.hello.Pair != c.hello.Pair ||
			first.hello.StartedUnixNanos != c.hello.StartedUnixNanos {
			return nil, refuse(ErrHello, "%s has not opened its first connection", p.name)
		}
		p.first = nil
		return first, nil
	}

	p.first = c
	if first != nil {
		first.close()
	}
	return nil, nil
}

// closeFirst closes the first connection of a link if the second one has not come.
func (p *peer) closeFirst() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.first != nil {
		p.first.close()
	}
}

// withHandshakeTimeout calls f, which exchanges hellos. It closes the connection if f fails, if ctx ends, or if the
// other side is silent for as long as a lost node.
func (n *Network) withHandshakeTimeout(ctx context.Context, raw net.Conn, f func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timeout := n.config.Timeouts.Loss
	defer env.AfterFunc(timeout, func() { cancel(fmt.Errorf("%w within %v", ErrHello, timeout)) })()
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	err := f(ctx)
	if !stop() { // ctx has ended, and the connection is closed
		return context.Cause(ctx)
	}
	if err != nil {
		_ = raw.Close()
	}
	return err
}
