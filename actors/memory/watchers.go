package memory

import "github.com/flyball-stream/flyball/dataflow/plan"

const (
	// MaxWatchBytes is the memory for the clients that watch the served tables of a job.
	MaxWatchBytes = 128 << 20
	// watcherBytes is the memory of one such client: its connection, its goroutines, and a write. That is the measured
	// size with gRPC. Server-sent events take two thirds of it.
	watcherBytes = 56 << 10
)

// WatchLimits are the limits for the clients that watch the served tables of a job, all tables together.
type WatchLimits struct {
	Clients int
	Backlog int // bytes of changes that some client has yet to read
	Pages   int // bytes of the rows that new clients read at the same time
	Writes  int // bytes of large rows on their way to clients
	Commit  int // bytes of the changes that wait in tasks; as many may be on their way from there
}

// watchBytes returns the field Watchers of a bound whose other fields are set.
//
// Most served tables are never watched, so watchers get no memory of their own. With a goal they borrow it from keyed
// state. With a disk, state always fills its part, and the [Controller] makes it evict when they come.
func watchBytes(g *plan.Graph, b *Bound) int64 {
	switch {
	case len(g.ServedTables()) == 0:
		return 0
	case b.Goal == 0:
		return MaxWatchBytes
	case b.Disk > 0:
		return min(MaxWatchBytes, b.State/2)
	}
	return min(MaxWatchBytes, b.State)
}

// WatchLimits returns the limits for watchers in a process that has some bytes of keyed state.
func (b *Bound) WatchLimits(state int64) WatchLimits {
	bytes := b.Watchers
	if b.Goal > 0 && b.Disk == 0 {
		bytes = max(0, min(bytes, b.State-state))
	}
	l := WatchLimits{Backlog: int(bytes / 8), Pages: int(bytes / 16), Writes: int(bytes / 8), Commit: int(bytes / 32)}
	l.Clients = (int(bytes) - l.Backlog - l.Pages - l.Writes - 2*l.Commit) / watcherBytes
	return l
}
