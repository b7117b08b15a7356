package history

import (
	"math"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/overview"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// maxKeys limits the figures of a sample, because a flow may make up any number of counters.
const maxKeys = 1000

// An observation is a job at one time. The overview has no keys and no texts of errors.
type observation struct {
	status   *nodev1.Status
	overview *nodev1.Overview
	repeated time.Duration // for which its sample has been repeated, with rates of 0
}

func observe(m *nodev1.Status) observation {
	const mark = "(not stored)" // no right would show it
	o := redact.Message(overview.Of(overview.Mark(m, mark)))
	for _, f := range o.Findings {
		if f.Evidence == mark {
			f.Evidence = "" // an event has the error
		}
	}
	return observation{status: m, overview: o}
}

// hasRates reports whether rates and shares are known. They are 0 while no attempt runs, and unknown in the first
// seconds of one.
func (o observation) hasRates() bool {
	return o.overview.MeasuredSeconds > 0 || o.status.Stats.GetPhase() != string(stats.Running)
}

// sample returns the point of an observation. Rates of counters need the observation before, which may be empty.
func sample(at period, before, now observation) *point {
	o := now.overview
	l := label{verdict: overview.Word(o.Verdict)}
	if o.Verdict != nodev1.Verdict_VERDICT_KEEPS_UP && len(o.Findings) > 0 &&
		o.Findings[0].Severity > nodev1.Finding_SEVERITY_NOTE {
		l.cause, l.step = o.Findings[0].Cause, o.Findings[0].Step
	}
	p := &point{stretches: []stretch{{at, l, marshal(o)}}}

	elapsed := now.status.GetTime().AsTime().Sub(before.status.GetTime().AsTime().Add(before.repeated)).Seconds()
	hasCounts := before.status != nil && elapsed > 0
	p.addJob(now)
	if hasCounts {
		p.set("dropped", "", float64(max(0, o.Tiles.GetDropped()-before.overview.Tiles.GetDropped()))/elapsed)
	}
	p.addVertices(now)
	for _, g := range now.status.GetStats().GetGauges() {
		p.set("gauge:"+g.Name, g.Step, g.Value)
	}
	if hasCounts {
		counted := map[key]int64{}
		for _, c := range before.status.GetStats().GetCounters() {
			counted[key{c.Name, c.Step}] = c.Value
		}
		for _, c := range now.status.GetStats().GetCounters() {
			p.set("counter:"+c.Name, c.Step, float64(max(0, c.Value-counted[key{c.Name, c.Step}]))/elapsed)
		}
	}
	p.min, p.max = p.mean, p.mean
	return p
}

// hasTraffic reports whether a sample has a rate that is not 0.
func (p *point) hasTraffic() bool {
	for i, k := range p.keys {
		if p.mean[i] != 0 && (k.name == "read" || k.name == "written" || strings.HasPrefix(k.name, "counter:")) {
			return true
		}
	}
	return false
}

// set adds a figure to a sample, unless it is no finite number.
func (p *point) set(name, step string, value float64) {
	if len(p.keys) < maxKeys && math.Abs(value) <= math.MaxFloat32 {
		p.keys, p.mean = append(p.keys, key{name, step}), append(p.mean, float32(value))
	}
}

func (p *point) addJob(now observation) {
	t, s := now.overview.Tiles, now.status.GetStats()
	if t == nil {
		return
	}
	p.set("state", "", float64(t.StateBytes))
	p.set("state_disk", "", float64(t.SpilledBytes))

	cpus := s.GetProcess().GetUsed()
	if len(s.GetProcesses()) > 0 {
		cpus = 0
		for _, host := range s.Processes {
			cpus += host.Used
		}
	}
	if now.hasRates() {
		p.set("read", "", t.ReadPerSecond)
		p.set("written", "", t.WrittenPerSecond)
		p.set("busy", "", t.Busy)
		p.set("cpus", "", cpus)
	}

	if t.MemoryBytes > 0 {
		p.set("memory", "", float64(t.MemoryBytes))
	}
	if t.MemoryBoundBytes > 0 {
		p.set("memory_bound", "", float64(t.MemoryBoundBytes))
	}
	if t.LagSeconds != nil {
		p.set("lag", "", *t.LagSeconds)
	} else if t.SourceLagSeconds != nil {
		p.set("lag", "", *t.SourceLagSeconds)
	}
	if t.LagRecords != nil {
		p.set("backlog", "", *t.LagRecords)
	}
	if t.CheckpointAgeSeconds != nil {
		p.set("checkpoint_age", "", *t.CheckpointAgeSeconds)
		p.set("checkpoint_duration", "", t.CheckpointDurationSeconds)
	}
}

// addVertices names the figures of a vertex by its first step, which stays when the chain behind it changes.
func (p *point) addVertices(now observation) {
	plan, first := now.status.GetPlan(), map[string]string{}
	for _, v := range plan.GetVertices() {
		first[v.Name] = plan.Steps[v.Steps[0]].Name
	}
	for _, v := range now.overview.Vertices {
		step, ok := first[v.Name]
		if !ok {
			continue
		}
		if now.hasRates() {
			p.set("in", step, v.InPerSecond)
			p.set("out", step, v.OutPerSecond)
			p.set("busy", step, v.Busy)
			p.set("blocked", step, v.Blocked)
			p.set("mean_busy", step, v.MeanBusy)
		}
		p.set("state", step, float64(v.StateBytes))
		p.set("entries", step, float64(v.Entries))
		p.set("parallelism", step, float64(v.Parallelism))
		if v.Watermark != nil {
			p.set("lag", step, max(0, now.status.Time.AsTime().Sub(v.Watermark.AsTime()).Seconds()))
		}
	}
}

// maxPause is the longest time that one sample covers. A process that has not run for longer leaves a gap.
const maxPause = 5 * time.Second

// nextPeriod returns the time that a sample at now covers, if the one before has ended at last. It ends at a whole
// second, and is empty if that is not after last.
func nextPeriod(last int64, now time.Time) period {
	const early = 10 * time.Millisecond // a timer and the wall clock may differ a little
	to := floor(now.Add(early).UnixNano(), int64(time.Second))
	if d := time.Duration(to - last); d > maxPause || d < -maxPause {
		return period{to - int64(time.Second), to}
	}
	return period{last, to}
}
