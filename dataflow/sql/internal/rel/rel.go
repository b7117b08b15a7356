// Package rel has queries as trees of relational operators, and the rules that rewrite them.
//
// A flow is built without a look at its state. So a rule that shapes state must never change; a new one may apply only
// under another value of SET planner, or as a correction of wrong results; see plan.Correction.
package rel

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/aggregate"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/windows"
)

// A Kind is the operator of a [Node].
type Kind int

// The kinds. Those up to Group have only their new columns; the others also have those of their inputs.
const (
	Unit   Kind = iota // one row without columns
	Scan               // the rows of Source
	Ref                // the rows of View
	Union              // the rows of all inputs, each with its expressions in Branches
	Group              // the keys Exprs, and Calls
	Filter             // the rows for which Cond is true
	Map                // adds Exprs
	Expand             // adds each row of Set for the arguments Exprs, and its number
	Cross              // all combinations of the inputs' rows; Optimize turns it into joins
	Join               // of two inputs by Cond; the kind Mark adds a boolean in place of the right columns
	Top                // the rows of each partition Exprs with a rank above Offset and up to Limit; adds the rank
	Over               // adds Calls over Frame, in the partitions Exprs
	Window             // adds the start and the end of each of the Windows of Time; sessions have the keys Exprs
	Dedupe             // the first row for the keys Exprs within Span
	Recent             // the rows whose event time is less than Span behind the watermark
	AsOf               // adds the row that Source has had for the keys Exprs at Time, or NULLs
)

// A JoinKind says which rows without a match a join keeps.
type JoinKind string

// The kinds of join.
const (
	Inner JoinKind = "inner"
	Left  JoinKind = "left"
	Full  JoinKind = "full"
	Mark  JoinKind = "mark" // each left row once, with whether it has a match
)

// NoLimit is the Limit of a ranking that keeps all rows.
const NoLimit = math.MaxInt64

// A Node is an operator. Its kind says which fields it has.
type Node struct {
	Kind  Kind
	At    fault.Pos
	In    []*Node
	New   []*expr.Expr // columns; a key of Group that is a column stays the same one
	Exprs []*expr.Expr
	Cond  []*expr.Expr // all of which must be true

	Source        *Source
	Clock         *expr.Expr // the event time of a Scan, from its columns; may be nil
	View          *View
	Branches      [][]*expr.Expr
	Calls         []*Call
	Set           *expr.Set
	Join          JoinKind // also of Expand
	Rank          string   // row_number, rank or dense_rank
	Order         []Sort
	Inherited     int // elements at the end of Order that come from the [Ordering] of the input
	Offset, Limit int64
	Frame         Frame
	Windows       *windows.Spec
	Time          *expr.Expr
	Span          time.Duration

	// Params makes a Join dependent: they are the outer columns that its right input reads. Exprs has their values for
	// a left row, and then the conditions under which that row needs its matches. Only package bind has such joins.
	Params []*expr.Expr
	// IsAnti says that the nodes above a Mark take only the rows without a match. Optimize sets it.
	IsAnti bool
	// Needed has the columns that the nodes above read. Optimize sets it.
	Needed Columns
}

// A Sort is an element of ORDER BY.
type Sort struct {
	*expr.Expr
	Descending, NullsFirst bool
}

// Equal reports whether two elements are the same.
func (s Sort) Equal(o Sort) bool {
	return s.Expr.Equal(o.Expr) && s.Descending == o.Descending && s.NullsFirst == o.NullsFirst
}

// A Call is an aggregate or a window function. The steps know those without code by their names.
type Call struct {
	aggregate.Func
	IsOnly   bool // it picks the value of a scalar subquery, whatever the order of its type
	At       fault.Pos
	Distinct bool
	Filter   *expr.Expr // may be nil
	Order    []Sort
	// Inherited is the number of elements at the end of Order that the call was not written with.
	Inherited int
	// Peers has the arguments of all calls that collect the rows of its window, which may be in other nodes.
	Peers []*expr.Expr
	// Extent is the frame of a window function.
	Extent Extent
}

