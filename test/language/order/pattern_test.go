package order

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// A model is a pattern for the oracle, which tries every assignment of records to steps.
type model struct {
	steps    []modelStep
	overlaps bool
}

type modelStep struct {
	kind        string
	values      int // a bit for each Value that fits
	least, most int
	consecutive bool
}

func (s modelStep) fits(e event) bool { return s.values>>e.Value&1 == 1 }

const within = 8 // seconds

func (m model) pattern() (p pattern.Pattern[event]) {
	for i, s := range m.steps {
		switch name := fmt.Sprint("s", i); {
		case i == 0:
			p = pattern.Begin(name, s.fits)
		case s.kind == "without":
			p = p.Without(name, s.fits)
			continue
		case s.kind == "next":
			p = p.Next(name, s.fits)
		default:
			p = p.Then(name, s.fits)
		}
		p = p.Times(s.least, s.most)
		if s.consecutive {
			p = p.Consecutive()
		}
	}
	if m.overlaps {
		p = p.Overlapping()
	}
	return p
}

// An outcome is the end of one assignment.
type outcome struct {
	first, last int     // indexes of records
	step        int     // that took the last record
	taken       [][]int // IDs, by step
	isMatch     bool
	atLimit     bool
}

// explore returns the outcomes of an assignment that has just taken a record. The events end at the limit.
func (m model) explore(events []event, o outcome) (all []outcome) {
	count, s := len(o.taken[o.step]), m.steps[o.step]
	var forbidden []modelStep
	if count < s.most {
		for i := o.step + 1; i < len(m.steps) && m.steps[i].kind == "without"; i++ {
			forbidden = append(forbidden, m.steps[i])
		}
		all = m.await(events, o, o.step, forbidden)
	}
	if count < s.least {
		return all
	}
	forbidden = nil
	for i := o.step + 1; i < len(m.steps); i++ {
		if m.steps[i].kind == "without" {
			forbidden = append(forbidden, m.steps[i])
			continue
		}
		all = append(all, m.await(events, o, i, forbidden)...)
		if m.steps[i].least > 0 {
			return all
		}
	}
	o.isMatch, o.atLimit = true, forbidden != nil
	if slices.ContainsFunc(events[o.last+1:], func(e event) bool { return fitsAny(forbidden, e) }) {
		return all
	}
	return append(all, o)
}

func fitsAny(steps []modelStep, e event) bool {
	return slices.ContainsFunc(steps, func(s modelStep) bool { return s.fits(e) })
}

// await looks for the next record of a step.
func (m model) await(events []event, o outcome, step int, forbidden []modelStep) []outcome {
	s := m.steps[step]
	for i := o.last + 1; i < len(events); i++ {
		switch {
		case fitsAny(forbidden, events[i]):
			return nil
		case s.fits(events[i]):
			return m.explore(events, o.with(step, i, events[i]))
		case step == o.step && s.consecutive, step != o.step && s.kind == "next":
			return nil
		}
	}
	o.atLimit = true
	return []outcome{o}
}

func (o outcome) with(step, i int, e event) outcome {
	o.taken = slices.Clone(o.taken)
	o.taken[step], o.step, o.last = append(slices.Clip(o.taken[step]), e.ID), step, i
	return o
}

// rank orders the outcomes of one start: the earliest match, then the furthest time-out, then by greed.
func (o outcome) rank() []int {
	rank := []int{0, o.step}
	if o.isMatch && o.atLimit {
		rank = []int{1, 0}
	} else if o.isMatch {
		rank = []int{2, -o.last}
	}
	for _, ids := range o.taken {
		rank = append(rank, len(ids))
	}
	return rank
}

// best returns the outcome of the partial match that starts at a record.
func (m model) best(key []event, first int) (outcome, bool) {
	end := first
	for end < len(key) && key[end].At < key[first].At+within {
		end++
	}
	var all []outcome
	for i, s := range m.steps {
		if s.kind == "without" {
			continue
		}
		if s.fits(key[first]) {
			start := outcome{first: first, taken: make([][]int, len(m.steps))}
			all = append(all, m.explore(key[:end], start.with(i, first, key[first]))...)
		}
		if s.least > 0 {
			break
		}
	}
	if all == nil {
		return outcome{}, false
	}
	return slices.MaxFunc(all, func(a, b outcome) int { return slices.Compare(a.rank(), b.rank()) }), true
}

