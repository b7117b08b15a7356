package workload

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/governor/estimate"
)

// A Batch has records with keys.
type Batch interface {
	// KeyHashes returns the hash of the key of each record.
	KeyHashes() []uint64
	// KeyText returns the key of a record as text for people.
	KeyText(record int) string
}

// A Tracker counts the records of one task by key group, and estimates the load that each group causes. It looks at a
// sample of the records, so its cost does not depend on their rate.
type Tracker struct {
	grid    Grid
	groupOf func(hash uint64) int
	costs   costs

	// The counts are halved after each round.
	groups     []int     // the task's, in ascending order; nil with a grid
	arrivals   []float64 // by index in groups
	partitions []tally   // nil without a grid
	keys       sketch
	seconds    float64 // of all rounds
	busy       float64 // seconds
	rounds     int

	lengths   estimate.Usual // of rounds
	unsettled int            // rounds until the loads have recovered from a stall

	random  *rand.PCG
	wanted  int // samples in a round
	stride  int // mean number of records from one sampled record to the next
	skip    int // records before the next sampled one
	samples int // since the stride was set
	records int // of the current round
}

// A tally has the counts of one partition.
type tally struct {
	Rect
	arrivals, points, queries marginals
}

// roundSamples is the number of records that a tracker aims to look at in a round.
const roundSamples = 4096

// coarseShare is the share of a task's load from which on a key group counts as coarse.
const coarseShare = 0.15

// NewTracker returns a tracker for a task without key groups. GroupOf returns the key group for the hash of a key.
func NewTracker(grid Grid, groupOf func(hash uint64) int) *Tracker {
	return &Tracker{
		grid: grid, groupOf: groupOf, costs: newCosts(), random: rand.NewPCG(1, 2), wanted: roundSamples, stride: 1,
	}
}

// SetTasks sets the number of tasks that divide the key groups. With many, each has few groups to tell apart, and takes
// fewer samples. Tiles need all samples.
func (t *Tracker) SetTasks(n int) {
	const few = 8
	if t.grid.Tiles() == 0 {
		t.wanted = max(roundSamples/few, roundSamples*few/max(few, n))
	}
}

// SetGroups sets the key groups of the task, in ascending order, and resets all counts. The tracker keeps the
// costs that it has learned.
func (t *Tracker) SetGroups(groups []int) {
	t.keys, t.seconds, t.busy, t.rounds = sketch{}, 0, 0, 0
	if t.grid.Tiles() == 0 {
		t.groups, t.arrivals = groups, make([]float64, len(groups))
		return
	}

	t.partitions = nil
	for _, r := range t.grid.Partitions(groups) {
		t.partitions = append(t.partitions, tally{r, newMarginals(r), newMarginals(r), newMarginals(r)})
	}
}

// Count counts the records of a batch.
func (t *Tracker) Count(b Batch) {
	hashes := b.KeyHashes()
	t.records += len(hashes)
	for t.skip < len(hashes) {
		t.sample(b, t.skip, hashes[t.skip])
		// The distance is random, because keys may come in turns.
		t.skip += 1 + int(t.random.Uint64()%uint64(2*t.stride-1))
	}
	t.skip -= len(hashes)
}

// sample counts one record for all that it stands for.
func (t *Tracker) sample(b Batch, record int, hash uint64) {
	group, weight := t.groupOf(hash), float64(t.stride)
	t.Add(group, weight)
	if t.grid.Tiles() > 0 {
		t.keys.add(uint64(group), group, weight)
	} else if c := t.keys.add(hash, group, weight); c.samples == hotSamples {
		c.name = b.KeyText(record)
	}

	t.samples++
	if t.samples >= 2*t.wanted { // the rate has risen
		t.stride, t.samples = 2*t.stride, t.wanted
	}
}

// Add counts records of a key group. It ignores groups of other tasks.
func (t *Tracker) Add(group int, records float64) {
	if i, ok := slices.BinarySearch(t.groups, group); ok {
		t.arrivals[i] += records
	} else if p, column, row := t.locate(group); p != nil {
		p.arrivals.add(column, row, records)
	}
}

// Hold counts the points and queries that the task keeps in a tile at the end of a round.
func (t *Tracker) Hold(group, points, queries int) {
	if p, column, row := t.locate(group); p != nil {
		p.points.add(column, row, float64(points))
		p.queries.add(column, row, float64(queries))
	}
}

// locate returns the partition that has a tile, or nil, and the tile's position in it.
func (t *Tracker) locate(group int) (p *tally, column, row int) {
	if group >= t.grid.Tiles() {
		return nil, 0, 0
	}
	tile := t.grid.Tile(group)
	for i := range t.partitions {
		if p := &t.partitions[i]; p.Contains(tile) {
			return p, tile.Column - p.Column, tile.Row - p.Row
		}
	}
	return nil, 0, 0
}

// A Round has the measurements of a task in one round.
type Round struct {
	Length time.Duration
	Busy   time.Duration // in which it worked: without waits for other tasks, and without checkpoints
	State  int64         // bytes of its keyed state at the end
}

// settleRounds is the number of rounds in which tasks that have waited for a stalled one regain their loads.
const settleRounds = 4

