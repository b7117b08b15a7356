package dataflow

import (
	"errors"

	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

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
	s := step(t.updates.port, name, "map rows", func(out *operator.Pool[Update[K, U]]) operator.Operator {
		return tablesteps.NewMapRows(out, f)
	}, opts)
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
