package query

import (
	"context"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An Output sets where the rows of a query go.
type Output struct {
	// Dir is the directory of the files qN-….jsonl with one row per line. If it is empty, the rows
	// are discarded.
	Dir string
	// Final writes only the last state of rows that change, at the end of the input.
	Final bool
	// Seen is called with the event times of each batch of discarded rows. Several goroutines call
	// it at the same time.
	Seen func(times []operator.Timestamp)
}

// write adds the sink of a query.
func write[R any](rows dataflow.Stream[R], q Query, to Output) {
	if to.Dir == "" {
		Discard(rows, to.Seen)
		return
	}
	file.WriteJSON(rows, "out", filepath.Join(to.Dir, q.Name))
}

// Discard adds a sink that drops all rows. Seen is as in [Output], and may be nil.
func Discard[R any](rows dataflow.Stream[R], seen func(times []operator.Timestamp)) {
	dataflow.Write(rows, "discard", discard[R]{seen})
}

// A discard is a sink that drops all rows, for measuring the steps before it.
type discard[R any] struct{ seen func([]operator.Timestamp) }

// Write reports the event times of the rows.
func (d discard[R]) Write(ctx context.Context, b *operator.Records[R]) error {
	if d.seen != nil {
		d.seen(b.Times)
	}
	return nil
}

func (d discard[R]) Open(context.Context, operator.Place) (dataflow.Writer[R], error) { return d, nil }
func (discard[R]) Delivery() operator.Delivery                                        { return operator.Idempotent }
func (discard[R]) CommitCost() operator.CommitCost                                    { return operator.Cheap }
func (discard[R]) Commit(_ context.Context, _ []byte) error                           { return nil }
func (discard[R]) Recover(context.Context, operator.Recovery) error                   { return nil }
func (discard[R]) Prepare(uint64) (operator.Prepared, error)                          { return nil, nil }
func (discard[R]) Close() error                                                       { return nil }
