package rel

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
)

// Dependencies are the functional dependencies of a relation. Stored sort keys depend on which ones are found.
type Dependencies []dependency

// A dependency says that rows which agree in some expressions agree in others.
type dependency struct{ from, to []*expr.Expr }

// DependenciesOf returns dependencies of the rows of an optimized tree.
func DependenciesOf(n *Node) Dependencies {
	f := finder{defined: Columns{}}
	f.visit(n)
	if f.isAmbiguous {
		return nil
	}
	return f.found
}

type finder struct {
	found       Dependencies
	defined     Columns
	isAmbiguous bool // the tree has a view twice, so a column stands for two
}

func (f *finder) add(from, to []*expr.Expr) { f.found = append(f.found, dependency{from, to}) }

// equate records that expressions are equal in pairs.
func (f *finder) equate(left, right []*expr.Expr) {
	for i := range left {
		f.add(left[i:i+1], right[i:i+1])
		f.add(right[i:i+1], left[i:i+1])
	}
}

func (f *finder) visit(n *Node) {
	if f.isAmbiguous || slices.ContainsFunc(n.New, f.defined.Touch) {
		f.isAmbiguous = true
		return
	}
	f.defined.Add(n.New...)
	switch n.Kind {
	case Scan:
		var key []*expr.Expr
		for _, i := range n.Source.Key {
			key = append(key, n.New[i])
		}
		if key != nil {
			f.add(key, n.New)
		}
	case Ref:
		f.equate(n.New, n.View.Outputs())
		f.visit(n.View.Optimized().Node)
	case Group:
		f.add(n.New[:len(n.Exprs)], n.New)
	case Map:
		f.equate(n.New, n.Exprs)
	case Join:
		for _, c := range n.Cond {
			if left, right := Equality(c, n.In[0].Columns()); left != nil && n.Join == Inner {
				f.equate([]*expr.Expr{left}, []*expr.Expr{right})
			}
		}
	}

	for i, in := range n.In {
		// In the NULLs of an outer join, only a primary key still determines its row.
		isPadded := n.Kind == Join && (n.Join == Full || n.Join != Inner && i > 0)
		isTable := !in.Has(func(n *Node) bool { return n.Kind != Scan && n.Kind != Filter })
		if n.Kind > Group && (!isPadded || isTable) {
			f.visit(in)
		}
	}
}

// Reduce returns an order without the elements that can break no tie among rows which agree in some expressions.
func (d Dependencies) Reduce(equal []*expr.Expr, order []Sort) (needed []Sort) {
	known := agreement{columns: Columns{}, unused: slices.Clone(d)}
	known.add(equal...)
	for _, s := range order {
		if !known.lacks(s.Expr) {
			continue
		}
		needed = append(needed, s)
		known.add(s.Expr)
	}
	return needed
}

// An agreement has the values in which some rows agree.
type agreement struct {
	columns Columns
	exprs   []*expr.Expr
	unused  Dependencies
}

// lacks reports whether the rows may differ in an expression.
func (a *agreement) lacks(e *expr.Expr) bool {
	if e.Op == expr.OpColumn {
		return !a.columns[e.Column]
	}
	return slices.ContainsFunc(e.Args, a.lacks) && !slices.ContainsFunc(a.exprs, e.Equal)
}

// add adds expressions, and all that depend on them.
func (a *agreement) add(all ...*expr.Expr) {
	columns, others := Split(all, func(e *expr.Expr) bool { return e.Op == expr.OpColumn })
	a.columns.Add(columns...)
	a.exprs = append(a.exprs, others...)

	var following []*expr.Expr
	a.unused = slices.DeleteFunc(a.unused, func(d dependency) bool {
		applies := !slices.ContainsFunc(d.from, a.lacks)
		if applies {
			following = append(following, d.to...)
		}
		return applies
	})
	if following != nil {
		a.add(following...)
	}
}
