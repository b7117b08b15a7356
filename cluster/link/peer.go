package link

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/cluster/internal/errno"
)

// State describes the link to another node.
type State struct {
	Name, Address string
	Connected     bool
	Build         string        // build of the node's program when it was last connected
	RoundTrip     time.Duration // 0 if unknown
	Why           error         // the reason why the node is not connected
	Silence       time.Duration // for which no bytes have arrived from a connected node, in half seconds
	Away          time.Duration // the same for a node that is not connected
	// Unreachable says that the node is not connected, and that this is more than the moment between two sessions.
	Unreachable bool
}

// HasEnded reports whether the node's process is known to have ended: nothing listens at its address, or a node of
// another cluster does.
func (s State) HasEnded() bool { return !s.Connected && hasEnded(s.Why) }

func hasEnded(why error) bool {
	return errno.Is(why, syscall.ECONNREFUSED) || errors.Is(why, ErrForeign)
}

// A peer is another node. It implements [wire.Peer].
type peer struct {
	network *Network
	name    string
	session atomic.Pointer[session] // nil while the peer is lost
	running chan struct{}           // semaphore: has an element while a session runs
	ctx     context.Context         // ends when the peer is forgotten
	end     context.CancelFunc

	deliverMu sync.Mutex // held while the receiver gets an item from the peer

	mu        sync.Mutex
	address   string
	first     *conn // first connection of a link whose second one has not come yet
	build     string
	lastErr   error     // the reason why the peer is not connected
	lastHeard time.Time // last arrival of bytes before the peer was lost
}

func newPeer(n *Network, name, address string) *peer {
	p := &peer{network: n, name: name, address: address, running: make(chan struct{}, 1), lastHeard: time.Now()}
	p.setError(errors.New("not connected yet"))
	return p
}

func (p *peer) currentAddress() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.address
}

// setAddress sets the address at which the peer is dialed from now on.
func (p *peer) setAddress(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.address = address
}

// SendMessage implements wire.Peer.
func (p *peer) SendMessage(m []byte) {
	if s := p.session.Load(); s != nil {
		s.control.send(messages, messageKind, wire.Frame{Body: m})
	}
}

// SendFrame implements wire.Peer.
func (p *peer) SendFrame(f wire.Frame) {
	if s := p.session.Load(); s != nil {
		s.data.send(channel{f.Job, uint64(f.Generation), f.Channel}, frameKind, f)
	}
}

// AnnounceCredits implements wire.Peer.
func (p *peer) AnnounceCredits() {
	if s := p.session.Load(); s != nil {
		s.control.update(func() { s.control.creditsDue = true })
	}
}

// RoundTrip implements wire.Peer.
func (p *peer) RoundTrip() time.Duration {
	if s := p.session.Load(); s != nil {
		return time.Duration(s.control.roundTrip.Load())
	}
	return 0
}

func (p *peer) state() State {
	p.mu.Lock()
	defer p.mu.Unlock()
	state := State{Name: p.name, Address: p.address, Build: p.build, RoundTrip: p.RoundTrip()}
	if s := p.session.Load(); s != nil {
		state.Connected, state.Silence = true, s.silence()
		return state
	}
	t, unheard := p.network.config.Timeouts, time.Since(p.lastHeard)
	state.Why, state.Away = p.lastErr, unheard
	state.Unreachable = unheard >= t.Tolerance || unheard >= t.Answer && hasEnded(p.lastErr)
	return state
}

// run runs a new session until it ends. It first ends the previous session, if there is one: the peer begins another
// only after it has given up the old one, even if this node has not noticed.
func (p *peer) run(conns connPair) {
	if old := p.session.Load(); old != nil {
		old.end(ErrReplaced)
	}
	p.running <- struct{}{}
	defer func() { <-p.running }()

	p.mu.Lock()
	p.build = conns.control.hello.Build
	p.mu.Unlock()
	s, r := newSession(p, conns.control.hello), p.network.receiver
	p.session.Store(s)
	err := p.setError(s.run(r, conns))

	p.mu.Lock()
	p.lastHeard = time.Now().Add(-s.silence())
	p.session.Store(nil)
	p.mu.Unlock()
	r.Lost(p.name, err)
}

// setError sets the reason why the peer is not connected. It returns the error with the peer's name and address.
func (p *peer) setError(err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastErr = fmt.Errorf("link to %s at %s: %w", p.name, p.address, err)
	return p.lastErr
}
