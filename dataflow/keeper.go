package dataflow

import (
	"reflect"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

func eraseAggregate[T, A, R any](a agg.Aggregate[T, A, R]) *process.Aggregate {
	return &process.Aggregate{
		Name: a.Name, Acc: reflect.TypeOf((*A)(nil)).Elem(), Commutative: a.Commutative,
		Add: func(acc, record unsafe.Pointer, isFirst bool) {
			if isFirst {
				*(*A)(acc) = a.Zero()
			}
			*(*A)(acc) = a.Add(*(*A)(acc), *(*T)(record))
		},
		Result: func(acc, to unsafe.Pointer) { *(*R)(to) = a.Result(*(*A)(acc)) },
	}
}
