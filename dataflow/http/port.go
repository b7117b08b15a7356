package http

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// After an attempt an address answers 503 for some time. In a cluster that is short, because the next attempt may want
// the address in another process of the machine.
const (
	linger        = 30 * time.Second
	clusterLinger = 3 * time.Second
)

const (
	headerTimeout  = 10 * time.Second
	idleTimeout    = 2 * time.Minute // above that of common load balancers, so that they close first
	maxHeader      = 32 << 10
	maxConnections = 4096
)

// ports has the open ports by address. They belong to the process, because they outlive attempts, and a node builds a
// flow anew for each epoch. The lock also guards their routes.
var ports = struct {
	sync.Mutex
	open map[string]*port
}{open: map[string]*port{}}

// A port is a server with a route for each path.
type port struct {
	address     string
	cert, key   string
	listener    net.Listener
	server      *http.Server
	routes      map[string]*route
	connections atomic.Int64
}

// A route leads the requests for a path to the latest of its readers.
type route struct {
	port    *port
	path    string
	holders int
	readers []*reader
	// lingering keeps the route open after its last holder. It is nil while there is one.
	lingering *time.Timer
}

// holdRoute opens the route of a listener, if need be, and keeps it open until release.
func holdRoute(l *Listener) (*route, error) {
	ports.Lock()
	defer ports.Unlock()
	p := ports.open[l.Address]
	if p == nil {
		p = &port{address: l.Address, cert: l.Cert, key: l.Key, routes: map[string]*route{}}
		if err := p.listen(); err != nil {
			return nil, err
		}
		ports.open[l.Address] = p
	}
	if p.cert != l.Cert || p.key != l.Key {
		return nil, fmt.Errorf("%s is open with another certificate; use another port, or stop the flow that has it "+
			"and wait for %v", l.Address, linger)
	}
	if p.routes[l.Path] == nil {
		p.routes[l.Path] = &route{port: p, path: l.Path}
	}
	r := p.routes[l.Path]
	r.holders++
	if r.lingering != nil {
		r.lingering.Stop()
		r.lingering = nil
	}
	return r, nil
}

// release ends a hold. The last one decides for how long the route stays open, so no earlier attempt keeps the address
// from a split that has left.
func (r *route) release(after time.Duration) {
	ports.Lock()
	defer ports.Unlock()
	if r.holders--; r.holders > 0 {
		return
	}
	if after == 0 {
		r.close()
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(after, func() {
		ports.Lock()
		defer ports.Unlock()
		if r.lingering == timer {
			r.close()
		}
	})
	r.lingering = timer
}

// close removes the route, and closes the port with its last one. The caller holds the lock.
func (r *route) close() {
	p := r.port
	delete(p.routes, r.path)
	if len(p.routes) == 0 {
		delete(ports.open, p.address)
		_ = p.listener.Close() // now, for whoever opens the address next
		go p.shutDown()
	}
}

// attach fails if another step has the route. An earlier reader of the same step may still wait for its checkpoint.
func (r *route) attach(to *reader) error {
	ports.Lock()
	defer ports.Unlock()
	for _, other := range r.readers {
		if a, b := other.source.site, to.source.site; a.State != b.State || a.Step != b.Step {
			return operator.Permanent(fmt.Errorf("step %q of flow %q listens on %s%s already; use another path or port",
				a.Step, a.Flow, r.port.address, r.path))
		}
	}
	r.readers = append(r.readers, to)
	return nil
}

func (r *route) detach(from *reader) {
	ports.Lock()
	defer ports.Unlock()
	r.readers = slices.DeleteFunc(r.readers, func(x *reader) bool { return x == from })
}

func (p *port) listen() (err error) {
	if p.cert != "" {
		if _, err := p.certificate(nil); err != nil {
			return fmt.Errorf("load the server's certificate: %w", err)
		}
	}
	if p.listener, err = net.Listen("tcp", p.address); err != nil {
		return fmt.Errorf("%w; use another address", err)
	}
	if p.cert != "" {
		p.listener = tls.NewListener(p.listener, &tls.Config{GetCertificate: p.certificate})
	}
	p.server = &http.Server{
		Handler: p, ConnState: p.count, MaxHeaderBytes: maxHeader, IdleTimeout: idleTimeout,
		ReadTimeout: headerTimeout, WriteTimeout: 2 * headerTimeout, // a reader extends both
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // anyone can fail a handshake
	}
	go func() { _ = p.server.Serve(p.listener) }() // it ends with the listener
	return nil
}

// certificate reads the files for each connection, so that they can be renewed.
func (p *port) certificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c, err := tls.LoadX509KeyPair(p.cert, p.key)
	return &c, err
}

// count closes the connections beyond the limit.
func (p *port) count(c net.Conn, state http.ConnState) {
	if state == http.StateClosed {
		p.connections.Add(-1)
	} else if state == http.StateNew && p.connections.Add(1) > maxConnections {
		_ = c.Close()
	}
}

// shutDown lets the last answers leave.
func (p *port) shutDown() {
	ctx, cancel := context.WithTimeout(context.Background(), headerTimeout)
	defer cancel()
	_ = p.server.Shutdown(ctx)
	_ = p.server.Close()
}

func (p *port) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	ports.Lock()
	r := p.routes[q.URL.Path]
	to := r.current()
	ports.Unlock()

	switch {
	case r == nil:
		p.notFound(q.URL.Path).write(w)
	case to == nil:
		errAbsent.write(w)
	default:
		to.ServeHTTP(w, q)
	}
}

// current returns the reader that takes the requests of a route. Both may be nil. The caller holds the lock.
func (r *route) current() *reader {
	if r == nil || len(r.readers) == 0 || r.readers[len(r.readers)-1].hasEnded() {
		return nil
	}
	return r.readers[len(r.readers)-1]
}

// notFound reports a wrong path to the step whose path differs only in slashes at its end, or else to all on the port.
// The answer names no other path, because paths may be secrets.
func (p *port) notFound(path string) *rejection {
	var all, near []*reader
	ports.Lock()
	for _, r := range p.routes {
		if to := r.current(); to != nil && strings.TrimRight(r.path, "/") == strings.TrimRight(path, "/") {
			near = append(near, to)
		} else if to != nil {
			all = append(all, to)
		}
	}
	ports.Unlock()

	e := reject(http.StatusNotFound, fmt.Sprintf("no flow listens on the path %.100q", path))
	if len(near) > 0 {
		all, e.reason = near, e.reason+"; a slash at its end matters"
	}
	for _, to := range all {
		to.report(e)
	}
	return e
}
