package connect

import (
	"context"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// discard is the connector 'discard'.
type discard struct {
	writeOnly
	appendOnly // it gets updates as weights
}

func (discard) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	dataflow.Write(rows, t.Step, void{}, opts...)
	return nil
}

// A void is a sink that writes nothing, and its writer. It is not transactional, because no row waits for a commit.
type void struct{}

func (void) Delivery() operator.Delivery                                          { return operator.Idempotent }
func (void) CommitCost() operator.CommitCost                                      { return operator.Cheap }
func (void) Recover(context.Context, operator.Recovery) error                     { return nil }
func (v void) Open(context.Context, operator.Place) (dataflow.Writer[row], error) { return v, nil }
func (void) Commit(context.Context, []byte) error                                 { return nil }
func (void) Write(context.Context, *operator.Records[row]) error                  { return nil }
func (void) Prepare(uint64) (operator.Prepared, error)                            { return nil, nil }
func (void) Close() error                                                         { return nil }
