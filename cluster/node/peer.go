package node

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/link"
)

// Nodes send each other requests with package net/http, on connections for a service of package link. So a response
// can be a stream, and a caller that gives up cancels its request.
//
// Invariant: a request fails when the link to its node is lost, and none is sent without a link. A connection of its
// own would not notice for minutes that the other machine is gone, and the link does soon after the tolerance.
//
// The protocol is HTTP/1.1. With HTTP/2, streams that nobody reads could use up the window of the one connection.

// apiService is the name of that service.
const apiService = "api"

// apiOf returns the API of another node.
func (n *Node) apiOf(peer string) api.Client { return api.NodeClient(peerTransport{n, peer}) }

// peerTransport sends HTTP requests to another node.
type peerTransport struct {
	node *Node
	peer string
}

// RoundTrip implements [http.RoundTripper].
func (t peerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	p, err := t.node.peers.get(t)
	if err == nil {
		select {
		case <-p.probed:
		case <-r.Context().Done():
			err = r.Context().Err()
		}
	}
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // a RoundTripper must
		}
		return nil, t.noAnswer(r.Context(), err)
	}
	if p.isBuffered {
		return t.sendBuffered(r)
	}

	ctx, cancel := context.WithCancel(r.Context())
	stopWatching := context.AfterFunc(p.linked, cancel)
	body := &peerBody{
		end:      func() { stopWatching(); cancel() },
		noAnswer: func(err error) error { return t.noAnswer(r.Context(), cmp.Or(context.Cause(p.linked), err)) },
	}
	a, err := p.transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		body.end()
		return nil, body.noAnswer(err)
	}
	body.ReadCloser, a.Body = a.Body, body
	return a, nil
}

// noAnswer returns the error of a request that has not been answered.
func (t peerTransport) noAnswer(ctx context.Context, why error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("host %q has not answered: %w", t.peer, ctx.Err())
	}
	return &noAnswerError{fmt.Sprintf("host %q: %v", t.peer, why)}
}

// noAnswerError says why another node has not answered. It wraps no error, because package connect reports an error
// that wraps [io.EOF] as "unexpected EOF" and nothing else.
type noAnswerError struct{ why string }

func (e *noAnswerError) Error() string { return e.why }

// peerBody is the body of a response. If it breaks off, the node counts as unavailable, as if it had not answered.
type peerBody struct {
	io.ReadCloser
	end      func()
	noAnswer func(error) error
}

// Read implements [io.Reader].
func (b *peerBody) Read(to []byte) (int, error) {
	n, err := b.ReadCloser.Read(to)
	if err == nil || err == io.EOF {
		return n, err
	}
	err = b.noAnswer(err)
	if _, silent := errors.AsType[*noAnswerError](err); silent {
		err = connect.NewError(connect.CodeUnavailable, err)
	}
	return n, err
}

// Close implements [io.Closer].
func (b *peerBody) Close() error {
	defer b.end()
	return b.ReadCloser.Close()
}

// sendBuffered sends a request as one message over the link, and gets the response as another. It is for nodes of
// earlier releases, which lack the service.
func (t peerTransport) sendBuffered(r *http.Request) (*http.Response, error) {
	var b bytes.Buffer
	if err := r.Write(&b); err != nil {
		return nil, fmt.Errorf("ask node %s: %w", t.peer, err)
	}
	answer, err := host.As[message.HTTP](t.node.exchange.Ask(r.Context(), 0, t.peer, message.HTTP(b.Bytes())))
	if err != nil && r.Context().Err() == nil {
		err = &noAnswerError{err.Error()}
	}
	if err != nil {
		return nil, err
	}
	return http.ReadResponse(bufio.NewReader(bytes.NewReader(answer)), r)
}

// peerPools has a pool for each node that has been asked since its link began. The zero value is empty.
type peerPools struct {
	mu     sync.Mutex
	byName map[string]*peerPool
}

// A peerPool has the connections to one node, for as long as the link to it lasts.
type peerPool struct {
	address, build string
	transport      *http.Transport
	linked         context.Context // ends with the link, and has the cause
	end            context.CancelCauseFunc

	probed     chan struct{} // closed when isBuffered is set
	isBuffered bool          // the node lacks the service
}

// get returns the pool for a node, or the reason why there is no link to it.
func (ps *peerPools) get(t peerTransport) (*peerPool, error) {
	if _, _, cause := t.node.exchange.Unreachable([]string{t.peer}); cause != nil {
		return nil, cause
	}
	all := t.node.network.Peers()
	i := slices.IndexFunc(all, func(s link.State) bool { return s.Name == t.peer })
	if i < 0 {
		return nil, errors.New("it has been removed")
	}

	ps.mu.Lock()
	defer ps.mu.Unlock()
	p := ps.byName[t.peer]
	if p != nil && p.linked.Err() == nil && p.address == all[i].Address && p.build == all[i].Build {
		return p, nil
	}
	if ps.byName == nil {
		ps.byName = map[string]*peerPool{}
	}
	ps.byName[t.peer] = newPeerPool(t, all[i]) // requests in an earlier pool go on until the link ends
	return ps.byName[t.peer], nil
}

// forget deletes the pool of a node that is gone.
func (ps *peerPools) forget(name string) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	delete(ps.byName, name)
}

// maxDials is the number of connections to one node that are opened at the same time. A node closes new connections if
// too many have not said hello, and a list of jobs asks for all of them at once.
const maxDials = 4

func newPeerPool(t peerTransport, s link.State) *peerPool {
	p := &peerPool{address: s.Address, build: s.Build, probed: make(chan struct{})}
	dials := make(chan struct{}, maxDials)
	p.linked, p.end = context.WithCancelCause(context.Background())
	p.transport = &http.Transport{
		MaxIdleConnsPerHost: 16, IdleConnTimeout: api.NodeIdleTime, DisableCompression: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			select {
			case dials <- struct{}{}:
				defer func() { <-dials }()
				return t.node.network.OpenNamed(p.linked, apiService, t.peer, s.Address)
			case <-p.linked.Done():
				return nil, context.Cause(p.linked)
			}
		},
	}
	go func() {
		defer close(p.probed)
		p.isBuffered = s.Build != t.node.build && !p.hasService(t.node.timeouts.Patience)
	}()
	go p.followLink(t)
	return p
}

// hasService reports whether the node answers a request without effects. If it only fails to by accident, nothing is
// lost but streams, because all releases answer buffered requests.
func (p *peerPool) hasService(timeout time.Duration) bool {
	ctx, cancel := env.WithTimeout(p.linked, timeout)
	defer cancel()
	r, _ := http.NewRequestWithContext(ctx, http.MethodHead, "http://node/healthz", nil) // the URL is valid
	a, err := p.transport.RoundTrip(r)
	return err == nil && a.Body.Close() == nil
}

// followLink ends the pool when the link is lost. All links are lost when the network closes. It may miss a loss that
// lasts only a moment. Then the other machine is back, and either answers on the connections or resets them.
func (p *peerPool) followLink(t peerTransport) {
	for {
		_, changed, cause := t.node.exchange.Unreachable([]string{t.peer})
		if cause != nil {
			p.end(cause)
			p.transport.CloseIdleConnections()
			return
		}
		<-changed
	}
}
