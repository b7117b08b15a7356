package state

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/invariants"
)

// Detached has key groups with their entries that move from one backend to another.
type Detached struct {
	groups []int
	tables map[string]detachedTable // by name
	// isLoaded says that all entries were read from blocks, so that they have the epoch of restored entries.
	isLoaded bool
}

type detachedTable struct {
	// The groups come from this table. It goes on in its own goroutine, so Attach reads only its constant fields.
	*Table
	groups []*group
}

var errWriting = errors.New("a capture of it is being written; call EncodeGroups first")

// PrepareDetach says that key groups will be detached directly after the next capture has begun. That capture then
// writes only their changes, and merges none of their runs, so that [Backend.EncodeGroups] takes a time that does not
// depend on their size.
func (b *Backend) PrepareDetach(groups []int) {
	for _, t := range b.tables {
		for _, number := range groups {
			t.groups[number].leaves = true
		}
	}
}

// EncodeGroups writes all frozen entries of some key groups to the sink of the capture in progress, so that the groups
// can be detached.
func (b *Backend) EncodeGroups(groups []int) (err error) {
	defer CatchRead(&err)
	for _, t := range b.tables {
		t.log.ageFrozen(math.MaxInt)
		for _, number := range groups {
			for g := t.groups[number]; g.frozen && b.err == nil; {
				t.encodeGroup(g, math.MaxInt)
			}
		}
	}
	return b.err
}

// Detach removes key groups from all tables and derivations, so that [Backend.Attach] can add them to another backend.
// It looks only at young entries. If a capture is in progress, it must have written the entries of these groups, and
// still includes them; see [Backend.EncodeGroups].
func (b *Backend) Detach(groups []int) (_ *Detached, err error) {
	defer CatchRead(&err)
	for _, g := range groups {
		if !b.Owns(g) {
			return nil, fmt.Errorf("step %q: detach key group %d: the subtask does not own it", b.cfg.Step, g)
		}
		if slices.ContainsFunc(b.tables, func(t *Table) bool { return t.groups[g].frozen }) {
			return nil, fmt.Errorf("step %q: detach key group %d: %w", b.cfg.Step, g, errWriting)
		}
	}

	b.switchLoading(nil, nil)
	b.drainLogs()
	b.removeDerived(groups)
	leaves := func(g *group) bool { return slices.Contains(groups, g.number) }
	d := &Detached{groups: slices.Clone(groups), tables: map[string]detachedTable{}}
	for _, t := range b.tables {
		from := detachedTable{Table: t}
		for _, number := range groups {
			g := t.groups[number]
			if invariants.Enabled {
				t.disown(g)
			}
			from.groups = append(from.groups, g)
			t.groups[number] = nil
			t.live -= g.count()
		}
		t.owned = slices.DeleteFunc(t.owned, leaves)
		t.moves++
		d.tables[t.name] = from
	}

	b.openQueue = slices.DeleteFunc(b.openQueue, func(o openBlock) bool { return leaves(o.group) })
	b.cfg.Owned = slices.DeleteFunc(slices.Clone(b.cfg.Owned), func(g int) bool { return slices.Contains(groups, g) })
	return d, nil
}

// Attach adds key groups that were detached from another backend of the same step. The next capture writes them whole,
// even if it is not a full one, because no earlier capture of this backend has them. A capture in progress does not
// include them. Without derivations, Attach takes a few nanoseconds for each entry in memory, and none if the groups
// come from [Backend.Decode].
func (b *Backend) Attach(all ...*Detached) (err error) {
	defer CatchRead(&err)
	b.drainLogs() // the entries that come may have the numbers of young ones
	var groups []int
	for _, d := range all {
		if err := b.attach(d); err != nil {
			return err
		}
		groups = append(groups, d.groups...)
	}
	slices.Sort(groups)
	b.spill.decoded = 0
	for _, t := range b.scratch {
		t.addEmptyGroups(groups)
	}
	b.addDerived(b.derivations, groups)
	return nil
}

func (b *Backend) attach(d *Detached) error {
	for _, g := range d.groups {
		if b.Owns(g) {
			return fmt.Errorf("step %q: attach key group %d: the subtask owns it already", b.cfg.Step, g)
		}
	}
	if len(d.tables) != len(b.tables) {
		return fmt.Errorf("step %q: attach key groups: they come from a step with %d states, and this one has %d",
			b.cfg.Step, len(d.tables), len(b.tables))
	}
	for _, t := range b.tables {
		from := d.tables[t.name]
		if from.Table == nil || from.entryType.Reflect() != t.entryType.Reflect() || from.schema != t.schema {
			return fmt.Errorf("step %q: attach key groups: state %q had other types or another meaning "+
				"where they come from", b.cfg.Step, t.name)
		}
		hasEvicted := slices.ContainsFunc(from.groups, func(g *group) bool { return g.cold != nil })
		if hasEvicted && from.b.cfg.Disk != b.cfg.Disk {
			return fmt.Errorf("step %q: attach key groups: state %q is on another disk", b.cfg.Step, t.name)
		}
	}

	for _, t := range b.tables {
		for _, g := range d.tables[t.name].groups {
			t.attach(g, d.isLoaded)
		}
		slices.SortFunc(t.owned, func(x, y *group) int { return x.number - y.number })
		t.moves++
	}
	b.cfg.Owned = slices.Sorted(slices.Values(slices.Concat(b.cfg.Owned, d.groups)))
	return nil
}

// attach adds a group of another backend. IsLoaded says that its entries in memory have the epoch of restored ones.
func (t *Table) attach(g *group, isLoaded bool) {
	if invariants.Enabled && g.isOwned.Get() {
		t.failf("key group %d is attached to two subtasks", g.number)
	}
	t.forgetPast(g, isLoaded)
	if g.cold != nil {
		t.hasEvicted = true
	}
	if t.spills && len(g.ranks) != g.len() {
		g.ranks = make([]uint8, g.len())
	}
	t.addGroup(g)
	t.live += g.count()
}

// forgetPast makes a group independent of all epochs and captures so far. IsLoaded is as for attach.
func (t *Table) forgetPast(g *group, isLoaded bool) {
	t.freeDeletions(g, math.MaxUint32)
	g.forgetCaptures()
	if !isLoaded {
		g.forgetEpochs()
	}
	if g.cold != nil {
		g.cold.forgetEpochs()
	}
}

// forgetCaptures resets everything in a group that belongs to the captures of its last backend.
func (g *group) forgetCaptures() {
	*g = group{
		index: g.index, rows: g.rows, arena: g.arena, number: g.number, live: g.live, attached: true,
		cold: g.cold, clock: g.clock, outside: g.outside, young: g.young, isOwned: g.isOwned,
	}
}

// forgetEpochs gives all entries the epoch of restored entries, which is before each epoch of any backend.
func (g *group) forgetEpochs() {
	for pos := range g.len() {
		if p := g.meta(pos); p.live() {
			*p = meta{epochRestored, epochRestored | flagLive}
		}
	}
}
