package snapshot

import (
	"iter"
	"maps"
	"slices"
)

// Runs lists the segments of all states, by key group. A run is the group's segments that one checkpoint wrote. The
// runs of a group are in restore order: a base, then the deltas since. A Runs value is never changed; With returns a
// new one, which shares the segments with it.
type Runs map[stateKey]map[uint16][]piece

type stateKey struct{ step, state string }

// A piece is a run, or a part of one that the next pieces continue. It is not empty. Its segments may have an earlier
// name of their step, and the Replaces with which they were written; see [stateKey.current].
type piece []Ref

func (p piece) checkpoint() uint64 { return p[0].Checkpoint }

// RunsOf returns the runs of a manifest, which may be nil. They share the segments with the manifest, so the caller
// must not change these afterwards.
func RunsOf(m *Manifest) Runs {
	r := Runs{}
	if m == nil {
		return r
	}
	for _, t := range m.Tasks {
		for _, s := range t.States {
			k := stateKey{s.Step, s.State}
			for p := range piecesOf(s.Segments) {
				if r[k] == nil {
					r[k] = map[uint16][]piece{}
				}
				r[k][p[0].KeyGroup] = appendPiece(r[k][p[0].KeyGroup], p)
			}
		}
	}
	return r
}

// With returns the runs after a further checkpoint, which wrote the given segments.
func (r Runs) With(written []Ref) Runs {
	added, names := map[stateKey]map[uint16][]Ref{}, interned{}
	for _, ref := range written {
		names.intern(&ref)
		k := stateKey{ref.Step, ref.State}
		if added[k] == nil {
			added[k] = map[uint16][]Ref{}
		}
		added[k][ref.KeyGroup] = append(added[k][ref.KeyGroup], ref)
	}

	next := maps.Clone(r)
	for k, byGroup := range added {
		groups := make(map[uint16][]piece, len(r[k]))
		maps.Copy(groups, r[k])
		for g, refs := range byGroup {
			pieces := append(make([]piece, 0, len(groups[g])+1), groups[g]...)
			for p := range piecesOf(refs) {
				pieces = appendPiece(pieces, slices.Clone(p)) // without spare capacity
			}
			groups[g] = pieces
		}
		next[k] = groups
	}
	return next
}

// piecesOf cuts a list of segments wherever the key group or the checkpoint changes.
func piecesOf(refs []Ref) iter.Seq[piece] {
	return func(yield func(piece) bool) {
		for len(refs) > 0 {
			n := 1
			for n < len(refs) && refs[n].KeyGroup == refs[0].KeyGroup && refs[n].Checkpoint == refs[0].Checkpoint {
				n++
			}
			if !yield(refs[:n]) {
				return
			}
			refs = refs[n:]
		}
	}
}

// appendPiece appends a piece to those of its group, in place. If the piece starts a run, appendPiece first removes the
// runs that it replaces.
func appendPiece(pieces []piece, p piece) []piece {
	keep := len(pieces)
	switch {
	case keep == 0 || pieces[keep-1].checkpoint() == p.checkpoint():
	case p[0].Kind == Base:
		keep = 0
	default:
		for replaces := p[0].Replaces; keep > 0 && replaces > 0; replaces-- {
			for last := pieces[keep-1].checkpoint(); keep > 0 && pieces[keep-1].checkpoint() == last; {
				keep--
			}
		}
	}
	clear(pieces[keep:])
	return append(pieces[:keep], p)
}

// current returns a segment of the state as a manifest has it. Its step may have been renamed since it was written, and
// the runs that it replaces are gone.
func (k stateKey) current(ref Ref) Ref {
	ref.Step, ref.State, ref.Replaces = k.step, k.state, 0
	return ref
}

// Entries returns the number of entries in all segments of a key group, with deletions.
func (r Runs) Entries(step, state string, group uint16) (n int) {
	for _, p := range r[stateKey{step, state}][group] {
		for i := range p {
			n += int(p[i].Entries)
		}
	}
	return n
}

// Each calls f for the segments of a state: group by group in ascending order, and in restore order within a group. The
// second argument of f is the index of the segment's run within the group. Each skips the groups for which in returns
// false.
func (r Runs) Each(step, state string, in func(group int) bool, f func(ref Ref, run int) error) error {
	k := stateKey{step, state}
	var groups []uint16
	for g := range r[k] {
		if in(int(g)) {
			groups = append(groups, g)
		}
	}
	slices.Sort(groups)

	for _, g := range groups {
		run, pieces := 0, r[k][g]
		for i, p := range pieces {
			if i > 0 && p.checkpoint() != pieces[i-1].checkpoint() {
				run++
			}
			for _, ref := range p {
				if err := f(k.current(ref), run); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// All iterates over all segments, in no order of groups.
func (r Runs) All() iter.Seq[Ref] {
	return func(yield func(Ref) bool) {
		for k, groups := range r {
			for _, pieces := range groups {
				for _, p := range pieces {
					for _, ref := range p {
						if !yield(k.current(ref)) {
							return
						}
					}
				}
			}
		}
	}
}
