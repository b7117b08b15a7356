package http

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A poster has the options of a sink, and the client of its attempt.
type poster struct {
	options
	layout        layout
	encodedLayout []byte
	route         any // of [Route]
	isAtOnce      bool
	allowsRepeats bool
	transport     http.RoundTripper   // nil except in tests
	pathOf        func(string) string // resolves the path of an option
	mistake       error               // of an option

	client *client
}

var _ interface {
	operator.Checker
	operator.CommitCoster
	operator.Starter
} = (*poster)(nil)

// options apply to all requests of an attempt, also to those for the records of an earlier version of the flow.
type options struct {
	to        Endpoint
	header    http.Header
	refusing  []int // statuses
	accepting []int
	interval  time.Duration // between requests, or 0
	judge     func(Answer) Verdict
	keep      func(context.Context, DeadLetter) error
	recordOf  func(body []byte) any // for errors
}

func (p *poster) CommitCost() operator.CommitCost { return operator.Cheap }

func (p *poster) Start(ctx context.Context, site operator.Site) error {
	transport := &renewingTransport{
		files: remote.TLS{CA: p.to.CA, Cert: p.to.Cert, Key: p.to.Key}, stall: 2 * cmp.Or(p.to.Timeout, defaultTimeout),
	}
	if err := transport.renew(); err != nil {
		return operator.Denied(err)
	}
	context.AfterFunc(ctx, transport.CloseIdleConnections)

	c := &client{options: &p.options, site: site, turn: make(chan struct{}, 1)}
	c.outage, c.pacing = remote.NewOutage(site.Wait), remote.NewOutage(site.Idle)
	c.http = http.Client{Transport: cmp.Or[http.RoundTripper](p.transport, transport), CheckRedirect: c.checkRedirect}
	if p.to.TokenURL != "" {
		c.grant = new(grant)
	}
	p.client = c
	if _, err := p.to.clientSecret(); err != nil {
		return operator.Denied(err)
	}
	_, err := c.newRequest(ctx, new(message), "") // reads the other secrets
	return operator.Denied(err)
}

// Check returns the error of Start.
func (p *poster) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated {
		return nil
	}
	trial := *p
	return trial.Start(ctx, t.Site())
}

// committed is the destination of an outbox.
type committed struct{ *poster }

var _ interface {
	operator.Checker
	operator.Claimer
	operator.Starter
	outbox.Headed
} = committed{}

func (p committed) Header() []byte { return p.encodedLayout }

func (p committed) Claim(context.Context, operator.Recovery) error { return p.claim(p.client.site) }

func (p committed) Check(ctx context.Context, t operator.Trial) error {
	return cmp.Or(p.poster.Check(ctx, t), p.claim(t.Site()))
}

func (p committed) claim(site operator.Site) error {
	if site.Rewound() == 0 || p.allowsRepeats {
		return nil
	}
	return site.Consent.Require(operator.Consent{Repeats: true}, site.Restored, fmt.Sprintf("the receiver may have "+
		"the records after checkpoint %d, and would get them again under new idempotency keys", site.Restored), "")
}

func (p committed) Send(ctx context.Context, _ uint64, batches []outbox.Batch) error {
	pieces := batches[0].Pieces
	if len(pieces) == 0 {
		return nil
	}
	l, ok := parseLayout(pieces[0].Header) // one attempt has written all pieces
	if !ok {
		return errOtherSink()
	}
	d := p.client.newDelivery(ctx, l, batches[0])
	for _, piece := range pieces {
		records, err := piece.Load(d.ctx)
		if err != nil {
			d.fail(err)
			break
		}
		d.add(piece.ID, records.All())
	}
	err := d.wait()
	if err != nil {
		_ = d.progress.save() // otherwise the next attempt repeats more
	}
	return err
}

func errOtherSink() error {
	return operator.Permanent(errors.New("the checkpoint has output of another kind of sink; " +
		remedy.Say("give the step another name") + ", and start once with -drop-state"))
}

// A delivery sends pieces of records on the lanes of a layout.
type delivery struct {
	client   *client
	layout   layout
	ctx      context.Context
	fail     context.CancelCauseFunc
	lanes    []chan share // nil until the lane has records
	running  sync.WaitGroup
	progress *progress
}