// Inputs returns the arguments, the expressions of the order, and the filter.
func (c *Call) Inputs() []*expr.Expr {
	all := slices.Concat(c.Args, Sorted(c.Order))
	if c.Filter != nil {
		all = append(all, c.Filter)
	}
	return all
}

// Sorted returns the expressions of an order.
func Sorted(order []Sort) (all []*expr.Expr) {
	for _, s := range order {
		all = append(all, s.Expr)
	}
	return all
}

// A Query is a relation with expressions for its output.
type Query struct {
	Node  *Node
	Exprs []*expr.Expr
	Names []string
	Key   []int // the keys of GROUP BY, if the output has them all

	Ordering Ordering

	written *Node // the tree before planner 3 has optimized it, or nil
}

// asWritten returns the tree of a query that planner 3 may have optimized already.
func (q Query) asWritten() *Node { return cmp.Or(q.written, q.Node) }

// A View is a query whose steps others share.
type View struct {
	Query
	// Name is empty for a part of one statement, which has Refs references.
	Name string
	Refs int
	// Hidden has the sort expressions that the output lacks. References have columns for them, too.
	Hidden []*expr.Expr
	// IsSettled says that no reader gives a limit to a ranking in the view.
	IsSettled bool

	free       *[]*expr.Expr // the result of outer, once it is known
	optimized  *Query
	isPruned   bool
	isRevealed bool
}

// A Source is a table that queries read.
type Source struct {
	connector.Table
	Connector connector.Connector
	At        fault.Pos
}

// A Sink is a table that a query writes. The query has the types of its columns.
type Sink struct {
	connector.Table
	Connector connector.Connector
	At        fault.Pos
	Query     Query
	Use       Use
}

// A Use is the kind of input that a [Sink] accepts.
type Use int

// The uses.
const (
	Written Use = iota // what its key and its options allow
	Printed            // rows, or changes with weights
	Kept               // a table, also if rows only append
	Passed             // rows that only append, for a stream in Go
)

// Columns is a set of columns.
type Columns map[expr.ID]bool

// ColumnsOf returns the columns that expressions read.
func ColumnsOf(all ...*expr.Expr) Columns { return Columns{}.Add(all...) }

// Add adds the columns that expressions read, and returns c.
func (c Columns) Add(all ...*expr.Expr) Columns {
	for _, e := range all {
		e.Walk(func(e *expr.Expr) {
			if e.Op == expr.OpColumn {
				c[e.Column] = true
			}
		})
	}
	return c
}

// Cover reports whether an expression reads no other columns.
func (c Columns) Cover(e *expr.Expr) bool {
	return (e.Op != expr.OpColumn || c[e.Column]) &&
		!slices.ContainsFunc(e.Args, func(a *expr.Expr) bool { return !c.Cover(a) })
}

// Touch reports whether an expression reads any of the columns.
func (c Columns) Touch(e *expr.Expr) bool {
	return e.Op == expr.OpColumn && c[e.Column] || slices.ContainsFunc(e.Args, c.Touch)
}

// Columns returns the columns of the node's rows.
func (n *Node) Columns() Columns { return n.addColumns(Columns{}) }

func (n *Node) addColumns(c Columns) Columns {
	for i, in := range n.In {
		if n.Kind > Group && (i == 0 || n.Join != Mark) {
			in.addColumns(c)
		}
	}
	return c.Add(n.New...)
}

// Uses returns the expressions that the node computes from its inputs.
func (n *Node) Uses() []*expr.Expr {
	all := slices.Concat(n.Exprs, n.Cond, Sorted(n.Order), slices.Concat(n.Branches...))
	for _, c := range n.Calls {
		all = append(all, c.Inputs()...)
		all = append(all, c.Peers...)
	}
	if n.Time != nil {
		all = append(all, n.Time)
	}
	return all
}

