//go:build system

package exercises

// Tutorials of confluentinc/tutorials. Each comment begins with the tutorial's directory.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// fk-joins: join a table of purchases with the table of the albums that they refer to. Here purchases also
// change their album, and both are deleted.
func TestForeignKeyJoin(t *testing.T) {
	purchases, albums := random(8, 45, 15, "set", "set", "set", "delete"), random(9, 20, 6, "set", "set", "delete")
	albumOf := func(purchase event) string { return fmt.Sprint("k", purchase.N%7) }
	var want []string
	for id, p := range rowsAt(purchases, forever) {
		if album, ok := rowsAt(albums, forever)[albumOf(p)]; ok {
			want = append(want, line(id, line(p.ID, album.ID)))
		}
	}

	check2(t, shuffled(purchases), shuffled(albums), func(purchases, albums events) lines {
		joined := dataflow.JoinBy(table(purchases, "purchases"), "join", table(albums, "albums"), albumOf,
			func(_ string, p event, album *event) (string, bool) {
				if album == nil {
					return "", false
				}
				return line(p.ID, album.ID), true
			})
		return finalRows(joined, func(id, row string) string { return line(id, row) })
	}, want)
}

// versioned-ktables: a record that arrives after a newer version of its row still gets the version of its time.
func TestVersionedTable(t *testing.T) {
	const m = time.Minute
	price := func(n int) event { return event{Key: "tea", N: n} }
	trade := func(id int) event { return event{Key: "tea", ID: id} }
	script := dataflowtest.NewScript2[event, event]().EitherAhead().
		Right(1*m, price(10)).Right(8*m, price(30)).
		Left(2*m, trade(1)).Left(6*m, trade(2)).
		Right(5*m, price(20)). // a version between the two others
		Left(8*m, trade(3)).Left(0, trade(4)).Watermark(9*m).
		Right(20*m, price(40)).Left(19*m, trade(5))

	dataflowtest.Operator2(t, script, func(trades, prices events) {
		joined := dataflow.AsOf(dataflow.KeyBy(trades, "by-article", key), "join", table(prices, "prices"),
			func(trade, price event, ok bool) (string, bool) { return line(trade.ID, price.N), ok })
		dataflowtest.Expect(joined, "out", line(1, 10), line(2, 20), line(3, 30), line(5, 30)).At(2*m, 6*m, 8*m, 19*m)
	})
}

// window-final-result: emit one count for each sensor and window, after a grace period. The grace period is
// the disorder of the source, and Aggregate emits nothing before it has passed.
func TestFinalResult(t *testing.T) {
	readings := random(10, 80, 3, "reading")
	counts := map[string]int{}
	for _, e := range readings {
		counts[line(e.Key, e.At.Truncate(10*time.Minute))]++
	}
	var want []string
	for id, n := range counts {
		want = append(want, line(id, n))
	}

	check(t, shuffled(readings), func(s events) lines {
		windows := dataflow.Window(dataflow.KeyBy(s, "by-sensor", key), window.Tumbling(10*time.Minute))
		return dataflow.Map(dataflow.Aggregate(windows, "count", agg.Count[event]()), "text",
			func(p dataflow.Pane[string, int64]) string { return line(line(p.Key, since(p.Start)), p.Value) })
	}, want)
}

// deduplication-windowed: drop the clicks of an address that has clicked shortly before. In the version for
// Kafka Streams, a dropped click starts the period again. Dedupe counts it from the click that has passed.
func TestDeduplication(t *testing.T) {
	const period = 10 * time.Minute
	clicks := random(11, 70, 4, "click")
	passing := func(renew bool) (want []string) {
		last := map[string]time.Duration{}
		for _, e := range clicks {
			at, seen := last[e.Key]
			passes := !seen || e.At-at >= period
			if passes {
				want = append(want, line(e.ID))
			}
			if passes || renew {
				last[e.Key] = e.At
			}
		}
		return want
	}

	t.Run("from the click that passed", func(t *testing.T) {
		check(t, shuffled(clicks), func(s events) lines {
			first := dataflow.Dedupe(dataflow.KeyBy(s, "by-address", key), "first", period, dataflow.InOrder())
			return dataflow.Map(first, "id", func(e event) string { return line(e.ID) })
		}, passing(false))
	})
	t.Run("from any click", func(t *testing.T) {
		check(t, shuffled(clicks), func(s events) lines {
			ids := dataflow.Over(dataflow.KeyBy(s, "by-address", key), "previous", dataflow.LastRows(2),
				agg.First[event](), func(e, previous event) string {
					if previous != e && e.At-previous.At < period {
						return ""
					}
					return line(e.ID)
				}, dataflow.Expire(period))
			return dataflow.Filter(ids, "first", func(id string) bool { return id != "" })
		}, passing(true))
	})
}

