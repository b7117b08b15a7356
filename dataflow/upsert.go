package dataflow

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Upsert makes a table from the last record of each key. The function f returns the new
// row, or false to delete the row. A record that changes nothing makes no update.
//
// The last record is the last one to arrive. With [InOrder] it is the last in event time,
// and a late record is ignored if the row is from a later one. A deleted row leaves no
// trace, so a late record inserts it again. Rows stay until they are deleted, unless the
// step has the option [Expire].
//
// If the records come from files or a topic and do not expire, the first start loads the
// table: its results are held back until the source has caught up; see [EarlyResults].
func Upsert[K comparable, T, V any](k Keyed[K, T], name string, f func(T) (V, bool), opts ...Option) Table[K, V] {
	k.g.Need(name, "function", f)
	k.g.failIf(name, checkState[V]("row"))
	pool := operator.NewPool[Update[K, V]]()
	spec := &process.Spec{In: (*operator.Keyed[K, T])(nil), Hash: raw.ByPointer(k.hash), Out: pool}
	at := addUpsert(k.port, name, spec, func(record, row unsafe.Pointer) (has bool) {
		*(*V)(row), has = f(*(*T)(record))
		return has
	}, opts)
	return Table[K, V]{Stream[Update[K, V]]{at, pool}, k.hash}
}

//go:noinline
func addUpsert(in port, name string, spec *process.Spec, f func(record, row unsafe.Pointer) bool, opts []Option) port {
	s, byEventTime := &plan.Step{Name: name, Verb: plan.Upsert, Kind: "upsert", HasRows: true}, usesEventTime(opts)
	s.Upserts = settingOf(opts, expire) == nil // rows that expire are a window on a stream
	return addExpiring(in, s, spec, func() *process.Operator { return process.NewUpsert(spec, f, byEventTime) }, opts)
}
