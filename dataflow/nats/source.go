package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A reader holds the messages of up to three requests: those that it decodes, those that wait for it, and those that
// arrive. A message needs up to messageOverhead besides its bytes, mostly for the map of its headers.
const (
	heldPulls                     = 3
	leastPullBytes, mostPullBytes = 512 << 10, 4 << 20
	messageOverhead               = 1 << 10
)

// A source reads a stream or a bucket. It has one split, which keeps the order.
type source struct {
	stream       Stream
	format       any
	start        Start
	isBounded    bool
	skipsExpired bool

	mu     sync.Mutex
	splits []operator.Split // nil before the first listing
	site   operator.Site    // of the attempt
}

var _ interface {
	operator.Buffered
	operator.Catcher
	operator.Checker
	operator.Endless
	operator.Poller
	operator.Restorer
	operator.Resumer
	operator.Rewinder
	operator.SplitDescriber
	operator.Starter
} = (*source)(nil)

//go:noinline
func newSource(g *dataflow.Graph, name string, from Stream, f any) *source {
	if err := from.validate(); err != nil {
		g.Fail(name, err)
	}
	services.NeedFormat(g, name, f, format.Checker.CheckDecode)
	return &source{stream: from, format: f, site: operator.Trial{}.Site()}
}

func (s *source) untyped() *source { return s }

func (s *source) Grows() bool      { return !s.isBounded }
func (s *source) Endless() bool    { return !s.isBounded }
func (s *source) Replayable() bool { return true }
func (s *source) CatchesUp() bool  { return true }
func (s *source) Polls() bool      { return true }

func (s *source) Buffers(int) (least, most int64) {
	return 2 * heldPulls * leastPullBytes, 2 * heldPulls * mostPullBytes
}

// pullBytes returns the bytes of one request. As many again are left for the overhead of its messages.
func pullBytes(site operator.Site) int {
	return min(max(int(cmp.Or(site.Buffers, 1<<30)/(2*heldPulls)), leastPullBytes), mostPullBytes)
}

func (s *source) Start(ctx context.Context, site operator.Site) error {
	s.mu.Lock()
	s.site = site
	s.mu.Unlock()
	if err := operator.RoleFormat.Start(ctx, site, s.format); err != nil {
		return err
	}
	return s.inspect(ctx, site, func(c *conn, handle jetstream.Stream) error {
		s.stream.warnOfConfig(site, &handle.CachedInfo().Config)
		if site.Restored > 0 {
			return nil
		}
		return tryConsumer(ctx, c, handle.CachedInfo(), s.stream.filters)
	})
}

// inspect calls f with the stream, if that can be read. It marks the error of a server that is away, so that a first
// start fails and a later one waits.
func (s *source) inspect(ctx context.Context, site operator.Site, f func(*conn, jetstream.Stream) error) error {
	err := s.stream.server.with(ctx, site, func(c *conn) error {
		handle, err := s.stream.lookUp(ctx, c)
		if err != nil {
			return err
		}
		if err := s.stream.checkConfig(&handle.CachedInfo().Config); err != nil {
			return err
		}
		return f(c, handle)
	})
	if _, needsConsent := errors.AsType[*operator.ConsentError](err); err == nil || needsConsent {
		return err
	}
	return services.MarkStart(fmt.Errorf("read %v: %w", s.stream, err))
}

func (s *source) Restored(positions []operator.Committed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.splits = nil
	for _, p := range positions {
		s.splits = append(s.splits, p.Split)
	}
}

func (s *source) Resumes(positions []operator.Committed) error {
	for _, p := range positions {
		o, _, err := parsePosition(p.Split, p.Offset)
		if err != nil {
			return err
		}
		if o.Stream != s.stream.name {
			return operator.Permanent(fmt.Errorf("the checkpoint has a position in the stream %s, and the flow now "+
				"reads %s; to begin anew, %s", o.Stream, s.stream.title(), remedy.Say(remedy.StartAnew)))
		}
	}
	return nil
}

// Splits finds the origin at a first start.
func (s *source) Splits(ctx context.Context) ([]operator.Split, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.splits != nil {
		return s.splits, nil
	}
	err := s.inspect(ctx, s.site, func(c *conn, handle jetstream.Stream) error {
		o, err := s.findOrigin(ctx, c, handle.CachedInfo())
		if err == nil {
			s.splits = []operator.Split{o.split()}
		}
		return err
	})
	return s.splits, err
}

