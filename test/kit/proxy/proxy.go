// Package proxy stands between a test's clients and a real server, and lets that fail for one test while other tests go
// on using it.
//
//	p := proxy.Kafka(t, "127.0.0.1:19092")
//	// Clients connect to p.Address.
//	p.Stop()
//	p.Start()
//
// To its clients, a stopped proxy is a server that has crashed: connections break, and new ones are refused. The server
// itself loses nothing.
package proxy

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
)

// A Proxy passes connections to a server. Only one goroutine may stop and start it.
type Proxy struct {
	// Address is the host and the port for clients. It stays the same after a restart.
	Address string

	t testing.TB
	// A connection ends when ask returns. Answer serves the other direction.
	ask, answer func(client, server net.Conn)
	cancel      func()
	running     sync.WaitGroup

	mu      sync.Mutex
	server  string
	blocked bool
	conns   map[net.Conn]net.Conn // to the server, by client
}

// New starts a proxy on the loopback interface for the server at a host and port. It stops at the end of the test.
func New(t testing.TB, server string) *Proxy {
	t.Helper()
	return start(t, server, func(client, server net.Conn) { pass(server, client) }, func(client, server net.Conn) {
		pass(client, server)
		_ = client.Close()
	})
}

// Intercept is like [New], but ask passes on what a client sends. Both connections stay open until it returns, unless
// it closes them. It must return when the test's context ends.
func Intercept(t testing.TB, server string, ask func(client, server net.Conn)) *Proxy {
	t.Helper()
	return start(t, server, ask, func(client, server net.Conn) { pass(client, server) })
}

func pass(to io.Writer, from io.Reader) { _, _ = io.Copy(to, from) }

func start(t testing.TB, server string, ask, answer func(client, server net.Conn)) *Proxy {
	t.Helper()
	p := &Proxy{
		Address: port.Reserve(t), t: t, ask: ask, answer: answer, server: server, conns: map[net.Conn]net.Conn{},
	}
	p.Start()
	t.Cleanup(p.Stop)
	return p
}

// Start starts a proxy that was stopped.
func (p *Proxy) Start() {
	p.t.Helper()
	l, err := net.Listen("tcp", p.Address)
	if err != nil {
		p.t.Fatalf("start the proxy for %s: %v", p.Server(), err)
	}
	p.Block(false)
	ctx, cancel := context.WithCancel(context.Background()) // cleanups of the test may still need the server
	p.cancel = func() {
		_ = l.Close()
		cancel()
	}
	p.running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			p.running.Go(func() { p.serve(ctx, client) })
		}
	})
}

// Stop closes the listener and all connections.
func (p *Proxy) Stop() {
	p.cancel()
	p.Block(true)
	p.running.Wait()
}

// Block closes all connections, and sets whether new ones are closed at once. Unlike Stop, it goes on listening.
func (p *Proxy) Block(blocked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.blocked = blocked
	for client, server := range p.conns {
		_, _ = client.Close(), server.Close()
	}
}

// Server returns the address of the server.
func (p *Proxy) Server() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.server
}

// SetServer changes the server for new connections.
func (p *Proxy) SetServer(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.server = address
}

func (p *Proxy) serve(ctx context.Context, client net.Conn) {
	defer client.Close()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", p.Server())
	if err != nil {
		return
	}
	defer server.Close()

	p.mu.Lock()
	p.conns[client] = server
	blocked := p.blocked
	p.mu.Unlock()
	if !blocked {
		p.running.Go(func() { p.answer(client, server) })
		p.ask(client, server)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, client)
}

// Kafka starts a proxy for the only broker of a cluster, which must listen on 127.0.0.1 without TLS. Clients connect to
// the address that the broker advertises, so the proxy replaces that address by its own in all responses.
func Kafka(t testing.TB, broker string) *Proxy {
	t.Helper()
	return GatedKafka(t, broker, func([]byte) bool { return true })
}

// GatedKafka is like [Kafka], but each request, with the length before it, waits for passes. If that returns false, the
// request is dropped and its connection ends.
func GatedKafka(t testing.TB, broker string, passes func(request []byte) bool) *Proxy {
	t.Helper()
	theirs, err := netip.ParseAddrPort(broker)
	if err != nil || theirs.Addr().String() != "127.0.0.1" {
		t.Fatalf("start a proxy for Kafka at %q: want one broker at 127.0.0.1:PORT, as `make servers` starts", broker)
	}
	ask := func(client, server net.Conn) {
		relay(server, client, func(request []byte) ([]byte, bool) { return request, passes(request) })
	}
	return start(t, broker, ask, func(client, server net.Conn) {
		from, to := advertised(theirs), advertised(netip.MustParseAddrPort(client.LocalAddr().String()))
		relay(client, server, func(response []byte) ([]byte, bool) {
			return bytes.ReplaceAll(response, from, to), true
		})
		_ = client.Close()
	})
}

// advertised returns an address as Kafka's protocol has it in each kind of response: the host, then the port.
func advertised(a netip.AddrPort) []byte {
	return binary.BigEndian.AppendUint32([]byte(a.Addr().String()), uint32(a.Port()))
}

// relay copies messages of Kafka's protocol until a connection ends or edit returns false.
func relay(to io.Writer, from io.Reader, edit func(message []byte) ([]byte, bool)) {
	for {
		var message bytes.Buffer
		if _, err := io.CopyN(&message, from, 4); err != nil {
			return
		}
		if _, err := io.CopyN(&message, from, int64(binary.BigEndian.Uint32(message.Bytes()))); err != nil {
			return
		}
		edited, ok := edit(message.Bytes())
		if !ok {
			return
		}
		if _, err := to.Write(edited); err != nil {
			return
		}
	}
}

// HTTP starts a gateway for an HTTP server, which stops at the end of the test. Serve answers each request, or leaves
// that to pass. Requests keep the header Host, which object stores check in the signature.
func HTTP(t testing.TB, server *url.URL, serve func(w http.ResponseWriter, r *http.Request, pass http.Handler),
) *httptest.Server {
	forward := httputil.NewSingleHostReverseProxy(server)
	forward.ErrorLog = log.New(io.Discard, "", 0) // killed programs leave requests unfinished
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		serve(w, r, forward)
	}))
	t.Cleanup(gateway.Close)
	return gateway
}
