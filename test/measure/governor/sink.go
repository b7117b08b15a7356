package main

import (
	"context"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/governor/operators"
	"github.com/flyball-stream/flyball/test/measure/governor/replay"
)

// probe is the sink. It counts rows, measures some of them and discards them. It is safe for concurrent use.
type probe struct {
	player *replay.Player
	whole  bool // a row needs records of all splits
	stalls stalls

	mu                sync.Mutex
	rows, ranks       int64 // number of rows, and the sum of their ranks
	due, inside       measure.Latency
	period, periodDue measure.Latency // latency inside and since due, since the last sample
}

// timed is the number of rows of a batch that are measured.
const timed = 16

func newProbe(p *replay.Player, whole bool) *probe {
	return &probe{
		player: p, whole: whole,
		due: measure.NewLatency(), inside: measure.NewLatency(), period: measure.NewLatency(),
		periodDue: measure.NewLatency(),
	}
}

func (p *probe) Delivery() operator.Delivery { return operator.Idempotent }

func (p *probe) Open(context.Context, operator.Place) (dataflow.Writer[operators.Row], error) {
	return p, nil
}

func (p *probe) Commit(_ context.Context, _ []byte) error         { return nil }
func (p *probe) Recover(context.Context, operator.Recovery) error { return nil }
func (p *probe) Prepare(uint64) (operator.Prepared, error)        { return nil, nil }
func (p *probe) Close() error                                     { return nil }

// Write counts a batch of rows.
func (p *probe) Write(ctx context.Context, b *operator.Records[operators.Row]) error {
	p.stalls.wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rows += int64(b.Len())
	for i := range b.Values {
		p.ranks += b.Values[i].N
	}
	now, step := time.Now(), max(1, b.Len()/timed)
	for i := 0; i < b.Len(); i += step {
		p.time(now, b.Times[i])
	}
	return nil
}

// time records the latency of a row that arrives now.
func (p *probe) time(now time.Time, at operator.Timestamp) {
	if due, ok := p.player.Due(at); ok {
		p.due.Record(now.Sub(due))
		p.periodDue.Record(now.Sub(due))
	}
	if left, ok := p.player.Left(at, p.whole); ok {
		p.inside.Record(now.Sub(left))
		p.period.Record(now.Sub(left))
	}
}

// begin removes the latencies so far.
func (p *probe) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.due.Reset()
	p.inside.Reset()
	p.periodDue.Reset()
	p.period.Reset()
}

// look returns the p99 inside and since due, since the last sample and in milliseconds. It returns false if there was
// no row.
func (p *probe) look() (inside, due float64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	inside, due, ok = p.period.Quantile(99), p.periodDue.Quantile(99), p.period.Rows() > 0
	p.period.Reset()
	p.periodDue.Reset()
	return inside, due, ok
}

// counts returns the number of rows so far, and the sum of their ranks.
func (p *probe) counts() (rows, ranks int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rows, p.ranks
}

// latencies returns the latencies since begin: since records were due, and since they left the source.
func (p *probe) latencies() (due, inside quantiles) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return quantilesOf(p.due), quantilesOf(p.inside)
}

func quantilesOf(l measure.Latency) quantiles {
	return quantiles{l.Quantile(50), l.Quantile(99), l.Quantile(99.9)}
}

// stalls stops all writers of a sink periodically.
type stalls struct {
	every, length time.Duration

	mu   sync.Mutex
	next time.Time
}

func (s *stalls) wait() {
	if s.every <= 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.next.IsZero() {
		s.next = now.Add(s.every)
	}
	if now.After(s.next) {
		<-time.After(s.length)
		s.next = time.Now().Add(s.every)
	}
}
