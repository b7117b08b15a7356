package steps

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Flawed rows
//
// A subquery or a view is computed for all its rows, also for those that no outer row needs. So in a relation that
// updates, an error does not end a row. A value that fails becomes a [row.Failed]. A row whose condition fails goes on
// with a doubt: a failed value that is no column, and may stand behind any of them. Steps that copy rows thus pass both
// on. The others give a failed value to each result that depends on one.
//
// Invariant: a row without a doubt, and its values that have not failed, are right whatever the failed expressions
// would have given. Only a flawed row that the next step does not admit, such as that of a sink, is a [failure].
//
// Rows without errors are not affected, so neither is a plan.

// idSize is the length of the identity with which the description of a failed value begins. The texts of a failure
// follow, unless the value is blank.
const idSize = 16

// The Scale of a failed value that is no column.
const (
	doubtScale = 1
	// A spare row repeats a left row of a mark join, with a failed mark. It is in doubt, but only for as long as it has
	// a failed value: without one, the row that it repeats is right.
	spareScale = 2
)

func isFailed(v row.Value) bool { return v.Kind == row.Failed }

// isDoubt reports whether a value is no column.
func isDoubt(v row.Value) bool { return isFailed(v) && v.Scale != 0 }

// value returns the failed value for a failure with a key.
func (f failure) value(key row.Row) row.Value {
	id := fingerprint(key)
	return row.FailedOf(string(id[:]) + string(row.Of(row.TextOf(f.Place), row.TextOf(f.Cause), row.TextOf(f.Columns))))
}

// failureIn returns the failure of a failed value.
func failureIn(v row.Value) failure {
	texts := append(row.Row(v.S[idSize:]).Values(), make([]row.Value, 3)...)
	return failure{Place: texts[0].S, Cause: texts[1].S, Columns: texts[2].S}
}

// blank returns a value without the texts of a failure, which change with the layout of the script.
func blank(v row.Value) row.Value {
	if isFailed(v) {
		v.S = v.S[:idSize]
	}
	return v
}

func blankRow(r row.Row) row.Row {
	values := r.Values()
	for i, v := range values {
		values[i] = blank(v)
	}
	return row.Of(values...)
}

// firstFailed returns the first failed value, or NULL.
func firstFailed(values ...row.Value) row.Value {
	if i := slices.IndexFunc(values, isFailed); i >= 0 {
		return values[i]
	}
	return row.Value{}
}

// doubtFor returns the encoding of a failed value as a doubt, and "" for NULL.
func doubtFor(v row.Value) row.Row {
	if v.IsNull() {
		return ""
	}
	v.Scale = doubtScale
	return row.Of(v)
}

// spare marks a spare row.
var spare = row.Value{Kind: row.Failed, Scale: spareScale, N: row.FailedOf("").N, S: strings.Repeat("\x00", idSize)}

// doubtOf returns the first doubt of a row as a failed value, or NULL.
func doubtOf(r row.Row) row.Value {
	if !r.MayHaveFailed() {
		return row.Value{}
	}
	for _, v := range r.Values() {
		if isFailed(v) && v.Scale == doubtScale {
			return row.FailedOf(v.S)
		}
	}
	return row.Value{}
}

// firstFailed returns the first failed value of a tree that has their descriptions behind a prefix, or NULL.
func (t *tree) firstFailed(c *context, prefix string) (v row.Value) {
	t.walk(c, t.root(c).Page, prefix, func(x cell) bool {
		if description, ok := strings.CutPrefix(x.key, prefix); ok {
			v = row.FailedOf(strings.Clone(description))
		}
		return false
	})
	return v
}

// A flawed is a record that a calc has computed despite errors. If a key has failed, it has a doubt.
type flawed struct {
	keys, values []row.Value
	doubt        row.Value // a failed value, or NULL
}

func (r *flawed) hasKey() bool { return !slices.ContainsFunc(r.keys, isFailed) }

// doubtIf puts the row in doubt if one of some values has failed.
func (r *flawed) doubtIf(values ...row.Value) { r.doubt = firstFailed(r.doubt, firstFailed(values...)) }

// An Admission says which flawed rows an input of a step takes, and in which form. The zero value takes none.
type Admission struct {
	// prepare may change a row, and reports whether the step takes it.
	prepare func(*flawed) bool
	// whole has the columns if the key is a whole row. That key is blank, and the record has the row in full.
	whole []*expr.Expr
	// takesSpares says that the step treats each row on its own. Otherwise a spare row gets a plain doubt.
	takesSpares bool
}

// AdmitAll takes each row as it is.
var AdmitAll = Admission{prepare: func(*flawed) bool { return true }}

// AdmitSorted is for a step that sorts the rows of each key by their first values, of which there are n.
//
// A row with an unknown place displaces others. So it keeps only the columns that it shares with these, and no later
// condition removes it without them.
func AdmitSorted(keys, values []*expr.Expr, n int) Admission {
	isShared := func(value *expr.Expr) bool {
		return slices.ContainsFunc(keys, func(key *expr.Expr) bool {
			return key.Equal(value) || key.Op == expr.OpCast && key.Args[0].Equal(value)
		})
	}
	return Admission{prepare: func(r *flawed) bool {
		r.doubtIf(r.values[:n]...)
		if r.doubt.IsNull() {
			return true
		}
		clear(r.values[:n])
		for i := n; i < len(values); i++ {
			if !isShared(values[i]) {
				r.values[i] = r.doubt
			}
		}
		return true
	}}
}
