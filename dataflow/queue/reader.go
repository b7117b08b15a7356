package queue

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A reader passes the deliveries of a feed to the flow.
type reader struct {
	*feed
	dedupeWithin time.Duration
	onError      plan.OnError
	troubles     trouble.Set

	// Only the goroutine of Read uses these.
	position position
	current  *Delivery // for Origin
	isUrgent bool
	isHeld   bool

	hasReported bool // whether it holds the watermark, which an earlier run may have left held
	hasFailed   bool // the intake has a refusal that ends the flow
}

var _ interface {
	operator.Acknowledger
	operator.Urger
	operator.WatermarkHolder
} = (*reader)(nil)

// An intake is an [operator.Intake] without the type of its records.
type intake interface {
	Full() bool
	Refuse(error)
	Unrefuse()
	Arrived(time.Time)
	Polling() bool
	ReachEnd(time.Time)
	Wait(func() error) error
}

// A decoder adds a delivery to the intake. It returns false without an error if the intake has refused the record.
type decoder func(*Delivery) (isTaken bool, err error)

func (s *source) open(ctx context.Context, name string, offset []byte) (*reader, error) {
	p, err := parsePosition(offset)
	if err != nil {
		return nil, err
	}
	if s.dedupeWithin > 0 {
		s.site.Log.Info("drops repeated messages by their IDs", "within", s.dedupeWithin)
	}
	f := startFeed(ctx, s, s.request(name, p.hasSubscribed), p.taken)
	return &reader{feed: f, position: p, dedupeWithin: s.dedupeWithin, onError: s.onError}, nil
}

// read waits until there are deliveries or something to tell the engine.
func (r *reader) read(ctx context.Context, in intake, decode decoder) error {
	decodeAll := func(queued []Delivery, isSettled bool) (int, bool, error) {
		return r.decodeAll(queued, isSettled, in, decode)
	}
	for {
		news, err := r.take(in.Polling(), decodeAll)
		if err != nil {
			return err
		}
		isAtEnd := in.Polling() && !news.end.IsZero()
		if isAtEnd {
			in.ReachEnd(news.end)
		}
		hasChanged := !r.hasReported || news.isHeld != r.isHeld || news.isConnected && !r.position.hasSubscribed
		r.isUrgent, r.isHeld, r.hasReported = news.isUrgent, news.isHeld, true
		r.position.hasSubscribed = r.position.hasSubscribed || news.isConnected
		if news.taken > 0 || r.hasFailed || isAtEnd || hasChanged || r.isUrgent {
			return nil
		}
		if err := in.Wait(func() error { return r.await(ctx, news.due) }); err != nil {
			return err
		}
	}
}

// decodeAll passes deliveries to the intake until it is full, and returns their number.
//
// A bad message that ends the flow is held back until those before it are settled. Otherwise they would come again with
// it at each start, and a broker may give them up after some deliveries. Or the sinks would lack their results until
// the next start.
func (r *reader) decodeAll(
	queued []Delivery, isSettled bool, in intake, decode decoder,
) (n int, isBlocked bool, err error) {
	redelivered := 0
	for ; n < len(queued) && !in.Full(); n++ {
		r.current = &queued[n]
		r.position.taken++
		isRefused, err := r.decodeCurrent(in, decode)
		if err != nil {
			return n, false, err
		}
		if isRefused && r.onError == plan.Fail {
			r.position.taken--
			r.hasFailed = n == 0 && isSettled
			if !r.hasFailed {
				in.Unrefuse()
			}
			isBlocked = true
			break
		}
		if r.current.Redelivered {
			redelivered++
		}
	}
	if n == 0 {
		return 0, isBlocked, nil
	}

	now := time.Now()
	if redelivered > 0 {
		r.site.Count("redelivered", int64(redelivered))
		r.warnIfExpired(now)
	}
	in.Arrived(queued[n/2].Time)
	r.current, r.position.takenAt = nil, now
	// A broker repeats at most a window, and the repeats may in turn be interrupted.
	r.position.letters.keepAfter(r.position.taken - min(r.position.taken, 2*uint64(r.maxWindow)))
	return n, isBlocked, nil
}

// decodeCurrent passes a delivery to the intake, unless it is a repeated dead letter or the notice of a removal.
func (r *reader) decodeCurrent(in intake, decode decoder) (isRefused bool, err error) {
	d, letters := r.current, &r.position.letters
	if d.IsRemoval {
		r.site.Count("removals", 1)
		return false, nil
	}
	// Without an ID, only the broker can tell a repeat from another message with the same body.
	if len(letters.order) > 0 && (d.ID != "" || d.Redelivered) && letters.has(hashOf(d)) {
		letters.add(hashOf(d), r.position.taken)
		r.site.Count("duplicates", 1)
		return false, nil
	}
	isTaken, err := decode(d)
	switch {
	case operator.IsUnavailable(err), operator.IsPermanent(err):
		return false, err
	case err != nil && d.MayBeRemoval:
		r.site.Count("removals", 1)
		return false, nil
	case err != nil:
		in.Refuse(fmt.Errorf("read %s: %w", r.describeCurrent(), err))
	}
	if !isTaken && r.onError == plan.Keep && r.dedupeWithin > 0 { // dead letters pass no step that drops repeats
		letters.add(hashOf(d), r.position.taken)
	}
	return !isTaken, nil
}

func (r *reader) describeCurrent() string {
	if r.current.ID == "" {
		return fmt.Sprintf("a message on %q of %v", r.current.Topic, r.queue)
	}
	return fmt.Sprintf("the message %q on %q of %v", r.current.ID, r.current.Topic, r.queue)
}

// warnIfExpired reports that repeats have come after an outage in which the flow has forgotten their IDs.
func (r *reader) warnIfExpired(now time.Time) {
	if last := r.position.takenAt; r.dedupeWithin > 0 && !last.IsZero() && now.Sub(last) > r.dedupeWithin {
		r.site.Count("expired_ids", 1)
		r.troubles.Renew(r.site, "expired",
			fmt.Sprintf("messages were delivered again after more than %v, so some may count twice", r.dedupeWithin),
			"give "+remedy.Say("the option queue.Deduplicate")+" a time that is longer than any outage")
	}
}

// Origin describes the delivery that is being decoded. Its offset is the number of earlier ones.
func (r *reader) Origin() operator.Origin {
	if r.current == nil {
		return operator.Origin{}
	}
	place := cmp.Or(r.current.Topic, r.queue.String())
	return operator.Origin{Place: place, Offset: int64(r.position.taken - 1), Raw: r.current.Body}
}

func (r *reader) Urgent() bool         { return r.isUrgent }
func (r *reader) HoldsWatermark() bool { return r.isHeld }
func (r *reader) Offset() []byte       { return r.position.encode() }

func (r *reader) Acknowledge(ctx context.Context, offset []byte) error {
	p, err := parsePosition(offset)
	if err != nil {
		return err
	}
	return r.acknowledge(ctx, p.taken)
}

func (r *reader) Close() error {
	r.stop()
	r.troubles.EndAll()
	return nil
}
