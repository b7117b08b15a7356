package actors

import (
	"context"

	"github.com/flyball-stream/flyball/actors/internal/feed"
	"github.com/flyball-stream/flyball/actors/internal/inspect"
)

// The types of the stream of a served table, which package feed explains.
type (
	// A Watcher is the stream of one client.
	Watcher = feed.Watcher
	// An Update is a step in the stream.
	Update = feed.Update
	// Changes are some rows of a table, or their deletions.
	Changes = feed.Changes
	// A RowChange sets or deletes the row of a key.
	RowChange = feed.Change
)

// Heartbeat is the time after which [Watcher.Next] returns without updates.
const Heartbeat = feed.Heartbeat

// Errors of [Job.Watch], which may also fail like [Job.ReadRow].
var (
	ErrNotListable = inspect.ErrNotListable // the flow lets clients read only single keys of the table
	ErrWatchLimit  = feed.ErrLimit          // there are too many watchers, or one is too slow
)

// NewChanges returns changes whose texts are set. It keeps the slice.
func NewChanges(all []RowChange) *Changes { return feed.NewChanges(all) }

// Watch returns the stream of a key in a table that the flow serves, or of the whole table if the key is nil. The
// caller must close it. Only the leader's process can watch. Any goroutine may call Watch.
func (j *Job) Watch(ctx context.Context, table string, key *string) (*Watcher, error) {
	return InspectorOf(j).Watch(ctx, table, key)
}
