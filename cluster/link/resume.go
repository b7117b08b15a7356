package link

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/remote"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// A connection that ends does not say whether the peer has ended. So both nodes call the other's address at once: the
// one that dials the link offers to resume the session, and the other one only asks who is there. A refusal or another
// process ends the session. Silence does not, because a paused process and a cut are silent; [session.watch] limits it.

// resumes reports whether a hello is for an earlier session than that of its own connections.
func resumes(h *linkv1.Hello) bool { return h.Session != 0 && h.Session != h.Pair }

// resumedBy returns the session that a hello resumes, or nil if there is no such session. The peer may be nil.
func (p *peer) resumedBy(h *linkv1.Hello) *session {
	if p == nil || !resumes(h) {
		return nil
	}
	s := p.session.Load()
	if s == nil || s.number != h.Session || s.started != h.StartedUnixNanos || s.ctx.Err() != nil {
		return nil
	}
	return s
}

// offer gives the session new connections, or closes them if ctx ends first.
func (s *session) offer(ctx context.Context, conns connPair) {
	select {
	case s.offers <- conns:
	case <-ctx.Done():
		conns.close()
	}
}

// awaitConns returns new connections for an interrupted session, or nil if it ends.
func (s *session) awaitConns() *connPair {
	s.isInterrupted.Store(true)
	defer s.isInterrupted.Store(false)
	var searching sync.WaitGroup
	defer searching.Wait()
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	searching.Go(func() {
		if err := s.search(ctx); ctx.Err() == nil && err != nil {
			s.end(fmt.Errorf("%w: %w", ErrGone, err))
		}
	})

	select {
	case conns := <-s.offers:
		return &conns
	case <-ctx.Done():
		return nil
	}
}

// search calls the peer until it has offered the session new connections, or ctx ends. It returns an error if the peer
// is lost.
func (s *session) search(ctx context.Context) error {
	backoff := remote.Backoff{First: minRetryWait, Max: maxRetryWait / 2}
	for rejected := time.Duration(0); ctx.Err() == nil; {
		offered, err := s.call(ctx)
		failed, wasAccepted := errors.AsType[*helloError](err)
		switch {
		case offered:
			return nil
		case hasEnded(err):
			return err
		case errors.Is(err, ErrRestarted), wasAccepted && failed.answer != nil && !s.isWith(failed.answer):
			succeeded.Hit()
			return ErrRestarted
		case errors.Is(err, ErrSession):
			return err
		case wasAccepted && rejected >= s.timeouts.Answer: // a proxy has no server, or a certificate has expired
			return err
		}

		wait := backoff.Next()
		rejected += wait
		if !wasAccepted {
			rejected = 0
		}
		env.Wait(ctx, wait)
	}
	return nil
}

// isWith reports whether a hello comes from the process of the session.
func (s *session) isWith(h *linkv1.Hello) bool {
	return h.From == s.peer.name && h.StartedUnixNanos == s.started
}

// call calls the peer once, and reports whether it has offered the session new connections.
func (s *session) call(ctx context.Context) (offered bool, err error) {
	p := s.peer
	if p.isDialed() {
		conns, err := p.connect(ctx, s.number)
		if err != nil {
			return false, err
		}
		if !s.isWith(conns.data.hello) { // a process of an earlier release accepts any session
			conns.close()
			return false, ErrRestarted
		}
		s.offer(ctx, conns)
		return true, nil
	}

	c, err := p.openSoon(ctx, p.network.hello("", 0, false))
	if err != nil {
		return false, err
	}
	c.close()
	if !s.isWith(c.hello) {
		return false, ErrRestarted
	}
	return false, nil
}
