package steps

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Calc has the operators without state between two other steps. It reads rows, updates or changes, and emits rows,
// changes, or changes with keys.
type Calc struct {
	Name    string       // of the step
	Columns []*expr.Expr // of the input
	Names   []string     // of these, for errors
	Stages  []*rel.Node  // of the kinds Filter, Map and Expand
	// Keys and Values are the output.
	Keys, Values []*expr.Expr
	// Updates says that the input has retractions. Drops says that a row which fails is counted and left out.
	Updates, Drops bool
	// HasProblem says that the last column of the input is a problem; see [Check].
	HasProblem bool
}

// New returns the operator of a subtask, which emits batches of a pool.
func (d *Calc) New(pool operator.Shape) operator.Operator {
	c := &calc{Calc: d, pool: pool, slots: map[expr.ID]int{}, isRead: make([]bool, len(d.Columns))}
	c.define(d.Columns)
	c.run = c.compile(d.Stages)
	return c
}

// InputWidth returns the number of columns of the input.
func (d *Calc) InputWidth() int { return len(d.Columns) }

type calc struct {
	*Calc
	slots  map[expr.ID]int
	values []row.Value
	isRead []bool // by column of the input
	width  int    // of the part of a row that has these columns
	run    func()
	rows   row.Builder
	rt     *operator.Runtime

	// The change in progress.
	in Change
	at operator.Timestamp

	sums         consolidator
	consolidates bool // the batch in progress

	pool  operator.Shape
	batch operator.Batch // nil if it would be empty
	bytes int
	out   operator.Outbox
	err   error // ends the call
}

// define adds columns to the values, and returns the index of the first.
func (c *calc) define(columns []*expr.Expr) (first int) {
	first = len(c.values)
	for i, column := range columns {
		c.slots[column.Column], c.values = first+i, append(c.values, row.Value{})
	}
	return first
}

func (c *calc) slot(id expr.ID) int {
	i, ok := c.slots[id]
	if !ok {
		panic(fmt.Sprintf("sql: no step computes column %d", id))
	}
	if i < len(c.isRead) {
		c.isRead[i], c.width = true, max(c.width, i+1)
	}
	return i
}

func (c *calc) compileAll(all []*expr.Expr) (evals []expr.Eval) {
	for _, e := range all {
		evals = append(evals, e.Compile(c.slot))
	}
	return evals
}

// compile returns a function that passes the values through some stages, and emits the results.
func (c *calc) compile(stages []*rel.Node) func() {
	if len(stages) == 0 {
		return c.compileOutput()
	}
	switch n := stages[0]; n.Kind {
	case rel.Filter:
		tests := c.compileAll(n.Cond)
		next := c.compile(stages[1:])
		return func() {
			for _, test := range tests {
				if !test(c.values).IsTrue() {
					return
				}
			}
			next()
		}
	case rel.Map:
		return c.compileMap(n, stages[1:])
	default:
		return c.compileExpand(n, stages[1:])
	}
}

func (c *calc) compileMap(n *rel.Node, rest []*rel.Node) func() {
	first, evals := len(c.values), []expr.Eval(nil)
	for i, e := range n.Exprs {
		if e.Op == expr.OpColumn {
			c.slots[n.New[i].Column] = c.slot(e.Column)
		} else {
			evals = append(evals, e.Compile(c.slot))
			c.define(n.New[i : i+1])
		}
	}
	next := c.compile(rest)
	if evals == nil {
		return next
	}
	return func() {
		for i, eval := range evals {
			c.values[first+i] = eval(c.values)
		}
		next()
	}
}

func (c *calc) compileExpand(n *rel.Node, rest []*rel.Node) func() {
	evals, args := c.compileAll(n.Exprs), make([]row.Value, len(n.Exprs))
	first := c.define(n.New)
	last, next := first+len(n.New)-1, c.compile(rest)
	yield := func() {
		c.values[last].N++
		c.try(next) // an error concerns one element
		if c.values[last].N%1024 == 0 && c.err == nil && c.rt.Stopped != nil {
			c.err = c.rt.Stopped()
		}
		fault.Check(n.At, c.err) // ends the function
	}
	return func() {
		for i, eval := range evals {
			args[i] = eval(c.values)
		}
		c.values[last] = row.IntOf(0)
		n.Set.Each(args, c.values[first:last], yield)
		if n.Join == rel.Left && c.values[last].N == 0 {
			clear(c.values[first : last+1])
			next()
		}
	}
}

