package dataflow

import (
	"errors"
	"iter"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/internal/steps/share"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Share lets [Lookup] find rows in a table that changes. Each subtask of the lookup keeps
// a copy of all rows in memory, so its records need no key and stay in their subtask.
//
// A change applies when it reaches a subtask, whatever its event time. So it depends on
// timing which version of a row a record sees, and the first records may see an empty
// table unless its source has the option Preload. The table neither holds event time
// back nor needs it. A record never sees an older row than the last checkpoint had.
//
// The lookup adds two steps before itself: name/by-key, and name/rows, which stores each
// row once for checkpoints.
func Share[K comparable, V any](t Table[K, V]) Side[K, V] { return sharedSide[K, V]{shareTable(t)} }

type sharedSide[K comparable, V any] struct{ *sharedTable }

func (sharedSide[K, V]) Load() (map[K]V, error) { return nil, errSharedLoad }

var errSharedLoad = errors.New("a shared table cannot be loaded; pass the result of Share directly to Lookup")

// Consult replaces every record with the records that f yields for it. F sees all rows of
// a table that changes, such as rules. The table is shared as by [Share].
func Consult[T any, K comparable, V, U any](
	s Stream[T], name string, t Table[K, V], f func(T, View[K, V]) iter.Seq[U], opts ...Option,
) Stream[U] {
	s.g.Need(name, "function", f)
	pool := operator.NewPool[U]()
	consult := &plan.Step{Name: name, Verb: plan.Consult, Kind: "consult", Outputs: []operator.Shape{pool}}
	at := shareTable(t).addReader(s.port, consult, func(rows *share.Copy) operator.Operator {
		return steps.FlatMap(pool, func(v T) iter.Seq[U] { return f(v, View[K, V]{rows}) })
	}, opts)
	return Stream[U]{port{g: s.g, step: at}, pool}
}

// A View shows the rows of a table to the function of [Consult]. It is valid, and does
// not change, until the results for the record have been yielded. Subtasks share the
// memory that rows point at, so the function must not change it.
type View[K comparable, V any] struct{ rows *share.Copy }

// Get returns the row of a key, and whether there is one. Keys are compared as in [KeyBy].
func (v View[K, V]) Get(key K) (row V, ok bool) {
	if p := v.rows.Find(unsafe.Pointer(&key)); p != nil {
		return *(*V)(p), true
	}
	return row, false
}

// Len returns the number of rows.
func (v View[K, V]) Len() int { return v.rows.Len() }

// All returns the rows in ascending order of their keys. Structs and arrays are ordered by
// their first part, then by the second, and so on.
func (v View[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for n := range v.rows.Len() {
			if key, row := v.rows.Nth(n); !yield(*(*K)(key), *(*V)(row)) {
				return
			}
		}
	}
}

// A sharedTable is a [Table] without its types.
type sharedTable struct {
	byKey   func(name string) port
	keyed   operator.View // of the output of byKey
	updates operator.Shape
	layout  *share.Layout
	invalid error // why its rows cannot be stored
}

func shareTable[K comparable, V any](t Table[K, V]) *sharedTable {
	return &sharedTable{
		byKey: t.byKey, keyed: operator.ViewOf((*operator.Keyed[K, Update[K, V]])(nil)), updates: t.updates.pool,
		layout: share.LayoutOf((*operator.Records[Update[K, V]])(nil)), invalid: checkState[V]("row"),
	}
}

// shared lets Lookup recognize the table without compiling the code of Share.
func (t *sharedTable) shared() *sharedTable { return t }

// addReader adds the step s, whose operator for records reads a copy of the table, and the
// steps that store the table. It returns the index of s.
func (t *sharedTable) addReader(
	records port, s *plan.Step, newOperator func(*share.Copy) operator.Operator, opts []Option,
) int {
	g := records.g
	g.failIf(s.Name, t.invalid)
	store := &plan.Step{
		Name: s.Name + "/rows", Verb: plan.ShareTable, Kind: "share table", MakesOrder: true, NeedsRows: true,
		Outputs: []operator.Shape{t.updates},
		New:     func() operator.Operator { return share.NewStore(t.layout, t.keyed, t.updates) },
	}
	stored := g.add(store, []port{t.byKey(s.Name + "/by-key")}, nil)
	g.inner[stored] = true

	s.SharesTable = true
	s.New = func() operator.Operator {
		rows := share.NewCopy(t.layout)
		return share.NewReader(rows, newOperator(rows))
	}
	at := g.add(s, []port{records, {g: g, step: stored, partitioning: plan.Broadcast}}, opts)
	store.Parallelism = s.Parallelism
	return at
}
