package nats

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An intake is an [operator.Intake] of any type.
type intake interface {
	Arrived(time.Time)
	CatchUp()
	Full() bool
	Len() int
	Loading() bool
	Polling() bool
	ReachEnd(time.Time)
	Refuse(error)
	Trim()
	Wait(func() error) error
}

// A reader takes the batches of a feed.
type reader struct {
	source *source
	site   operator.Site
	ctx    context.Context // of its feeds
	origin origin
	at     position
	lag    lag
	feed   *feed

	batch   batch     // without the messages that have been taken
	current delivery  // for a dead letter
	scanned uint64    // as in [sieve], for what has been taken
	polled  view      // the oldest whose end has not been reported, or zero
	told    time.Time // of the latest view whose end has been reported
}

func (s *source) open(ctx context.Context, split operator.Split, offset []byte) (*reader, error) {
	if err := s.Resumes([]operator.Committed{{Split: split, Offset: offset}}); err != nil {
		return nil, err
	}
	o, at, _ := parsePosition(split, offset) // Resumes has checked them
	s.mu.Lock()
	r := &reader{source: s, site: s.site, ctx: context.WithoutCancel(ctx), origin: o, at: at}
	s.mu.Unlock()

	if s.warnOfFilters(r.site, at) {
		r.at.last = 0 // messages of the added subjects may follow it
	}
	r.at.filters = strings.Join(s.stream.filters, " ")
	r.defineGauges()
	from := at.next
	if s.stream.isBucket {
		from = 1
	}
	r.startFeed(from, o.isBeginning(at))
	return r, nil
}

// startFeed starts a feed at a sequence. If that is before the position, it brings the messages in between again.
func (r *reader) startFeed(from uint64, isBeginning bool) {
	s := r.source
	r.batch, r.scanned = batch{}, from
	r.feed = &feed{
		stream: s.stream, site: r.site, lag: &r.lag, maxBytes: pullBytes(r.site),
		sieve: sieve{
			stream: s.stream, origin: r.origin, isBounded: s.isBounded && !s.stream.isBucket,
			skipsExpired: s.skipsExpired, isBeginning: isBeginning, at: r.at, scanned: from,
		},
	}
	if r.site.Consent.Gaps {
		r.feed.sieve.excused = from
	}
	r.feed.start(r.ctx)
}

func (r *reader) defineGauges() {
	r.lag.next.Store(r.at.next)
	r.site.Gauge("lag", func() float64 {
		return max(0, float64(r.lag.last.Load()+1)-float64(r.lag.next.Load()))
	})
	r.site.Gauge("lag_seconds", func() float64 {
		oldest := r.lag.oldest.Load()
		if oldest == 0 {
			return 0
		}
		return max(0, time.Since(time.Unix(0, oldest)).Seconds())
	})
}

// read passes messages to decode, which adds their records to the intake.
func (r *reader) read(ctx context.Context, in intake, decode func(*delivery) error) error {
	defer in.Trim()
	for before := r.at.next; ctx.Err() == nil; {
		if err := r.take(ctx, in, decode); err != nil {
			return err
		}
		if r.source.isBounded && r.at.next > r.origin.End {
			return io.EOF
		}
		hasCaughtUp := !r.batch.opening.at.IsZero() && r.at.next > r.batch.opening.last
		if r.report(in, hasCaughtUp) || in.Len() > 0 || r.at.next != before {
			return nil
		}
		if err := r.await(ctx, in); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// await waits for the next batch.
func (r *reader) await(ctx context.Context, in intake) error {
	r.lag.oldest.Store(0)
	err := in.Wait(func() error {
		select {
		case b, ok := <-r.feed.batches:
			if !ok {
				return r.feed.err
			}
			r.batch = b
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	if err != nil {
		return err
	}
	r.at.created = r.batch.at.created
	if n := r.batch.expired; n > 0 {
		r.site.LeaveOut("expired", int64(n), "raise the limits of the stream, or make the flow faster")
		r.site.Log.Warn("skipped messages that have expired", "sequences", n, "first", r.batch.view.first)
	}
	if n := r.batch.removed; n > 0 {
		r.site.LeaveOut("removed", int64(n), "messages were deleted before the flow read them; "+
			"if it needs them all, keep them longer")
	}
	if n := r.batch.replaced; n > 0 {
		r.site.Count("replaced", int64(n))
	}
	return nil
}

// take decodes messages of the batch until the intake is full.
func (r *reader) take(ctx context.Context, in intake, decode func(*delivery) error) error {
	messages, n := r.batch.messages, 0
	for ; n < len(messages) && !in.Full(); n++ {
		r.current = messages[n]
		if err := decode(&r.current); err != nil {
			if ctx.Err() != nil || operator.IsPermanent(err) || operator.IsUnavailable(err) { // not the message's fault
				r.batch.messages = messages[n:]
				return fmt.Errorf("decode sequence %d of %s: %w", r.current.sequence, r.source.stream.title(), err)
			}
			in.Refuse(fmt.Errorf("sequence %d of %s: %w", r.current.sequence, r.source.stream.title(), err))
		}
		r.at.take(&r.current)
		r.scanned = r.current.sequence + 1
	}
	if n > 0 && !r.source.isBounded {
		if d := &messages[rand.IntN(n)]; !d.isOld {
			in.Arrived(time.Unix(0, d.time))
		}
	}
	clear(messages[:n])
	r.batch.messages = messages[n:]

	var oldest int64
	if n < len(messages) {
		if !messages[n].isOld {
			oldest = messages[n].time
		}
	} else {
		r.at.next, r.scanned = max(r.at.next, r.batch.at.next), max(r.scanned, r.batch.scanned)
		if n > 0 && r.at.next <= r.batch.view.last {
			oldest = r.at.lastTime
		}
	}
	r.lag.next.Store(r.at.next)
	r.lag.oldest.Store(oldest)
	return nil
}

// report tells the intake what it wants to know about the end of the stream. It returns whether there was anything.
func (r *reader) report(in intake, hasCaughtUp bool) (hasNews bool) {
	if in.Loading() && hasCaughtUp {
		in.CatchUp()
		hasNews = true
	}
	// A busy stream is always beyond the latest view, so an earlier one is kept until the reader has passed its end.
	if latest := r.batch.view; !r.polled.at.After(r.told) || r.at.next > latest.last {
		r.polled = latest
	}
	if in.Polling() && r.polled.at.After(r.told) && r.at.next > r.polled.last {
		in.ReachEnd(r.polled.at)
		r.told, hasNews = r.polled.at, true
	}
	return hasNews
}

func (r *reader) Offset() []byte { return r.at.encode() }

func (r *reader) Origin() operator.Origin {
	if r.current.Msg == nil {
		return operator.Origin{Place: r.source.stream.name}
	}
	return operator.Origin{
		Place: r.source.stream.name + "/" + r.current.Subject, Offset: int64(r.current.sequence), Raw: r.current.Data,
	}
}

func (r *reader) Close() error {
	r.feed.stop()
	r.lag.last.Store(0)
	r.lag.oldest.Store(0)
	return nil
}
