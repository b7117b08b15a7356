package steps

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/motion"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Clock describes the step that computes the expressions which read the clock. The keys of its input are whole rows,
// each as one bytea. Its rows have these columns, the terms, and a [Problem].
//
// Invariant: a stored row has its terms for the time of the latest barrier, and a timer that is due no later than their
// next change. So a commit costs only the rows that change, and a row is retracted as it was emitted.
type Clock struct {
	Query          string
	Columns, Terms []*expr.Expr
	Zone           *time.Location
	// IsContinuous says that the terms may change all the time. Then they start no commit.
	IsContinuous bool
}

// Add adds the step. Its second input comes from a source with [plan.SourceSpec.IsClock].
func (d *Clock) Add(in Keyed, name string, clock Keyed, opts ...dataflow.Option) Stream {
	return dataflow.Connect(in, name, clock, d.newProcessor, append(visited(opts), func(s *plan.Step) {
		inner := s.New
		s.New = func() operator.Operator {
			v := inner().(*visiting)
			return &ticking{visiting: v, terms: v.User.(*clockTerms)}
		}
	})...)
}

// Admission returns that of the rows.
func (d *Clock) Admission() Admission {
	return Admission{prepare: AdmitAll.prepare, whole: append([]*expr.Expr{}, d.Columns...)}
}

func (d *Clock) newProcessor() *clockTerms {
	p := &clockTerms{
		Clock: d, shown: dataflow.NewValue[timedRow]("rows", query(d.Query)),
		flawed: dataflow.NewValue[row.Row](flawsState), values: make([]row.Value, 1+len(d.Columns)),
	}
	slot := func(id expr.ID) int { // the clock is in slot 0
		return 1 + slices.IndexFunc(d.Columns, func(c *expr.Expr) bool { return c.Column == id })
	}
	for _, e := range d.Terms {
		p.evals, p.predictors = append(p.evals, e.Compile(slot)), append(p.predictors, motion.New(e, d.Zone, slot))
	}
	return p
}

type clockTerms struct {
	*Clock
	visitor
	shown      dataflow.Value[timedRow]
	flawed     dataflow.Value[row.Row] // the row in full, if its key is blank
	now        operator.Timestamp
	evals      []expr.Eval
	predictors []*motion.Predictor
	values     []row.Value
	buf        []byte
	rows       row.Builder
}

type timedRow struct {
	Weight int64
	Terms  row.Row // with the problem
	Due    int64   // the time of the timer in microseconds, or 0
}

// ProcessLeft implements [dataflow.CoProcessor].
func (p *clockTerms) ProcessLeft(c *context, in Change) error {
	r := must(p.shown.Get(c))
	switch {
	case p.reason == listing:
		p.emit(c, r.Terms, r.Weight)
		return nil
	case p.reason == settling:
		p.compute(c, &r)
	case r.Weight == 0:
		if in.Row.MayHaveFailed() {
			check(p.flawed.Set(c, own(in.Row)))
		}
		p.compute(c, &r)
	}
	p.emit(c, r.Terms, in.Weight)
	if r.Weight += in.Weight; r.Weight == 0 {
		r.schedule(c, 0)
		if c.Key().MayHaveFailed() {
			check(p.flawed.Clear(c))
		}
		return p.shown.Clear(c)
	}
	return p.shown.Set(c, r)
}

// input returns the row of the key.
func (p *clockTerms) input(c *context) row.Row {
	r := row.Row(c.Key().At(0).S)
	if r.MayHaveFailed() {
		return cmp.Or(must(p.flawed.Get(c)), r)
	}
	return r
}

// ProcessRight implements [dataflow.CoProcessor]. The clock has no records.
func (p *clockTerms) ProcessRight(*context, Change) error { return nil }

// OnTimer computes the terms of a row again.
func (p *clockTerms) OnTimer(c *context, _ time.Time) error {
	r := must(p.shown.Get(c))
	r.Due = 0
	p.compute(c, &r)
	return p.shown.Set(c, r)
}

