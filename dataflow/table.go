package dataflow

import (
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/table"
)

// An Update is one change of a row of a [Table]: the key, the kind of change, and the row
// before and after it. Before is zero for an inserted row, After for a deleted one. Each
// Before equals the After of the key's previous update, so a sum over all rows stays
// exact if it adds every After and subtracts every Before.
type Update[K comparable, V any] = table.Update[K, V]

// A ChangeKind is the kind of an [Update]: [Inserted], [Changed] or [Deleted]. In JSON
// and text it is "insert", "change" or "delete".
type ChangeKind = table.ChangeKind

// The kinds of change of an [Update].
const (
	Inserted = table.Inserted // the row was not there before
	Changed  = table.Changed  // the row has another value
	Deleted  = table.Deleted  // the row is gone
)

// A Table has at most one row of type V for each key and is updated as records come. It
// is a stream of updates. The rows are in the state of the step that makes the table. A
// Table is a small value, like a [Stream].
//
// The functions and aggregates that make a table determine which rows later updates add
// and which they take back. Their results must depend only on their arguments. When a
// function changes between runs, give its step another [Version].
//
// A step that takes a table, such as [Regroup], [Rank], a join or [Serve], may be added
// between runs. It is filled with the stored rows before the flow reads on.
//
// Every record updates the tables downstream immediately and separately. So a row made
// from two other rows can be emitted when only one of them has changed. [Serve] and the
// sinks of tables show no such intermediate rows, nor those of a load. To hide them from
// other steps, pass the updates through [Latest] with [AtBarrier].
type Table[K comparable, V any] struct {
	updates Stream[Update[K, V]]
	hash    func(K) uint64
}

// Updates returns the stream of the table's updates. They have the event times of the
// records that caused them. Updates of one key are in order; the order of updates of
// different keys is unspecified.
func (t Table[K, V]) Updates() Stream[Update[K, V]] { return t.updates }

// TableOf makes a table from the updates that a step emits, such as a [Processor] that
// keeps the rows. The updates of a key must be in order, and each Before must equal the
// After of the key's previous update. Otherwise tables made from this one are wrong.
//
// A step that is added behind the table later needs its stored rows. Give the processor's
// [Value] of rows the option [TableRows], or put [Upsert] behind the processor from the start.
func TableOf[K comparable, V any](updates Stream[Update[K, V]]) Table[K, V] {
	hash, err := codec.HashFor[K]()
	err = about("key", err)
	name := ""
	if updates.g != nil {
		s := updates.g.plan.Steps[updates.step]
		name, s.MakesTable = s.Name, true
	}
	updates.g.failIf(name, err)
	return Table[K, V]{updates, hash}
}

// rekey adds a step that gives records keys, on behalf of a verb. It has the parallelism
// of the step before it and runs in the same tasks, so records stay in order.
func rekey[K comparable, T any](
	in port, name string, op func(*operator.KeyedPool[K, T]) operator.Operator,
) port {
	pool := operator.NewKeyedPool[K, T]()
	at := in.g.add(&plan.Step{
		Name: name, Verb: plan.KeyBy, Kind: "key by", Outputs: []operator.Shape{pool}, Parallelism: parallelismOf(in),
		New: func() operator.Operator { return op(pool) },
	}, []port{in}, nil)
	in.g.inner[at] = true
	return port{g: in.g, step: at, partitioning: plan.Hash}
}

// checkState returns an error if values of type T cannot be kept in state.
func checkState[T any](what string) error {
	return about(what, codec.Check[T]())
}

// about returns err with the name of what it is about, or nil if err is nil.
//
//go:noinline
func about(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}

// keyedAt returns the stream of a step that rekey has added.
func keyedAt[K comparable, T any](p port, hash func(K) uint64) Keyed[K, T] {
	return Keyed[K, T]{p, p.g.plan.Steps[p.step].Outputs[0].(*operator.KeyedPool[K, T]), hash}
}

// groupRows adds the step name/part, which gives each update the group of its row as its
// key; see [tablesteps.NewGroupBy].
func groupRows[K, G comparable, V any](
	t Table[K, V], name, part string, by func(K, V) G, marksMoves bool,
) Keyed[G, Update[K, V]] {
	hash, err := codec.HashFor[G]()
	if err != nil && !marksMoves { // a foreign key is the key of a table, which has reported it
		t.updates.g.Fail(name, fmt.Errorf("group: %w", err))
	}
	return keyedAt[G, Update[K, V]](rekey(t.updates.port, name+"/"+part,
		func(pool *operator.KeyedPool[G, Update[K, V]]) operator.Operator {
			return tablesteps.NewGroupBy(pool, by, hash, marksMoves)
		}), hash)
}

// readsRows returns opts and an option that describes a step that makes a table from all
// rows of others. The verb must call [takesRows] for the step.
func readsRows(opts []Option, verb plan.Verb, kind string) []Option {
	return append(asVerb(opts, verb, kind), func(s *plan.Step) {
		s.Takes, s.NeedsRows, s.NeedsOrder, s.MakesOrder = []string{inOrder}, true, false, true
		s.TakesUntimed, s.HasRows = true, true
	})
}

// takesRows tells the step of a port how to know the rows in each input, so that their
// updates keep their order.
func takesRows(p port, hashes ...process.RowHash) { p.g.processors[p.step].RowHashes = hashes }

// RowHash returns the RowHash of the table's updates. Their first field is the key.
func (t Table[K, V]) rowHash() process.RowHash { return raw.ByPointer(t.hash) }

// MapRows makes a table with the row that f returns for each row of t, and without a row
// where f returns false. A row that starts to pass is inserted, and one that stops is
// deleted. A change that does not affect the new row makes no update.
//
// MapRows has no state: it calls f for the old row as well as for the new one. It runs in
// the tasks of the step before it, so that updates stay in order.
func MapRows[K comparable, V, U any](
	t Table[K, V], name string, f func(K, V) (U, bool), opts ...Option,
) Table[K, U] {
	g := t.updates.g
	g.Need(name, "function", f)
	g.failIf(name, checkState[U]("row"))
	s := step(t.updates.port, name, plan.MapRows, "map rows",
		func(out *operator.Pool[Update[K, U]]) operator.Operator { return tablesteps.NewMapRows(out, f) }, opts)
	keepInTasks(s.port, t.updates.port)
	return Table[K, U]{s, t.hash}
}

// keepInTasks gives the step of a port the parallelism of its input.
func keepInTasks(p, in port) {
	s := p.g.plan.Steps[p.step]
	if s.Parallelism != 0 && s.Parallelism != parallelismOf(in) {
		p.g.Fail(s.Name, errors.New("with a parallelism of its own, the updates of a row would overtake each other; "+
			"give the option to the step that makes the table"))
	}
	s.Parallelism = parallelismOf(in)
}