func (m model) oracle(events, _ []event) (want []string) {
	for _, key := range sortedByKey(events) {
		var outcomes []outcome
		for first := range key {
			if o, ok := m.best(key, first); ok {
				outcomes = append(outcomes, o)
			}
		}
		when := func(o outcome) []int { // limits come before the records of their time
			if o.atLimit {
				return []int{key[o.first].At + within, -1}
			}
			return []int{key[o.last].At, o.last}
		}
		slices.SortStableFunc(outcomes, func(a, b outcome) int { return slices.Compare(when(a), when(b)) })

		used := -1
		for _, o := range outcomes {
			if o.first <= used {
				continue
			}
			if o.isMatch && !m.overlaps {
				used = o.last
			}
			want = append(want, m.describe(key, o))
		}
	}
	return want
}

func (m model) describe(key []event, o outcome) string {
	text := fmt.Sprint(o.isMatch, " ", key[0].Key, " ", key[o.first].At, key[o.last].At)
	for i, s := range m.steps {
		if s.kind != "without" {
			text += fmt.Sprintf(" s%d%v", i, o.taken[i])
		}
	}
	return text
}

type match = pattern.Match[string, event]

func describeMatch(isMatch bool) func(match) string {
	return func(m match) string {
		text := fmt.Sprint(isMatch, " ", m.Key, " ", m.Start.Unix(), m.End.Unix())
		for _, s := range m.Steps {
			var ids []int
			for _, e := range m.All(s.Name) {
				ids = append(ids, e.ID)
			}
			text += fmt.Sprint(" ", s.Name, ids)
		}
		return text
	}
}

func patternVerb(name string, m model) verb {
	return verb{name, func(name string, l, _ keyed) dataflow.Stream[string] {
		found, timedOut := pattern.Find(l, name, m.pattern(), within*sec)
		return dataflow.Union(dataflow.Map(found, name+"-found", describeMatch(true)), name+"-both",
			dataflow.Map(timedOut, name+"-timed-out", describeMatch(false)))
	}, m.oracle}
}

func randomModel(r *rand.Rand) model {
	m := model{overlaps: r.IntN(2) == 0}
	for i, n := 0, 1+r.IntN(4); i < n; i++ {
		s := modelStep{kind: []string{"then", "then", "next", "without"}[r.IntN(4)], values: 1 + r.IntN(15)}
		s.least = r.IntN(3)
		s.most = []int{max(s.least, 1), s.least + 2, pattern.Many}[r.IntN(3)]
		switch {
		case i == 0:
			s.kind = "then"
		case s.kind == "without":
			s.values = 1 << r.IntN(4)
		}
		if i == n-1 {
			s.least = max(s.least, 1)
			s.most = s.least
		}
		s.consecutive = s.most > 1 && r.IntN(4) == 0
		m.steps = append(m.steps, s)
	}
	return m
}

func TestRandomPatterns(t *testing.T) {
	eachSeed(t, 2, func(t *testing.T, r *rand.Rand) {
		events := randomEvents(r, 300, 3)
		models := make([]model, long.Cases(10, 60, 60))
		outs := make([]*dataflowtest.Collected[string], len(models))
		runInBubble(t, 1, func(g *dataflow.Graph) {
			in := byKey(timed(g, "in", events), "key")
			for i := range models {
				models[i] = randomModel(r)
				name := fmt.Sprint("p", i)
				outs[i] = dataflowtest.Collect(patternVerb(name, models[i]).stage(name, in, in), name+"-out")
			}
		})
		for i, m := range models {
			wantSame(t, fmt.Sprintf("%+v", m), outs[i].Values(), m.oracle(events, nil))
		}
	})
}

func is(letter string) func(string) bool {
	return func(s string) bool { return strings.HasPrefix(s, letter) }
}

func text(m pattern.Match[int, string]) string {
	var all []string
	for _, s := range m.Steps {
		all = append(all, s.Records...)
	}
	return strings.Join(all, " ")
}

