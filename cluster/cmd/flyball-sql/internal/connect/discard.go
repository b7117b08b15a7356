package connect

import (
	"context"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// discard is the connector 'discard'.
type discard struct{ writeOnly }

func (discard) Append(rows dataflow.Stream[row], t *connector.Table, opts ...dataflow.Option) error {
	dataflow.Write(rows, t.Step, void[row]{}, opts...)
	return nil
}

func (discard) Upsert(rows dataflow.Table[row, row], t *connector.Table, opts ...dataflow.Option) error {
	dataflow.Write(rows.Updates(), t.Step, void[update]{}, opts...)
	return nil
}

// A void is a sink that writes nothing, and its writer.
type void[T any] struct{}

func (void[T]) Delivery() operator.Delivery                                        { return operator.Transactional }
func (void[T]) Recover(context.Context, operator.Recovery) error                   { return nil }
func (v void[T]) Open(context.Context, operator.Place) (dataflow.Writer[T], error) { return v, nil }
func (void[T]) Commit(context.Context, []byte) error                               { return nil }
func (void[T]) Write(context.Context, *operator.Records[T]) error                  { return nil }
func (void[T]) Prepare(uint64) (operator.Prepared, error)                          { return nil, nil }
func (void[T]) Close() error                                                       { return nil }
