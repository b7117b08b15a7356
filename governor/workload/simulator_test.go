package workload

import (
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
)

var (
	seeds     = flag.Int("seeds", 8, "number of seeds of the simulated clusters")
	firstSeed = flag.Int("first", 0, "the first of these seeds")
)

// A cluster simulates nodes with one task each. It runs the real trackers, summaries and decider on records that arrive
// at random, and on busy times with errors. The true loads are its oracle.
type cluster struct {
	random   *rand.Rand
	grid     Grid
	loads    []float64 // the true load of each key group
	speeds   []float64 // of the nodes
	owners   []uint16
	trackers []*Tracker
	decider  Decider

	summaryBytes int // the largest
	moves        int // key groups
	returns      int // key groups that have come back to a node since the latest shift
	visited      map[[2]int]bool
}

const (
	recordSeconds = 50e-6
	roundLength   = 500 * time.Millisecond
	busyError     = 0.03 // standard deviation of a measured busy time, relative to the true one
)

func newCluster(seed uint64, nodes, groups int, grid Grid) *cluster {
	c := &cluster{
		random: rand.New(rand.NewPCG(seed, 33)), grid: grid, owners: make([]uint16, groups),
		speeds: slices.Repeat([]float64{1}, nodes), decider: Decider{Rules: Continuous, Grid: grid},
	}
	for g := range c.owners {
		c.owners[g] = uint16(g * nodes / groups)
	}
	for range nodes {
		c.trackers = append(c.trackers, NewTracker(grid, nil))
	}
	c.assign()
	return c
}

func (c *cluster) assign() {
	groups := make([][]int, len(c.trackers))
	for g, owner := range c.owners {
		groups[owner] = append(groups[owner], g)
	}
	for i, t := range c.trackers {
		t.SetGroups(groups[i])
	}
}

// shift sets the weights of the key groups.
func (c *cluster) shift(weight func(group int) float64) {
	c.loads, c.visited = make([]float64, len(c.owners)), map[[2]int]bool{}
	for g := range c.loads {
		c.loads[g] = weight(g)
	}
	scale(c.loads, float64(len(c.trackers))/sum(c.loads))
}

// trueLoads returns the load of each node. Nodes work half of the time on average, unless the busiest one holds the
// sources back. Rate is the factor by which the loads of the groups are scaled for that.
func (c *cluster) trueLoads() (loads []float64, rate float64) {
	loads = make([]float64, len(c.trackers))
	for g, owner := range c.owners {
		loads[owner] += c.loads[g] / c.speeds[owner]
	}
	rate = min(0.5, 1/slices.Max(loads))
	scale(loads, rate)
	return loads, rate
}

func (c *cluster) imbalance() float64 {
	loads, _ := c.trueLoads()
	return slices.Max(loads)*float64(len(loads))/sum(loads) - 1
}

// measure lets records arrive for a round, and returns the estimates and the loads that the summaries tell.
func (c *cluster) measure() (estimates []*Estimate, loads []TaskLoad) {
	_, rate := c.trueLoads()
	busy := make([]float64, len(c.trackers))
	for g, owner := range c.owners {
		mean := c.loads[g] * rate * roundLength.Seconds() / recordSeconds
		records := max(0, math.Round(mean+math.Sqrt(mean)*c.random.NormFloat64()))
		c.trackers[owner].Add(g, records)
		busy[owner] += records * recordSeconds / c.speeds[owner]
	}

	for i, t := range c.trackers {
		seconds := busy[i] * (1 + busyError*c.random.NormFloat64())
		e := t.EndRound(Round{Length: roundLength, Busy: time.Duration(seconds * 1e9), State: 8 << 20})
		b := Summary{Stamp: 7, Tasks: []TaskLoad{{Task: i, Load: e.Load, Coarse: e.Coarse}}}.Append(nil)
		heard, _ := Find(b, 7)
		c.summaryBytes = max(c.summaryBytes, len(b))
		estimates, loads = append(estimates, e), append(loads, heard.Tasks[0])
	}
	return estimates, loads
}

