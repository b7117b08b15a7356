package queue

import (
	"context"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

const (
	splitID = "messages"

	defaultWindow = 10_000
	maxWindow     = 1<<16 - 1 // the limit of AMQP and MQTT

	// The buffer of a source has between leastBuffer and mostBuffer bytes. As many again are left to the client.
	leastBuffer, mostBuffer = 2 << 20, 16 << 20
	// receiptBytes is the memory that the source and a client need for an unacknowledged message.
	receiptBytes = 256
)

// A source reads a queue. It has one split, so one host consumes.
type source struct {
	queue        Queue
	format       any
	window       int
	dedupeWithin time.Duration
	onError      plan.OnError
	allowsGaps   bool

	restoredName string // of the subscription in the latest checkpoint, if any

	// Start sets the other fields.
	site  operator.Site
	early chan Consumer // has the result of subscribeEarly until a reader takes it
	turn  chan struct{} // has an element while a reader on this host consumes
}

var _ interface {
	operator.Buffered
	operator.Checker
	operator.Endless
	operator.Poller
	operator.Redeliverer
	operator.Restorer
	operator.SplitDescriber
	operator.Starter
} = (*source)(nil)

//go:noinline
func newSource(g *dataflow.Graph, name string, from Queue, f any) *source {
	g.Need(name, "queue", from)
	services.NeedFormat(g, name, f, format.Checker.CheckDecode)
	return &source{queue: from, format: f, window: defaultWindow}
}

func (s *source) untyped() *source { return s }

// Unwrap lets the engine find the optional interfaces of the queue.
func (s *source) Unwrap() any {
	if r, ok := s.queue.(Releaser); ok {
		return reservation{s, r}
	}
	return s.queue
}

func (s *source) Grows() bool      { return true }
func (s *source) Endless() bool    { return true }
func (s *source) Polls() bool      { return true }
func (s *source) Replayable() bool { return false }

func (s *source) Redelivery() operator.Redelivery {
	return operator.Redelivery{DroppedWithin: s.dedupeWithin, Remedy: remedy.Say("use the option queue.Deduplicate")}
}

func (s *source) Buffers(int) (least, most int64) {
	receipts := int64(s.window) * receiptBytes
	return 2*leastBuffer + receipts, 2*mostBuffer + receipts
}

// bufferBytes returns the size of the buffer in the current attempt.
func (s *source) bufferBytes() int {
	if s.site.Buffers == 0 {
		return mostBuffer
	}
	return max(leastBuffer, (int(s.site.Buffers)-s.window*receiptBytes)/2)
}

// Splits keeps the name of the subscription in the split, so that it stays when the step is renamed.
func (s *source) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: splitID, Payload: []byte(s.subscriptionName(s.site.State, s.site.Step))}}, nil
}

func (s *source) Restored(positions []operator.Committed) {
	s.restoredName = ""
	for _, p := range positions {
		s.restoredName = string(p.Split.Payload)
	}
}

func (s *source) subscriptionName(state, step string) string {
	if s.restoredName != "" {
		return s.restoredName
	}
	// MQTT promises only 23 characters.
	return fmt.Sprintf("flyball-%015x", xxhash.Sum64String(state+"/"+step)>>4)
}

func (s *source) DescribeSplit(_ operator.Split, offset []byte) (name, where string) {
	p, err := parsePosition(offset)
	if err != nil {
		return s.queue.String(), ""
	}
	return s.queue.String(), fmt.Sprintf("%d messages", p.taken)
}

func (s *source) Start(ctx context.Context, site operator.Site) error {
	s.site, s.turn, s.early = site, make(chan struct{}, 1), make(chan Consumer, 1)
	if err := operator.RoleFormat.Start(ctx, site, s.format); err != nil {
		return err
	}
	if hasTemporaryState(site) {
		site.Log.Warn("the flow acknowledges messages, but keeps no state, so a stop or a crash loses their part in " +
			"open windows and totals; run it with -state")
	}
	if err := s.checkStart(ctx, site); err != nil {
		return err
	}
	return s.subscribeEarly(ctx)
}

func (s *source) request(name string, isResumed bool) Subscription {
	request := Subscription{Name: name, IsResumed: isResumed, Window: s.window, Site: s.site}
	if f, ok := operator.As[interface{ Fields() []string }](s.format); ok {
		request.Fields = f.Fields()
	}
	return request
}

// subscribeEarly connects the first consumer of a new state, because a broker with sessions keeps messages only from
// then on. A flow is ready before its readers open, so it would miss the messages of that gap. A flow on several hosts
// does not subscribe early, since its reading host is not known yet.
func (s *source) subscribeEarly(attempt context.Context) error {
	if _, ok := s.queue.(Releaser); !ok || s.site.Restored != 0 || s.site.Host != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(attempt, callTimeout)
	defer cancel()
	c, err := s.queue.Subscribe(ctx, s.request(s.subscriptionName(s.site.State, s.site.Step), false))
	if err != nil {
		return markStartError(s.queue, err)
	}
	early := s.early
	early <- c
	context.AfterFunc(attempt, func() {
		select {
		case c := <-early:
			_ = c.Close() // it has acknowledged nothing
		default:
		}
	})
	return nil
}

func hasTemporaryState(site operator.Site) bool {
	if site.Dir == nil || site.Bucket != "" {
		return false
	}
	dir, err := site.Dir()
	return err == nil && durable.IsTemporary(dir)
}

// Check returns the error of Start.
func (s *source) Check(ctx context.Context, t operator.Trial) error {
	if err := checkPositions(t.Positions); err != nil {
		return err
	}
	if err := services.CheckFormat(ctx, t, s.format); err != nil || t.IsRepeated {
		return err
	}
	return s.checkStart(ctx, services.TrialSite(t))
}

// checkPositions returns an error if another kind of source has written the positions.
func checkPositions(positions []operator.Committed) error {
	for _, p := range positions {
		if _, err := parsePosition(p.Offset); err != nil || p.Split.ID != splitID {
			return errOtherSource()
		}
	}
	return nil
}

func (s *source) checkStart(ctx context.Context, site operator.Site) error {
	if site.Rewound() > 0 {
		gap := fmt.Sprintf("messages that were acknowledged after checkpoint %d will not come again", site.Restored)
		err := site.Consent.Require(operator.Consent{Gaps: true}, site.Restored, gap, "")
		if err != nil && !s.allowsGaps {
			return err
		}
		site.Log.Warn(gap)
	}
	return probe(ctx, site, s.queue)
}

// A reservation has the optional interfaces of a source whose queue is a [Releaser].
type reservation struct {
	source *source
	queue  Releaser
}

var _ interface {
	operator.Forgetter
	operator.Reserver
	operator.ResourceReader
} = reservation{}

// Unwrap hides the queue, whose method Reserved would look like a mistaken hook.
func (r reservation) Unwrap() any { return nil }

func (r reservation) Reads(resource string) bool {
	reader, ok := r.queue.(operator.ResourceReader)
	return ok && reader.Reads(resource)
}

func (r reservation) Reserved(s operator.Split) string { return r.queue.Reserved(string(s.Payload)) }

func (r reservation) Forget(ctx context.Context, of operator.Recovery) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return r.queue.Release(ctx, r.source.subscriptionName(of.State, of.Step))
}
