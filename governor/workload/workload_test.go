package workload

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"
)

// keys is a batch whose keys are their own hashes.
type keys []uint64

func (k keys) KeyHashes() []uint64       { return k }
func (k keys) KeyText(record int) string { return fmt.Sprint("key ", k[record]) }

func numbers(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

func newTestTracker(g Grid, groups int) *Tracker {
	t := NewTracker(g, func(hash uint64) int { return int(hash % uint64(groups)) })
	t.SetGroups(numbers(groups))
	return t
}

// TestSampleFindsHotKeys counts keys that come in a fixed order, at a rate at which few are in the sample.
func TestSampleFindsHotKeys(t *testing.T) {
	tracker, next := newTestTracker(Grid{}, 8), uint64(100)
	round := func(hot uint64) *Estimate {
		batch := make(keys, 512)
		for range 200 {
			for i := range batch {
				next += 8 // all other keys are in group 4
				batch[i] = next
				if i%4 == 0 {
					batch[i] = hot
				}
			}
			tracker.Count(batch)
		}
		return tracker.EndRound(Round{Length: time.Second, Busy: 800 * time.Millisecond})
	}

	for _, hot := range []uint64{1, 2} {
		var e *Estimate
		for range 6 { // the counts of the other hot key fade
			e = round(hot)
		}
		if k := e.HotKeys; len(k) != 1 || k[0].Key != fmt.Sprint("key ", hot) || math.Abs(k[0].Share-0.25) > 0.02 {
			t.Errorf("key %d has a quarter of the records, and the hot keys are %+v", hot, k)
		}
		if math.Abs(e.groupLoads[hot]-0.2) > 0.02 || math.Abs(e.groupLoads[4]-0.6) > 0.02 {
			t.Errorf("the groups have the loads %.2f, want 0.2 for %d and 0.6 for 4", e.groupLoads, hot)
		}
		if math.Abs(e.Rate/(200*512)-1) > 0.05 || math.Abs(e.Predicted-0.8) > 0.05 {
			t.Errorf("%.0f records a second, for which a load of %.2f was predicted", e.Rate, e.Predicted)
		}
	}
	if tracker.stride < 20 {
		t.Errorf("the tracker looks at one record in %d", tracker.stride)
	}
}

// TestCostsAreLearned has two partitions, of which one has many queries. Its records cost five times as much.
func TestCostsAreLearned(t *testing.T) {
	r, g := rand.New(rand.NewPCG(1, 2)), Grid{Columns: 3, Rows: 1}
	tracker := NewTracker(g, nil)
	tracker.SetGroups([]int{0, 2})
	var cheap, dear float64
	for round := range 120 {
		if round%8 == 0 {
			cheap, dear = 1000+20_000*r.Float64(), 1000+10_000*r.Float64()
		}
		tracker.Add(0, cheap)
		tracker.Add(2, dear)
		tracker.Hold(2, 50, 100)
		want := []float64{cheap * 10e-6, dear * (10e-6 + 100*0.4e-6)}
		busy := sum(want) * (1 + 0.02*r.NormFloat64())
		e := tracker.EndRound(Round{Length: time.Second, Busy: time.Duration(busy * 1e9)})
		if round < 64 || round%8 != 7 {
			continue
		}

		for i, p := range e.Partitions {
			if math.Abs(p.Load/want[i]-1) > 0.15 {
				t.Errorf("round %d: partition %d has the load %.3f, want %.3f", round, i, p.Load, want[i])
			}
		}
	}
}

func TestPartitionsCoverTheirTiles(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		g, share := Grid{1 + r.IntN(9), 1 + r.IntN(9)}, r.Float64()
		tiles := slices.DeleteFunc(numbers(g.Tiles()), func(int) bool { return r.Float64() > share })
		var covered []int
		for _, p := range g.Partitions(append(slices.Clone(tiles), g.Tiles())) {
			covered = append(covered, g.Groups(p)...)
		}
		slices.Sort(covered)
		if !slices.Equal(covered, tiles) {
			t.Fatalf("%+v: the partitions of %v cover %v", g, tiles, covered)
		}
	}
	if got := (Grid{5, 4}).Partitions([]int{6, 7, 8, 11, 12, 13}); !slices.Equal(got, []Rect{{1, 1, 3, 2}}) {
		t.Errorf("a rectangle has the partitions %v", got)
	}
}

