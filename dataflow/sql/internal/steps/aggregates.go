package steps

import (
	"iter"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Sample is the name of the aggregate that keeps its first value. It gives a key the form in which it has come.
const Sample = "sample"

// Aggregates has the aggregates of a step.
type Aggregates struct {
	// Inputs are the values that the step must get for a row.
	Inputs   []*expr.Expr
	calls    []call
	retracts bool
	isPacked bool
}

// A call is an aggregate with the indexes of its inputs.
type call struct {
	*rel.Call
	args, order []int
	filter      int    // or -1
	prefix      string // of its entries in maps
	isSorted    bool   // it keeps its values
}

// NewAggregates describes aggregates. Retracts says that rows may leave them.
func NewAggregates(calls []*rel.Call, retracts bool) *Aggregates {
	a := &Aggregates{retracts: retracts}
	for i, c := range calls {
		var slots []int
		for _, e := range c.Inputs() {
			if !slices.ContainsFunc(a.Inputs, e.Equal) {
				a.Inputs = append(a.Inputs, e)
			}
			slots = append(slots, slices.IndexFunc(a.Inputs, e.Equal))
		}
		slots = append(slots, -1)
		n := len(c.Args) + len(c.Order)
		a.calls = append(a.calls, call{
			Call: c, args: slots[:len(c.Args)], order: slots[len(c.Args):n], filter: slots[n],
			prefix: string([]byte{byte(i >> 8), byte(i)}), isSorted: c.Fold != nil || c.Extreme != 0 && retracts,
		})
	}
	return a
}

// KeepsValues reports whether the state of a group grows with its rows.
func (a *Aggregates) KeepsValues() bool {
	return slices.ContainsFunc(a.calls, func(c call) bool { return c.isSorted || c.Distinct })
}

// Pack has the values of the calls stored in a [tree]. The step must have no [Closing].
func (a *Aggregates) Pack() { a.isPacked = a.KeepsValues() }

// picks reports whether a call finds its values by their ranks. It then stores no NULLs, and counts the others.
func (a *Aggregates) picks(c *call) bool { return a.isPacked && c.Pick != nil && !c.Distinct }

// argument returns the first argument of a call, or NULL if the call ignores the row.
func (c *call) argument(values []row.Value) row.Value {
	switch {
	case c.filter >= 0 && !values[c.filter].IsTrue():
		return row.Value{}
	case len(c.args) == 0 || c.Fold != nil:
		return row.BoolOf(true)
	}
	return values[c.args[0]]
}

// failedInput returns the first failed value that the call needs of a row, or NULL.
func (c *call) failedInput(values []row.Value) (v row.Value) {
	if c.filter >= 0 {
		v = firstFailed(values[c.filter])
		if !values[c.filter].IsTrue() {
			return v
		}
	}
	for _, i := range slices.Concat(c.args, c.order) {
		v = firstFailed(v, values[i])
	}
	return v
}

// add adds a value that is not NULL to the accumulator of a call that is not sorted.
func (c *call) add(acc *aggregate.Acc, v row.Value, weight int64) {
	if c.Add != nil {
		c.Add(acc, v, weight)
	} else if acc.Count == 0 || c.Extreme != 0 && row.Compare(v, kept(*acc))*c.Extreme > 0 {
		*acc = aggregate.Acc{Count: int64(v.Kind) | int64(v.Scale)<<8, N: v.N, S: strings.Clone(v.S)}
	}
}

// kept returns the value in the accumulator of an extreme or a sample.
func kept(acc aggregate.Acc) row.Value {
	return row.Value{Kind: row.Kind(acc.Count), Scale: uint8(acc.Count >> 8), N: acc.N, S: acc.S}
}

func (c *call) result(acc aggregate.Acc) row.Value {
	if c.Add != nil {
		return c.Result(acc)
	}
	return kept(acc)
}

// appendResults appends the result of each call, and a [Problem].
func (a *Aggregates) appendResults(b []byte, result func(i int) row.Value) []byte {
	i := 0
	problem := fault.Try(func() {
		for ; i < len(a.calls); i++ {
			b = row.Append(b, result(i))
		}
	})
	return row.Append(append(b, make([]byte, len(a.calls)-i)...), problemOf(problem))
}

// An accumulator updates the aggregates of a subtask's keys.
type accumulator struct {
	*Aggregates
	seen   *dataflow.MapState[string, int64] // the weights of values under DISTINCT; nil if no call needs it
	sorted ordered                           // the arguments of sorted calls, and if it is packed, the contents of seen
	values []row.Value
	buf    []byte
}

func (a *Aggregates) newAccumulator() accumulator {
	x := accumulator{Aggregates: a, values: make([]row.Value, len(a.Inputs))}
	for _, c := range a.calls {
		if c.isSorted || a.isPacked {
			x.sorted = newOrdered("values", a.isPacked)
		} else if c.Distinct {
			x.seen = new(dataflow.NewMapState[string, int64]("distinct"))
		}
	}
	return x
}

// accumulate adds the inputs with which a row begins, and returns the rest of it.
func (a *accumulator) accumulate(c *context, accs []aggregate.Acc, r row.Row, weight int64) (rest row.Row) {
	rest = r.Decode(a.values)
	for i := range a.calls {
		a.addTo(c, &a.calls[i], &accs[i], weight)
	}
	return rest
}

// addTo adds the values to one call.
func (a *accumulator) addTo(c *context, call *call, acc *aggregate.Acc, weight int64) {
	switch v := call.argument(a.values); {
	case v.IsNull():
	case a.isShortExtreme(call):
		a.addExtreme(c, call, v, weight)
	case a.picks(call):
		if !a.values[call.args[0]].IsNull() {
			acc.Count += weight
			a.addSorted(c, call, weight)
		}
	case call.isSorted:
		a.addSorted(c, call, weight)
	case call.Distinct:
		a.addDistinct(c, call, acc, row.Canonical(v), weight)
	default:
		call.add(acc, v, weight)
	}
}

func (a *accumulator) addDistinct(c *context, call *call, acc *aggregate.Acc, v row.Value, weight int64) {
	a.buf = row.Append(append(a.buf[:0], call.prefix...), v)
	switch a.see(c, text(a.buf), weight) {
	case -weight:
		call.add(acc, v, -1)
	case 0:
		call.add(acc, v, 1)
	}
}

// see adds to the weight of a value under DISTINCT, and returns the previous one.
func (a *accumulator) see(c *context, key string, weight int64) (before int64) {
	if a.isPacked {
		return a.sorted.tree.put(c, cell{key: key, weight: weight}).ofKey
	}
	switch before = get(c, *a.seen, key); {
	case before == -weight:
		check(a.seen.Delete(c, key))
	case before == 0 || a.retracts:
		check(a.seen.Put(c, key, before+weight))
	}
	return before
}

// addSorted stores the arguments of a call in its order. Ties are in the order of the arguments, so results do not
// depend on that of the rows.
func (a *accumulator) addSorted(c *context, call *call, weight int64) {
	b := append(a.buf[:0], call.prefix...)
	for i, s := range call.Order {
		b = row.AppendOrder(b, a.values[call.order[i]], s.Descending, s.NullsFirst)
	}
	for _, i := range call.args {
		b = row.AppendOrder(b, a.values[i], call.Extreme > 0, false)
	}
	cut := len(b)
	for _, i := range call.args {
		b = row.Append(b, a.values[i])
	}
	a.buf = b
	a.sorted.add(c, text(b), placed{weight, cut})
}

func (a *accumulator) result(c *context, call *call, acc aggregate.Acc) row.Value {
	if !call.isSorted {
		return call.result(acc)
	}
	if a.isShortExtreme(call) {
		return a.extreme(c, call)
	}
	if a.picks(call) {
		first := a.sorted.tree.rank(c, call.prefix)
		return call.Pick(acc.Count, func(i int64) row.Value {
			x := a.sorted.tree.at(c, first+i)
			return row.Row(x.key[x.note:]).At(0)
		})
	}
	if call.Fold != nil {
		return call.Fold(a.arguments(c, call))
	}
	for args := range a.arguments(c, call) {
		return args[0]
	}
	return row.Value{}
}

// arguments returns the rows of a sorted call.
func (a *accumulator) arguments(c *context, call *call) iter.Seq[[]row.Value] {
	return func(yield func([]row.Value) bool) {
		args, previous := make([]row.Value, len(call.args)), ""
		var thrown *fault.Error // must not cut a loop over state short
		for key, p := range a.sorted.from(c, call.prefix) {
			if !strings.HasPrefix(key, call.prefix) {
				break
			}
			if call.Distinct && key[:p.Cut] == previous {
				continue
			} else if call.Distinct {
				p.Weight, previous = 1, key[:p.Cut]
			}
			row.Row(key[p.Cut:]).Decode(args)
			thrown = fault.Try(func() {
				for p.Weight > 0 && yield(args) {
					p.Weight--
				}
			})
			if p.Weight > 0 {
				break
			}
		}
		if thrown != nil {
			panic(thrown)
		}
	}
}

// forget removes the values of a key.
func (a *accumulator) forget(c *context) {
	if a.seen != nil {
		check(a.seen.Clear(c))
	}
	if s := a.sorted.sorted; s != nil {
		check(s.Clear(c))
	}
}

// Mergeable returns the aggregates for the windows of package dataflow. They must not keep values.
func (a *Aggregates) Mergeable(name string) agg.Aggregate[Change, []aggregate.Acc, row.Row] {
	return agg.Aggregate[Change, []aggregate.Acc, row.Row]{
		Name: name, Commutative: true,
		New: func() []aggregate.Acc { return make([]aggregate.Acc, len(a.calls)) },
		Add: func(accs []aggregate.Acc, in Change) []aggregate.Acc {
			values := append(make([]row.Value, 0, 4), make([]row.Value, len(a.Inputs))...)
			in.Row.Decode(values)
			for i := range a.calls {
				if v := a.calls[i].argument(values); !v.IsNull() {
					a.calls[i].add(&accs[i], v, 1)
				}
			}
			return accs
		},
		Merge: func(accs, others []aggregate.Acc) []aggregate.Acc {
			for i, other := range others {
				if c := &a.calls[i]; c.Merge != nil {
					c.Merge(&accs[i], other)
				} else if other.Count != 0 {
					c.add(&accs[i], kept(other), 1)
				}
			}
			return accs
		},
		Result: func(accs []aggregate.Acc) row.Row {
			return row.Row(a.appendResults(make([]byte, 0, 64), func(i int) row.Value {
				return a.calls[i].result(accs[i])
			}))
		},
	}
}
