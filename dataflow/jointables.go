package dataflow

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// JoinTables makes a table by joining the rows of two others that have the same key. It
// is a full outer join: f is called with a nil a or b if the left or right table has no
// row for the key, but never with both nil. The new table has the row that f returns, or
// no row if f returns false.
//
// Both a and b point to copies, which the new row may keep. A change that does not affect
// the row makes no update. Updates are taken as they arrive, or with [InOrder] in the order
// of event time.
//
// JoinTables adds three steps: one called name, and before it name/left and name/right,
// which bring the rows of a key to the same subtask.
func JoinTables[K comparable, A, B, U any](
	left Table[K, A], name string, right Table[K, B], f func(k K, a *A, b *B) (U, bool),
	opts ...Option,
) Table[K, U] {
	g := left.updates.g
	g.Need(name, "function", f)
	g.failIf(name, checkState[U]("row"))
	pool := operator.NewPool[Update[K, U]]()
	opts = readsRows(opts, plan.JoinTables, "join tables")
	at := g.add(&plan.Step{
		Name: name, Outputs: []operator.Shape{pool},
		New: func() operator.Operator { return tablesteps.NewJoin(pool, f) },
	}, []port{left.byKey(name + "/left"), right.byKey(name + "/right")}, opts)
	allowInOrder(port{g: g, step: at}, left.rowHash())
	takesRows(port{g: g, step: at}, process.OneRow, process.OneRow)
	return Table[K, U]{Stream[Update[K, U]]{port{g: g, step: at}, pool}, left.hash}
}

// byKey adds a step that gives each update the key of its row.
func (t Table[K, V]) byKey(name string) port {
	return rekey(t.updates.port, name,
		func(pool *operator.KeyedPool[K, Update[K, V]]) operator.Operator {
			return operator.KeyBy(pool, func(u Update[K, V]) K { return u.Key }, t.hash)
		})
}

// JoinBy makes a table by joining each row of left with the row of right that it refers
// to. The function foreign returns the key of that row. The new table has the keys of left,
// and the row that f returns, or no row if f returns false. If right has no such row, b is
// nil, so f decides between an inner and a left join. Otherwise b points to a copy, which
// the new row may keep. If foreign needs the key of the left row, use [JoinOn].
//
// A change of a right row updates all rows that refer to it. A row whose foreign key
// changes is not deleted in between. If it changes again at once, the results for its
// foreign keys may come in any order; at each commit the row matches the latest one.
// Updates are taken as they arrive, or with [InOrder] in the order of event time.
//
// JoinBy keeps both tables and the result as state. It adds five steps: name/left and
// name/right bring rows to the subtask of the foreign key, name/match joins them, name/key
// brings the results to the subtask of the left key, and name keeps them.
func JoinBy[K, F comparable, A, B, U any](
	left Table[K, A], name string, right Table[F, B], foreign func(A) F, f func(k K, a A, b *B) (U, bool),
	opts ...Option,
) Table[K, U] {
	left.updates.g.Need(name, "foreign key function", foreign)
	return JoinOn(left, name, right, func(_ K, a A) F { return foreign(a) }, f, opts...)
}

// JoinOn is [JoinBy] with a function foreign that also gets the key of the left row. Use it when the foreign key is a
// part of that key, as in totals by customer and month. Both verbs have the same state, so one can replace the other.
func JoinOn[K, F comparable, A, B, U any](
	left Table[K, A], name string, right Table[F, B], foreign func(K, A) F, f func(k K, a A, b *B) (U, bool),
	opts ...Option,
) Table[K, U] {
	g := left.updates.g
	g.Need(name, "foreign key function", foreign)
	g.Need(name, "function", f)
	referring := groupRows(left, name, "left", foreign, true)
	referred := keyedAt[F, Update[F, B]](right.byKey(name+"/right"), right.hash)
	matches := Connect(referring, name+"/match", referred, func() *matchRows[K, F, A, B, U] {
		group := process.WithGroup("rows")
		return &matchRows[K, F, A, B, U]{NewMapState[K, A]("left", group), NewValue[B]("right", group), f}
	}, readsRows(nil, plan.MatchRows, "join by foreign key")...)
	takesRows(matches.port, left.rowHash(), process.OneRow)
	g.inner[matches.step] = true

	byKey := rekey(matches.port, name+"/key", func(pool *operator.KeyedPool[K, matched[K, F, U]]) operator.Operator {
		return operator.KeyBy(pool, func(m matched[K, F, U]) K { return m.Key }, left.hash)
	})
	s := Process(keyedAt[K, matched[K, F, U]](byKey, left.hash), name, func() *mergeMatches[K, F, U] {
		m := &mergeMatches[K, F, U]{}
		m.rows = NewValue[joinedRow[F, U]]("rows", process.WithRows(func(stored, row unsafe.Pointer) bool {
			shown := m.shown((*joinedRow[F, U])(stored))
			*(*U)(row) = shown.Row
			return shown.There
		}))
		return m
	}, readsRows(opts, plan.JoinOn, "rows of join")...)
	takesRows(s.port, func(m unsafe.Pointer) uint64 { return right.hash((*matched[K, F, U])(m).Result.Foreign) })
	markJoinBy(matches.port, byKey, s.port)
	return Table[K, U]{s, left.hash}
}

// markJoinBy gives the inner steps of JoinBy the options of the last.
func markJoinBy(match, byKey, last port) {
	steps := last.g.plan.Steps
	options := steps[last.step]
	steps[match.step].HasRows = false // its output is no table
	for _, s := range []*plan.Step{steps[match.step], steps[byKey.step]} {
		s.Parallelism = options.Parallelism
	}
	steps[match.step].AnyOrder = options.AnyOrder
	if options.ByEventTime {
		last.g.putInOrder(match.step)
	}
}

