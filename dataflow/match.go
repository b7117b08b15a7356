package dataflow

import (
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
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
	}, asVerb(o.step, plan.Match, "connect")...)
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

// Attach pairs each record of the stream many with the record of its key in the stream
// one, whenever they come. It is a regular join with a stream whose keys are unique. A
// pair has the later event time of its two records.
//
//	bidsWithItem := dataflow.Attach(auctionsByID, "items", bidsByAuction,
//		func(_ int64, a Auction, b Bid) ItemBid { return ItemBid{a, b} })
//
// Here, the state holds the auction of each item, and the bids that came before their
// auction and wait for it. Other bids are paired immediately and not kept.
//
// If the stream one has several records for a key, each replaces the previous one for
// the records of many that arrive later, so the pairs can differ from run to run.
//
// With a [TTL], a record of the stream one expires that long after its event time. The
// waiting records of a key expire together, that long after the latest of them. Whichever
// input is read faster, a record of many that is not late is paired if the stream one has
// a record less than the TTL before or after it, and never with one that has expired for it.
func Attach[K comparable, A, B, U any](
	one Keyed[K, A], name string, many Keyed[K, B], f func(K, A, B) U, opts ...JoinOption,
) Stream[U] {
	one.g.Need(name, "function", f)
	o := joinOptionsOf(opts)
	o.state = append(o.state, process.WithGroup("records"))
	versioned := append([]StateOption{process.WithVersions()}, o.state...)
	return Connect(one, name, many, func() *attach[K, A, B, U] {
		return &attach[K, A, B, U]{
			NewValue[dated[A]]("one", versioned...), newJoinSide[B]("waiting", o.state), f,
		}
	}, asVerb(o.step, plan.Attach, "connect")...)
}

type attach[K comparable, A, B, U any] struct {
	one     Value[dated[A]]
	waiting process.JoinSide
	f       func(K, A, B) U
}

// ProcessLeft stores the record of a key and pairs it with the waiting records.
func (t *attach[K, A, B, U]) ProcessLeft(c *Context[K, U], a A) error {
	one := dated[A]{a, c.s.At}
	if err := t.release(c, &one); err != nil {
		return err
	}
	return t.one.Set(c, one)
}

// ProcessRight pairs b, or stores it until the record of its key comes.
func (t *attach[K, A, B, U]) ProcessRight(c *Context[K, U], b B) error {
	a, ok, err := t.one.Lookup(c)
	if err != nil {
		return err
	}
	if !ok {
		return t.waiting.Add(&c.s, unsafe.Pointer(&dated[B]{b, c.s.At}))
	}
	if a.At > c.s.At && t.waiting.ByEventTime() {
		// In the order of event time, b would have kept the waiting records until a came.
		err = t.release(c, &a)
	}
	c.emit(t.f(c.key, a.V, b), max(c.s.At, a.At))
	return err
}

// release pairs the waiting records with a.
func (t *attach[K, A, B, U]) release(c *Context[K, U], a *dated[A]) error {
	return t.waiting.Take(&c.s, func(record unsafe.Pointer) {
		b := (*dated[B])(record)
		c.emit(t.f(c.key, a.V, b.V), max(a.At, b.At))
	})
}

// dated is a stored record with its event time. Stored state has its name and package.
type dated[T any] struct {
	V  T
	At operator.Timestamp
}

func newJoinSide[T any](name string, opts []StateOption) process.JoinSide {
	return process.NewJoinSide(newListCell(name, (*dated[T])(nil), (*head[dated[T]])(nil), opts))
}
