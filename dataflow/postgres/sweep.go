package postgres

import (
	"math"
	"math/rand/v2"
	"slices"
	"unsafe"

	"github.com/jackc/pglogrepl"

	"github.com/flyball-stream/flyball/dataflow/internal/changes"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// newRound returns the number of a round if one is needed, and otherwise 0. It is random, because the step with the rows
// may have marks from a position that was dropped.
func newRound(isNeeded bool) uint32 {
	if !isNeeded {
		return 0
	}
	return 1 + rand.Uint32N(math.MaxUint32)
}

// markOf returns the mark of a change for the step with the rows.
func markOf(change unsafe.Pointer) changes.Mark {
	c := (*changeHead)(change)
	if c.op != seen && c.op != sweep {
		return changes.Mark{}
	}
	return changes.Mark{Round: uint32(c.commit >> 32), Group: int(uint32(c.commit)), IsSweep: c.op == sweep}
}

// mark counts a change for the step with the rows, and makes it a part of the round if there is one.
func (r *reader) mark(t *position.Table, c *changeHead) {
	switch {
	case c.op == Delete:
		t.Rows--
	case c.op == Insert || c.op == Snapshot:
		t.Rows++
	}
	if r.uncounted++; r.uncounted == 8192 { // encoding the tables for each batch would cost too much
		r.uncounted = 0
		r.at.Changed()
	}
	if t.Round == 0 || c.op == Delete {
		return
	}

	if c.op != sweep {
		c.op = seen
	}
	c.commit = 0
	if t.From == 0 { // the row of an earlier change may have vanished since
		c.commit = uint64(t.Round)<<32 | uint64(t.Swept)
	}
}

func (r *reader) maySweep(b *binding) bool {
	return b.progress.WantsSweep() && r.monitor.durable.Load() >= b.load.sweepsAt
}

// sweep has the step with the rows delete those that the round has not seen. A barrier waits for each sweep before it,
// so a large table is swept in portions, with a checkpoint after each. The stream goes on in between.
func (r *reader) sweep(b *binding) error {
	t := b.progress
	defer r.at.Changed()
	portion := int(max(1, int64(r.groups)*r.sweepRows/max(1, t.Former+t.Rows)))
	for !r.isFull() {
		change := b.newChange()
		(*changeHead)(change).op = sweep
		r.emit(b, change, nil, 0, nil)

		if t.Swept++; t.Swept >= r.groups {
			t.Round, t.Swept, t.Former, t.IsTruncated = 0, 0, 0, false
			break
		}
		if t.Swept%portion == 0 && r.site.Interval > 0 {
			b.load.sweepsAt = r.urge()
			r.site.Log.Info("deleting the rows that are gone", "table", b.table.SQL, "percent", 100*t.Swept/r.groups)
			if t.IsTruncated {
				r.site.Count("divided", 1)
			}
			t.IsTruncated = false
			break
		}
	}
	return nil
}

// truncate takes a step of a truncation.
func (r *reader) truncate(message []byte, isFirst bool) error {
	var m pglogrepl.TruncateMessage
	if err := m.Decode(message); err != nil || !isFirst {
		return err
	}
	for _, b := range r.bindings {
		t := b.progress
		if !slices.Contains(m.RelationIDs, b.table.OID) {
			continue
		}
		r.noteUnseen(t)
		if t.SkipsAll(r.stream.xid, r.stream.commit) || b.isBag && t.SkipsInBag(r.stream.xid, r.stream.commit) {
			continue
		}
		if b.isEvents {
			r.truncateEvents(b, m.Option&pglogrepl.TruncateOptionRestartIdentity != 0)
			continue
		}
		if t.From == 0 { // otherwise it is read and swept later
			t.Truncate(newRound(b.keepsRows))
			b.load.endIdle()
			b.load.sweepsAt = 0
			r.noteBadRows()
		}
		if !b.keepsRows {
			change, _ := r.newChange(b, Truncate)
			r.emit(b, change, nil, 0, nil)
		}
	}
	return nil
}
