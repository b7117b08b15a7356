package link

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/dataflow/remote"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// State describes the link to another node.
type State struct {
	Name, Address string
	Connected     bool
	Build         string        // build of the node's program when it was last connected
	RoundTrip     time.Duration // 0 if unknown
	Why           error         // the reason why the node is not connected
	Silent        bool          // no bytes have arrived from the node for a second
}

// HasEnded reports whether the node's process is known to have ended: nothing listens at its address, or a node of
// another cluster does.
func (s State) HasEnded() bool { return !s.Connected && hasEnded(s.Why) }

func hasEnded(why error) bool {
	return errors.Is(why, syscall.ECONNREFUSED) || errors.Is(why, ErrForeign)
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
		state.Connected = true
		state.Silent = s.silence() >= silentAfter
	} else {
		state.Why = p.lastErr
		state.Silent = time.Since(p.lastHeard) >= silentAfter
	}
	return state
}

// connect opens both connections of a link. The number pair tells the peer that they belong together.
func (p *peer) connect(ctx context.Context, pair uint64) (*session, error) {
	control, err := p.open(ctx, p.network.hello(p.name, pair, false))
	if err != nil {
		return nil, err
	}
	data, err := p.open(ctx, p.network.hello(p.name, pair, true))
	if err != nil {
		control.close()
		return nil, err
	}
	return newSession(p, control, data), nil
}

// open dials the peer and exchanges hellos.
func (p *peer) open(ctx context.Context, hello *linkv1.Hello) (c *conn, err error) {
	n := p.network
	dialing, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	raw, err := n.config.Dial(dialing, "tcp", p.currentAddress())
	if err != nil {
		return nil, err
	}

	err = withHandshakeTimeout(ctx, raw, func(ctx context.Context) error {
		text := raw
		if n.config.TLS != nil {
			text, err = n.config.TLS.client(ctx, raw, p.name)
		} else {
			_, err = raw.Write([]byte{magic})
		}
		if err != nil {
			return err
		}

		c = newConn(raw, text)
		if err := writeHello(text, hello); err != nil {
			return err
		}
		if c.hello, err = readHello(c.in); err != nil {
			return err
		}
		return n.check(c, p)
	})
	return c, err
}

// run runs a session until it ends. It first ends the previous session, if there is one: the peer connects again only
// after it has given up the old connections, even if this node has not noticed their end.
func (p *peer) run(s *session) {
	if old := p.session.Load(); old != nil {
		old.end(ErrReplaced)
	}
	p.running <- struct{}{}
	defer func() { <-p.running }()

	p.mu.Lock()
	p.build = s.control.hello.Build
	p.mu.Unlock()
	p.session.Store(s)
	r := p.network.receiver
	err := p.setError(s.run(r))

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

// A lost peer is dialed again after a wait, which doubles from minRetryWait to maxRetryWait. Each wait is shortened
// by up to a half at random, so that nodes do not all dial at the same time.
const (
	minRetryWait = 20 * time.Millisecond
	maxRetryWait = time.Second
)

// dial connects with the peer, and again whenever the link is lost, until ctx ends.
func (p *peer) dial(ctx context.Context) {
	random := rand.New(rand.NewPCG(uint64(p.network.started), 0))
	backoff := remote.Backoff{First: minRetryWait, Max: maxRetryWait}
	for pair := uint64(1); ctx.Err() == nil; pair++ {
		began := time.Now()
		if s, err := p.connect(ctx, pair); err != nil {
			p.setError(err)
		} else {
			p.run(s)
			if time.Since(began) > maxRetryWait {
				backoff.Reset()
			}
		}
		wait := backoff.Next()
		env.Wait(ctx, wait-time.Duration(random.Int64N(int64(wait/2))))
	}
}

// probe finds out at once whether a lost peer still listens. It is for peers that dial this node, about which this
// node would otherwise learn nothing before they dial again. The result appears in [State]. A process that is ending
// may accept one more connection, so probe repeats failed attempts until the connection is refused.
func (p *peer) probe(ctx context.Context) {
	backoff := remote.Backoff{First: minRetryWait, Max: maxRetryWait}
	for ended := ctx.Err(); ended == nil && p.session.Load() == nil; ended = backoff.Pause(ctx) {
		c, err := p.open(ctx, p.network.hello("", 0, false))
		if err == nil {
			c.close()
			return
		}
		p.setError(err)
		if hasEnded(err) {
			return
		}
	}
}
