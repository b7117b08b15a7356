package memory

import (
	"math"
	"time"
)

// A reading has stats of the process and of the backends of a host. Times and counts are totals.
type reading struct {
	// Live is the heap at the end of the latest garbage collection, and Limit the runtime's memory limit, in bytes.
	Live, Limit int64
	Unused      int64 // bytes between the objects of the heap, at the moment
	// Worked is the CPU time of the process, and Collected the GC's part, at the end of that collection.
	Worked, Collected time.Duration

	Entries, Index    int64 // bytes of memory
	Evictions, Misses int64
	Waited            time.Duration // for both
}

// A steering decides how much of their budget the entries of tables may use. It is pure. The zero value allows all.
//
// All is too much in two cases. The heap may have more than the tables know of, as when their entries have parts of
// larger strings. And the GC may scan entries again and again that no record needs: with fewer of them it has
// less work and more room, which is a gain until misses cost about as much.
type steering struct {
	before reading
	most   int64 // bytes of entries; 0 for no limit
	gaps   int64 // least Unused since before: fragmentation that no new object has filled
}

// step returns the bytes that the entries may take, at most budget. It decides once for each collection.
func (s *steering) step(now reading, budget int64) (most int64) {
	if s.most == 0 || s.most > budget {
		s.most = budget
	}
	before, gaps := s.before, min(s.gaps, now.Unused)
	s.gaps = gaps
	if now.Worked == before.Worked {
		return s.most
	}
	s.before, s.gaps = now, math.MaxInt64

	worked, collected := now.Worked-before.Worked, now.Collected-before.Collected
	evictions, missed := now.Evictions-before.Evictions, time.Duration(0)
	if evictions > 0 { // each miss also causes an eviction
		missed = (now.Waited - before.Waited) / time.Duration(evictions) * time.Duration(now.Misses-before.Misses)
	}
	has, spare := min(s.most, now.Entries), now.spareBytes()-gaps
	switch {
	case spare < 0:
		s.most = max(has+max(spare, -has/2), min(s.most, now.leastEntries(budget)))
	// Collections must cost four times as much as misses before the tables shrink, and less than twice as much before
	// they grow again. The gap keeps the budget from swinging with each collection.
	case evictions > 0 && collected > worked/10 && collected > 4*missed:
		s.most = max(has-has/4, min(s.most, budget/8))
	case collected < worked/20 || collected < 2*missed:
		s.most += min(s.most/8, spare/4)
	}
	most = min(s.most, budget)
	if most == budget {
		s.most = 0 // the budget may grow
	}
	return most
}

// isFull reports whether the live heap leaves garbage too little room.
func (r reading) isFull() bool { return r.spareBytes() < 0 }

// leastEntries returns the bytes that the entries keep in a full heap. Below a sixteenth of the budget, evictions
// usually cost much and free little. But a short substring may keep a hundred times its size alive, so they go on if
// the live heap is about to reach the limit.
func (r reading) leastEntries(budget int64) int64 {
	if r.Limit-r.Live < (r.Limit-r.Index)/5 {
		return max(1, budget/1024)
	}
	return budget / 16
}

// spareBytes returns by how much the live heap may grow before garbage has too little room. An index needs none.
func (r reading) spareBytes() int64 {
	limit := r.Limit - r.Index
	return r.Limit - r.Live - limit/5 - min(limit/8, 32<<20)
}
