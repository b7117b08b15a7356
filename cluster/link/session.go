package link

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/wire"
)

// The reasons for which a peer is lost, besides errors of the system. Receivers get them wrapped in an error that names
// the peer and its address.
var (
	ErrGone     = errors.New("the connection has ended")
	ErrSilent   = errors.New("nothing heard for 2 s")
	ErrStuck    = errors.New("it has taken nothing for 3 s")
	ErrReplaced = errors.New("it has connected again")
	ErrClosed   = errors.New("this node has closed its network")
)

// Each connection is pinged and checked once in a beat.
const (
	beat           = 500 * time.Millisecond
	maxSilentBeats = 4        // a peer is lost if no bytes have arrived for this many beats
	maxStuckBeats  = 6        // a peer is lost if a write has not ended for this many beats
	silentAfter    = 2 * beat // a peer is reported as silent after this time, before it is lost
)

// A session is the time in which a peer is connected.
type session struct {
	peer    *peer
	control *conn // for messages, credits and pings
	data    *conn // for frames and pings
	ctx     context.Context
	end     context.CancelCauseFunc
}

func newSession(p *peer, control, data *conn) *session {
	s := &session{peer: p, control: control, data: data}
	s.ctx, s.end = context.WithCancelCause(p.ctx)
	return s
}

// run exchanges items with the peer until the session ends, and returns the reason.
func (s *session) run(r wire.Receiver) error {
	name := s.peer.name
	r.Joined(name)
	var all sync.WaitGroup
	for _, c := range []*conn{s.control, s.data} {
		context.AfterFunc(s.ctx, c.close)
		all.Go(func() { s.end(c.readItems(func(i item) error { return s.deliver(r, i) })) })
		all.Go(func() { s.end(c.writeItems(func(b []byte) []byte { return r.AppendCredits(name, b) })) })
		all.Go(func() { s.end(s.watch(c)) })
	}
	all.Wait()
	return context.Cause(s.ctx)
}

// silence returns the time since bytes have last arrived on either connection, in whole beats.
func (s *session) silence() time.Duration {
	return time.Duration(min(s.control.silentBeats.Load(), s.data.silentBeats.Load())) * beat
}

// deliver passes an item to the receiver. The two connections are read by two goroutines, but the receiver gets one
// item at a time.
func (s *session) deliver(r wire.Receiver, i item) error {
	s.peer.deliverMu.Lock()
	defer s.peer.deliverMu.Unlock()
	switch i.kind {
	case messageKind:
		r.ReceiveMessage(s.peer.name, i.frame.Body)
	case creditsKind:
		r.ReceiveCredits(s.peer.name, i.frame.Body)
	case frameKind:
		r.ReceiveFrame(s.peer.name, i.frame)
	default:
		return fmt.Errorf("%w: a part of kind %d has %d bytes", ErrPart, i.kind, len(i.frame.Body))
	}
	return nil
}

// watch pings a connection in each beat. It returns an error when the peer is silent or stuck.
func (s *session) watch(c *conn) error {
	t := time.NewTicker(beat)
	defer t.Stop()
	var activity activity
	for {
		c.ping()
		select {
		case <-s.ctx.Done():
			return s.ctx.Err()
		case <-t.C:
		}

		// The results of Network.Hears and State.Silent no longer change when the silence exceeds silentAfter.
		err := activity.check(c.reads.Load(), c.writes.Load())
		before := min(s.silence(), silentAfter)
		c.silentBeats.Store(int64(activity.silent))
		if before != min(s.silence(), silentAfter) {
			env.Notify(s.peer.network.silent)
		}
		if err != nil {
			return err
		}
	}
}

// activity finds out whether a connection is alive. It counts beats instead of measuring time. So a process that was
// stopped for a while does not take all its peers for lost when it continues.
type activity struct {
	reads, writes uint64 // counters of the conn in the last beat
	silent, stuck int    // number of beats in which the same read or write has been under way
}

// check is called in each beat with the counters of the conn. An odd counter means that a call is under way.
func (a *activity) check(reads, writes uint64) error {
	a.silent++
	a.stuck++
	if reads != a.reads || reads%2 == 0 {
		a.silent = 0
	}
	if writes != a.writes || writes%2 == 0 {
		a.stuck = 0
	}
	a.reads, a.writes = reads, writes

	switch {
	case a.stuck >= maxStuckBeats:
		return ErrStuck
	case a.silent >= maxSilentBeats:
		return ErrSilent
	}
	return nil
}
