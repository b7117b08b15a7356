package governor

import (
	"cmp"
	"math"
	"time"

	"github.com/flyball-stream/flyball/governor/estimate"
)

// PID applies the control law of Spark Streaming to a continuous engine, for
// comparison.
//
// The work of a task in an interval of one or several control periods takes the place
// of a batch. The processing delay is the time that the task worked, including
// checkpoints, as in Spark. The scheduling delay is the time that the task needs for
// the records waiting in its channels.
//
// The task admits the resulting rate, or the rate granted by downstream tasks if that
// is lower. For a source, this is its rate. For other tasks, it is a window with the
// records of an interval, divided among the channels in proportion to their records,
// because Spark has a rate for each stream.
type PID struct {
	pid      *PIDRate
	window   Window
	batch    int
	interval time.Duration
	rate     float64
	flow     flow

	elapsed, processing time.Duration // sums of the current interval
	records             int64
}

// NewPID returns the policy of one task. If interval is 0, it is the control period.
func NewPID(cfg Config, gains Gains, interval time.Duration) *PID {
	cfg = cfg.withDefaults()
	interval = cmp.Or(interval, cfg.Period)
	return &PID{pid: NewPIDRate(gains, interval), window: cfg.Window, batch: cfg.Batch, interval: interval}
}

// Step updates the controller and decides.
func (p *PID) Step(obs *Observation, d *Decision) {
	*d = Decision{Grants: d.Grants[:0], Reason: Reason{RateBound: BoundLearning, WindowBound: BoundNone}}
	p.flow.resize(obs)
	if obs.Period > 0 {
		p.flow.observe(obs)
		p.elapsed += obs.Period
		p.records += max(0, obs.Records)
		p.processing += obs.Busy + obs.Checkpoint.Capture + obs.Checkpoint.Encode
	}
	if p.elapsed >= p.interval-p.interval/20 { // the interval is finished
		if rate, ok := p.pid.Compute(obs.Now, p.records, p.processing, p.waiting(obs)); ok {
			p.rate = rate
		}
		p.elapsed, p.processing, p.records = 0, 0, 0
	}

	rate := math.Inf(1)
	if p.rate > 0 {
		rate = p.rate
		d.Reason = Reason{RateBound: BoundPID, Limit: rate, WindowBound: BoundPID}
	}

	if granted, why := p.flow.downstreamRate(obs); granted < rate {
		rate, why.WindowBound = granted, BoundPID
		d.Reason = why
	}
	p.grant(obs, rate, d)
}

// waiting returns the time that the task needs for the records in its channels.
func (p *PID) waiting(obs *Observation) time.Duration {
	batches := 0
	for _, c := range obs.Channels {
		batches += max(0, c.InFlight.Batches)
	}
	if p.records <= 0 {
		return 0
	}
	records := float64(batches) * p.flow.batchRecords(p.batch)
	return estimate.FromSeconds(p.processing.Seconds() * records / float64(p.records))
}

func (p *PID) grant(obs *Observation, rate float64, d *Decision) {
	if math.IsInf(rate, 1) {
		for range obs.Channels {
			d.Grants = append(d.Grants, Grant{Window: p.window})
		}
		return
	}
	if len(obs.Channels) == 0 {
		d.Rate = rate
	}

	sum := 0.0
	for _, c := range p.flow.channels {
		sum += c.records
	}
	for _, c := range p.flow.channels {
		g := Grant{Window: p.window}
		if c.records > 0 { // as in Spark, a stream without records has no rate yet
			g.Rate = rate * c.records / sum
			if n := g.Rate * p.interval.Seconds() / p.flow.batchRecords(p.batch); n < float64(g.Window.Batches) {
				g.Window.Batches = max(1, int(n))
			}
		}
		d.Grants = append(d.Grants, g)
	}
}
