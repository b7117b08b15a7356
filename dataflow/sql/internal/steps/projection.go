package steps

import (
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A projection encodes the key or the row that a calc emits. It does not decode the columns of the input, but copies
// their bytes. So it is only for rows without failed values.
type projection []piece

// A piece is a computed value, or else the columns of the input from first up to end.
type piece struct {
	eval       expr.Eval
	first, end int
}

// project compiles a projection. The values of a key are made canonical.
func (c *calc) project(all []*expr.Expr, isKey bool) (p projection) {
	for _, e := range all {
		i, last := c.slots[e.Column], len(p)-1
		switch isCopy := e.Op == expr.OpColumn && c.isInput(e.Column) && (!isKey || e.Type.HasOneForm()); {
		case e.Op == opWhole:
			p = append(p, piece{eval: c.compileWhole(e.Args)})
		case !isCopy && isKey:
			eval := e.Compile(c.slot)
			p = append(p, piece{eval: func(values []row.Value) row.Value { return row.Canonical(eval(values)) }})
		case !isCopy:
			p = append(p, piece{eval: e.Compile(c.slot)})
		case last >= 0 && p[last].eval == nil && p[last].end == i:
			p[last].end++
		default:
			p = append(p, piece{first: i, end: i + 1})
		}
	}
	for _, x := range p {
		if x.end < len(c.Columns) {
			c.width = max(c.width, x.end)
		} else {
			c.width = max(c.width, x.first) // the length of the row is the last offset
		}
	}
	return p
}

// isSpan reports whether the result is a substring of the input.
func (p projection) isSpan() bool { return len(p) == 1 && p[0].eval == nil }

// span returns the columns of a piece in the row in progress.
func (c *calc) span(x piece) row.Row { return c.in.Row[c.offsets[x.first]:c.offsets[x.end]] }

// encode appends the result of a projection for the row in progress.
func (c *calc) encode(b []byte, p projection) []byte {
	for _, x := range p {
		if x.eval != nil {
			b = row.Append(b, x.eval(c.values))
		} else {
			b = append(b, c.span(x)...)
		}
	}
	return b
}

const opWhole = "whole row"

// Whole returns a key that has the encoding of some values as one bytea. So it tells 1.0 from 1.00.
func Whole(values []*expr.Expr) []*expr.Expr {
	return []*expr.Expr{expr.Custom(opWhole, row.Type{Kind: row.Bytea}, fault.Pos{}, func(args []expr.Eval) expr.Eval {
		return func(values []row.Value) row.Value {
			var b []byte
			for _, arg := range args {
				b = row.Append(b, arg(values))
			}
			return row.Value{Kind: row.Bytea, S: text(b)}
		}
	}, values...)}
}

// compileWhole is the fast path of [Whole]. Its value is valid until the next call.
func (c *calc) compileWhole(values []*expr.Expr) expr.Eval {
	p := c.project(values, false)
	if p.isSpan() {
		return func([]row.Value) row.Value { return row.Value{Kind: row.Bytea, S: string(c.span(p[0]))} }
	}
	var buf []byte
	return func([]row.Value) row.Value {
		buf = c.encode(buf[:0], p)
		return row.Value{Kind: row.Bytea, S: text(buf)}
	}
}
