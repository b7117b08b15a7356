package usage

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// An Operation is a part of a query that can change its result.
type Operation struct {
	Role Role
	// Name is the operator or function of a Call, and otherwise words for messages.
	Name string
	At   fault.Pos
	// Result is the expression of a Call.
	Result   *expr.Expr
	Operands []Operand
}

// A Role is a kind of [Operation].
type Role int

// The roles. Sort and Key have one operand, whose values in different rows they compare.
const (
	Call Role = iota
	Sort
	Key
)

// An Operand is an argument of an [Operation].
type Operand struct {
	*expr.Expr
	Text
}

// Is reports whether the operation is a call of a class.
func (o Operation) Is(class dynamic.Op) bool {
	return o.Role == Call && slices.Contains(operations[o.Name], class)
}

// Operations returns the operations that some sinks depend on. Their queries must be bound with the notes, and must not
// be optimized.
func Operations(sinks []*rel.Sink, notes *expr.Notes) []Operation {
	a := analyze(sinks)
	a.all(notes.Folded)
	return a.operations
}

func (a *analysis) note(role Role, name string, at fault.Pos, key *expr.Expr) {
	operands := []Operand{{key, a.value(key).text}}
	a.operations = append(a.operations, Operation{Role: role, Name: name, At: at, Operands: operands})
}

// noteCall records the operation of an expression, and describes its result.
func (a *analysis) noteCall(e *expr.Expr, args []value) Text {
	o := Operation{Name: nameOf(e), At: e.At, Result: e}
	for i, arg := range e.Args {
		o.Operands = append(o.Operands, Operand{arg, args[i].text})
	}
	if e.Op == expr.OpCaseOf {
		for i := 1; i < len(args)-1; i += 2 {
			pair := []Operand{o.Operands[0], o.Operands[i]}
			test := Operation{Name: expr.OpNotDistinct, At: e.At, Result: e, Operands: pair}
			a.operations = append(a.operations, test)
		}
	} else if len(args) > 0 {
		a.operations = append(a.operations, o)
	}
	return textOf(o)
}

// setCall records a call that returns rows, and describes its columns.
func (a *analysis) setCall(s *expr.Set, at fault.Pos, args []*expr.Expr, values []value) (columns []Text) {
	if s.Parts == nil {
		for _, t := range s.Types {
			columns = append(columns, a.noteCall(&expr.Expr{Op: s.Name, At: at, Type: t, Args: args}, values))
		}
	}
	for _, part := range s.Parts {
		n := len(part.Args)
		columns = append(columns, a.setCall(part, at, args[:n], values[:n])...)
		args, values = args[n:], values[n:]
	}
	return columns
}

// groups records the keys of a grouping, but for those that a primary key among them decides.
func (a *analysis) groups(name string, at fault.Pos, keys []*expr.Expr) {
	values := a.all(keys)
	for i, v := range values {
		if !v.isFixedBy(values) {
			a.note(Key, name, at, keys[i])
		}
	}
}

// sorts records an order within the groups of some keys. It leaves out an element if those before it decide its value.
func (a *analysis) sorts(name string, at fault.Pos, keys, order []*expr.Expr) {
	values := a.all(keys)
	for _, e := range order {
		v := a.value(e)
		if !slices.ContainsFunc(keys, e.Equal) && !v.isFixedBy(values) {
			a.note(Sort, name, at, e)
		}
		keys, values = append(slices.Clip(keys), e), append(values, v)
	}
}

// ranks records the partition and the order of a node.
func (a *analysis) ranks(n *rel.Node) {
	a.groups("PARTITION BY or DISTINCT ON", n.At, n.Exprs)
	a.sorts("ORDER BY", n.At, n.Exprs, rel.Sorted(n.Order))
}

// top defines the rank of a Top. Unless the node drops rows, its order shows only there.
func (a *analysis) top(n *rel.Node) {
	a.define(n.New[0], func() value {
		a.ranks(n)
		return value{}
	})
	if n.Offset > 0 || n.Limit < rel.NoLimit {
		a.value(n.New[0])
	}
}

// window records the window of a call, if it has one.
func (a *analysis) window(n *rel.Node, c *rel.Call) {
	switch {
	case n.Kind != rel.Over:
	case aggregate.Is(c.Name) && c.Extent.Start.Unit == rel.Unbounded && c.Extent.End.Unit == rel.Unbounded &&
		c.Extent.Exclude == "":
		a.groups("PARTITION BY", n.At, n.Exprs)
	default:
		a.ranks(n)
	}
}

// aggregate records how a call compares the rows in the groups of some keys.
func (a *analysis) aggregate(c *rel.Call, keys []*expr.Expr) {
	order := rel.Sorted(c.Order)
	if c.Distinct {
		a.groups(c.Name+"(DISTINCT)", c.At, c.Args)
		order = append(order, c.Args...)
	}
	switch c.Name {
	case "min", "max":
		if !c.IsOnly {
			a.sorts(c.Name, c.At, keys, c.Args)
		}
	case "jsonb_object_agg": // the order chooses only among the values of one key
		a.sorts("the order of "+c.Name, c.At, append(slices.Clip(keys), c.Args[0]), order)
	case "count", "sum", "avg", "bit_and", "bit_or", "bit_xor": // DISTINCT and ORDER BY sort for nothing
	default:
		a.sorts("the order of "+c.Name, c.At, keys, order)
	}
}