// top-N: rank the three films with the most views in each genre. Here the views also change, films change
// their genre, and some are deleted.
func TestTopN(t *testing.T) {
	films := random(12, 70, 20, "comedy", "drama", "western", "delete")
	ranked := slices.SortedFunc(maps.Values(rowsAt(films, forever)), func(a, b event) int {
		return cmp.Or(cmp.Compare(b.N, a.N), cmp.Compare(a.Key, b.Key))
	})
	var want []string
	places := map[string]int{}
	for _, f := range ranked {
		places[f.Kind]++
		if places[f.Kind] <= 3 {
			want = append(want, line(f.Kind, places[f.Kind], f.Key, f.N))
		}
	}

	check(t, shuffled(films), func(s events) lines {
		top := dataflow.Rank(table(s, "films"), "top", func(_ string, f event) string { return f.Kind }, 3,
			func(a, b event) int { return cmp.Compare(b.N, a.N) })
		return finalRows(top, func(p dataflow.Place[string], f dataflow.Entry[string, event]) string {
			return line(p.Group, p.Rank, f.Key, f.Value.N)
		})
	}, want)
}

// flink-ptf-absence-detection: a user's session ends with a logout, or times out if no event comes for a while.
func TestAbsence(t *testing.T) {
	const timeout = 15 * time.Minute
	all := random(13, 60, 3, "view", "view", "view", "view", "logout")
	var summaries, timeouts []string
	sessions := map[string][]int{}
	for i, e := range all {
		sessions[e.Key] = append(sessions[e.Key], e.ID)
		goesOn := slices.ContainsFunc(all[i+1:], func(n event) bool { return n.Key == e.Key && n.At-e.At < timeout })
		if e.Kind == "logout" || !goesOn {
			summaries = append(summaries, line(e.Key, sessions[e.Key], e.Kind == "logout"))
			delete(sessions, e.Key)
		}
		if e.Kind != "logout" && !goesOn {
			timeouts = append(timeouts, line(e.ID))
		}
	}

	t.Run("time-outs", func(t *testing.T) {
		check(t, shuffled(all), func(s events) lines {
			silent, _ := pattern.Find(dataflow.KeyBy(s, "by-user", key), "silent",
				pattern.Begin("last", is("view")).Without("next", anything), timeout)
			return dataflow.Map(silent, "id", func(m match) string { return line(m.First("last").ID) })
		}, timeouts)
	})
	t.Run("summaries", func(t *testing.T) {
		check(t, shuffled(all), func(s events) lines { return summarize(s, timeout) }, summaries)
	})
}

// summarize returns the events of each session, and whether it has ended with a logout. The number of earlier
// logouts is part of the key, so that no session window spans one. Unlike in the tutorial, such a session is
// also emitted only after the timeout.
func summarize(s events, timeout time.Duration) lines {
	number := agg.Of2(agg.Last[event](), agg.Where(is("logout"), agg.Count[event]()), func(e event, n int64) event {
		e.N = int(n)
		if e.Kind == "logout" {
			e.N--
		}
		return e
	})
	numbered := dataflow.Map(dataflow.Rolling(dataflow.KeyBy(s, "by-user", key), "number", number, dataflow.InOrder()),
		"event", func(e dataflow.Entry[string, event]) event { return e.Value })
	byVisit := dataflow.KeyBy(numbered, "by-visit", func(e event) string { return line(e.Key, e.N) })
	sessions := dataflow.Aggregate(dataflow.Window(byVisit, window.Session(timeout)), "sessions", agg.List[event]())
	return dataflow.Map(sessions, "summary", func(p dataflow.Pane[string, []event]) string {
		var ids []int
		for _, e := range p.Value {
			ids = append(ids, e.ID)
		}
		last := p.Value[len(p.Value)-1]
		return line(last.Key, ids, last.Kind == "logout")
	})
}

// over-aggregations: give each view the number of views of its genre in the hour up to it.
func TestMovingCount(t *testing.T) {
	views := random(14, 80, 3, "view")
	var want []string
	for _, v := range views {
		n := 0
		for _, e := range views {
			if e.Key == v.Key && v.At-time.Hour <= e.At && e.At <= v.At {
				n++
			}
		}
		want = append(want, line(v.ID, n))
	}

	check(t, shuffled(views), func(s events) lines {
		return dataflow.Over(dataflow.KeyBy(s, "by-genre", key), "count", dataflow.LastTime(time.Hour),
			agg.Count[event](), func(v event, n int64) string { return line(v.ID, n) })
	}, want)
}
