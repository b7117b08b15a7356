package steps

import (
	"errors"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// This file has the slow path of a calc whose input updates, for rows that are flawed or have failed in the fast one.

// care is the state of that path for the row in progress.
type care struct {
	isCareful bool      // each expression is tried on its own
	isSpare   bool      // see spareScale
	doubt     row.Value // a failed value, or NULL
	// ticket is the one that the row has come with, from a branch of a union.
	ticket row.Row
	// excused is the key of the failure that the calc's own errors would have made of the row, or "".
	excused row.Row
}

// applyFlawed is apply for a row that may have a ticket or failed values.
func (c *calc) applyFlawed() {
	defer func() { c.care = care{} }()
	if hasTicket(c.in.Row) {
		if c.ticket, c.in.Row = cutTicket(c.in.Row); isFailure(c.in.Row) {
			c.emit(c.in.Row, ticketTag+c.ticket+c.in.Row)
			return
		}
	}
	values := c.in.Row.Values()
	c.isSpare, c.doubt = slices.Contains(values, spare), doubtOf(c.in.Row)
	c.in.Row = row.Of(slices.DeleteFunc(values, isDoubt)...)
	c.tryCarefully(c.run)
}

// tryCarefully is try in the slow path.
func (c *calc) tryCarefully(f func()) {
	before := c.care
	defer func() { c.care = before }()
	if !c.isCareful {
		c.in.Row.Decode(c.values[:len(c.Columns)])
	}
	c.isCareful = true
	if err := fault.Try(f); err != nil && c.err == nil {
		r := c.failureOf(err).encode(c.failureKey())
		c.emit(keyOfFailure(r), r)
	} else if c.excused != before.excused {
		c.emit(c.excused, withTicket("", c.excused))
	}
}

// failureKey identifies the failure of the row in progress. It has no texts, because they change with the layout of the
// script.
func (c *calc) failureKey() row.Row {
	values := c.in.Row.Values()
	if p := c.Problem; p != nil && !isFailed(values[p.Column]) {
		values = slices.Delete(values, p.Column, p.Column+1)
	}
	return failureTag + row.Of(row.TextOf(c.Name)) + blankRow(row.Of(values...)+doubtFor(c.doubt))
}

// value computes an expression. In the slow path it returns a failed value for an error.
func (c *calc) value(eval expr.Eval) row.Value {
	if c.isCareful {
		return c.carefulValue(eval)
	}
	return eval(c.values)
}

func (c *calc) carefulValue(eval expr.Eval) (v row.Value) {
	if err := fault.Try(func() { v = eval(c.values) }); err != nil {
		return c.failed(err)
	}
	return v
}

// failed returns the value for an error. With Drops, the calc's own errors end the row.
func (c *calc) failed(err *fault.Error) row.Value {
	if unknown, ok := errors.AsType[row.Unknown](err); ok {
		return unknown.Value
	}
	if c.Drops {
		panic(err)
	}
	key := c.failureKey()
	if c.excused == "" {
		c.excused = key
	}
	return c.failureOf(err).value(key)
}

// compileCarefulOutput is compileOutput for the slow path.
func (c *calc) compileCarefulOutput() func() {
	keys, values := c.Keys, c.Values
	if c.Admission.whole != nil {
		keys, values = nil, c.Admission.whole
	}
	var evals []expr.Eval
	for _, e := range slices.Concat(keys, values) {
		evals = append(evals, e.Compile(c.indexOf)) // the slow path decodes all columns
	}
	return func() {
		all := make([]row.Value, len(evals))
		for i, eval := range evals {
			all[i] = c.carefulValue(eval)
		}
		r := flawed{keys: all[:len(keys)], values: all[len(keys):], doubt: c.doubt}
		r.doubtIf(r.keys...)
		cause := firstFailed(r.doubt, firstFailed(r.values...))
		switch {
		case c.isSpare && cause.IsNull():
			return
		case c.isSpare && !c.Admission.takesSpares:
			r.doubt = cause
		}
		if !cause.IsNull() && (c.Admission.prepare == nil || !c.Admission.prepare(&r)) {
			fault.Check(fault.Pos{}, row.Unknown{Value: cause})
		}
		c.emitFlawed(r)
	}
}

func (c *calc) emitFlawed(r flawed) {
	for i, v := range r.keys {
		r.keys[i] = row.Canonical(blank(v))
	}
	key, out := row.Of(r.keys...), row.Of(r.values...)+doubtFor(r.doubt)
	if c.isSpare && r.doubt.IsNull() && c.Admission.takesSpares {
		out += row.Of(spare)
	}
	if c.Admission.whole != nil {
		key = row.Of(row.Value{Kind: row.Bytea, S: string(blankRow(out))})
	}
	if c.ticket != "" || c.excused != "" {
		out = withTicket(c.ticket+c.failureKey()+blankRow(out), out)
	}
	c.emit(key, out)
}
