package draw

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
)

// patience is for how long a run that does not make its progress may be called well.
const patience = 30 * time.Second

// checkVerdict compares the findings with the script's events.
func (r *run) checkVerdict() error {
	s := r.process.Stats()
	s.Process, s.Processes, s.Rooms = stats.Process{Machine: -1}, nil, nil // these are real
	for i := range s.Tasks {
		s.Tasks[i].Lately.Readers = 0
	}
	findings := slices.DeleteFunc(s.Judge(stats.Record{}).Findings,
		func(f stats.Finding) bool { return f.Severity == stats.Note })

	now := sinceStart()
	if why := r.whyUnwell(now - patience); why != "" {
		r.hit("unwell")
		if len(findings) == 0 {
			return fmt.Errorf("the job is called well, although %s", why)
		}
	}
	for _, f := range findings {
		if now >= r.calmFrom+s.Measured && !r.mayHave(f, now) {
			return fmt.Errorf("the job is healthy, and has the finding %+v", s.Words(f))
		}
	}
	return nil
}

// whyUnwell returns why the process has made no progress since a time, or "".
func (r *run) whyUnwell(since time.Duration) string {
	if since < r.calmFrom {
		if at := time.Duration(r.gate.firstRefused.Load()); at > 0 && at <= since && r.gate.closed.Load() > 0 {
			return "its destination refuses it"
		}
		return ""
	}
	models, _ := r.evaluate(since)
	for _, o := range r.outputs() {
		m := models[o.From]
		hasFewer := func(sources []string) bool { return len(sources) < len(m.sources) }
		if !m.waits || m.atEnd || m.isTable || slices.ContainsFunc(m.waiters, hasFewer) {
			continue
		}
		var inputs []*input
		for _, name := range m.sources {
			inputs = append(inputs, r.inputs[name])
		}
		promised, reached := promisedWatermark(inputs, sinceStart()), highestWatermark(inputs, since)
		isWithheld := func(e Event) bool { return e.At >= promised && e.At < reached-m.delay }
		stands := promised == promisedWatermark(inputs, since)
		if stands && highestWatermark(inputs, sinceStart()) >= promised+int64(patience) &&
			slices.ContainsFunc(m.events, isWithheld) && !r.hasAll(o, m, reached-m.delay) {
			return fmt.Sprintf("a silent split withholds results of %s", o.From)
		}
	}
	return ""
}

// hasAll reports whether an output has the results before an event time, which a verb may emit ahead of the watermark.
func (r *run) hasAll(o Output, m *model, before int64) bool {
	for i, other := range r.outputs() {
		if got, _ := r.destinations[i].Read(); other.From == o.From {
			return compareEvents(got, got, dueEvents(m, before), true) == nil
		}
	}
	return true
}

// highestWatermark returns the highest watermark that any split of some inputs has before now.
func highestWatermark(inputs []*input, now time.Duration) int64 {
	highest := int64(math.MinInt64 / 2)
	for _, in := range inputs {
		for _, s := range in.splits {
			for _, r := range s.records {
				if r.arrives < now && r.fate == "" {
					highest = max(highest, r.At-in.disorder())
				}
			}
		}
	}
	return highest
}

// mayHave reports whether the script gives a reason for a finding.
func (r *run) mayHave(f stats.Finding, now time.Duration) bool {
	in := r.inputs[stepOf(cmp.Or(f.Step, "job"))]
	switch f.Kind {
	case stats.SilentSplit:
		isRecent := func(x record) bool { return x.arrives <= now && now-x.arrives < stats.MinStand && x.fate == "" }
		return !in.mayBeIdle() && !in.Has("Advance") &&
			slices.ContainsFunc(in.splits, func(s split) bool { return !slices.ContainsFunc(s.records, isRecent) })
	case stats.HeldWatermark:
		return slices.ContainsFunc(r.Steps, func(s Step) bool { return s.Name == stepOf(f.Step) && s.Has("AtEnd") })
	case stats.WatermarkAhead:
		return highestWatermark([]*input{in}, now) > closed
	case stats.Dropped:
		return in != nil && (in.Has("MaxBehind") || in.Has("MaxAhead")) ||
			slices.ContainsFunc(r.Outputs, func(o Output) bool { return o.Has("RefuseOn") })
	case stats.AllDropped:
		// In a short period, nearly all records may by chance be rare.
		return f.Name == "failed" && f.Count >= f.Total-1 && f.Count <= r.countRare(stepOf(f.Step), now)
	case stats.StateAtRisk: // one process has no second copy of a savepoint
		isDamaged := func(id uint64) bool { return len(r.process.Store().Verify(id)) > 0 }
		return r.hasEvent("damage") && slices.ContainsFunc(r.savepointList(), isDamaged)
	case stats.RecurringRestarts:
		return r.hasEvent("fail") || r.hasEvent("failover")
	}
	return false
}

// countRare returns how many records that [try] refuses have reached a step by now.
func (r *run) countRare(step string, now time.Duration) (n int64) {
	at := slices.IndexFunc(r.Steps, func(s Step) bool { return s.Name == step })
	models, err := r.evaluate(now)
	if at < 0 || err != nil {
		return 0
	}
	for _, e := range models[r.Steps[at].Inputs[0]].events {
		if !isCommon(e) {
			n++
		}
	}
	return n
}