// Free returns the references to columns that no node of the tree has.
func (n *Node) Free() (free []*expr.Expr) {
	own := Columns{}
	var visit func(n *Node)
	visit = func(n *Node) {
		for _, in := range n.In {
			visit(in)
		}
		for _, e := range append(n.Uses(), n.View.outer()...) {
			e.Walk(func(e *expr.Expr) {
				if e.Op == expr.OpColumn && !own[e.Column] {
					free = append(free, e)
				}
			})
		}
		own.Add(n.New...)
	}
	visit(n)
	return free
}

// outer returns the columns of outer queries that a view reads, each once. The view may be nil.
func (v *View) outer() []*expr.Expr {
	if v == nil || v.Name != "" {
		return nil
	}
	if v.free == nil {
		v.free = new([]*expr.Expr)
		if v.Node.Free() != nil {
			*v.free = Unique(v.Node.Where(v.Hidden...).Free())
		}
	}
	return *v.free
}

// Unique returns expressions without their repetitions.
func Unique(all []*expr.Expr) (unique []*expr.Expr) {
	for _, e := range all {
		if !slices.ContainsFunc(unique, e.Equal) {
			unique = append(unique, e)
		}
	}
	return unique
}

// Has reports whether f is true for a node of the tree.
func (n *Node) Has(f func(*Node) bool) bool {
	return f(n) || slices.ContainsFunc(n.In, func(in *Node) bool { return in.Has(f) })
}

// walk calls f for each node of the tree, and of the views that it reads as they are written. It skips the views in
// seen, and adds the others.
func (n *Node) walk(seen map[*View]bool, f func(*Node)) {
	f(n)
	if n.Kind == Ref && !seen[n.View] {
		seen[n.View] = true
		n.View.Node.walk(seen, f)
	}
	for _, in := range n.In {
		in.walk(seen, f)
	}
}

// ReadsClock reports whether an expression of the tree reads the clock. It does not look into views.
func (n *Node) ReadsClock() bool {
	return n.Has(func(n *Node) bool { return slices.ContainsFunc(n.Uses(), (*expr.Expr).ReadsClock) })
}

// On returns a copy of the node with other inputs.
func (n *Node) On(in ...*Node) *Node {
	c := *n
	c.In = in
	return &c
}

// Where returns the rows of the node for which some conditions are true.
func (n *Node) Where(cond ...*expr.Expr) *Node {
	if len(cond) == 0 {
		return n
	}
	return &Node{Kind: Filter, At: cond[0].At, In: []*Node{n}, Cond: cond}
}

// With returns the rows of the node with more columns.
func (n *Node) With(columns []*expr.Expr, values ...*expr.Expr) *Node {
	if len(columns) == 0 {
		return n
	}
	return &Node{Kind: Map, At: n.At, In: []*Node{n}, New: columns, Exprs: values}
}

// IsConstant reports whether the node computes its rows from no table.
func (n *Node) IsConstant() bool {
	return n.Kind == Unit || (n.Kind == Filter || n.Kind == Map || n.Kind == Expand) && n.In[0].IsConstant()
}

// Graft returns the product of a constant node and another, which needs no state.
func (n *Node) Graft(other *Node) *Node {
	if n.Kind == Unit {
		return other
	}
	return n.On(n.In[0].Graft(other))
}

// Substitute replaces columns by expressions.
func Substitute(e *expr.Expr, columns, values []*expr.Expr) *expr.Expr {
	return e.Replace(func(e *expr.Expr) *expr.Expr {
		if e.Op != expr.OpColumn {
			return nil
		}
		if i := slices.IndexFunc(columns, func(c *expr.Expr) bool { return c.Column == e.Column }); i >= 0 {
			return values[i]
		}
		return e
	})
}

// Split divides expressions into those for which f is true and the others.
func Split(all []*expr.Expr, f func(*expr.Expr) bool) (yes, no []*expr.Expr) {
	for _, e := range all {
		if f(e) {
			yes = append(yes, e)
		} else {
			no = append(no, e)
		}
	}
	return yes, no
}
