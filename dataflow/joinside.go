package dataflow

import (
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// dated is a stored record with its event time.
type dated[T any] struct {
	V  T
	At operator.Timestamp
}

func newJoinSide[T any](name string, opts []StateOption) process.JoinSide {
	return process.NewJoinSide(newListCell(name, (*dated[T])(nil), (*head[dated[T]])(nil), opts))
}
