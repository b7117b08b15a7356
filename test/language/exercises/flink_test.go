//go:build system

package exercises

// The tasks of IntervalJoinITCase, TemporalRowTimeJoinOperatorTest and CEPITCase in Apache Flink.

import (
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/pattern"
)

type match = pattern.Match[string, event]

// Interval join: pair the records of a key that are close in time, with bounds that are included or not.
func TestIntervalJoin(t *testing.T) {
	const m = time.Minute
	left, right := random(3, 30, 2, "left"), random(4, 30, 2, "right")
	for _, c := range []struct {
		name     string
		from, to time.Duration
		near     func(d time.Duration) bool
	}{
		{"same time", 0, 0, func(d time.Duration) bool { return d == 0 }},
		{"around", -2 * m, 2 * m, func(d time.Duration) bool { return d.Abs() <= 2*m }},
		{"before", -5 * m, -m, func(d time.Duration) bool { return -5*m <= d && d < 0 }},
		{"exclusive", time.Nanosecond, 4*m - time.Nanosecond, func(d time.Duration) bool { return 0 < d && d < 4*m }},
	} {
		t.Run(c.name, func(t *testing.T) {
			var want []string
			for _, l := range left {
				for _, r := range right {
					if l.Key == r.Key && c.near(r.At-l.At) {
						want = append(want, line(l.ID, r.ID))
					}
				}
			}

			check2(t, shuffled(left), shuffled(right), func(l, r events) lines {
				return dataflow.Within(dataflow.KeyBy(l, "l", key), "join", dataflow.KeyBy(r, "r", key), c.from, c.to,
					func(_ string, l, r *event) (string, bool) {
						if l == nil || r == nil {
							return "", false
						}
						return line(l.ID, r.ID), true
					})
			}, want)
		})
	}
}

// Temporal join: give each order the rate of its time, from a table with changes and deletions, as an inner and
// as a left join.
func TestTemporalJoin(t *testing.T) {
	orders, rates := random(5, 30, 3, "order"), random(6, 30, 3, "set", "set", "delete")
	for name, outer := range map[string]bool{"inner": false, "left": true} {
		t.Run(name, func(t *testing.T) {
			var want []string
			for _, o := range orders {
				if rate, ok := rowsAt(rates, o.At)[o.Key]; ok || outer {
					want = append(want, line(o.ID, rate.N, ok))
				}
			}

			check2(t, shuffled(orders), shuffled(rates), func(orders, rates events) lines {
				return dataflow.AsOf(dataflow.KeyBy(orders, "by-currency", key), "join", table(rates, "rates"),
					func(o, rate event, ok bool) (string, bool) { return line(o.ID, rate.N, ok), ok || outer })
			}, want)
		})
	}
}

// Patterns: find a start, a middle and an end of a key with other records in between, and report the starts that
// time out. As in Flink by default, a record may be in several matches.
func TestSequenceWithTimeout(t *testing.T) {
	const limit = 30 * time.Minute
	all := random(7, 100, 3, "start", "middle", "end", "other")
	var want []string
	for i, start := range all {
		if start.Kind != "start" {
			continue
		}
		ids, missing := []int{start.ID}, []string{"middle", "end"}
		for _, e := range all[i+1:] {
			if len(missing) > 0 && e.Key == start.Key && e.Kind == missing[0] && e.At-start.At < limit {
				ids, missing = append(ids, e.ID), missing[1:]
			}
		}
		want = append(want, line(len(missing) == 0, ids))
	}

	check(t, shuffled(all), func(s events) lines {
		p := pattern.Begin("start", is("start")).Then("middle", is("middle")).Then("end", is("end")).Overlapping()
		found, timedOut := pattern.Find(dataflow.KeyBy(s, "by-key", key), "find", p, limit)
		text := func(whole bool) func(match) string {
			return func(m match) string {
				var ids []int
				for _, e := range slices.Concat(m.All("start"), m.All("middle"), m.All("end")) {
					ids = append(ids, e.ID)
				}
				return line(whole, ids)
			}
		}
		return dataflow.Union(dataflow.Map(found, "found", text(true)), "both",
			dataflow.Map(timedOut, "timed-out", text(false)))
	}, want)
}
