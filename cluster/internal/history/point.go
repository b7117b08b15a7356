package history

import (
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	historyv1 "github.com/flyball-stream/flyball/proto/history/v1"
)

// A period lasts from a time up to another one, in nanoseconds since 1970.
type period struct{ from, to int64 }

var always = period{math.MinInt64 / 2, math.MaxInt64}

func (p period) isEmpty() bool         { return p.to <= p.from }
func (p period) length() int64         { return p.to - p.from }
func (p period) contains(t int64) bool { return p.from <= t && t < p.to }

func (p period) intersect(q period) period { return period{max(p.from, q.from), min(p.to, q.to)} }

// hull returns the shortest period that contains both.
func (p period) hull(q period) period {
	switch {
	case p.isEmpty():
		return q
	case q.isEmpty():
		return p
	}
	return period{min(p.from, q.from), max(p.to, q.to)}
}

// floor rounds down to a multiple of step.
func floor(t, step int64) int64 { return t - (t%step+step)%step }

// A stretch is a time with one verdict.
type stretch struct {
	period
	label
	overview []byte // an encoded nodev1.Overview of this time
}

type label struct{ verdict, cause, step string }

// A point sums up samples that have followed each other without a gap.
type point struct {
	keys           []key
	min, mean, max []float32
	stretches      []stretch // at least one
}

func (p *point) period() period {
	return period{p.stretches[0].from, p.stretches[len(p.stretches)-1].to}
}

// within returns the part of a point in a period, if there is one. Its values stay the same.
func (p point) within(q period) (point, bool) {
	all := p.stretches
	p.stretches = nil
	for _, s := range all {
		s.period = s.intersect(q)
		if !s.isEmpty() {
			p.stretches = append(p.stretches, s)
		}
	}
	return p, len(p.stretches) > 0
}

func (p *point) record() record {
	m := &historyv1.Point{Mean: p.mean}
	if !slices.Equal(p.min, p.max) {
		m.Min, m.Max = p.min, p.max
	}
	for _, s := range p.stretches {
		m.Stretches = append(m.Stretches, &historyv1.Stretch{
			From: s.from, To: s.to, Verdict: s.verdict, Cause: s.cause, Step: s.step, Overview: s.overview,
		})
	}
	return record{p.period().from, marshal(m), p.keys}
}

func decodePoint(r record) (p point, ok bool) {
	var m historyv1.Point
	if proto.Unmarshal(r.data, &m) != nil {
		return p, false
	}
	p = point{keys: r.keys, min: m.Min, mean: m.Mean, max: m.Max}
	if len(m.Min) == 0 {
		p.min, p.max = m.Mean, m.Mean
	}
	for _, s := range m.Stretches {
		p.stretches = append(p.stretches, stretch{period{s.From, s.To}, label{s.Verdict, s.Cause, s.Step}, s.Overview})
	}
	n := len(p.keys)
	return p, len(p.stretches) > 0 && len(p.min) == n && len(p.mean) == n && len(p.max) == n
}

// A cell sums up the values of one figure.
type cell struct {
	min, max    float32
	sum, weight float64
}

func (c *cell) add(low, mean, high float32, weight float64) {
	if mean != mean || weight <= 0 { // NaN
		return
	}
	if c.weight == 0 {
		c.min, c.max = low, high
	}
	c.min, c.max, c.sum, c.weight = min(c.min, low), max(c.max, high), c.sum+float64(mean)*weight, c.weight+weight
}

// values returns NaN for an empty cell.
func (c *cell) values() (low, mean, high float32) {
	if c.weight == 0 {
		nan := float32(math.NaN())
		return nan, nan, nan
	}
	return c.min, max(c.min, min(c.max, float32(c.sum/c.weight))), c.max
}

// A rollup sums points up into those of a coarser stream.
type rollup struct {
	stream    stream
	keys      []key
	cells     map[key]*cell
	stretches []stretch
}

// maxStretches bounds the size of a point whose verdict flickers.
const maxStretches = 4

// add adds a point. If that begins another step or follows a gap, add returns the point of those before it.
func (r *rollup) add(p *point) (done []record) {
	step, at := int64(layouts[r.stream].step), p.period()
	if n := len(r.stretches); n > 0 &&
		(r.stretches[n-1].to != at.from || floor(r.stretches[0].from, step) != floor(at.from, step)) {
		done = r.flush()
	}
	if r.cells == nil {
		r.cells = map[key]*cell{}
	}
	for i, k := range p.keys {
		c := r.cells[k]
		if c == nil {
			c = &cell{}
			r.cells[k], r.keys = c, append(r.keys, k)
		}
		c.add(p.min[i], p.mean[i], p.max[i], float64(at.length()))
	}
	for _, s := range p.stretches {
		if n := len(r.stretches); n > 0 && r.stretches[n-1].label == s.label {
			s.from, r.stretches = r.stretches[n-1].from, r.stretches[:n-1]
		}
		r.stretches = append(r.stretches, s)
	}
	return done
}

// flush returns the point of all that have been added, if there are any, and begins anew.
func (r *rollup) flush() []record {
	if len(r.stretches) == 0 {
		return nil
	}
	p := point{keys: r.keys, stretches: simplify(r.stretches, maxStretches)}
	for _, k := range r.keys {
		low, mean, high := r.cells[k].values()
		p.min, p.mean, p.max = append(p.min, low), append(p.mean, mean), append(p.max, high)
	}
	*r = rollup{stream: r.stream}
	return []record{p.record()}
}

// simplify reduces stretches to a number, if it can do so without closing a gap. It divides their time into that many
// parts, and gives each part the verdict that has lasted longest in it.
func simplify(all []stretch, limit int) []stretch {
	if len(all) <= limit {
		return all
	}
	var result []stretch
	start := all[0].from
	width := (all[len(all)-1].to-start)/int64(limit) + 1
	for len(all) > 0 {
		n, lasted, best := 0, map[label]int64{}, all[0]
		for ; n < len(all) && (all[n].from-start)/width == (all[0].from-start)/width; n++ {
			if n > 0 && all[n].from != all[n-1].to {
				break
			}
			if lasted[all[n].label] += all[n].length(); lasted[all[n].label] > lasted[best.label] {
				best = all[n]
			}
		}
		best.period = period{all[0].from, all[n-1].to}
		result, all = join(result, best), all[n:]
	}
	return result
}

// join appends a stretch to earlier ones. It leaves out what overlaps, as after the clock was set back, and extends the
// last one if that has the same verdict.
func join(all []stretch, s stretch) []stretch {
	if len(all) == 0 {
		return append(all, s)
	}
	last := &all[len(all)-1]
	switch s.from = max(s.from, last.to); {
	case s.isEmpty():
	case s.from == last.to && s.label == last.label:
		last.to = s.to
	default:
		all = append(all, s)
	}
	return all
}
