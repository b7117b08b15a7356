package state

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// An Encoded has detached key groups in bytes, so that they can move to another process.
type Encoded struct {
	Groups []int
	Tables []EncodedTable
}

// An EncodedTable has the entries of one table.
type EncodedTable struct {
	Schema Schema
	Groups []EncodedGroup
}

// An EncodedGroup has the entries that one key group has in a table, as a block of a checkpoint.
type EncodedGroup struct {
	Group   int
	Entries int  // of the whole group
	IsDelta bool // Data has only the changes since the last completed capture
	Data    []byte
}

// Encode encodes all entries of the groups.
func (d *Detached) Encode() (*Encoded, error) { return d.encode(false) }

// EncodeChanges encodes the changes between the last completed capture of the groups and the one in progress. The
// groups must not have changed since that began. The receiver needs the blocks of all completed captures as well; see
// [Backend.Load]. A group that no completed capture of its backend has is encoded whole.
func (d *Detached) EncodeChanges() (*Encoded, error) { return d.encode(true) }

func (d *Detached) encode(onlyChanges bool) (_ *Encoded, err error) {
	defer CatchRead(&err)
	e := &Encoded{Groups: d.groups}
	for _, t := range d.tables {
		to := EncodedTable{Schema: t.schema}
		for _, g := range t.groups {
			isDelta := onlyChanges && g.plan.upto > 0 && !g.attached && !t.schemaChanged
			encode := t.encodeAll
			if isDelta {
				encode = t.encodeChanges
			}
			data, err := encode(g)
			if err != nil {
				return nil, encodeError{t.b.cfg.Step, t.name, err}
			}
			to.Groups = append(to.Groups, EncodedGroup{g.number, g.count(), isDelta, data})
		}
		e.Tables = append(e.Tables, to)
	}
	return e, nil
}

// encodeAll returns a block with all entries of a group.
func (t *Table) encodeAll(g *group) ([]byte, error) {
	return t.appendChanged(t.newBlock(g.count()), g, 0)
}

// appendChanged appends the entries of a group that have changed after an epoch to a block.
func (t *Table) appendChanged(block []byte, g *group, since uint32) (_ []byte, err error) {
	for pos := range g.len() {
		if p := g.meta(pos); !p.live() || p.changed <= since {
			continue
		}
		if block, err = t.appendPut(block, g, pos); err != nil {
			return nil, err
		}
	}
	return t.appendCold(block, g, since), nil
}

// encodeChanges returns a block with the deletions and changes since the last completed capture.
func (t *Table) encodeChanges(g *group) (block []byte, err error) {
	block = t.newBlock(g.capturedEntries())
	since := g.deltaSince(g.plan.previous)
	t.eachDeletion(g, since, math.MaxUint32, func(key []byte) { block = append(append(block, kindDelete), key...) })
	if g.cold != nil {
		return t.appendChanged(block, g, since)
	}
	for _, pos := range g.captured {
		if !g.meta(int(pos)).live() {
			continue
		}
		if block, err = t.appendPut(block, g, int(pos)); err != nil {
			return nil, err
		}
	}
	return block, nil
}

// newBlock returns a block without entries that has space for some.
func (t *Table) newBlock(entries int) []byte {
	return append(make([]byte, 0, 1+int(float64(entries)*t.putSize.mean(guessedPut)*1.1)), blockVersion)
}

func (t *Table) appendPut(block []byte, g *group, pos int) ([]byte, error) {
	block, err := t.key.Append(append(block, kindPut), g.entry(pos))
	if err != nil {
		return nil, err
	}
	return t.value.Append(block, g.value(pos))
}

