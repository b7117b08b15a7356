package dataflow

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/internal/steps/share"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Side is a bounded table in which [Lookup] finds a row for each record. It holds
// reference data that fits into memory, such as the names of airports. file.SideCSV and
// file.SideJSON read one from files.
//
// A Side can have two more methods:
//
//	Validate() error
//	In(g *Graph) Side[K, V]
//
// Validate is called when the flow is built, to find mistakes in the definition of the
// table. It must not read the table. In returns the table to use in the graph g: the same
// one, with its paths resolved by [Graph.Path].
type Side[K comparable, V any] interface {
	// Load reads the table. Each subtask calls it when it opens, at the start and after
	// each restart, and keeps the map. Several subtasks call it concurrently, so each
	// call must return a new map. An error fails the flow. [Refresh] changes these rules.
	Load() (map[K]V, error)
}

// SideFunc is a function that implements [Side].
type SideFunc[K comparable, V any] func() (map[K]V, error)

// Load calls f.
func (f SideFunc[K, V]) Load() (map[K]V, error) { return f() }

// Lookup finds the row for the key of every record v in a table and emits the first
// result of f(v, row, found), unless its second result is false. If the table has no row
// for the key, f gets a zero row and false. Keys are compared as in [KeyBy].
//
// Each subtask reads the table when it opens and keeps it in memory. The table is not
// part of checkpoints: after a restart, records may see a newer version. For a table
// that changes while the flow runs, see [Refresh] and [Share]. For options, see [LookupWith].
func Lookup[T any, K comparable, V, U any](
	s Stream[T], name string, side Side[K, V], key func(T) K, f func(T, V, bool) (U, bool),
) Stream[U] {
	return LookupWith(s, name, side, key, f)
}

// LookupWith is [Lookup] with options. A lookup in a table of [Share] has state, so it needs
// [Alias] to be renamed.
func LookupWith[T any, K comparable, V, U any](
	s Stream[T], name string, side Side[K, V], key func(T) K, f func(T, V, bool) (U, bool), opts ...Option,
) Stream[U] {
	s.g.Need(name, "key function", key)
	s.g.Need(name, "function", f)
	_, err := codec.HashFor[K]() // refuses the types of keys that KeyBy refuses
	err = about("key", err)

	if s.g.Need(name, "table to look up in", side) {
		warnOfSide(s.g, name, side, (*interface{ In(*Graph) Side[K, V] })(nil))
		if in, ok := side.(interface{ In(*Graph) Side[K, V] }); ok {
			side = in.In(s.g)
		}
		err = errors.Join(err, checkSide(side))
	}
	s.g.failIf(name, err)

	pool := operator.NewPool[U]()
	lookup := &plan.Step{Name: name, Verb: plan.Lookup, Kind: "lookup", Outputs: []operator.Shape{pool}}
	at := addLookup(s.port, lookup, side,
		func() operator.Operator { return steps.Lookup(pool, side.Load, key, f) }, opts)
	return Stream[U]{port{g: s.g, step: at}, pool}
}

// addLookup adds the step of a lookup in a side, and returns its index.
func addLookup(in port, s *plan.Step, side any, newLookup func() operator.Operator, opts []Option) int {
	s.New = newLookup
	switch side := side.(type) {
	case interface{ shared() *sharedTable }:
		return side.shared().addReader(in, s, func(rows *share.Copy) operator.Operator {
			return steps.LookupIn(newLookup(), rows)
		}, opts)
	case refreshed:
		in.g.WarnIfTiny(s.Name, "the time between refreshes", side.refreshEvery())
		s.New = func() operator.Operator { return steps.Refresh(newLookup(), side.refreshEvery()) }
	}
	return in.g.add(s, []port{in}, opts)
}

// warnOfSide warns of optional methods of a side that will never be called. In points to the interface with its method
// In.
func warnOfSide(g *Graph, step string, side, in any) {
	if r, ok := side.(refreshed); ok {
		side = r.refreshes()
	}
	if !isNil(side) {
		g.warnIfNearMiss(step, side, reflect.TypeOf(in).Elem())
		g.warnIfNearMiss(step, side, reflect.TypeFor[interface{ Validate() error }]())
	}
}

func checkSide(side any) error {
	if v, ok := side.(interface{ Validate() error }); ok {
		return about("table", v.Validate())
	}
	return nil
}

// Refresh returns a table for [Lookup] that is loaded again while the flow runs, each
// time the given duration after the last load has ended. The subtasks of a host share one
// map, and go on with it while the next one is loaded.
//
// An error of the first load fails the flow. After a later one the old table stays, the
// log has a warning, and the step's counter "reloads failed" rises. Results depend on the
// clock, and checkpoints do not have the table.
func Refresh[K comparable, V any](side Side[K, V], every time.Duration) Side[K, V] {
	return refreshedSide[K, V]{side, every}
}

type refreshedSide[K comparable, V any] struct {
	Side[K, V]
	every time.Duration
}

func (r refreshedSide[K, V]) refreshEvery() time.Duration { return r.every }

func (r refreshedSide[K, V]) refreshes() any { return r.Side }

func (r refreshedSide[K, V]) In(g *Graph) Side[K, V] {
	if in, ok := r.Side.(interface{ In(*Graph) Side[K, V] }); ok && !isNil(in) {
		r.Side = in.In(g)
	}
	return r
}

func (r refreshedSide[K, V]) Validate() error { return checkRefresh(r.Side, r.every) }

// A refreshed is a [Side] that Refresh has returned.
type refreshed interface {
	refreshEvery() time.Duration
	refreshes() (side any)
}

func checkRefresh(side any, every time.Duration) error {
	switch side.(type) {
	case refreshed:
		return errors.New("it is refreshed twice; remove one Refresh")
	case interface{ shared() *sharedTable }:
		return errors.New("a shared table follows its updates by itself; remove Refresh")
	}
	if isNil(side) {
		return errors.New("the table to refresh is nil")
	}
	if every <= 0 {
		return fmt.Errorf("refresh every %v: want more than 0", every)
	}
	if v, ok := side.(interface{ Validate() error }); ok {
		return v.Validate()
	}
	return nil
}
