package host

import (
	"cmp"
	"time"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/spill"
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
	e.Spill = file
	return nil
}

// newMemory returns the account of the host's keyed state in an attempt.
func (d *deployment) newMemory(b memory.Bound) *memory.State {
	m, hosts, restored := d.order().Restored, len(d.order().CurrentHosts()), int64(0)
	if m != nil && b.Disk > 0 {
		restored = m.Memory() / int64(hosts)
	}
	s := memory.NewState(b, restored, d.host.EvictAt)
	s.SetManifest(m, hosts)
	return s
}

// CountHeap counts the memory that describes the segments of the latest checkpoint as state that cannot be evicted.
func (h *Host) CountHeap(latest *snapshot.Manifest) {
	if d := h.deployment(); d != nil {
		d.env.Memory.SetManifest(latest, len(d.order().CurrentHosts()))
	}
}

// DiskCounts implements [memory.Tables].
func (d *deployment) DiskCounts() (evictions, misses int64, waited time.Duration) {
	for _, t := range d.topology.Load().tasks {
		if states := t.Meter.States.Load(); states != nil {
			for _, s := range states.All {
				evictions, misses, waited = evictions+s.Evictions, misses+s.Misses, waited+s.Waited
			}
		}
	}
	return evictions, misses, waited
}

// Trim implements [memory.Tables].
func (d *deployment) Trim() {
	for _, t := range d.topology.Load().tasks {
		t.Meter.Trim.Store(true)
	}
}

// closeSpill deletes the spill file.
func (d *deployment) closeSpill() {
	if s := d.env.Spill; s != nil {
		_ = s.Close() // nothing in it is needed
	}
}

// warnOnce logs a warning, unless the host has logged one with this message.
func (h *Host) warnOnce(message string, args ...any) {
	if _, warned := h.warned.LoadOrStore(message, nil); !warned {
		h.Log.Warn(message, args...)
	}
}
