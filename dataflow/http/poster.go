package http

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A poster has the options of a sink, and the client of its attempt.
type poster struct {
	to            Endpoint
	header        http.Header
	layout        layout
	refusing      []int // statuses
	accepting     []int
	isAtOnce      bool
	allowsRepeats bool
	transport     http.RoundTripper // nil except in tests

	client *client
}

// A layout divides records into requests. A checkpoint stores it with its records, so that an idempotency key stands
// for the same body even if the options have changed since.
type layout struct {
	Lanes   int // each sends one request at a time; the hash of a key selects its lane
	Batch   int
	IsArray bool
}

func (p *poster) Start(ctx context.Context, site operator.Site) error {
	config, err := remote.TLS{CA: p.to.CA, Cert: p.to.Cert, Key: p.to.Key}.Config()
	if err != nil {
		return operator.Permanent(err)
	}
	transport := remote.Transport(config, 2*cmp.Or(p.to.Timeout, defaultTimeout))
	transport.MaxIdleConnsPerHost = maxLanes
	context.AfterFunc(ctx, transport.CloseIdleConnections)

	c := &client{to: p.to, header: p.header, site: site, outage: remote.NewOutage(site.Wait)}
	c.refusing, c.accepting = p.refusing, p.accepting
	c.http = http.Client{Transport: cmp.Or[http.RoundTripper](p.transport, transport), CheckRedirect: c.checkRedirect}
	p.client = c
	_, err = c.newRequest(ctx, "", nil) // reads the secrets
	return err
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

func (p committed) Header() []byte {
	header, _ := json.Marshal(p.layout) // it has only numbers and booleans
	return header
}

func (p committed) Claim(context.Context, operator.Recovery) error { return p.claim(p.client.site) }

func (p committed) Check(ctx context.Context, t operator.Trial) error {
	return cmp.Or(p.poster.Check(ctx, t), p.claim(t.Site()))
}

func (p committed) claim(site operator.Site) error {
	if latest := rewound(site); latest > 0 && !p.allowsRepeats {
		return operator.Permanent(fmt.Errorf("the receiver has the records up to checkpoint %d, and would get those "+
			"after checkpoint %d again under new idempotency keys; resume from the latest checkpoint, or use the "+
			"option http.AllowRepeats", latest, site.Restored))
	}
	return nil
}

func (p committed) Send(ctx context.Context, _ uint64, batches []outbox.Batch) error {
	pieces := batches[0].Pieces
	if len(pieces) == 0 {
		return nil
	}
	var l layout // one attempt has written all pieces
	if json.Unmarshal(pieces[0].Header, &l) != nil || l.Lanes < 1 || l.Batch < 1 {
		return operator.Permanent(errors.New("the checkpoint has output of another kind of sink; give the step " +
			"another name, and start once with -drop-state"))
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
	index int // in the piece
	body  []byte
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
	byLane := make([][]numbered, len(d.lanes))
	for i, record := range records {
		lane := binary.LittleEndian.Uint32(record) % uint32(len(d.lanes))
		byLane[lane] = append(byLane[lane], numbered{i, record[keyBytes:]})
	}
	for i, records := range byLane {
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
		for records := range slices.Chunk(s.records, d.layout.Batch) {
			if skip > 0 {
				skip--
				continue
			}
			err := d.send(share{s.piece, records})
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
func (d *delivery) send(s share) error {
	n, site := len(s.records), d.client.site
	err := d.client.post(d.ctx, fmt.Sprintf("%s-%x-%x", s.piece, s.records[0].index, n), d.body(s.records))
	switch {
	case err == nil:
		site.Count("requests", 1)
		return nil
	case !errors.As(err, new(refusal)):
		return err
	case n == 1:
		return site.Refuse(string(s.records[0].body), err)
	}
	if err := d.send(share{s.piece, s.records[:n/2]}); err != nil {
		return err
	}
	return d.send(share{s.piece, s.records[n/2:]})
}

func (d *delivery) body(records []numbered) []byte {
	if !d.layout.IsArray {
		return records[0].body
	}
	var bodies [][]byte
	for _, r := range records {
		bodies = append(bodies, r.body)
	}
	return slices.Concat([]byte("["), bytes.Join(bodies, []byte(",")), []byte("]"))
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
