package dataflow

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
)

// Match pairs the records of two streams that have the same key, whenever they come. It
// is the regular inner join of SQL. A pair has the later event time of its two records.
//
// No record is late for Match, but it keeps all records of both sides, in memory and,
// once each, in checkpoints. Use a [TTL] to limit this:
//
//	// Payments that come within a day of their order, or of another payment.
//	paid := dataflow.Match(orders, "paid", payments, pay, dataflow.TTL(24*time.Hour))
//
// With a TTL, the records of a key and side expire together, that long after the latest
// of them. Unless records are late, the pairs are those that the records would make in
// the order of their event times, whichever input is read faster. In particular, two
// records that are less than the TTL apart are always paired.
//
// If one side has only one record for each key, [Attach] keeps far less. For pairs within
// windows, see [Join].
func Match[K comparable, L, R, U any](
	left Keyed[K, L], name string, right Keyed[K, R], f func(K, L, R) U, opts ...JoinOption,
) Stream[U] {
	left.g.Need(name, "function", f)
	o := joinOptionsOf(append(opts[:len(opts):len(opts)], AnyOrder()))

	o.state = append(o.state, process.WithGroup("records"))
	return Connect(left, name, right, func() *match[K, L, R, U] {
		return &match[K, L, R, U]{newJoinSide[L]("left", o.state), newJoinSide[R]("right", o.state), f}
	}, o.step...)
}

type match[K comparable, L, R, U any] struct {
	left, right process.JoinSide
	f           func(K, L, R) U
}

// ProcessLeft pairs l with the stored records of the right side.
func (m *match[K, L, R, U]) ProcessLeft(c *Context[K, U], l L) error {
	stored := dated[L]{l, c.s.At}
	return m.left.Match(&c.s, unsafe.Pointer(&stored), m.right, func(l, r unsafe.Pointer) { m.pair(c, l, r) })
}

// ProcessRight pairs r with the stored records of the left side.
func (m *match[K, L, R, U]) ProcessRight(c *Context[K, U], r R) error {
	stored := dated[R]{r, c.s.At}
	return m.right.Match(&c.s, unsafe.Pointer(&stored), m.left, func(r, l unsafe.Pointer) { m.pair(c, l, r) })
}

func (m *match[K, L, R, U]) pair(c *Context[K, U], left, right unsafe.Pointer) {
	l, r := (*dated[L])(left), (*dated[R])(right)
	c.emit(m.f(c.key, l.V, r.V), max(l.At, r.At))
}
