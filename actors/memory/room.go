package memory

import "github.com/flyball-stream/flyball/actors/stats"

// Rooms returns the space that the limits of the host's state leave. Spilled is its size on the disk. At the end of any
// of them the job stops, as judge decides.
func (s *State) Rooms(spilled int64) []stats.Room {
	room := func(limit stats.Limit, used, size int64) stats.Room {
		return stats.Room{Limit: limit, Used: used, Free: max(0, size-used)}
	}
	switch b := &s.bound; {
	case b.Goal == 0:
		return nil
	case b.Disk == 0:
		return []stats.Room{room(stats.MemoryLimit, s.tables.Load(), b.Tables)}
	default:
		return []stats.Room{
			room(stats.PinnedLimit, s.pinned.Load()+s.manifest.Load(), b.maxPinned(s.index.Load())),
			room(stats.SpillLimit, spilled, b.Disk),
		}
	}
}

// maxPinned returns the limit of the state that cannot be evicted, given the size of its indexes.
func (b *Bound) maxPinned(index int64) int64 {
	limit := b.State + extraFor(index)
	return limit - limit/4
}