// A share has the records of one piece and lane, or a run of these.
type share struct {
	piece   string
	records []numbered
}

type numbered struct {
	index  int // in the piece
	target target
	body   []byte
}

// lead is the number of pieces by which other lanes may be ahead of a slow one.
const lead = 4

// newDelivery returns a delivery that saves its progress in a batch, unless that is empty.
func (c *client) newDelivery(ctx context.Context, l layout, b outbox.Batch) *delivery {
	d := &delivery{client: c, layout: l, lanes: make([]chan share, l.Lanes), progress: newProgress(b, l.Lanes)}
	d.ctx, d.fail = context.WithCancelCause(ctx)
	return d
}

// add distributes the encoded records of a piece to the lanes.
func (d *delivery) add(piece string, records iter.Seq2[int, []byte]) {
	for i, records := range d.layout.byLane(records) {
		if len(records) == 0 {
			continue
		}
		if d.lanes[i] == nil {
			lane := make(chan share, lead)
			d.lanes[i] = lane
			d.running.Go(func() { d.run(i, lane) })
		}
		select {
		case d.lanes[i] <- share{piece, records}:
		case <-d.ctx.Done():
			return
		}
	}
}

func (d *delivery) run(lane int, shares <-chan share) {
	skip := d.progress.before[lane]
	for s := range shares {
		for records := range d.layout.requests(s.records) {
			if skip > 0 {
				skip--
				continue
			}
			turn := &blockingTurn{ctx: d.ctx, outage: d.client.outage, end: func() {}}
			err := d.client.send(d.ctx, d.layout, share{s.piece, records}, turn)
			turn.end()
			if err == nil {
				err = d.progress.advance(lane)
			}
			if err != nil {
				d.fail(err)
				return
			}
		}
	}
}

// send posts records in one request, or in halves if that is refused. Within a layout, the first record and the number
// of records determine the body, so they make the idempotency key.
func (c *client) send(ctx context.Context, l layout, s share, turn outbox.Turn) error {
	n := len(s.records)
	m := &message{id: fmt.Sprintf("%s-%x-%x", s.piece, s.records[0].index, n), target: s.records[0].target}
	m.contentType, m.body = l.body(s.records)
	err := c.post(ctx, m, turn)
	switch cause, isRefused := errors.AsType[refusal](err); {
	case err == nil:
		c.site.Count("requests", 1)
		return nil
	case !isRefused:
		return err
	case n == 1:
		return c.refuse(ctx, m, s.records[0].body, cause)
	}
	if err := c.send(ctx, l, share{s.piece, s.records[:n/2]}, turn); err != nil {
		return err
	}
	return c.send(ctx, l, share{s.piece, s.records[n/2:]}, turn)
}

// wait returns when all records have been sent, or the first error.
func (d *delivery) wait() error {
	for _, lane := range d.lanes {
		if lane != nil {
			close(lane)
		}
	}
	d.running.Wait()
	defer d.fail(nil)
	return context.Cause(d.ctx)
}

// savePeriod is the time between two saves of a delivery's progress. A kill repeats the requests of that time.
const savePeriod = time.Second

// A progress counts the requests of a batch that each lane has completed. Its layout divides a batch in the same way
// in every attempt, so the next one can skip them.
type progress struct {
	batch  outbox.Batch
	before []int // by earlier attempts

	mu      sync.Mutex
	done    []int
	savedAt time.Time
}

func newProgress(b outbox.Batch, lanes int) *progress {
	p := &progress{batch: b, done: make([]int, lanes), savedAt: time.Now()}
	if json.Unmarshal(b.Progress, &p.before) != nil || len(p.before) != lanes {
		p.before = make([]int, lanes)
	}
	copy(p.done, p.before)
	return p
}

// advance counts a request of a lane.
func (p *progress) advance(lane int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done[lane]++
	if time.Since(p.savedAt) < savePeriod {
		return nil
	}
	return p.save()
}

// save stores the counts. The caller holds the lock, or all lanes have ended.
func (p *progress) save() error {
	b, _ := json.Marshal(p.done) // it has only numbers
	p.savedAt = time.Now()
	return p.batch.SaveProgress(b)
}
