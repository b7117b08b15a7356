package queue

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A session makes the calls of one consumer, as its inbox decides. The first error ends it.
type session struct {
	feed     *feed
	consumer Consumer
	terms    Terms
	inbox    *inbox // guarded by the lock of the feed

	ctx     context.Context
	end     context.CancelCauseFunc
	calls   chan struct{} // has an element during all calls of the consumer but Receive
	hasRoom chan struct{} // wakes receive
}

// errRetired ends a session whose inbox has retired.
var errRetired = errors.New("the consumer makes way for one with another window")

// slowPoll is the time between questions for the backlog, unless event time depends on them.
const slowPoll = 5 * time.Second

func newSession(lifetime context.Context, f *feed, c Consumer) *session {
	s := &session{feed: f, consumer: c, terms: c.Terms()}
	s.calls, s.hasRoom = make(chan struct{}, 1), make(chan struct{}, 1)
	s.ctx, s.end = context.WithCancelCause(lifetime)
	return s
}

// run returns the cause of the session's end, after it has closed the consumer.
func (s *session) run(reading context.Context) error {
	var group sync.WaitGroup
	start := func(loop func() error) {
		group.Go(func() {
			if err := operator.Call(loop); err != nil {
				s.end(err)
			}
		})
	}
	start(func() error { return s.receive(reading) })
	start(s.poll)
	if s.terms.Lease > 0 {
		start(func() error { return s.extend(s.terms.Lease / 3) })
	}
	<-s.ctx.Done()
	group.Wait()

	s.calls <- struct{}{}
	defer func() { <-s.calls }()
	_ = s.consumer.Close() // the broker repeats unacknowledged messages
	return context.Cause(s.ctx)
}

// decide calls f with the lock of the inbox.
func (s *session) decide(f func(*inbox)) {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	f(s.inbox)
}

// review shows whether the consumer makes progress.
func (s *session) review() {
	s.feed.monitor.review(s.terms, func() (v verdict) {
		s.decide(func(b *inbox) { v = b.verdict(time.Now()) })
		return v
	})
}

// receive fills the inbox. It returns nil when reading ends, since the session must go on to acknowledge.
func (s *session) receive(reading context.Context) error {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	defer context.AfterFunc(reading, cancel)()
	for ctx.Err() == nil {
		var limit int
		var mayWiden bool
		s.decide(func(b *inbox) { limit, mayWiden = b.nextLimit(), b.wider(false) > 0 })
		if mayWiden {
			if err := s.call(func(ctx context.Context) error { return s.widen(ctx, false) }); err != nil {
				return err
			}
			continue
		}
		if limit == 0 {
			select {
			case <-s.hasRoom:
			case <-ctx.Done():
			}
			continue
		}
		began := time.Now()
		deliveries, err := s.consumer.Receive(ctx, limit)
		if err != nil && ctx.Err() == nil {
			return err
		}
		s.feed.update(func() { s.inbox.add(deliveries, began, time.Now()) })
		s.review()
	}
	return nil
}

// widen raises the window if the inbox allows that. It needs the turn of [session.call], so that no acknowledgement
// makes room meanwhile.
func (s *session) widen(ctx context.Context, hasCommitted bool) error {
	var window int
	s.decide(func(b *inbox) { window = b.wider(hasCommitted) })
	if window == 0 {
		return nil
	}
	if w, ok := s.consumer.(Widener); ok {
		if err := w.Widen(ctx, window); err != nil {
			return fmt.Errorf("widen the window: %w", err)
		}
	}
	s.decide(func(b *inbox) { b.widen(window) })
	return nil
}

// call makes a call of the consumer in its turn, unless the session has ended.
func (s *session) call(f func(context.Context) error) error {
	s.calls <- struct{}{}
	defer func() { <-s.calls }()
	if s.ctx.Err() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, callTimeout)
	defer cancel()
	return f(ctx)
}

// repeat makes a call after each pause, until it fails or the session ends.
func (s *session) repeat(pause func() time.Duration, f func(context.Context) error) error {
	for {
		select {
		case <-time.After(pause()):
		case <-s.ctx.Done():
			return nil
		}
		if err := s.call(f); err != nil {
			return err
		}
	}
}

func (s *session) extend(period time.Duration) error {
	return s.repeat(func() time.Duration { return period }, func(ctx context.Context) error {
		var receipts []any
		s.decide(func(b *inbox) { receipts = b.receiptsUpTo(b.received()) })
		if len(receipts) == 0 {
			return nil
		}
		if err := s.consumer.Extend(ctx, receipts); err != nil {
			return fmt.Errorf("extend leases: %w", err)
		}
		return nil
	})
}

func (s *session) poll() error {
	pause := func() time.Duration {
		d := slowPoll
		s.decide(func(b *inbox) {
			if s.feed.isPolling || b.isHeld() || b.backlog > 0 || b.polled.at.IsZero() {
				d = operator.PollInterval
			}
		})
		return d
	}
	return s.repeat(pause, func(ctx context.Context) error {
		var p poll
		s.decide(func(b *inbox) { p = b.beginPoll(time.Now()) })
		backlog, err := s.consumer.Backlog(ctx)
		if err != nil {
			return fmt.Errorf("ask for the backlog: %w", err)
		}
		s.feed.update(func() { s.inbox.endPoll(p, backlog) })
		s.review()
		return nil
	})
}

// acknowledge ends the session if the call fails or ctx ends first: the broker may have got any part of the receipts.
func (s *session) acknowledge(ctx context.Context, taken uint64) error {
	defer context.AfterFunc(ctx, func() { s.end(fmt.Errorf("acknowledge: %w", context.Cause(ctx))) })()
	return s.call(func(ctx context.Context) error {
		var n int
		var receipts []any
		s.decide(func(b *inbox) { n, receipts = b.committed(taken, time.Now()) })
		if n == 0 {
			return nil
		}
		err := s.widen(ctx, true)
		if err == nil && len(receipts) > 0 {
			err = s.consumer.Acknowledge(ctx, receipts)
		}
		if err != nil {
			err = fmt.Errorf("acknowledge: %w", err)
			s.end(err)
			return err
		}
		s.feed.update(func() {
			s.inbox.forget(n)
			if s.inbox.hasRetired() {
				s.end(errRetired)
			}
		})
		signal(s.hasRoom)
		s.review()
		return nil
	})
}