// Load reads a block of a capture into a key group of a table. It is for a backend that no operator uses, and that
// only follows the captures of another one until its groups are detached for [Backend.Decode]. The blocks must come in
// the order in which they were written. StartsBase says that the block is the first one of a base, which replaces all
// entries.
func (b *Backend) Load(state string, s Stored, startsBase bool) (err error) {
	defer CatchRead(&err)
	i := slices.IndexFunc(b.tables, func(t *Table) bool { return t.name == state })
	if i < 0 || !b.Owns(s.Group) {
		return fmt.Errorf("step %q: load key group %d of state %q: there is none", b.cfg.Step, s.Group, state)
	}
	t := b.tables[i]
	if startsBase {
		g := t.groups[s.Group]
		t.live -= g.count()
		t.freeGroup(g)
		*g = *t.newGroup(s.Group)
	}

	value, end := t.beginLoading(t.value)
	defer end()
	if err := t.load(s, value, t.passesOn(len(s.Data))); err != nil {
		return fmt.Errorf("step %q: load key group %d of state %q: %w", b.cfg.Step, s.Group, state, err)
	}
	return nil
}

var errOtherStates = errors.New("it has other states, or other types in them, where the key groups come from")

// Decode returns key groups that another process has encoded, for [Backend.Attach]. The backend must have opened its
// tables, and must not have the groups. If e has only changes, Decode applies them to loaded: the same groups, detached
// from a backend that [Backend.Load] has filled. Otherwise loaded may be nil.
func (b *Backend) Decode(e *Encoded, loaded *Detached) (_ *Detached, err error) {
	defer CatchRead(&err)
	d := &Detached{groups: e.Groups, tables: map[string]detachedTable{}, isLoaded: true}
	for _, from := range e.Tables {
		i := slices.IndexFunc(b.tables, func(t *Table) bool { return t.schema == from.Schema })
		if i < 0 {
			return nil, fmt.Errorf("step %q: state %q: %w", b.cfg.Step, from.Schema.State, errOtherStates)
		}
		t := b.tables[i]
		var before []*group
		if loaded != nil {
			before = loaded.tables[t.name].groups
		}
		groups, err := t.decodeGroups(from.Groups, before)
		if err != nil {
			return nil, fmt.Errorf("step %q: state %q: %w", b.cfg.Step, t.name, err)
		}
		d.tables[t.name] = detachedTable{t, groups}
	}
	return d, nil
}

// decodeGroups returns groups that the table does not have yet. Loaded has the groups to which changes apply, in the
// same order.
func (t *Table) decodeGroups(from []EncodedGroup, loaded []*group) (groups []*group, err error) {
	value, end := t.beginLoading(t.value)
	defer end()
	for i, f := range from {
		if f.Group < 0 || f.Group >= len(t.groups) || t.groups[f.Group] != nil {
			return nil, fmt.Errorf("key group %d came although the subtask has it, or the flow does not", f.Group)
		}
		g := t.newGroup(f.Group)
		if f.IsDelta {
			if i >= len(loaded) || loaded[i].number != f.Group {
				return nil, fmt.Errorf("key group %d: changes came, and its earlier entries are not loaded", f.Group)
			}
			g = loaded[i]
		} else if i < len(loaded) {
			t.freeGroup(loaded[i])
		}
		if err := t.decodeGroup(g, f, value); err != nil {
			return nil, fmt.Errorf("key group %d: %w", f.Group, err)
		}
		groups = append(groups, g)
	}
	return groups, nil
}

// decodeGroup reads the entries of f into a group that the table does not have.
func (t *Table) decodeGroup(g *group, f EncodedGroup, value *codec.Untyped) error {
	live := t.live
	t.groups[g.number] = g // load looks it up there
	defer func() { t.groups[g.number], t.live = nil, live }()

	if g.index.room() < f.Entries-g.evicted() { // at once, and not step by step
		t.reserve(g, f.Entries-g.evicted())
	}
	if err := t.load(Stored{Group: g.number, Entries: f.Entries, Data: f.Data}, value, false); err != nil {
		return err
	}
	if g.count() != f.Entries {
		return fmt.Errorf("it has %d entries here, and had %d where it comes from", g.count(), f.Entries)
	}
	err := t.b.endLoading()
	t.b.spill.decoded += t.groupMemory(g)
	return err
}