// round simulates one round, and reports whether key groups have moved.
func (c *cluster) round() bool {
	estimates, loads := c.measure()
	decision, _ := c.decider.Round(loads, func(requests []Request) (proposals []Proposal, err error) {
		for _, r := range requests {
			proposals = append(proposals, estimates[r.Task].Propose(r))
		}
		return proposals, nil
	})
	before := slices.Clone(c.owners)
	if decision.Apply(c.owners) == 0 {
		return false
	}

	for g, owner := range c.owners {
		if owner == before[g] {
			continue
		}
		c.moves++
		c.visited[[2]int{g, int(before[g])}] = true
		if c.visited[[2]int{g, int(owner)}] {
			c.returns++
		}
	}
	c.assign()
	return true
}

// settle runs rounds. It returns the first after which the true imbalance stays within the tolerance, and the last in
// which key groups have moved. Both count from 1.
func (c *cluster) settle(rounds int) (balanced, lastMove int) {
	for round := 1; round <= rounds; round++ {
		if c.imbalance() > Tolerance {
			balanced = round
		}
		if c.round() {
			lastMove = round
		}
	}
	return balanced, lastMove
}

// hotspot returns weights of key groups. Seeds take turns among four shapes. No group has more than about half the
// mean load of a node, because no owners could balance that.
func hotspot(r *rand.Rand, seed, groups int) func(group int) float64 {
	center, ranks := r.IntN(groups), r.Perm(groups)
	distance := func(g int) float64 { return float64((g-center+groups)%groups) / float64(groups) }
	switch seed % 4 {
	case 0: // a twentieth of the groups is six times as hot
		return func(g int) float64 { return 1 + 5*float64(1-min(1, int(20*distance(g)))) }
	case 1: // Gaussian
		return func(g int) float64 { return 1 + 8*math.Exp(-math.Pow((distance(g)-0.5)/0.03, 2)/2) }
	case 2: // Zipf with a flat head, over groups in random order
		return func(g int) float64 { return math.Pow(float64(ranks[g]+groups/50), -0.8) }
	}
	return func(int) float64 { return min(5, r.ExpFloat64()) }
}

// TestThousandNodes shifts the load of a cluster, which must be balanced within ten rounds and stay so for twenty more.
// Errors of measurement may move a few more key groups later, but none may come back.
func TestThousandNodes(t *testing.T) {
	long.Gate(t)
	const nodes, groups = 1000, 10_000
	n := *seeds
	if testing.Short() {
		n = 1
	}

	slowest, mostLate, summaryBytes, least := 0, 0, 0, math.Inf(1)
	for seed := *firstSeed; seed < *firstSeed+n; seed++ {
		c := newCluster(uint64(seed), nodes, groups, Grid{})
		c.shift(func(int) float64 { return 1 })
		if _, lastMove := c.settle(3); lastMove > 0 {
			t.Errorf("seed %d: key groups moved in round %d of an even load", seed, lastMove)
		}
		if seed%5 == 0 { // the shift meets the owners that another one has left
			c.shift(hotspot(c.random, seed+1, groups))
			c.settle(10)
		}

		c.shift(hotspot(c.random, seed, groups))
		least = min(least, c.imbalance())
		balanced, _ := c.settle(10)
		moves := c.moves
		if uneven, _ := c.settle(20); uneven > 0 {
			t.Errorf("seed %d: the cluster was not balanced after round %d", seed, 9+uneven)
		}
		late := c.moves - moves
		if c.returns > 0 || late > groups/50 {
			t.Errorf("seed %d: %d key groups came back, and %d moved after round 10", seed, c.returns, late)
		}
		slowest, mostLate, summaryBytes = max(slowest, balanced), max(mostLate, late), max(summaryBytes, c.summaryBytes)
	}
	t.Logf("%d seeds: shifts of at least %.0f%% balanced in at most %d rounds; at most %d key groups moved after "+
		"round 10; summaries of %d bytes", n, 100*least, slowest, mostLate, summaryBytes)
}
