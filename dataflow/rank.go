package dataflow

import (
	"fmt"
	"strconv"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	tablesteps "github.com/flyball-stream/flyball/dataflow/internal/steps/table"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Place is a rank within a group. The first rank is 1.
type Place[G comparable] struct {
	Group G
	Rank  int
}

// Rank makes a table of the first n rows of each group. The function by assigns each row
// to a group, and compare orders the rows as for [slices.SortFunc]. Ties are in the order
// of their keys, as in [MapState.All]. When a row falls back or is deleted, the next one
// moves up.
//
// The least row has rank 1. [Top] and agg.TopN have the opposite order: with the same
// comparison they put the greatest first. For that, swap the arguments of compare.
//
// A change makes one update for each place that it affects. Between these, a row may be
// in two places or in none; to hide that, write the table through [Latest]. Updates are
// taken as they arrive, or with [InOrder] in the order of event time.
//
// Rank keeps all rows as state. The average cost of a change does not grow with the size
// of the group; at worst it grows with its logarithm. With another n or [Version] the rows
// are ranked again. If compare changes without a Version, the flow fails when it finds rows
// in another order. It checks up to 10,000 in each subtask at the start, and each row that changes.
//
// Rank adds two steps: one called name, and before it one called name/group, which
// assigns updates to groups.
func Rank[K, G comparable, V any](
	t Table[K, V], name string, by func(K, V) G, n int, compare func(a, b V) int, opts ...Option,
) Table[Place[G], Entry[K, V]] {
	g := t.updates.g
	g.Need(name, "function", by)
	g.Need(name, "comparison", compare)
	state := rankState(g, name, n)
	s := Process(groupRows(t, name, "group", by, false), name, func() *rank[K, G, V] {
		return &rank[K, G, V]{
			n: n, compare: compare, size: NewValue[int]("size", state...),
			rows: NewMapState[int, Entry[K, V]]("rows", state...), slots: NewMapState[K, int]("slots", state...),
		}
	}, append(readsRows(opts, plan.Rank, "rank "+strconv.Itoa(n)), fetchingRanks(n))...)
	takesRows(s.port, t.rowHash())
	hash, _ := codec.HashFor[Place[G]]() // groupRows has reported the error
	return Table[Place[G], Entry[K, V]]{s, hash}
}

// rankState checks the number of places, and returns the options of the state.
func rankState(g *Graph, name string, n int) []StateOption {
	if n < 1 {
		g.Fail(name, fmt.Errorf("the number of places is %d; want 1 or more", n))
	}
	return []StateOption{process.WithGroup("ranking"), process.WithProperty("number of places", strconv.Itoa(n))}
}

// A rank keeps the rows of each group in a heap of numbered slots.
//
// Invariant: no row comes before the row in its parent slot. The first n slots are a
// chain, and the last of them is the root of a tree with all others. So the first
// n slots are the places, in order, and the ordinary operations of a heap maintain them.
// The heap is keyed state and not an index in memory, so it spills, moves and is restored
// without being rebuilt.
type rank[K, G comparable, V any] struct {
	n       int
	compare func(a, b V) int
	size    Value[int]
	rows    MapState[int, Entry[K, V]] // by slot
	slots   MapState[K, int]
	changes tablesteps.Changes[Place[G], Entry[K, V]]

	compareKeys func(a, b unsafe.Pointer) int // nil until the first tie
	tied        [2]K                          // its arguments, which escape
}

func (r *rank[K, G, V]) Open(*operator.Runtime) error { return r.changes.Init() }

func (r *rank[K, G, V]) heap() (rows, slots *process.MapCell, precedes func(a, b unsafe.Pointer) bool) {
	return r.rows.cell, r.slots.cell, func(a, b unsafe.Pointer) bool {
		return r.precedes(*(*Entry[K, V])(a), *(*Entry[K, V])(b))
	}
}

// Process applies an update. Errors of the handles are recorded in the scope.
func (r *rank[K, G, V]) Process(c *Context[G, Update[Place[G], Entry[K, V]]], u Update[K, V]) error {
	size, _ := r.size.Get(c)
	slot, known, err := r.slots.Get(c, u.Key)
	if err != nil {
		return err
	}
	process.CountUnknown(&c.s, known, u.Kind)
	if known && slot > 0 && r.precedes(r.at(c, slot), r.at(c, process.ParentSlot(slot, r.n))) {
		return process.ErrRankOrder
	}

	switch row := (Entry[K, V]{Key: u.Key, Value: u.After}); {
	case u.Kind == Deleted && known:
		return r.remove(c, u.Key, slot, size-1)
	case u.Kind == Deleted:
	case known:
		r.settle(c, row, slot, slot, size)
	default:
		r.settle(c, row, -1, size, size+1)
		return r.size.Set(c, size+1)
	}
	return nil
}

// remove deletes the row of a key, and fills its slot with the row from the last one.
func (r *rank[K, G, V]) remove(c *Context[G, Update[Place[G], Entry[K, V]]], key K, slot, last int) error {
	row := r.at(c, last)
	if slot != last {
		r.settle(c, row, last, slot, last)
	}
	if last < r.n {
		c.Emit(Update[Place[G], Entry[K, V]]{Key: Place[G]{c.key, last + 1}, Kind: Deleted, Before: row})
	}
	c.s.Fail(r.rows.Delete(c, last))
	c.s.Fail(r.slots.Delete(c, key))
	if last == 0 {
		return r.size.Clear(c)
	}
	return r.size.Set(c, last)
}

// settle moves a hole up or down a heap of some size until a row fits in, and puts the row
// there. The row was in the slot from. It writes each slot at most once.
func (r *rank[K, G, V]) settle(c *Context[G, Update[Place[G], Entry[K, V]]], row Entry[K, V], from, hole, size int) {
	start := hole
	for hole > 0 {
		slot := process.ParentSlot(hole, r.n)
		parent := r.at(c, slot)
		if !r.precedes(row, parent) {
			break
		}
		r.put(c, parent, slot, hole)
		hole = slot
	}
	for hole >= start {
		slot, end := process.ChildSlots(hole, r.n)
		if slot >= size {
			break
		}
		child := r.at(c, slot)
		for next := slot + 1; next < min(end, size); next++ {
			if other := r.at(c, next); r.precedes(other, child) {
				slot, child = next, other
			}
		}
		if !r.precedes(child, row) {
			break
		}
		r.put(c, child, slot, hole)
		hole = slot
	}
	r.put(c, row, from, hole)
}

// put writes a row that was in the slot from to the slot to. If that is a place, it emits the update.
func (r *rank[K, G, V]) put(c *Context[G, Update[Place[G], Entry[K, V]]], row Entry[K, V], from, to int) {
	if to < r.n {
		before, had, _ := r.rows.Get(c, to)
		if u, ok := r.changes.Update(Place[G]{c.key, to + 1}, before, had, row, true); ok {
			c.Emit(u)
		}
	}
	c.s.Fail(r.rows.Put(c, to, row))
	if from != to {
		c.s.Fail(r.slots.Put(c, row.Key, to))
	}
}

func (r *rank[K, G, V]) at(c Scope, slot int) Entry[K, V] {
	row, _, _ := r.rows.Get(c, slot)
	return row
}

// precedes reports whether a has a better rank than b.
func (r *rank[K, G, V]) precedes(a, b Entry[K, V]) bool {
	if order := r.compare(a.Value, b.Value); order != 0 {
		return order < 0
	}
	if r.compareKeys == nil {
		r.compareKeys = r.slots.cell.KeyOrder()
	}
	r.tied = [2]K{a.Key, b.Key}
	return r.compareKeys(unsafe.Pointer(&r.tied[0]), unsafe.Pointer(&r.tied[1])) < 0
}

// fetchingRanks returns the option that makes a rankOperator of the processor of a rank with n places.
func fetchingRanks(n int) Option {
	return func(s *plan.Step) {
		newProcessor := s.New
		s.New = func() operator.Operator {
			m := newProcessor().(*process.Operator)
			rows, slots, precedes := m.User.(interface {
				heap() (rows, slots *process.MapCell, precedes func(a, b unsafe.Pointer) bool)
			}).heap()
			return process.NewRankOperator(m, rows, slots, n, precedes)
		}
	}
}
