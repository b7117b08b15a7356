package history

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

const (
	defaultPoints, maxPoints = 300, 2000
	defaultLength            = 15 * time.Minute
	// maxCells limits the memory of a query: its points times its series.
	maxCells = 200_000
)

// steps has the distances between points. Those from a stream's step on are multiples of it.
var steps = []time.Duration{
	time.Second, 2 * time.Second, 3 * time.Second, 5 * time.Second, 10 * time.Second, 20 * time.Second,
	30 * time.Second, time.Minute, 2 * time.Minute, 3 * time.Minute, 5 * time.Minute, 10 * time.Minute,
	15 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, day,
}

// A grid sums points up for a [nodev1.ReadHistoryResponse]. Its times depend on the request alone, so the answers of
// all nodes fit together.
type grid struct {
	period    // whole steps
	step      int64
	wanted    []*nodev1.SeriesKey
	covered   []int64 // nanoseconds with samples, for each step
	series    map[key][]cell
	stretches []stretch
	isCut     bool // some series were left out
}

// newGrid returns the grid of a request that has an end.
func newGrid(q *nodev1.ReadHistoryRequest) (*grid, error) {
	p := period{to: nanos(q.To, 0)}
	p.from = nanos(q.From, max(0, p.to-cmp.Or(q.LastNanos, int64(defaultLength))))
	switch {
	case q.Points > maxPoints:
		return nil, fmt.Errorf("%w: %d points: want at most %d", ErrRequest, q.Points, maxPoints)
	case p.isEmpty() || q.LastNanos < 0:
		return nil, fmt.Errorf("%w: the period does not begin before its end, %s", ErrRequest, formatTime(p.to))
	}

	g, n := &grid{wanted: q.Series, series: map[key][]cell{}}, int64(cmp.Or(q.Points, defaultPoints))
	g.step = ((p.length()-1)/n/int64(day) + 1) * int64(day)
	if i := slices.IndexFunc(steps, func(d time.Duration) bool { return (p.length()-1)/n < int64(d) }); i >= 0 {
		g.step = int64(steps[i])
	}
	g.period = period{floor(p.from, g.step), floor(p.to-1, g.step) + g.step}
	g.covered = make([]int64, g.length()/g.step)
	return g, nil
}

func formatTime(nanos int64) string { return time.Unix(0, nanos).UTC().Format(time.RFC3339) }

func (g *grid) wants(k key) bool {
	if len(g.wanted) == 0 {
		return k.step == ""
	}
	return slices.ContainsFunc(g.wanted, func(w *nodev1.SeriesKey) bool {
		return (w.Name == "*" || w.Name == k.name) && (w.Step == k.step || w.Step == "*" && k.step != "")
	})
}

// cells returns the cells of a series, or nil if it is not part of the answer.
func (g *grid) cells(k key) []cell {
	cells, ok := g.series[k]
	if ok || !g.wants(k) {
		return cells
	}
	if (len(g.series)+1)*len(g.covered) > maxCells {
		g.isCut = true
		return nil
	}
	g.series[k] = make([]cell, len(g.covered))
	return g.series[k]
}

// add adds a point within the grid to each step that it overlaps.
func (g *grid) add(p *point) {
	at := p.period().intersect(g.period)
	first, last := (at.from-g.from)/g.step, (at.to-1-g.from)/g.step
	overlap := func(i int64) int64 { return at.intersect(period{g.from + i*g.step, g.from + (i+1)*g.step}).length() }
	for i := first; i <= last; i++ {
		g.covered[i] += overlap(i)
	}
	for j, k := range p.keys {
		if cells := g.cells(k); cells != nil {
			for i := first; i <= last; i++ {
				cells[i].add(p.min[j], p.mean[j], p.max[j], float64(overlap(i)))
			}
		}
	}
	for _, s := range p.stretches {
		if n := len(g.stretches); n > 0 && g.stretches[n-1].to == s.from {
			g.stretches = join(g.stretches, s)
		} else {
			g.stretches = append(g.stretches, s)
		}
	}
}

