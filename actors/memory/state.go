package memory

import (
	"cmp"
	"sync/atomic"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// A State adds up the keyed state of an attempt on one host, and holds it to its [Bound]. Tasks report sizes to it and
// obey its answers. Any goroutine may use it.
type State struct {
	bound    Bound
	budget   *budget // nil without a disk
	restored int64

	memory, tables, pinned, index atomic.Int64 // the sum of the tasks' sizes
	manifest                      atomic.Int64 // see SetManifest
}

// NewState returns the state of a host that has reported nothing yet. Restored is the memory that its part of the
// restored state would take without a disk. EvictAt is for tests: bytes at which tables evict, 0 for [Bound.State].
func NewState(b Bound, restored, evictAt int64) *State {
	s := &State{bound: b, restored: restored}
	if b.Disk > 0 {
		s.budget = newBudget(cmp.Or(evictAt, b.State))
	}
	return s
}

// IsLimited reports whether the job has a memory goal.
func (s *State) IsLimited() bool { return s.bound.Goal > 0 }

// Bytes returns the memory that the tasks have reported.
func (s *State) Bytes() int64 { return s.memory.Load() }

// Report replaces the size that a task has reported before. Refusal is the error with which the disk has refused its
// entries, or nil.
func (s *State) Report(before, now Size, refusal error) Verdict {
	manifest := s.manifest.Load()
	all := Size{
		Memory: s.memory.Add(now.Memory-before.Memory) + manifest, Tables: s.tables.Add(now.Tables - before.Tables),
		Pinned: s.pinned.Add(now.Pinned-before.Pinned) + manifest, Index: s.index.Add(now.Index - before.Index),
	}
	if s.budget != nil {
		s.budget.setIndex(all.Index)
	}
	return s.bound.judge(all, refusal)
}

// SetManifest counts the memory that describes the segments of the latest checkpoint as state that cannot be evicted.
// The job has the given number of hosts.
func (s *State) SetManifest(latest *snapshot.Manifest, hosts int) {
	if !s.IsLimited() {
		return
	}
	bytes := latest.HeapBytes()
	if latest != nil && latest.Excerpt == nil { // most of the memory is for the segments in the host's own store
		bytes = bytes/4 + bytes*3/4/int64(hosts)
	}
	s.manifest.Store(bytes)
	if s.budget != nil {
		s.budget.reserve(bytes)
	}
}

// Schedule sets the next measurement of one of some tasks, which has reported the result of m.
func (s *State) Schedule(g *Gauge, m Measurement, tasks int) {
	g.schedule(&s.bound, m, s.tables.Load(), tasks)
}

// CheckFarOver returns an error if the state exceeds its limit so far that there is no time for a final checkpoint. The
// task that asks has just evicted what it can. Own and refusal are as it has reported them.
func (s *State) CheckFarOver(own Size, refusal error) error {
	return s.bound.checkFarOver(s.tables.Load(), own.Tables, refusal)
}

// CheckMove returns an error if the goals for memory and disk have no room for more bytes of state.
func (s *State) CheckMove(host string, onDisk, more int64) error {
	return s.bound.checkMove(host, s.tables.Load()+onDisk, more)
}

// BlockLimit returns the bytes that the encoded blocks of one of some tasks may take while they wait for the disk.
// Unfinished blocks may take as much again. Together the tasks get the part of the limit that the state does not use,
// and each at least the bytes of the buffers that it keeps anyway.
func (s *State) BlockLimit(tasks int, kept int64) int {
	return int(max(kept, (s.bound.State-s.memory.Load())/int64(tasks))) / 2
}

// Open returns the account of a new backend. The job must have a disk.
func (s *State) Open() *Account { return s.budget.open() }

// LimitOf is [Account.Limit] for a backend that may be restoring. If the restored state takes over half of the memory,
// its tables leave room for what operators derive from them, because they cannot evict while an operator scans them.
func (s *State) LimitOf(a *Account, has int64, isRestoring bool) int64 {
	limit := a.Limit(has)
	if isRestoring && s.restored > s.bound.State/2 {
		return max(1, min(limit, a.share()/4))
	}
	return limit
}
