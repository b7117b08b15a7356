package http

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"syscall"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A source takes the requests of a listener. It has one split, so one host listens.
type source struct {
	Listener
	sender   Sender
	format   formatParts
	record   reflect.Type
	decode   func(*Request) (records any, n int, err error) // returns a slice
	advances bool                                           // event time is the time of arrival

	site operator.Site // of the attempt
}

var _ interface {
	operator.Buffered
	operator.Checker
	operator.Endless
	operator.Pacer
	operator.SplitDescriber
	operator.Starter
} = (*source)(nil)

// formatParts are the optional parts of the format of bodies.
type formatParts struct {
	start   func(context.Context, operator.Site) error
	checker operator.Checker
}

//go:noinline
func partsOf(format any) (p formatParts) {
	if starter, ok := operator.As[operator.Starter](format); ok {
		p.start = starter.Start
	}
	return p
}

func (s *source) Grows() bool   { return true }
func (s *source) Endless() bool { return true }

// Replayable is true although no request is read again: one that no checkpoint contains has not been accepted, and its
// sender repeats it.
func (s *source) Replayable() bool { return true }

func (s *source) Pace() (time.Duration, string) { return cmp.Or(s.Gather, defaultGather), "Gather" }

// defaultGather is the default of Gather, unless the flow commits more often anyway.
const defaultGather = 100 * time.Millisecond

// gather returns the least time between two batches in the current attempt.
func (s *source) gather() time.Duration {
	return cmp.Or(s.Gather, min(s.site.CommitGap, defaultGather), defaultGather)
}

// Buffers counts bodies twice, as bytes and as records.
func (s *source) Buffers(int) (least, most int64) {
	n := 2*s.MaxPending + recentBytes
	return n, n
}

func (s *source) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "requests"}}, nil
}

func (s *source) Start(ctx context.Context, site operator.Site) error {
	if s.format.start != nil {
		if err := s.format.start(ctx, site); err != nil {
			return err
		}
	}
	return s.start(ctx, site, true)
}

func (s *source) start(ctx context.Context, site operator.Site, listens bool) error {
	s.site = site
	if site.Rewound() > 0 {
		gap := fmt.Sprintf("webhooks that were answered after checkpoint %d will not come again", site.Restored)
		err := site.Consent.Require(operator.Consent{Gaps: true}, site.Restored, gap, "")
		if err != nil && !s.AllowGaps {
			return err
		}
		site.Log.Warn(gap)
	}
	if _, err := s.readCredentials(&s.sender); err != nil || site.Host != "" || !listens {
		return operator.Denied(err) // a restart waits for a secret that is being replaced
	}

	// The only host listens already, because sinks may take long to recover.
	r, err := holdRoute(&s.Listener)
	if err == nil {
		context.AfterFunc(ctx, func() { r.release(linger) })
	}
	return err
}

// Check returns the error of Start. If a start follows, it opens the port, which answers 503 until then.
func (s *source) Check(ctx context.Context, t operator.Trial) error {
	if s.format.checker != nil {
		if err := s.format.checker.Check(ctx, t); err != nil {
			return err
		}
	}
	if t.IsRepeated {
		return nil
	}
	trial := *s
	return trial.start(ctx, t.Site(), t.IsStart)
}

// open waits for an address that is in use, because another node on this machine may have had the split.
func (s *source) open(ctx context.Context, offset []byte) (*reader, error) {
	var to *route
	err := remote.NewOutageFor(s.site.WaitFor).RetryFor(ctx, func() (err error) {
		to, err = holdRoute(&s.Listener)
		return err
	}, func(err error) remote.Cause {
		if errors.Is(err, syscall.EADDRINUSE) {
			return remote.Cause{
				What:   "the address " + s.Address + ", which is in use",
				Remedy: "stop the program that listens there, or give the source another address",
			}
		}
		return remote.Cause{}
	})
	if err != nil {
		return nil, err
	}
	r := &reader{source: *s, route: to, arrived: make(chan struct{}, 1)}
	r.decoding = make(chan struct{}, 2*runtime.GOMAXPROCS(0)) // decoders need memory that MaxPending does not count
	_, r.divided, _ = parseOffset(offset)                     // the first one is empty
	r.hasEnded = func() bool { return ctx.Err() != nil }
	s.site.Gauge("pending_bytes", func() float64 { return float64(r.pending.Load()) })
	if err := to.attach(r); err != nil {
		to.release(0)
		return nil, err
	}
	return r, nil
}
