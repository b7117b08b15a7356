//go:build system

package order

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/sequence"
)

const within = 8 // seconds

// wantMatches returns the results of a pattern as describeMatch does.
func wantMatches(m sequence.Model, events []event) (want []string) {
	for _, key := range sortedByKey(events) {
		var records []sequence.Record
		for _, e := range key {
			records = append(records, sequence.Record{At: int64(e.At), Value: e.Value})
		}
		for _, r := range m.Find(records) {
			text, taken := fmt.Sprint(r.IsMatch, " ", key[0].Key, " ", key[r.First].At, key[r.Last].At), r.Taken
			for i, s := range m.Steps {
				if s.Kind == "without" {
					continue
				}
				var ids []int
				for _, j := range taken[0] {
					ids = append(ids, key[j].ID)
				}
				text, taken = text+fmt.Sprintf(" s%d%v", i, ids), taken[1:]
			}
			want = append(want, text)
		}
	}
	return want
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

func patternVerb(name string, m sequence.Model) verb {
	return verb{name, func(name string, l, _ keyed) dataflow.Stream[string] {
		found, timedOut := pattern.Find(l, name, sequence.Pattern(m, valueOf), within*sec)
		return dataflow.Union(dataflow.Map(found, name+"-found", describeMatch(true)), name+"-both",
			dataflow.Map(timedOut, name+"-timed-out", describeMatch(false)))
	}, func(l, _ []event) []string { return wantMatches(m, l) }}
}

func TestRandomPatterns(t *testing.T) {
	eachSeed(t, 2, func(t *testing.T, r *rand.Rand) {
		events := randomEvents(r, 300, 3)
		models := make([]sequence.Model, long.Cases(10, 60, 60))
		outs := make([]*dataflowtest.Collected[string], len(models))
		runInBubble(t, 1, func(g *dataflow.Graph) {
			in := byKey(timed(g, "in", events), "key")
			for i := range models {
				models[i] = sequence.Random(r, within)
				name := fmt.Sprint("p", i)
				outs[i] = dataflowtest.Collect(patternVerb(name, models[i]).stage(name, in, in), name+"-out")
			}
		})
		for i, m := range models {
			wantSame(t, fmt.Sprintf("%+v", m), outs[i].Values(), wantMatches(m, events))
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