// TestPartitionsSplitAndMerge lets a hotspot jump over a grid. Each time the partitions must be cut again, and their
// number must not grow for that.
func TestPartitionsSplitAndMerge(t *testing.T) {
	const nodes = 4
	g := Grid{Columns: 48, Rows: 48}
	c := newCluster(1, nodes, g.Tiles(), g)
	for jump := range 40 {
		x, y := 48*c.random.Float64(), 48*c.random.Float64()
		c.shift(func(group int) float64 {
			tile := g.Tile(group)
			return 1e-4 + math.Exp(-math.Pow(math.Hypot(float64(tile.Column)-x, float64(tile.Row)-y)/4, 2)/2)
		})
		if balanced, _ := c.settle(30); balanced >= 30 {
			t.Errorf("jump %d: the busiest node stays %.0f%% above the mean", jump, 100*c.imbalance())
		}

		partitions := 0
		for _, tracker := range c.trackers {
			partitions += len(tracker.partitions)
		}
		if partitions > 8*nodes {
			t.Fatalf("jump %d: there are %d partitions", jump, partitions)
		}
	}
}

func TestSlowNodeGetsLess(t *testing.T) {
	c := newCluster(1, 4, 128, Grid{})
	c.speeds[2] = 0.3
	c.shift(func(int) float64 { return 1 })
	if balanced, lastMove := c.settle(200); balanced > 10 || lastMove > 10 {
		t.Errorf("balanced after round %d, with the last move in round %d", balanced, lastMove)
	}
}

func TestMovesMustPay(t *testing.T) {
	for _, c := range []struct {
		name        string
		busy, other float64 // loads
		state       int64
		round       int // of the first move; 0 for none
	}{
		{"gross", 0.9, 0.1, 1 << 20, 1},
		{"slight", 0.65, 0.35, 1 << 20, 3},
		{"within the tolerance", 0.59, 0.41, 1 << 20, 0},
		{"nearly idle", 0.2, 0.01, 1 << 20, 0},
		{"large state", 0.9, 0.1, 2 << 30, 0},
	} {
		tracker := newTestTracker(Grid{}, 64)
		for g := range 64 {
			tracker.Add(g, 100)
		}
		e := tracker.EndRound(Round{Length: time.Second, Busy: time.Duration(c.busy * 1e9), State: c.state})
		ask := func(r []Request) ([]Proposal, error) { return []Proposal{e.Propose(r[0])}, nil }

		d, first := Decider{Rules: Continuous}, 0
		for round := 1; round <= 10 && first == 0; round++ {
			decision, _ := d.Round([]TaskLoad{{Load: c.busy}, {Task: 1, Load: c.other}}, ask)
			if decision.Transfers != nil {
				first = round
			}
		}
		if first != c.round {
			t.Errorf("%s: the first move is in round %d, want %d", c.name, first, c.round)
		}
	}
}

func TestSummaries(t *testing.T) {
	long := Summary{Stamp: 2, Tasks: make([]TaskLoad, 20)}
	short := Summary{Stamp: 3, Round: 9, Tasks: []TaskLoad{{1, 300, 1, 1}, {2, 0, 0, 0}}}
	b := Pack([]Summary{{Stamp: 1}, long, short}, 55)
	if got, _ := Find(b, 3); !reflect.DeepEqual(got, short) || len(b) > 55 {
		t.Errorf("found %+v in %d bytes, want %+v", got, len(b), short)
	}
	if _, ok := Find(b, 2); ok {
		t.Error("found the summary that does not fit")
	}
	for n := range len(b) {
		if got, ok := Find(b[:n], 3); ok {
			t.Errorf("found %+v in the first %d of %d bytes", got, n, len(b))
		}
	}
}

// BenchmarkCount measures the time for a record at ten million records in a round, with the end of the round.
func BenchmarkCount(b *testing.B) {
	const batches = 20_000
	tracker, batch, r := newTestTracker(Grid{}, 128), make(keys, 512), rand.New(rand.NewPCG(1, 2))
	for i := range batch {
		batch[i] = r.Uint64()
	}
	var counted Batch = batch
	for b.Loop() {
		for range batches {
			tracker.Count(counted)
		}
		tracker.EndRound(Round{Length: time.Second})
	}
	b.ReportMetric(float64(b.Elapsed())/float64(b.N*batches*len(batch)), "ns/record")
}

func TestStallIsNoLoad(t *testing.T) {
	const round = time.Second / 2
	tracker := newTestTracker(Grid{}, 8)
	end := func(length, busy time.Duration) *Estimate {
		tracker.Add(0, 100)
		return tracker.EndRound(Round{Length: length, Busy: busy})
	}
	if e := end(round, round/4); e.IsStalled(round) || !e.IsStalled(10*time.Second) {
		t.Error("only an estimate that is overdue shows a stall")
	}
	if e := end(time.Minute, time.Minute); e.Load != 0.25 || !e.IsStalled(0) {
		t.Errorf("after a stall: load %v, stalled %v", e.Load, e.IsStalled(0))
	}
	for i := 0; end(round, round/4).IsStalled(0); i++ {
		if i == 10 {
			t.Fatal("the task never gives work away again")
		}
	}
}