// EndRound returns the estimate after a round, and halves the counts. A round that has stalled counts as a usual one.
func (t *Tracker) EndRound(r Round) *Estimate {
	t.unsettled = max(0, t.unsettled-1)
	if usual, isStall := t.lengths.Observe(r.Length); isStall && t.seconds > 0 {
		r.Length, r.Busy, t.unsettled = usual, estimate.FromSeconds(usual.Seconds()*t.busy/t.seconds), settleRounds
	}
	t.seconds += r.Length.Seconds()
	t.busy += max(0, min(r.Busy, r.Length).Seconds())
	t.rounds++
	e := &Estimate{Rounds: t.rounds, Load: ratio(t.busy, t.seconds), HotKeys: t.keys.hot()}
	e.isUnsettled, e.lasts = t.unsettled > 0, t.lengths.Limit()
	if t.grid.Tiles() > 0 {
		t.estimatePartitions(e, float64(r.State))
	} else {
		t.estimateGroups(e, float64(r.State))
	}

	t.seconds, t.busy = t.seconds/2, t.busy/2
	t.keys.halve()
	scale(t.arrivals, 0.5)
	for _, p := range t.partitions {
		p.arrivals.scale(0.5)
		p.points.scale(0)
		p.queries.scale(0)
	}

	t.stride = max(1, t.records/t.wanted)
	t.skip, t.samples, t.records = min(t.skip, t.stride), 0, 0
	return e
}

// learn predicts the task's load from the rates of the terms of its cost, and then learns from the measured load.
func (t *Tracker) learn(e *Estimate, counts estimate.Vector) {
	scale(counts[:], ratio(1, t.seconds))
	e.Rate = counts[0]
	e.Predicted = t.costs.predict(counts)
	t.costs.learn(counts, e.Load)
}

// estimateGroups divides the task's load among its key groups by their records. Hashes spread the state evenly.
func (t *Tracker) estimateGroups(e *Estimate, state float64) {
	records := sum(t.arrivals)
	t.learn(e, estimate.Vector{records})
	e.groups, e.groupLoads = t.groups, slices.Clone(t.arrivals)
	scale(e.groupLoads, ratio(e.Load, records))
	e.groupBytes = ratio(state, float64(len(t.groups)))
	for _, load := range e.groupLoads {
		if load > coarseShare*e.Load {
			e.Coarse += load
		}
	}
}

// estimatePartitions divides the task's load among the columns and rows of its partitions by their costs.
func (t *Tracker) estimatePartitions(e *Estimate, state float64) {
	terms := make([][estimate.Features]marginals, len(t.partitions))
	var counts estimate.Vector
	kept := 0.0
	for i, p := range t.partitions {
		terms[i] = [...]marginals{p.arrivals, p.arrivals.times(p.queries), p.arrivals.times(p.points)}
		for f, m := range terms[i] {
			counts[f] += m.total()
		}
		kept += p.points.total() + p.queries.total()
	}
	t.learn(e, counts)

	costs, all := t.coefficients(counts)
	for i, p := range t.partitions {
		load, bytes := newMarginals(p.Rect), newMarginals(p.Rect)
		for f, m := range terms[i] {
			load.addScaled(m, ratio(costs[f]*e.Load, all))
		}
		if kept > 0 {
			bytes.addScaled(p.points, state/kept)
			bytes.addScaled(p.queries, state/kept)
		} else { // the step does not tell what it keeps
			bytes.addScaled(p.arrivals, ratio(state, counts[0]))
		}
		e.Partitions = append(e.Partitions, Partition{
			Rect: p.Rect, Load: load.total(), Points: int(p.points.total()), Queries: int(p.queries.total()),
			load: load, bytes: bytes,
		})
	}
}

// coefficients returns the cost of each term, and the cost of all counts. If the tracker has learned nothing about
// them, all records cost the same.
func (t *Tracker) coefficients(counts estimate.Vector) (costs estimate.Vector, all float64) {
	for f := range costs {
		var unit estimate.Vector
		unit[f] = 1
		costs[f] = t.costs.predict(unit)
		all += costs[f] * counts[f]
	}
	if all == 0 {
		return estimate.Vector{1}, counts[0]
	}
	return costs, all
}

// An Estimate describes the work of one task lately. It never changes, so any goroutine may use it.
type Estimate struct {
	Rounds int // since the task has had its current key groups
	// Load is the share of its time that the task has worked. The loads of its key groups or partitions add up to it.
	Load float64
	// Coarse is the part of Load in key groups that are so heavy that other tasks seldom have room for them.
	Coarse float64
	// Predicted is the load that follows from the counts and from the costs that were learned before this round.
	Predicted  float64
	Rate       float64 // records a second
	HotKeys    []HotKey
	Partitions []Partition // nil without a grid

	groups     []int
	groupLoads []float64 // by index in groups
	groupBytes float64   // state of each group

	isUnsettled bool          // the task has stalled lately
	lasts       time.Duration // if the next estimate takes longer, the task has stalled
}

// IsStalled reports whether the task waits for something, or has just done so, given the age of its latest estimate.
// Other tasks then idle, which is no reason to give them work.
func (e *Estimate) IsStalled(age time.Duration) bool { return e.isUnsettled || age > e.lasts }

// A Partition is a rectangle of tiles that one task owns.
type Partition struct {
	Rect
	Load            float64
	Points, Queries int

	load, bytes marginals
}

// within estimates a part of the partition.
func (p *Partition) within(r Rect) Partition {
	relative := Rect{r.Column - p.Column, r.Row - p.Row, r.Columns, r.Rows}
	part := Partition{Rect: r, load: p.load.within(relative), bytes: p.bytes.within(relative)}
	part.Load = part.load.total()
	return part
}

// piece returns the partition as something to move.
func (p *Partition) piece() Piece {
	return Piece{Tiles: p.Rect, Load: p.Load, Bytes: int64(p.bytes.total())}
}