// compute brings a row to the present, and emits the difference.
func (p *clockTerms) compute(c *context, r *timedRow) {
	now := p.now.Time().UnixMicro()
	p.values[0] = row.Value{Kind: row.Timestamptz, N: now}
	p.input(c).Decode(p.values[1:])

	b := p.buf[:0]
	problem := fault.Try(func() {
		for _, eval := range p.evals {
			b = row.Append(b, eval(p.values))
		}
	})
	if problem != nil {
		b = append(b[:0], row.Nulls(len(p.evals))...)
	}
	p.buf = row.Append(b, problemOf(problem))
	if text(p.buf) != string(r.Terms) {
		p.emit(c, r.Terms, -r.Weight)
		r.Terms = row.Row(p.buf)
		p.emit(c, r.Terms, r.Weight)
	}

	stays := int64(math.MaxInt64)
	for _, predictor := range p.predictors {
		stays = min(stays, predictor.Stays(p.values))
	}
	if stays == math.MaxInt64 {
		r.schedule(c, 0)
	} else {
		r.schedule(c, now+stays)
	}
}

// schedule replaces the timer of a row.
func (r *timedRow) schedule(c *context, due int64) {
	if r.Due != 0 {
		c.DeleteTimer(time.UnixMicro(r.Due))
	}
	if due != 0 {
		c.SetTimer(time.UnixMicro(due))
	}
	r.Due = due
}

func (p *clockTerms) emit(c *context, terms row.Row, weight int64) {
	if weight != 0 {
		c.Emit(Change{p.rows.Concat(p.input(c), terms), weight})
	}
}

// ticking is the operator of a [Clock]. Its processor gets the time of commits as its event time.
type ticking struct {
	*visiting
	terms       *clockTerms
	isRequested bool // a commit, since the latest barrier
	hasFinished bool
}

// Open implements [operator.Opener].
func (o *ticking) Open(rt *operator.Runtime) error {
	if rt.CommitClock == nil {
		return errors.New("a query that reads the clock needs the engine; test it with dataflowtest.Run")
	}
	return o.visiting.Open(rt)
}

// Watermark implements [operator.Watermarker].
func (o *ticking) Watermark(operator.Timestamp, operator.Outbox) error { return nil }

// Process implements [operator.Operator].
func (o *ticking) Process(port int, b operator.Batch, out operator.Outbox) error {
	o.terms.now = o.rt.CommitClock.Latest()
	return o.visiting.Process(port, b, out)
}

// Barrier implements [operator.Barrierer].
func (o *ticking) Barrier(out operator.Outbox) error {
	if err := o.dropFlawed(o, out); err != nil {
		return err
	}
	latest, now := o.rt.CommitClock.Latest(), o.rt.CommitClock.Next()
	o.terms.now, o.isRequested = now, false
	if now == latest || o.hasFinished {
		return nil
	}
	if err := o.Operator.Watermark(now, out); err != nil || now > latest {
		return err
	}
	for _, group := range o.rt.State.Owned() { // the timers look only ahead
		keys, err := o.keysOf(group, "rows")
		if err == nil {
			err = o.visit(settling, keys, out)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Finish implements [operator.Finisher].
func (o *ticking) Finish(out operator.Outbox) error {
	defer func() { o.hasFinished = true }()
	return o.Barrier(out)
}

// Next implements [operator.Alarm]. A row that is due at once may be so after each commit, and so waits a second.
func (o *ticking) Next() operator.Timestamp {
	if o.isRequested || o.hasFinished || o.terms.IsContinuous {
		return operator.MaxTimestamp
	}
	next, latest := o.NextEventTimer(), o.rt.CommitClock.Latest()
	if next <= latest.Add(time.Microsecond) {
		return latest.Add(time.Second)
	}
	return next
}

// Wake implements [operator.Alarm].
func (o *ticking) Wake(operator.Timestamp, operator.Outbox) error {
	o.isRequested = true
	o.rt.CommitClock.Request()
	return nil
}
