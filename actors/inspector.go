package actors

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/actors/internal/inspect"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The types of inspection, which package inspect explains.
type (
	// An Inspector shows the records and the keyed state of a job.
	Inspector = inspect.Inspector
	// A Sample has what a tap has collected.
	Sample = inspect.Sample
	// A StateReader reads keyed state: that of a running job, or that of a checkpoint.
	StateReader = inspect.StateReader
	// A Row is what a committed checkpoint has for a key of a served table.
	Row = inspect.Row
)

// Errors of inspection, besides [ErrNotRunning].
var (
	ErrNoStep    = inspect.ErrNoStep    // the flow has no step of a name
	ErrNoKeys    = inspect.ErrNoKeys    // a step has no keyed state, or its records have no keys
	ErrNoTable   = inspect.ErrNoTable   // there is no table of a name
	ErrBadKey    = inspect.ErrBadKey    // a string is no key of a table
	ErrBadCursor = inspect.ErrBadCursor // a cursor does not come from an earlier answer
	ErrNoAnswer  = inspect.ErrNoAnswer  // the job does not run, restarts, or moves the key
)

// InspectorOf returns the inspector of a job.
func InspectorOf(j *Job) Inspector {
	ended := func() error {
		if isClosed(j.ended) {
			return fmt.Errorf("flow %q %w", j.graph.Flow, ErrNotRunning)
		}
		return nil
	}
	return inspect.New(inspect.Job{
		Graph: j.graph, Host: j.host, Ended: ended, TakesNoCheckpoints: j.takesNoCheckpoints,
	})
}

// StoredState returns a reader of the state that a checkpoint has of a flow.
func StoredState(g *plan.Graph, from *restore.Restored) StateReader {
	return inspect.StoredState(g, from)
}

// ReadRow returns the committed row of a key in a table that the flow serves. While the job starts, restarts or moves
// the key, it waits until ctx or the run ends. Any goroutine may call it.
func (j *Job) ReadRow(ctx context.Context, table, key string) (Row, error) {
	return InspectorOf(j).ReadRow(ctx, table, key)
}
