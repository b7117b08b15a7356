// Package memnet connects the HTTP clients of connectors with servers in the same process, for tests in virtual time.
package memnet

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
)

// domain is reserved by RFC 2606, so no real server has a name in it.
const domain = ".flyball.invalid"

var (
	listeners sync.Map // *Listener by host
	count     atomic.Int64
)

// A Listener accepts the connections that Dial makes to its host.
type Listener struct {
	host   string
	conns  chan net.Conn
	closed chan struct{}
}

// Listen returns a listener with a new host name.
func Listen() *Listener {
	l := &Listener{fmt.Sprint("server", count.Add(1), domain), make(chan net.Conn), make(chan struct{})}
	listeners.Store(l.host, l)
	return l
}

// Accept implements [net.Listener].
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (l *Listener) Close() error {
	if listeners.CompareAndDelete(l.host, l) {
		close(l.closed)
	}
	return nil
}

// Addr returns an address whose text is the host name.
func (l *Listener) Addr() net.Addr { return &net.UnixAddr{Name: l.host, Net: "memory"} }

// Has reports whether a host name is in this network.
func Has(host string) bool { return strings.HasSuffix(host, domain) }

// Dial connects to the listener of a host.
func Dial(ctx context.Context, host string) (net.Conn, error) {
	if found, ok := listeners.Load(host); ok {
		l := found.(*Listener)
		client, server := net.Pipe()
		select {
		case l.conns <- server:
			return client, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-l.closed:
		}
	}
	return nil, fmt.Errorf("dial %s: the server is closed", host)
}
