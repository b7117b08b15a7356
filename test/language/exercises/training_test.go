//go:build system

package exercises

// The labs of apache/flink-training. The key of an event is a ride, or in the lab on tips a driver.

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/pattern"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// rides returns the starts and ends of rides in the order of time, and their fares. Some rides have no end, and
// some take exactly two hours.
func rides() (all, fares []event) {
	rnd := rand.New(rand.NewPCG(1, 0))
	for i, e := range random(1, 35, 1, "start") {
		e.Key = fmt.Sprint("ride", i)
		all = append(all, e)
		fares = append(fares, event{Key: e.Key, N: 300 + rnd.IntN(5000), At: e.At})
		if minutes := []int{0, 1, 45, 119, 120, 121, 200}[rnd.IntN(7)]; minutes > 0 {
			all = append(all, event{Key: e.Key, Kind: "end", At: e.At + time.Duration(minutes)*time.Minute})
		}
	}
	slices.SortStableFunc(all, byTime)
	return all, fares
}

// Ride Cleansing: keep the rides that both start and end in the city.
func TestRideCleansing(t *testing.T) {
	type place struct{ lon, lat float64 }
	midtown, harlem, boston, atSea := place{-73.98, 40.75}, place{-73.94, 40.81}, place{-71.06, 42.36}, place{-73.9, 39}
	routes := [][2]place{{midtown, harlem}, {midtown, boston}, {atSea, harlem}, {boston, atSea}, {harlem, harlem}}
	inCity := func(p place) bool { return -74.1 < p.lon && p.lon < -73.7 && 40.5 < p.lat && p.lat < 41 }

	check(t, random(1, len(routes), 1, "start"), func(s events) lines {
		kept := dataflow.Filter(s, "in-city", func(e event) bool {
			return inCity(routes[e.ID][0]) && inCity(routes[e.ID][1])
		})
		return dataflow.Map(kept, "id", func(e event) string { return line(e.ID) })
	}, []string{line(0), line(4)})
}

// Rides and Fares: pair the start of each ride with its fare, whichever comes first.
func TestRidesAndFares(t *testing.T) {
	all, fares := rides()
	var want []string
	for _, r := range all {
		for _, f := range fares {
			if r.Kind == "start" && r.Key == f.Key {
				want = append(want, line(r.Key, r.At, f.N))
			}
		}
	}

	check2(t, shuffled(all), shuffled(fares), func(rides, fares events) lines {
		starts := dataflow.KeyBy(dataflow.Filter(rides, "starts", is("start")), "by-ride", key)
		return dataflow.Within(starts, "pair", dataflow.KeyBy(fares, "fares-by-ride", key), 0, 0,
			func(ride string, start, fare *event) (string, bool) {
				if start == nil || fare == nil {
					return "", false
				}
				return line(ride, start.At, fare.N), true
			})
	}, want)
}

// Hourly Tips: find the driver with the most tips in each hour.
func TestHourlyTips(t *testing.T) {
	tips := random(2, 100, 6, "tip")
	sums := map[time.Duration]map[string]int{}
	for _, e := range tips {
		end := e.At.Truncate(time.Hour) + time.Hour
		if sums[end] == nil {
			sums[end] = map[string]int{}
		}
		sums[end][e.Key] += e.N
	}
	var want []string
	for end, drivers := range sums {
		best := ""
		for d, sum := range drivers {
			if sum > drivers[best] || sum == drivers[best] && d > best {
				best = d
			}
		}
		want = append(want, line(end, best, drivers[best]))
	}

	check(t, shuffled(tips), func(s events) lines {
		type sum = dataflow.Pane[string, int]
		hour := window.Tumbling(time.Hour)
		sums := dataflow.Aggregate(dataflow.Window(dataflow.KeyBy(s, "by-driver", key), hour), "sum", agg.Sum(amount))
		best := dataflow.Aggregate(dataflow.WindowAll(sums, "all", hour), "best", agg.MaxBy(func(a, b sum) int {
			return cmp.Or(cmp.Compare(a.Value, b.Value), cmp.Compare(a.Key, b.Key))
		}))
		return dataflow.Map(best, "text", func(p dataflow.Pane[struct{}, sum]) string {
			return line(since(p.End), p.Value.Key, p.Value.Value)
		})
	}, want)
}

// Long Ride Alerts: report the rides that take more than two hours, without waiting for their end.
func TestLongRideAlerts(t *testing.T) {
	all, _ := rides()
	var want []string
	for _, start := range all {
		if start.Kind == "start" && !slices.ContainsFunc(all, func(e event) bool {
			return e.Key == start.Key && e.Kind == "end" && e.At-start.At <= 2*time.Hour
		}) {
			want = append(want, start.Key)
		}
	}

	check(t, shuffled(all), func(s events) lines {
		// A record at the limit is too late for a pattern, but a ride of two hours is not long.
		long, _ := pattern.Find(dataflow.KeyBy(s, "by-ride", key), "long",
			pattern.Begin("start", is("start")).Without("end", is("end")), 2*time.Hour+time.Nanosecond)
		return dataflow.Map(long, "ride", func(m match) string { return m.Key })
	}, want)
}