func (c *calc) compileOutput() func() {
	keys := c.compileAll(c.Keys)
	isInput := slices.EqualFunc(c.Values, c.Columns, func(e, column *expr.Expr) bool {
		return e.Op == expr.OpColumn && c.slots[e.Column] == c.slots[column.Column]
	})
	var values []expr.Eval
	if !isInput {
		values = c.compileAll(c.Values)
	}
	return func() {
		b := c.rows.Begin()
		for _, key := range keys {
			b = row.Append(b, row.Canonical(key(c.values)))
		}
		n := len(b)
		for _, value := range values {
			b = row.Append(b, value(c.values))
		}
		if both := c.rows.End(b); isInput {
			c.emit(both, c.in.Row)
		} else {
			c.emit(both[:n], both[n:])
		}
	}
}

// Open implements [operator.Opener].
func (c *calc) Open(rt *operator.Runtime) error {
	c.rt = rt
	return nil
}

// Process implements [operator.Operator].
func (c *calc) Process(_ int, b operator.Batch, out operator.Outbox) (err error) {
	defer operator.GuardFunc(&err, func() string { return c.describe(c.in.Row) })
	c.out, c.consolidates = out, hasRetractions(b)
	switch b := b.(type) {
	case *operator.Records[Change]:
		for i, change := range b.Values {
			c.apply(change, b.Times[i])
		}
	case *operator.Records[row.Row]:
		for i, r := range b.Values {
			c.apply(Change{r, 1}, b.Times[i])
		}
	case *operator.Records[dataflow.Update[row.Row, int64]]: // of the copies in a bag
		for i, u := range b.Values {
			c.apply(Change{u.Key, u.After - u.Before}, b.Times[i])
		}
	case *operator.Records[Update]:
		for i, u := range b.Values {
			if u.Kind != dataflow.Inserted {
				c.apply(Change{u.Before, -1}, b.Times[i])
			}
			if u.Kind != dataflow.Deleted {
				c.apply(Change{u.After, 1}, b.Times[i])
			}
		}
	default:
		return fmt.Errorf("sql: a batch of type %T", b)
	}
	c.sums.drain(c.send)
	b.Release()
	c.flush()
	return c.err
}

func (c *calc) apply(in Change, at operator.Timestamp) {
	if c.err != nil {
		return
	}
	c.in, c.at = in, at
	if isFailure(in.Row) { // of a branch of a union
		c.emit(keyOfFailure(in.Row), in.Row)
		return
	}
	in.Row.Decode(c.values[:c.width])
	c.try(c.run)
}

// try calls f, and handles its error as one of the change in progress.
func (c *calc) try(f func()) {
	switch err := fault.Try(f); {
	case err == nil || c.err != nil:
	case c.Updates:
		in := c.in.Row
		if c.HasProblem { // it has a place in the script
			in = row.Of(in.Values()[:len(c.Columns)-1]...)
		}
		r := c.failureOf(err).encode(c.Name, in)
		c.emit(keyOfFailure(r), r)
	case c.Drops:
		c.rt.Count("dropped", 1)
	default:
		c.err = c.failureOf(err).err()
	}
}

func (c *calc) failureOf(err *fault.Error) failure {
	f := failure{Cause: err.Err.Error(), Columns: c.describe(c.in.Row)}
	if err.At.Script != nil {
		f.Place = err.At.Position().String() + ": "
	}
	return f
}

// describe returns the columns of a row that have names.
func (c *calc) describe(r row.Row) string {
	var parts []string
	for i, v := range r.Values() {
		if value := row.Of(v).String(); c.Names[i] != "" {
			parts = append(parts, fmt.Sprintf("%s = %.100s", c.Names[i], value[1:len(value)-1]))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "no columns")
}

func (c *calc) emit(key, r row.Row) {
	out := record{key, Change{r, c.in.Weight}, c.at}
	if !c.consolidates {
		c.send(out)
	} else if !c.sums.add(out) {
		c.sums.drain(c.send)
	}
}

// send adds a record to the output.
func (c *calc) send(r record) {
	size := r.size()
	if c.bytes+size > operator.BatchBytes {
		c.flush()
	}
	c.bytes += size
	if c.batch == nil {
		c.batch = c.pool.New()
	}
	var room int
	switch b := c.batch.(type) {
	case *operator.Keyed[row.Row, Change]:
		b.Keys, b.Hashes = append(b.Keys, r.key), append(b.Hashes, Hash(r.key))
		b.Values, b.Times = append(b.Values, r.Change), append(b.Times, r.at)
		room = cap(b.Values) - len(b.Values)
	case *operator.Records[Change]:
		b.Append(r.Change, r.at)
		room = cap(b.Values) - len(b.Values)
	case *operator.Records[row.Row]:
		b.Append(r.Row, r.at)
		room = cap(b.Values) - len(b.Values)
	}
	if room == 0 {
		c.flush()
	}
}

func (c *calc) flush() {
	if c.batch != nil && c.err == nil {
		c.err = c.out.Emit(0, c.batch)
	}
	c.batch, c.bytes = nil, 0
}
