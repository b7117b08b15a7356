package lead

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// Splits that are in no task's part of a checkpoint
//
// Invariant: a checkpoint that has a split has all splits of the same listing and of the earlier ones, except splits
// that the source has forgotten. A restore depends on that: a bounded source is not listed again, and a growing one
// does not divide a known file again.
//
// A barrier may wait in a task for the end of a micro-batch or a transaction. Meanwhile the task takes further splits,
// even from a listing that followed the barrier. So the Leader collects listings until it has all parts.

// unassignedSplits has the splits that no task had when the barriers of a checkpoint were sent.
type unassignedSplits struct {
	known map[*source][]snapshot.SplitOffset // at that time, with the splits that earlier attempts have finished
	later []message.SplitsFound              // in order
}

// unassigned returns the splits that no task has now.
func (s *Splits) unassigned() unassignedSplits {
	known := map[*source][]snapshot.SplitOffset{}
	for _, src := range s.sources {
		splits := slices.Concat(src.assigner.unassigned, src.finished)
		offsets := make([]snapshot.SplitOffset, len(splits))
		for i, split := range splits {
			offsets[i] = split.Offsets(src.step.Name)
		}
		known[src] = offsets
	}
	return unassignedSplits{known: known}
}

// handleFound assigns the splits of a listing, and records them for the checkpoint under way.
func (l *Leader) handleFound(m message.SplitsFound) {
	if p := l.pending; p != nil && p.manifest == nil && len(m.Splits) > 0 {
		p.unassigned.later = append(p.unassigned.later, m)
	}
	l.splits.Receive(m)
}

// addUnassigned completes the splits in the parts of a checkpoint. If a task has received one of the unassigned splits
// before it sent its barrier, the offset in the task's part is the right one.
func (s *Splits) addUnassigned(parts map[message.TaskID]snapshot.TaskSnapshot, unassigned unassignedSplits) {
	for _, src := range s.sources {
		inParts := map[string]bool{}
		for _, r := range src.readers {
			for _, split := range parts[r.task].Splits {
				inParts[split.ID] = true
			}
		}

		// The missing splits go to the first reader's part. Any part will do, because a restore assigns all splits
		// again. They are added to a copy, because the task may still read its own slice.
		first := src.readers[0].task
		part := parts[first]
		part.Splits = slices.Concat(part.Splits, unassigned.missing(src, inParts))
		parts[first] = part
	}
}

// missing returns the splits of a source that a checkpoint needs and the parts of its tasks lack.
func (u unassignedSplits) missing(src *source, inParts map[string]bool) []snapshot.SplitOffset {
	var added []snapshot.SplitOffset
	isAdded := map[string]bool{}
	for _, split := range u.overtaking(src, inParts) {
		if !inParts[split.ID] {
			added = append(added, split.Offsets(src.step.Name))
			isAdded[split.ID] = true // it replaces a forgotten split with the same ID
		}
	}
	isCovered := func(o snapshot.SplitOffset) bool { return inParts[o.ID] || isAdded[o.ID] }
	return append(slices.DeleteFunc(u.known[src], isCovered), added...)
}

// overtaking returns the splits of a source's later listings, up to the last listing that has overtaken a barrier. A
// restore finds the others again.
func (u unassignedSplits) overtaking(src *source, inParts map[string]bool) []message.Split {
	var splits []message.Split
	end := 0
	for _, m := range u.later {
		if m.Step != src.step.Name || m.Host != src.host {
			continue
		}
		splits = append(splits, m.Splits...)
		if slices.ContainsFunc(m.Splits, func(s message.Split) bool { return inParts[s.ID] }) {
			end = len(splits)
		}
	}
	return splits[:end]
}
