package main

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/simnet"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var (
	flags = newSurvey()
	all   = flag.Bool("survey", false, "run the trials of the command's flags in virtual time, and log the tables")
)

// tryVirtually runs a trial in virtual time, in which nodes compute and write to disks at no cost.
func tryVirtually(t *testing.T, one trial) (r result) {
	virtual.Test(t, func(t *testing.T) {
		// Only the bandwidth limits how many posts the source reads in an instant.
		carry := func(b []byte) { <-time.After(time.Duration(1+len(b)>>15) * 100 * time.Microsecond) }
		n := &simnet.Network{Tap: func(_, _ *simnet.Host) func([]byte) { return carry }}
		h := n.Host("127.0.0.1")
		var err error
		if r, err = one.tryOn(t.Context(), network{h.Listen, h.Dial}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute) // connections of closed nodes end
	})
	return r
}

// TestBalanceBeatsStaticGrid runs the nodes of a cluster with a hotspot that drifts. The throughput then sinks by a
// third until the next move, every four seconds or so, and the order of goroutines sets the phase. So the trial spans
// several of these periods.
func TestBalanceBeatsStaticGrid(t *testing.T) {
	one := trial{
		Section: "throughput", Hotspot: "gaussian", Seed: 1, Service: 250 * time.Microsecond,
		Goal: 200 * time.Millisecond, Warmup: 8 * time.Second, Length: 12 * time.Second,
	}
	static := tryVirtually(t, one)
	one.Balances = true
	balanced := tryVirtually(t, one)

	t.Logf("static: %.0f points a second, %d moves; balanced: %.0f, %d moves, %d restarts",
		static.Throughput, static.Moves, balanced.Throughput, balanced.Moves, balanced.Restarts)
	if balanced.Throughput < 2*static.Throughput || balanced.Restarts > 0 || static.Moves > 0 {
		t.Error("want twice the throughput by moves alone")
	}
	if a := balanced.Accuracy; a.Looks == 0 || a.PartitionError > 0.15*a.Served {
		t.Errorf("the estimates are wrong: %+v", a)
	}
}

func TestSurvey(t *testing.T) {
	if !*all {
		t.Skip("it needs the flag -survey")
	}
	groups, err := flags.trials()
	if err != nil {
		t.Fatal(err)
	}

	var results []result
	for _, one := range slices.Concat(groups...) {
		if one.Section != "processor" { // it would take no time
			r := tryVirtually(t, one)
			results = append(results, r)
			t.Logf("%s: %.0f points a second, p99 %.0f ms", one, r.Throughput, r.P99)
		}
	}
	t.Log("\n" + tables(results))
}
