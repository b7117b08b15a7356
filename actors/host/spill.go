package host

import (
	"cmp"

	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/governor/estimate"
)

// openSpill gives the tasks a spill file, if the job has a goal for the disk.
func (d *deployment) openSpill() error {
	h, e := d.host, d.env
	if e.Goals.Disk <= 0 {
		return nil
	}
	dir := cmp.Or(h.SpillDir, h.Dir)
	file, err := spill.Create(spill.Config{
		Dir: dir, Limit: e.Goals.Disk, StateDir: h.Dir, Unsaved: e.Conditions.Unsaved.Load,
		Now: h.Clock.Mono, Fault: e.Fault,
	})
	if err != nil {
		return err
	}
	if spill.InMemory(dir) {
		h.warnOnce("the spill directory is in memory, so state that is evicted still takes memory of the machine",
			"dir", dir, "remedy", "choose a directory on a disk (-spill-dir)")
	}

	e.Spill = &task.Spill{File: file, Budget: memory.NewBudget(cmp.Or(h.EvictAt, e.StateLimit))}
	if m := d.order().Restored; m != nil {
		e.RestoredMemory = m.Memory() / int64(len(d.order().CurrentHosts()))
	}
	return nil
}

// CountHeap counts the memory that describes the segments of the latest checkpoint as state that cannot be evicted.
func (h *Host) CountHeap(latest *snapshot.Manifest) {
	if d := h.deployment(); d != nil {
		d.countHeap(latest)
	}
}

func (d *deployment) countHeap(latest *snapshot.Manifest) {
	if d.env.Goals.Memory <= 0 {
		return
	}
	// Each host has the whole manifest, but most of the memory is for the segments in its own store.
	bytes := latest.HeapBytes()
	bytes = bytes/4 + bytes*3/4/int64(len(d.order().CurrentHosts()))
	d.env.Conditions.StoreHeap.Store(bytes)
	if s := d.env.Spill; s != nil {
		s.Budget.Reserve(bytes)
	}
}

// steerSpill adapts the memory of the tables to the garbage collector: once in a control period, and at each beat
// while the heap is full. State can grow by the whole goal within a period.
func (d *deployment) steerSpill(s *memory.Steering, control bool) {
	e := d.env
	if e.Spill == nil {
		return
	}
	c := e.Conditions
	r := memory.Reading{Index: c.Index.Load()}
	r.Live, r.Unused, r.Limit = meter.Heap()
	if !control && !r.IsFull() {
		return
	}
	worked, collected := meter.CollectorTime()
	r.Worked, r.Collected = estimate.FromSeconds(worked), estimate.FromSeconds(collected)
	tasks := d.topology.Load().tasks
	for _, t := range tasks {
		if states := t.Meter.States.Load(); states != nil {
			for _, st := range states.All {
				r.Evictions, r.Misses, r.Waited = r.Evictions+st.Evictions, r.Misses+st.Misses, r.Waited+st.Waited
			}
		}
	}
	hasFallen := e.Spill.Budget.Steer(s, r, c.Pinned.Load()+c.StoreHeap.Load())
	if hasFallen && r.IsFull() { // a table asks for its limit only after it has grown by a part of the old one
		for _, t := range tasks {
			t.Meter.Trim.Store(true)
		}
	}
}

// closeSpill deletes the spill file.
func (d *deployment) closeSpill() {
	if s := d.env.Spill; s != nil {
		_ = s.File.Close() // nothing in it is needed
	}
}

// warnOnce logs a warning, unless the host has logged one with this message.
func (h *Host) warnOnce(message string, args ...any) {
	if _, warned := h.warned.LoadOrStore(message, true); !warned {
		h.Log.Warn(message, args...)
	}
}
