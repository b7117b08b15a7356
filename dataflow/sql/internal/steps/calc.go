package steps

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/invariants"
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
	// Problem is nil unless a column of the input is one.
	Problem *Problem
	// Admission is that of the next step.
	Admission Admission
}

// A Problem describes the column by which a step with state passes an error on. It is NULL in a row without one. So a
// [Calc] handles the errors of the step before it like its own.
type Problem struct {
	// Column is its index. Results is the number of columns before it that an error leaves unknown.
	Column, Results int
	// IsOfPair says that the error is in the condition of a join, so the row may not belong to the result. The
	// only result of a join is a mark.
	IsOfPair bool
}

// New returns the operator of a subtask, which emits batches of a pool.
func (d *Calc) New(pool operator.Shape) operator.Operator {
	c := &calc{
		Calc: d, pool: pool, slots: map[expr.ID]int{},
		isRead: make([]bool, len(d.Columns)), offsets: make([]int, len(d.Columns)+1),
	}
	c.define(d.Columns)
	c.run = c.compile(d.Stages)
	if d.Problem != nil {
		c.run = c.compileProblem(c.run)
	}
	return c
}

// InputWidth returns the number of columns of the input.
func (d *Calc) InputWidth() int { return len(d.Columns) }

type calc struct {
	*Calc
	slots  map[expr.ID]int
	values []row.Value
	isRead []bool // by column of the input: the fast path needs its value
	width  int    // the number of columns that it must locate
	run    func()
	rows   row.Builder
	rt     *operator.Runtime

	// The change in progress.
	in      Change
	offsets []int // of its columns up to width, and of its end
	at      operator.Timestamp
	care

	// A substring of a row keeps a whole block of rows in memory. So the output shares the memory of the input only if
	// such substrings were at least half of the previous batch.
	shares             bool
	inBytes, spanBytes int // of the batch in progress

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

// indexOf returns the index of a column among the values.
func (c *calc) indexOf(id expr.ID) int {
	i, ok := c.slots[id]
	if !ok {
		panic(fmt.Sprintf("sql: no step computes column %d", id))
	}
	return i
}

func (c *calc) isInput(id expr.ID) bool { return c.indexOf(id) < len(c.Columns) }

// slot is indexOf for an expression that reads the value.
func (c *calc) slot(id expr.ID) int {
	i := c.indexOf(id)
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

// compileProblem returns a function that fails with the problem of a row, if it has one, and calls next.
func (c *calc) compileProblem(next func()) func() {
	at := c.Problem.Column
	problem := c.Columns[at].Compile(c.slot)
	check := func(values []row.Value) row.Value {
		if v := problem(values); !v.IsNull() {
			fault.Throw(fault.Pos{}, "%s", v.S)
		}
		return row.Value{}
	}
	return func() {
		if v := c.value(check); isFailed(v) {
			fill(c.values[at-c.Problem.Results:at], v)
			if c.Problem.IsOfPair && c.Problem.Results > 0 {
				c.isSpare = true
			} else if c.Problem.IsOfPair {
				c.doubt = firstFailed(c.doubt, v)
			}
		}
		next()
	}
}

func fill(values []row.Value, v row.Value) {
	for i := range values {
		values[i] = v
	}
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
				if v := c.value(test); isFailed(v) {
					c.doubt = firstFailed(c.doubt, v)
				} else if !v.IsTrue() {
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
			c.slots[n.New[i].Column] = c.indexOf(e.Column)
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
			c.values[first+i] = c.value(eval)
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
	expand := func() {
		for i, eval := range evals {
			args[i] = eval(c.values)
		}
		c.values[last] = row.IntOf(0)
		n.Set.Each(args, c.values[first:last], yield)
	}
	return func() {
		switch err := fault.Try(expand); {
		case err != nil && (!c.Updates || c.err != nil):
			panic(err)
		case err != nil: // one row stands for the missing elements
			c.tryCarefully(func() {
				v := c.failed(err)
				fill(c.values[first:last+1], v)
				c.doubt = firstFailed(c.doubt, v)
				next()
			})
		case n.Join == rel.Left && c.values[last].N == 0:
			clear(c.values[first : last+1])
			next()
		}
	}
}

func (c *calc) compileOutput() func() {
	keys, values := c.project(c.Keys, true), c.project(c.Values, false)
	careful := c.compileCarefulOutput()
	return func() {
		if c.isCareful {
			careful()
			return
		}
		key := c.result(keys)
		c.emit(key, c.result(values))
	}
}

// result returns the result of a projection, if possible without a copy.
func (c *calc) result(p projection) row.Row {
	if len(p) == 0 {
		return ""
	}
	if p.isSpan() {
		r := c.span(p[0])
		c.spanBytes += len(r)
		if c.shares {
			return r
		}
	}
	return c.rows.End(c.encode(c.rows.Begin(), p))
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
	c.shares, c.inBytes, c.spanBytes = 2*c.spanBytes >= c.inBytes, 0, 0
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
	if c.Updates && (hasTicket(in.Row) || in.Row.MayHaveFailed()) {
		c.applyFlawed()
		return
	}
	if invariants.Enabled && len(in.Row.Values()) != len(c.Columns) {
		invariants.Failf("sql: step %s expects %d columns, and has got %v", c.Name, len(c.Columns), in.Row)
	}
	in.Row.Locate(c.offsets, c.isRead[:c.width], c.values)
	c.offsets[len(c.Columns)] = len(in.Row)
	c.inBytes += len(in.Row)
	c.try(c.run)
}

// try calls f, and handles its error as one of the change in progress.
func (c *calc) try(f func()) {
	if c.isCareful {
		c.tryCarefully(f)
		return
	}
	switch err := fault.Try(f); {
	case err == nil || c.err != nil:
	case c.Updates:
		c.tryCarefully(f) // f has emitted nothing
	case c.Drops:
		c.rt.Count("dropped", 1)
	default:
		c.err = c.failureOf(err).err()
	}
}

func (c *calc) failureOf(err *fault.Error) failure {
	if unknown, ok := errors.AsType[row.Unknown](err); ok {
		return failureIn(unknown.Value)
	}
	f := failure{Cause: err.Err.Error(), Columns: c.describe(c.in.Row)}
	if err.At.Script != nil {
		f.Place = err.At.Position().String() + ": "
	}
	return f
}

// describe returns the columns of a row that have names.
func (c *calc) describe(r row.Row) string {
	var parts []string
	for i, v := range slices.DeleteFunc(r.Values(), isDoubt) {
		if value := row.Of(v).String(); c.Names[i] != "" && !isFailed(v) {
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
