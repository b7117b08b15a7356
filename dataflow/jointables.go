package dataflow

import (
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// JoinTables makes a table by joining the rows of two others that have the same key. It
// is a full outer join: f is called with a nil a or b if the left or right table has no
// row for the key, but never with both nil. The new table has the row that f returns, or
// no row if f returns false.
//
// Both a and b point to copies, which the new row may keep. A change that does not affect
// the row makes no update. Updates are taken as they arrive, or with [InOrder] in the order
// of event time.
//
// JoinTables adds three steps: one called name, and before it name/left and name/right,
// which bring the rows of a key to the same subtask.
func JoinTables[K comparable, A, B, U any](
	left Table[K, A], name string, right Table[K, B], f func(k K, a *A, b *B) (U, bool),
	opts ...Option,
) Table[K, U] {
	g := left.updates.g
	g.Need(name, "function", f)
	g.failIf(name, checkState[U]("row"))
	pool := operator.NewPool[Update[K, U]]()
	at := g.add(&plan.Step{
		Name: name, Outputs: []operator.Shape{pool},
		New: func() operator.Operator { return tablesteps.NewJoin(pool, f) },
	}, []port{left.byKey(name + "/left"), right.byKey(name + "/right")}, readsRows(opts, joinTablesKind))
	allowInOrder(port{g: g, step: at}, left.rowHash())
	takesRows(port{g: g, step: at}, process.OneRow, process.OneRow)
	return Table[K, U]{Stream[Update[K, U]]{port{g: g, step: at}, pool}, left.hash}
}

const joinTablesKind = "join tables"

// byKey adds a step that gives each update the key of its row.
func (t Table[K, V]) byKey(name string) port {
	return rekey(t.updates.port, name,
		func(pool *operator.KeyedPool[K, Update[K, V]]) operator.Operator {
			return operator.KeyBy(pool, func(u Update[K, V]) K { return u.Key }, t.hash)
		})
}
