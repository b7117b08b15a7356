package link

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/cluster/timeouts"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// The reasons for which a peer is lost, besides errors of the system and refusals. Receivers get them wrapped in an
// error that names the peer and its address.
var (
	ErrGone      = errors.New("the connection has ended")
	ErrSilent    = errors.New("nothing heard")
	ErrStuck     = errors.New("it has taken nothing")
	ErrReplaced  = errors.New("it has connected again")
	ErrRestarted = errors.New("another process has taken its place")
	ErrClosed    = errors.New("this node has closed its network")
)

var (
	resumed   = failpoint.New("link.resumed")   // a session has got new connections
	repeated  = failpoint.New("link.repeated")  // parts are sent again
	stalled   = failpoint.New("link.stalled")   // a silent connection is given up
	silenced  = failpoint.New("link.silent")    // a peer is lost for its silence
	succeeded = failpoint.New("link.restarted") // a peer is lost because another process has its place
)

// A session is the time in which a peer is connected.
type session struct {
	peer     *peer
	timeouts timeouts.Table
	number   uint64 // 0 if the peer cannot resume a session
	started  int64  // identifies the process of the peer
	nodeID   string // identifies its directory
	control  *lane  // for messages and credits
	data     *lane  // for frames
	ctx      context.Context
	end      context.CancelCauseFunc

	offers        chan connPair // new connections
	stalls        chan struct{} // has an element if a connection has been silent for too long
	isInterrupted atomic.Bool   // the session has no connections
	silent        atomic.Int64  // see silence
}

// newSession returns the session that begins with a hello of the peer.
func newSession(p *peer, h *linkv1.Hello) *session {
	t, resumable := p.network.config.Timeouts, h.Session != 0
	s := &session{
		peer: p, timeouts: t, number: h.Session, started: h.StartedUnixNanos, nodeID: h.NodeId,
		control: newLane(resumable, t.Answer), data: newLane(resumable, t.Answer),
		offers: make(chan connPair), stalls: make(chan struct{}, 1),
	}
	s.ctx, s.end = context.WithCancelCause(p.ctx)
	return s
}

// answers reports whether the peer's process has shown lately that it runs.
func (s *session) answers() bool { return !s.isInterrupted.Load() && s.silence() < s.timeouts.Answer }

// run exchanges items with the peer until the session ends, and returns the reason.
func (s *session) run(r wire.Receiver, conns connPair) error {
	r.Joined(s.peer.name)
	var watching sync.WaitGroup
	watching.Go(func() { s.end(s.watch()) })
	defer watching.Wait()

	for {
		next, err := s.exchange(r, conns)
		if s.number == 0 || errors.Is(err, ErrPart) {
			s.end(err)
		}
		if next == nil && s.ctx.Err() == nil {
			next = s.awaitConns()
		}
		if next == nil {
			return context.Cause(s.ctx)
		}
		resumed.Hit()
		s.peer.network.config.Log.Info("a link goes on with new connections", "node", s.peer.name, "why", err)
		conns = *next
	}
}

// exchange uses a pair of connections until one of them ends or stalls, the peer replaces them by the next, or the
// session ends. It closes them, and returns the reason when nothing reads or writes them.
func (s *session) exchange(r wire.Receiver, conns connPair) (next *connPair, err error) {
	ctx, end := context.WithCancelCause(s.ctx)
	defer end(nil)
	appendCredits := func(b []byte) []byte { return r.AppendCredits(s.peer.name, b) }
	var all sync.WaitGroup
	use := func(l *lane, c *conn) {
		l.attach(c)
		all.Go(func() { end(l.readItems(c, func(i item) { s.deliver(r, i) })) })
		all.Go(func() { end(l.writeItems(c, appendCredits)) })
	}
	use(s.control, conns.control)
	use(s.data, conns.data)
	select {
	case <-s.stalls: // of the connections before
	default:
	}

	select {
	case offered := <-s.offers:
		next = &offered
		end(ErrReplaced)
	case <-s.stalls:
		stalled.Hit()
		end(fmt.Errorf("%w for %v", ErrSilent, s.stallTime()))
	case <-ctx.Done():
	}
	conns.close()
	s.control.detach()
	s.data.detach()
	all.Wait()
	return next, context.Cause(ctx)
}

// deliver passes an item to the receiver. The two lanes are read by two goroutines, but the receiver gets one item at a
// time.
func (s *session) deliver(r wire.Receiver, i item) {
	s.peer.deliverMu.Lock()
	defer s.peer.deliverMu.Unlock()
	switch i.kind {
	case messageKind:
		r.ReceiveMessage(s.peer.name, i.frame.Body)
	case creditsKind:
		r.ReceiveCredits(s.peer.name, i.frame.Body)
	case frameKind:
		r.ReceiveFrame(s.peer.name, i.frame)
	}
}

// silence returns the time since bytes have last arrived on either lane, in whole beats.
func (s *session) silence() time.Duration { return time.Duration(s.silent.Load()) }

// stallTime returns the silence after which a connection is replaced. A firewall may have forgotten it. And after a
// pause of the network, TCP may wait as long again before it repeats anything, while a new connection works at once.
func (s *session) stallTime() time.Duration { return (s.timeouts.Tolerance / 2).Round(beat) }

// watch pings the lanes in each beat. It returns an error when the peer is silent or stuck.
func (s *session) watch() error {
	t := time.NewTicker(beat)
	defer t.Stop()
	var control, data activity
	for {
		select {
		case <-s.ctx.Done():
			return s.ctx.Err()
		case <-t.C:
		}
		control.observe(s.control.beat())
		data.observe(s.data.beat())
		silence := min(control.silent, data.silent)
		s.silent.Store(int64(silence))

		switch {
		case silence >= s.timeouts.Loss:
			silenced.Hit()
			return fmt.Errorf("%w for %v", ErrSilent, s.timeouts.Loss)
		case max(control.stuck, data.stuck) >= s.timeouts.Patience:
			return fmt.Errorf("%w for %v", ErrStuck, s.timeouts.Patience)
		case silence == s.timeouts.Answer.Round(beat):
			s.peer.network.config.Log.Warn("a node does not answer; jobs wait for it", "node", s.peer.name,
				"tolerance", s.timeouts.Tolerance)
		}
		if s.number != 0 && (control.silent == s.stallTime() || data.silent == s.stallTime()) {
			env.Notify(s.stalls)
		}
	}
}
