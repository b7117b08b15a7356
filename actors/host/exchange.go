package host

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/wire"
)

// An Exchange connects the hosts of a node, one for each job, with the network. It is a [wire.Receiver].
type Exchange struct {
	network    wire.Network // nil if there are no other nodes
	serving    sync.Once
	handleNode func(ctx context.Context, peer string, request message.HTTP) message.HTTP

	mu        sync.Mutex
	hosts     map[uint64]*Host // by number of the job
	calls     map[uint64]*call // requests without an answer, by number
	lastCall  uint64
	reachable map[string]bool  // peers
	causes    map[string]error // why peers cannot be reached, as far as known
	changed   chan struct{}    // closed when another set of peers can be reached
}

// An unreachableError says that a host cannot be reached.
type unreachableError struct {
	host  string
	cause error
}

// Error names the host.
func (e *unreachableError) Error() string { return fmt.Sprintf("host %q: %v", e.host, e.cause) }

// Unwrap returns the cause.
func (e *unreachableError) Unwrap() error { return e.cause }

// Is reports whether the target is [message.ErrAbsent], which other processes recognize.
func (e *unreachableError) Is(target error) bool { return target == message.ErrAbsent }

var errNeverReached = errors.New("it has not been reached yet")

// NewExchange returns the exchange of a node. Any goroutine may call handleNode, which answers requests to the node
// itself. If it is nil, the exchange serves the network from the time of its first host, otherwise at once.
func NewExchange(
	n wire.Network, handleNode func(ctx context.Context, peer string, request message.HTTP) message.HTTP,
) *Exchange {
	x := &Exchange{
		network: n, handleNode: handleNode, hosts: map[uint64]*Host{}, calls: map[uint64]*call{},
		reachable: map[string]bool{}, causes: map[string]error{}, changed: make(chan struct{}),
		lastCall: rand.Uint64() >> 1, // so that no answer to an earlier process has the number of a call
	}
	if handleNode != nil {
		x.serving.Do(func() { n.Serve(x) })
	}
	return x
}

// peer returns nil if there is no network, or no such peer.
func (x *Exchange) peer(name string) wire.Peer {
	if x.network == nil {
		return nil
	}
	return x.network.Peer(name)
}

func (x *Exchange) addHost(h *Host) {
	x.mu.Lock()
	x.hosts[h.Job] = h
	x.mu.Unlock()
	if x.network != nil {
		x.serving.Do(func() { x.network.Serve(x) }) // now, because peers expect the host as soon as they reach the node
	}
}

func (x *Exchange) removeHost(h *Host) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.hosts[h.Job] == h {
		delete(x.hosts, h.Job)
	}
}

func (x *Exchange) host(job uint64) *Host {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.hosts[job]
}

// deployments returns the latest deployment of each host.
func (x *Exchange) deployments() (all []*deployment) {
	x.mu.Lock()
	hosts := slices.Collect(maps.Values(x.hosts))
	x.mu.Unlock()
	for _, h := range hosts {
		if d := h.deployment(); d != nil {
			all = append(all, d)
		}
	}
	return all
}

// Joined records that a peer can be reached, and lets the network send it credits.
func (x *Exchange) Joined(peer string) {
	x.setReachable(peer, nil)
	if p := x.peer(peer); p != nil { // nil if the network has just forgotten the peer
		p.AnnounceCredits()
	}
}

// Lost fails the attempts that have tasks on the peer. If the peer has the leader of an attempt, this host ends its
// part of the attempt without an order.
func (x *Exchange) Lost(peer string, cause error) {
	x.setReachable(peer, cause)
	for _, d := range x.deployments() {
		if d.order().Leader == peer {
			go func() { _, _ = d.host.halt(d.host.HaltTimeout) }() // the next deployment returns the error, if any
			continue
		}
		d.fail(peer, message.Lost, cause)
	}
}

// setReachable records whether a peer can be reached. A cause says that it cannot, and ends the calls to the peer.
func (x *Exchange) setReachable(peer string, cause error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.reachable[peer] = cause == nil
	if cause != nil {
		x.causes[peer] = cause
		for number, c := range x.calls {
			if c.peer == peer {
				delete(x.calls, number)
				c.answer <- &unreachableError{peer, cause}
			}
		}
	}
	close(x.changed)
	x.changed = make(chan struct{})
}

// Forget deletes the state of a peer, unless the peer is reachable.
func (x *Exchange) Forget(peer string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.reachable[peer] {
		delete(x.reachable, peer)
		delete(x.causes, peer)
	}
}

// Unreachable returns the first of some peers that cannot be reached, and the cause. Changed is closed when the answer
// may be another one.
func (x *Exchange) Unreachable(peers []string) (name string, changed <-chan struct{}, cause error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, p := range peers {
		if !x.reachable[p] {
			return p, x.changed, cmp.Or(x.causes[p], errNeverReached)
		}
	}
	return "", x.changed, nil
}

// ReceiveFrame passes an item of a channel to its task. It drops items of attempts that have ended.
func (x *Exchange) ReceiveFrame(peer string, f wire.Frame) {
	d := x.attempt(f.Job, f.Generation)
	if d == nil {
		return
	}
	if err := d.deliver(&f); err != nil {
		d.fail(peer, message.Network, err)
	}
}

// attempt returns the deployment of an attempt, or nil if a later one of the job has replaced it.
func (x *Exchange) attempt(job, generation uint64) *deployment {
	h := x.host(job)
	if h == nil {
		return nil
	}
	d := h.deployment()
	if d == nil || uint64(d.order().Generation) != generation {
		return nil
	}
	return d
}

// creditsHead is the length of the fields before the credits of an attempt: the job, the generation, and the length of
// the credits.
const creditsHead = 8 + 8 + 4

// AppendCredits appends the credits of all attempts that a peer must learn of.
func (x *Exchange) AppendCredits(peer string, dst []byte) []byte {
	for _, d := range x.deployments() {
		head := len(dst)
		dst = binary.LittleEndian.AppendUint64(dst, d.host.Job)
		dst = binary.LittleEndian.AppendUint64(dst, uint64(d.order().Generation))
		dst = binary.LittleEndian.AppendUint32(dst, 0)
		dst = d.appendCredits(peer, dst)
		n := len(dst) - head - creditsHead
		if n == 0 {
			dst = dst[:head]
			continue
		}
		binary.LittleEndian.PutUint32(dst[head+16:], uint32(n))
	}
	return dst
}

// ReceiveCredits applies the credits that AppendCredits has written on a peer.
func (x *Exchange) ReceiveCredits(peer string, b []byte) {
	for len(b) > 0 {
		if len(b) < creditsHead || int(binary.LittleEndian.Uint32(b[16:])) > len(b)-creditsHead {
			x.failJob(peer, 0, channel.ErrCreditUpdate)
			return
		}
		job, generation := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
		end := creditsHead + int(binary.LittleEndian.Uint32(b[16:]))
		if d := x.attempt(job, generation); d != nil {
			if err := d.applyCredits(b[creditsHead:end]); err != nil {
				d.fail(peer, message.Network, err)
			}
		}
		b = b[end:]
	}
}

// failJob fails the current attempt of a job, or of all jobs for 0, because a peer has sent an invalid message or
// cannot receive one.
func (x *Exchange) failJob(peer string, job uint64, cause error) {
	for _, d := range x.deployments() {
		if job == 0 || d.host.Job == job {
			d.fail(peer, message.Internal, cause)
		}
	}
}
