package window

import (
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// fewPanes is the number of panes up to which a window is merged directly from its cells. That takes no more merges
	// than a slider does, and neither its memory nor a pass over the cells of a pane that enters.
	//
	// The panes are grouped as a slider would group them, because a sum of floats is rounded with each merge. So a
	// key's slider still records where back begins and whether it is stale, but has no aggregates.
	fewPanes = 4

	// A key with busyPanes in a window gets its aggregates after all, if accumulators have at most smallAccumulator
	// bytes. They then cost less than looking up each cell for each window.
	busyPanes        = 3
	smallAccumulator = 64
)

// isDirect reports whether the slider of m has no aggregates.
func (o *sliding) isDirect(m *member[slider]) bool { return o.hasFewPanes && !m.data.busy }

// note is push for a slider without aggregates.
func (s *slider) note(start operator.Timestamp, isLatest bool) {
	if s.inBack == 0 {
		s.oldest = start
	}
	s.inBack++
	s.stale = s.stale || !isLatest
}

// mergePanes is evict, unfold and read for a slider without aggregates. The window begins at start and has panes,
// in ascending order. If it is time to unfold and the key is busy, mergePanes does so.
func (s *slider) mergePanes(start operator.Timestamp, panes []operator.Timestamp, g *paneAccess) unsafe.Pointer {
	if s.stale || s.oldest < start {
		if s.busy = len(panes) >= busyPanes && g.Size() <= smallAccumulator; s.busy {
			s.unfold(panes, g)
			return s.read(g)
		}
		s.stale, s.inBack = false, 0
	}
	split := len(panes)
	if s.inBack > 0 {
		split, _ = slices.BinarySearch(panes, s.oldest)
	}
	front, back := panes[:split], panes[split:]
	all, other := g.scratch, g.spare
	if len(front) == 0 {
		return g.mergeAll(all, back)
	}

	g.set(all, g.pane(front[split-1]))
	for _, at := range slices.Backward(front[:split-1]) {
		all, other = other, all
		g.combine(all, g.pane(at), other)
	}
	if len(back) == 1 {
		g.merge(all, g.pane(back[0]))
	} else if len(back) > 1 {
		g.merge(all, g.mergeAll(other, back))
	}
	return all
}

// mergeAll stores the merger of some panes in to, and returns it.
func (g *paneAccess) mergeAll(to unsafe.Pointer, panes []operator.Timestamp) unsafe.Pointer {
	if len(panes) == 0 { // only where the range of timestamps cuts windows off
		g.reset(to)
		return to
	}
	g.set(to, g.pane(panes[0]))
	for _, at := range panes[1:] {
		g.merge(to, g.pane(at))
	}
	return to
}
