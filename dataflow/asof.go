package dataflow

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// AsOf joins each record v with the row that its key had at the record's event time. It
// emits the first result of f(v, row, found), unless the second is false. If there was no
// row, f gets a zero row and false, so f decides between an inner and a left join. The
// result has the record's event time. Flink calls this a temporal join.
//
// The row is that of the key's last update, in the table's order, whose event time is not
// after the record's. A table's order is that of event time if it is made with [InOrder].
// A table that is made of such tables, as by [JoinTables], gets that option automatically. If a
// step before AsOf may give a row another time's content, the flow has a warning.
//
// Records wait until the watermarks of both inputs have passed them, so the results do not
// depend on which input is read faster. A silent table holds them back unless its source
// has [Idle] or [Advance]. A late record gets the present row if that is not newer than the
// record, and otherwise none. Late records and updates are counted as "late".
//
// A table without event times must come from sources with [Preload]. Each record is then
// joined at once with the present row, and needs no event time either.
//
// The state is one row for each key, and the records and updates that are ahead of the
// watermark. AsOf adds two steps: one called name, and before it name/table.
func AsOf[K comparable, T, V, U any](
	k Keyed[K, T], name string, t Table[K, V], f func(v T, row V, found bool) (U, bool), opts ...Option,
) Stream[U] {
	k.g.Need(name, "function", f)
	pool := operator.NewPool[U]()
	new := func() *process.Operator {
		m, c := newProcessor(nil, pool, k.hash)
		rows := process.NewVersions(m, (*V)(nil))
		m.AddInput((*operator.Keyed[K, T])(nil), func(v unsafe.Pointer) error {
			row, found := rows.Current()
			if u, ok := f(*(*T)(v), *(*V)(row), found); ok {
				c.Emit(u)
			}
			return nil
		})
		m.AddInput((*operator.Keyed[K, Update[K, V]])(nil), func(p unsafe.Pointer) error {
			u := (*Update[K, V])(p)
			rows.Update(unsafe.Pointer(&u.After), u.Kind != Deleted)
			return nil
		})
		return m
	}
	ins := []port{k.port, t.byKey(name + "/table")}
	return Stream[U]{addProcessor(asOfStep(name, ins[1], (*V)(nil)), pool, new, ins, asOfOptions(ins[1], opts)), pool}
}

// asOfStep returns the step of AsOf, and records the mistakes in its table. Row is a nil pointer to a row.
//
//go:noinline
func asOfStep(name string, table port, row any) *plan.Step {
	g := table.g
	if _, err := codec.OfType(reflect.TypeOf(row).Elem()); err != nil {
		g.Fail(name, fmt.Errorf("row: %w", err))
	}
	for _, source := range slices.Sorted(maps.Keys(untimedAt(table))) {
		if from := g.plan.Steps[source]; !from.Source.Preload {
			g.Fail(name, fmt.Errorf("the table's updates from source %q (%v) have no event times, so a record could "+
				"come before its row; read the source with dataflow.EventTime, or with dataflow.Preload to load it "+
				"before all other sources", from.Name, from.At))
		}
	}
	return &plan.Step{
		Name: name, Verb: plan.AsOf, Kind: "as-of join", TakesUntimed: true, WantsRows: true, StreamInputs: 1,
		RowStates: []string{"rows", "rows/coming"},
	}
}

// asOfOptions returns the options of the step. Records wait unless no update has an event time. Updates
// never wait in the sorter, which would change their order; see [process.Versions].
//
//go:noinline
func asOfOptions(table port, opts []Option) []Option {
	if len(untimedAt(table)) > 0 && !hasTimedSource(table.g, table.step) {
		return append(slices.Clip(opts), AnyOrder())
	}
	return append(slices.Clip(opts), inOrderExcept(1))
}

// hasTimedSource reports whether a step or one before it reads a source with event times.
func hasTimedSource(g *Graph, step int) bool {
	return slices.ContainsFunc(g.plan.Sources(step), func(s *plan.Step) bool { return s.Source.EventTime })
}