// findOrigin returns where a first start begins.
func (s *source) findOrigin(ctx context.Context, c *conn, info *jetstream.StreamInfo) (origin, error) {
	o := origin{Stream: s.stream.name, Created: info.Created.UnixNano(), End: info.State.LastSeq}
	switch {
	case s.start.sequence > 0:
		o.Start = s.start.sequence
		return o, s.checkFirstSequence(info)
	case s.start.isLatest || s.start.since.After(info.State.LastTime):
		o.Start = o.End + 1
	case s.start.since.After(info.State.FirstTime) && info.State.Msgs > 0:
		consumer, err := createConsumer(ctx, c, info, jetstream.ConsumerConfig{
			DeliverPolicy: jetstream.DeliverByStartTimePolicy, OptStartTime: &s.start.since,
		})
		if err != nil {
			return o, err
		}
		deleteConsumer(c, o.Stream, consumer.Name)
		o.Start = consumer.Delivered.Stream + 1
	default:
		o.Start, o.IsEarliest = firstOf(info), true
	}
	return o, nil
}

// checkFirstSequence returns an error if the option [From] names a sequence that the stream has yet to reach.
func (s *source) checkFirstSequence(info *jetstream.StreamInfo) error {
	if s.start.sequence <= info.State.LastSeq+1 {
		return nil
	}
	return operator.Permanent(fmt.Errorf("the source is to start at sequence %d, but the stream ends at %d; choose an "+
		"earlier start", s.start.sequence, info.State.LastSeq))
}

// Check returns the errors that a reader would find first.
func (s *source) Check(ctx context.Context, t operator.Trial) error {
	if err := s.Resumes(t.Positions); err != nil {
		return err
	}
	if err := services.CheckFormat(ctx, t, s.format); err != nil || t.IsRepeated {
		return err
	}
	site := services.TrialSite(t)
	return s.inspect(ctx, site, func(c *conn, handle jetstream.Stream) error {
		s.stream.warnOfConfig(site, &handle.CachedInfo().Config)
		if len(t.Positions) == 0 {
			return s.checkFirstSequence(handle.CachedInfo())
		}
		return s.checkResume(ctx, site, c, handle, t.Positions[0])
	})
}

func (s *source) checkResume(
	ctx context.Context, site operator.Site, c *conn, handle jetstream.Stream, p operator.Committed,
) error {
	o, at, err := parsePosition(p.Split, p.Offset)
	if err != nil || s.isBounded && p.Done {
		return err
	}
	s.warnOfFilters(site, at)
	if err := s.stream.checkPosition(ctx, c, handle, at); err != nil {
		return err
	}
	info := handle.CachedInfo()
	isExplained := retentionOf(info, c.nc.MaxPayload(), time.Now()).explains(at.next, at.time())
	mayBeGone := s.skipsExpired || s.stream.isBucket || isExplained || o.isBeginning(at)
	if first := firstOf(info); at.next < first && !mayBeGone && (!s.isBounded || at.next <= o.End) {
		return site.Consent.Require(operator.Consent{Gaps: true}, site.Restored,
			s.stream.describeExpired(at.next, first-1),
			"always skip such messages: "+remedy.Say("use the option nats.SkipExpired"))
	}
	return nil
}

// warnOfFilters reports subjects that were added since a position was reached.
func (s *source) warnOfFilters(site operator.Site, at position) (hasAdded bool) {
	added := at.addedFilters(s.stream.filters)
	if len(added) > 0 {
		site.Trouble(
			fmt.Sprintf("the source now also reads %s, but lacks such messages before sequence %d",
				strings.Join(added, " and "), at.next),
			"if the flow needs them, "+remedy.Say(remedy.StartAnew))
	}
	return len(added) > 0
}

// CheckRewind returns an error if a new start would miss messages that the flow has read.
func (s *source) CheckRewind(ctx context.Context, positions []operator.Committed) error {
	return s.inspect(ctx, operator.Trial{}.Site(), func(c *conn, handle jetstream.Stream) error {
		for _, p := range positions {
			o, at, err := parsePosition(p.Split, p.Offset)
			if err != nil {
				return err
			}
			info := handle.CachedInfo()
			if err := s.stream.checkPosition(ctx, c, handle, at); err != nil || s.stream.isBucket {
				return err
			}
			now, err := s.findOrigin(ctx, c, info)
			if err != nil {
				return err
			}
			start := max(now.Start, firstOf(info))
			isExplained := retentionOf(info, c.nc.MaxPayload(), time.Now()).explains(o.Start, time.Time{})
			if start > o.Start && !(now.IsEarliest && isExplained) {
				return operator.Permanent(fmt.Errorf("the flow has read it from sequence %d, and would now begin at %d",
					o.Start, start))
			}
		}
		return nil
	})
}

// DescribeSplit gives the sequence of the next message.
func (s *source) DescribeSplit(split operator.Split, offset []byte) (name, where string) {
	o, at, err := parsePosition(split, offset)
	switch {
	case err != nil:
		return s.stream.title(), ""
	case s.isBounded:
		return s.stream.title(), fmt.Sprintf("sequence %d of %d", min(at.next, o.End), o.End)
	}
	return s.stream.title(), fmt.Sprintf("sequence %d", at.next)
}