// addAnswer adds the answer of a node to the same request.
func (g *grid) addAnswer(a *nodev1.ReadHistoryResponse) error {
	n := len(g.covered)
	isShort := func(s *nodev1.HistorySeries) bool { return len(s.Min) != n || len(s.Mean) != n || len(s.Max) != n }
	if nanos(a.Start, 0) != g.from || a.StepNanos != g.step || len(a.Samples) != n ||
		slices.ContainsFunc(a.Series, isShort) {
		return errors.New("its points have other times; run the same release on all nodes")
	}
	for i, samples := range a.Samples {
		g.covered[i] += int64(samples) * int64(time.Second)
	}
	for _, s := range a.Series {
		cells := g.cells(key{s.Key.GetName(), s.Key.GetStep()})
		for i := range cells {
			cells[i].add(s.Min[i], s.Mean[i], s.Max[i], float64(a.Samples[i]))
		}
	}
	for _, s := range a.Verdicts {
		texts := &nodev1.Overview{Sentence: s.Sentence, Findings: []*nodev1.Finding{{Evidence: s.Why, Remedy: s.Help}}}
		g.stretches = append(g.stretches, stretch{
			period{nanos(s.From, 0), nanos(s.To, 0)}, label{s.Verdict, s.Cause, s.Step}, marshal(texts),
		})
	}
	return nil
}

// answer returns the response for a history that has an extent.
func (g *grid) answer(extent period) *nodev1.ReadHistoryResponse {
	a := &nodev1.ReadHistoryResponse{Start: timestamp(g.from), StepNanos: g.step}
	for _, covered := range g.covered {
		a.Samples = append(a.Samples, uint32((min(covered, g.step)+int64(time.Second)-1)/int64(time.Second)))
	}
	byName := func(a, b key) int { return cmp.Or(cmp.Compare(a.step, b.step), cmp.Compare(a.name, b.name)) }
	for _, k := range slices.SortedFunc(maps.Keys(g.series), byName) {
		s := &nodev1.HistorySeries{Key: k.proto()}
		for _, c := range g.series[k] {
			low, mean, high := c.values()
			s.Min, s.Mean, s.Max = append(s.Min, low), append(s.Mean, mean), append(s.Max, high)
		}
		a.Series = append(a.Series, s)
	}
	if g.isCut {
		a.Warnings = []string{fmt.Sprintf("only %d series fit into the answer; ask for fewer series or points",
			len(g.series))}
	}
	if !extent.isEmpty() {
		a.First, a.Last = timestamp(extent.from), timestamp(extent.to)
	}
	a.Verdicts, a.Gaps = g.band(extent.intersect(g.period))
	return a
}

// minSpans is the number of verdicts that an answer may have, however few points it has.
const minSpans = 300

// band returns the verdicts, and the gaps between them in a period.
func (g *grid) band(p period) (spans []*nodev1.VerdictSpan, gaps []*nodev1.HistoryGap) {
	slices.SortStableFunc(g.stretches, func(a, b stretch) int { return cmp.Compare(a.from, b.from) })
	var all []stretch
	for _, s := range g.stretches {
		all = join(all, s)
	}
	gapUntil := func(t int64) {
		if gap := p.intersect(period{p.from, t}); !gap.isEmpty() {
			gaps = append(gaps, &nodev1.HistoryGap{From: timestamp(gap.from), To: timestamp(gap.to)})
		}
	}
	for _, s := range simplify(all, max(minSpans, len(g.covered))) {
		gapUntil(s.from)
		p.from = max(p.from, s.to)
		spans = append(spans, s.span())
	}
	gapUntil(p.to)
	return spans, gaps
}

func (s stretch) span() *nodev1.VerdictSpan {
	var o nodev1.Overview
	_ = proto.Unmarshal(s.overview, &o) // the span then has no texts
	span := &nodev1.VerdictSpan{
		From: timestamp(s.from), To: timestamp(s.to), Verdict: s.verdict, Cause: s.cause, Step: s.step,
		Sentence: o.Sentence,
	}
	if s.cause != "" && len(o.Findings) > 0 {
		span.Why, span.Help = o.Findings[0].Evidence, o.Findings[0].Remedy
	}
	return span
}