// matched is the result of a left row under one foreign key. Kind comes from the left
// row's update, or Changed if the right row has changed.
type matched[K, F comparable, U any] struct {
	Key    K
	Kind   ChangeKind
	Result joinResult[F, U]
}

// A joinResult is the row that a left row makes under one foreign key.
type joinResult[F comparable, U any] struct {
	Foreign F
	Row     U
	There   bool
}

// matchRows keeps the right row of each foreign key, and the left rows that refer to it.
type matchRows[K, F comparable, A, B, U any] struct {
	left  MapState[K, A]
	right Value[B]
	f     func(K, A, *B) (U, bool)
}

func (m *matchRows[K, F, A, B, U]) ProcessLeft(c *Context[F, matched[K, F, U]], u Update[K, A]) error {
	_, known, err := m.left.Get(c, u.Key)
	if err != nil {
		return err
	}
	process.CountUnknown(&c.s, known, u.Kind)
	if u.Kind == Deleted || u.Kind == tablesteps.MovedOut {
		c.Emit(matched[K, F, U]{u.Key, u.Kind, joinResult[F, U]{Foreign: c.key}})
		return m.left.Delete(c, u.Key)
	}
	m.join(c, u.Key, u.Kind, u.After)
	return m.left.Put(c, u.Key, u.After)
}

func (m *matchRows[K, F, A, B, U]) ProcessRight(c *Context[F, matched[K, F, U]], u Update[F, B]) (err error) {
	_, known, _ := m.right.Lookup(c)
	process.CountUnknown(&c.s, known, u.Kind)
	if u.Kind == Deleted {
		err = m.right.Clear(c)
	} else {
		err = m.right.Set(c, u.After)
	}
	for key, a := range m.left.All(c) {
		m.join(c, key, Changed, a)
	}
	return err
}

// join emits the result for a left row and the present right row.
func (m *matchRows[K, F, A, B, U]) join(c *Context[F, matched[K, F, U]], key K, kind ChangeKind, a A) {
	var right *B
	if b, ok, _ := m.right.Lookup(c); ok {
		right = new(b)
	}
	result := joinResult[F, U]{Foreign: c.key}
	if row, ok := m.f(key, a, right); ok {
		result.Row, result.There = row, true
	}
	c.Emit(matched[K, F, U]{key, kind, result})
}

// A joinedRow is the state of a left key in the last step of JoinBy.
//
// When a foreign key changes, one task reports that the row has left it and another that
// the row has arrived, in any order. Reports about one foreign key are in order. So the
// row keeps a result for each foreign key until it has left that one, and shows the result
// of the latest arrival. The number of results plus Moving changes only when the left row
// is inserted or deleted, so it says whether the row exists.
//
// Invariant: at a barrier all reports have come, so there is at most one result and Moving is 0.
// With InOrder, that holds when the watermark has passed the change.
type joinedRow[F comparable, U any] struct {
	Results []joinResult[F, U] // in the order of arrival
	Moving  int                // departures minus arrivals
	IsStale bool               // the row has left the only result, which stays until the next arrival
}

// mergeMatches turns the results for the foreign keys of each left row into updates.
type mergeMatches[K, F comparable, U any] struct {
	rows    Value[joinedRow[F, U]]
	foreign *codec.KeyType
	changes tablesteps.Changes[K, U]
}

func (m *mergeMatches[K, F, U]) Open(*operator.Runtime) (err error) {
	if m.foreign, err = codec.KeyTypeOf(reflect.TypeFor[F]()); err != nil {
		return err
	}
	return m.changes.Init()
}

func (m *mergeMatches[K, F, U]) Process(c *Context[K, Update[K, U]], in matched[K, F, U]) error {
	row, err := m.rows.Get(c)
	if err != nil {
		return err
	}
	before := m.shown(&row)
	m.apply(&row, in.Kind, in.Result)
	if len(row.Results) == 0 && row.Moving > 0 {
		row.Results, row.IsStale = append(row.Results, before), true
	}
	after := m.shown(&row)

	if u, ok := m.changes.Update(c.key, before.Row, before.There, after.Row, after.There); ok {
		c.Emit(u)
	}
	if len(row.Results) == 0 && row.Moving == 0 {
		return m.rows.Clear(c)
	}
	return m.rows.Set(c, row)
}

// shown returns the result that the table has for a row.
func (*mergeMatches[K, F, U]) shown(row *joinedRow[F, U]) (result joinResult[F, U]) {
	if n := len(row.Results); n > 0 && n+row.Moving > 0 {
		result = row.Results[n-1]
	}
	return result
}

// apply adds, replaces or removes the result of one foreign key. It drops a stale result.
func (m *mergeMatches[K, F, U]) apply(row *joinedRow[F, U], kind ChangeKind, result joinResult[F, U]) {
	if row.IsStale {
		row.Results, row.IsStale = row.Results[:0], false
	}
	switch kind {
	case tablesteps.MovedOut:
		row.Moving++
	case tablesteps.MovedIn:
		row.Moving--
	}

	i := 0
	for i < len(row.Results) &&
		!m.foreign.Equal(unsafe.Pointer(&row.Results[i].Foreign), unsafe.Pointer(&result.Foreign)) {
		i++
	}
	switch known := i < len(row.Results); {
	case kind == Deleted || kind == tablesteps.MovedOut:
		if known {
			row.Results = slices.Delete(row.Results, i, i+1)
		}
	case known:
		row.Results[i] = result
	default:
		row.Results = append(row.Results, result)
	}
}