// TestKnownSequences has results that were worked out by hand. Record i has the time i, and the limit is 10.
func TestKnownSequences(t *testing.T) {
	a := pattern.Begin("a", is("a"))
	sameDigit := func(taken pattern.Steps[string], s string) bool { return s[1:] == taken.First("a")[1:] }
	for _, c := range []struct {
		name                   string
		p                      pattern.Pattern[string]
		input, found, timedOut string
	}{
		{"matches share no record", a.Times(3, 3), "a1 a2 a3 a4 a5 a6 a7", "a1 a2 a3,a4 a5 a6", "a7"},
		{"overlapping", a.Times(3, 3).Overlapping(), "a1 a2 a3 a4", "a1 a2 a3,a2 a3 a4", "a3 a4,a4"},
		{"one match for each start", a.Then("b", is("b")).Overlapping(), "a1 b1 a2 b2", "a1 b1,a2 b2", ""},
		{"a range takes all it can", a.Next("b", is("b")).Times(1, 3).Then("c", is("c")),
			"a b1 x b2 b3 b4 c", "a b1 b2 b3 c", ""},
		{"a range from zero", a.Next("b", is("b")).Times(0, 2).Then("c", is("c")), "a x b c", "a c", ""},
		{"consecutive", a.Then("b", is("b")).Times(1, 3).Consecutive().Then("c", is("c")),
			"a x b1 x b2 c", "a b1 c", ""},
		{"a record fits two steps", a.Times(1, pattern.Many).Next("any", is("")).Next("c", is("c")),
			"a1 a2 a3 c", "a1 a2 a3 c", ""},
		{"without ends at the next step", a.Without("b", is("b")).Then("c", is("c")).Then("d", is("d")),
			"a c1 b c2 d", "a c1 d", ""},
		{"without ends one start", a.Without("b", is("b")).Then("c", is("c")).Then("d", is("d")),
			"a1 b c1 a2 c2 d", "a2 c2 d", ""},
		{"without before an optional step", a.Without("b", is("b")).Then("c", is("c")).Times(0, 1).Then("d", is("d")),
			"a1 c1 b c2 d1 a2 b d2", "a1 c1 d1", ""},
		{"without behind a repeated step", a.Then("b", is("b")).Times(2, 2).Without("c", is("c")).Then("d", is("d")),
			"a b1 c b2 d", "", ""},
		{"without before a repeated step", a.Without("c", is("c")).Then("b", is("b")).Times(1, 9).Then("d", is("d")),
			"a b1 c b2 d", "a b1 b2 d", ""},
		{"without sees earlier records", a.Without("b", is("b")).If(sameDigit).Then("c", is("c")).Overlapping(),
			"a1 a2 b1 c", "a2 c", ""},
		{"absence of each start", a.Without("b", is("b")).If(sameDigit), "a1 a2 a3 b2", "a1,a3", ""},
		{"absence uses up its records", a.Times(2, 2).Without("b", is("b")), "a1 a2 a3 a4", "a1 a2,a3 a4", ""},
		{"the limit is excluded", a.Then("b", is("b")), "a x x x x x x x x x b", "", "a"},
	} {
		t.Run(c.name, func(t *testing.T) {
			script := dataflowtest.NewScript[string]()
			at := 0 * sec
			for s := range strings.FieldsSeq(c.input) {
				script.Watermark(at).At(at, s)
				at += sec
			}
			list := func(s string) []string { return strings.FieldsFunc(s, func(r rune) bool { return r == ',' }) }
			dataflowtest.Operator(t, script, func(s dataflow.Stream[string]) {
				found, timedOut := pattern.Find(dataflow.KeyBy(s, "key", func(string) int { return 0 }),
					"p", c.p, 10*sec)
				dataflowtest.Expect(dataflow.Map(found, "f", text), "found", list(c.found)...)
				dataflowtest.Expect(dataflow.Map(timedOut, "t", text), "timed-out", list(c.timedOut)...)
			})
		})
	}
}

func TestEventTimesOfMatches(t *testing.T) {
	script := dataflowtest.NewScript[string]().At(1*sec, "a1").At(3*sec, "b1").At(4*sec, "a2").Watermark(6*sec).
		At(5*sec, "b-late").At(7*sec, "a3")
	dataflowtest.Operator(t, script, func(s dataflow.Stream[string]) {
		k, a := dataflow.KeyBy(s, "key", func(string) int { return 0 }), pattern.Begin("a", is("a"))
		found, timedOut := pattern.Find(k, "pair", a.Then("b", is("b")), 10*sec)
		alone, _ := pattern.Find(k, "alone", a.Without("b", is("b")), 10*sec)
		dataflowtest.Expect(dataflow.Map(found, "f", text), "found", "a1 b1").At(3 * sec)
		dataflowtest.Expect(dataflow.Map(timedOut, "t", text), "timed-out", "a2", "a3").At(14*sec, 17*sec)
		dataflowtest.Expect(dataflow.Map(alone, "a", text), "absent", "a2", "a3").At(14*sec, 17*sec)
	})
}
