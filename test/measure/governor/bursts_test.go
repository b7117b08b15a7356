package main

import (
	"math"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/governor/replay"
)

// A server with a known speed takes the records that are due.
func TestBurstTimer(t *testing.T) {
	const start = 3300 * time.Millisecond
	pace := replay.Burst(150_000, start)
	for _, perMilli := range []int64{40, 97, 120} {
		timer, taken, got := newBurstTimer(pace, start), int64(0), 0.0
		for at := time.Millisecond; got == 0; at += time.Millisecond {
			taken = min(taken+perMilli, pace.Count(at))
			if at%period == 0 {
				got = timer.speed(at, taken)
			}
		}
		if want := float64(1000 * perMilli); math.Abs(got/want-1) > 0.002 {
			t.Errorf("got %.0f records a second, want %.0f", got, want)
		}
	}
}

// The ranks come from the tables of the sign test.
func TestMedianInterval(t *testing.T) {
	for n, rank := range map[int]int{1: 1, 6: 1, 9: 2, 12: 3, 20: 6, 24: 7} {
		var v []float64
		for i := range n {
			v = append(v, float64(n-i))
		}
		if got := medianInterval(v); got.Least != float64(rank) || got.Most != float64(n+1-rank) {
			t.Errorf("%d values: got %v, want the ranks %d and %d", n, got, rank, n+1-rank)
		}
	}
}

// The machine becomes faster with each round, and the governor is always a tenth slower.
func TestBurstTable(t *testing.T) {
	var results []result
	for run, order := range burstOrders {
		for _, law := range order {
			r := result{BurstSpeed: float64(10 * (run + 1))}
			r.Section, r.Policy, r.Rate = bursts, law, 100
			if law == ourPolicy {
				r.BurstSpeed = float64(9 * (run + 1))
			}
			results = append(results, r)
		}
	}
	const speed = "speed ÷ fixed windows"
	if got := measure.ReadRows(tables(results)); len(got) != 2 || got[0][speed] != "0.90" || got[1][speed] != "1.00" {
		t.Errorf("got %v", got)
	}
}
