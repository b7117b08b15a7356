package spatial

import (
	"fmt"
	"math"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// An Area says which shape an ID has from the event time of a record on. It is a standing range query, such as a
// geofence or a district.
type Area[K ID] struct {
	ID    K
	Shape Shape
	// Until is the event time at which the area ends, unless a later record replaces it. The zero time means never.
	Until time.Time
	// Removed ends the area at the event time of the record. Only the ID matters then.
	Removed bool
}

// Areas is a set of shapes with IDs of type K that changes in event time. Each has the record of type Q that made it.
type Areas[K ID, Q any] struct{ standing[K, Q] }

func (s Areas[K, Q]) rest() *remainder[Q] { return restOf(s.remainder) }

// Cover makes a set of areas from a stream of their changes. Each record v adds, replaces or removes the area f(v).
//
// Parts of one area need an ID each, or one [MultiPolygon]: of several records with one ID and event time only one
// counts. Cover adds the steps name, name/id and name/versions.
func Cover[K ID, Q any](
	s dataflow.Stream[Q], name string, space Space, f func(Q) Area[K], opts ...dataflow.Option,
) Areas[K, Q] {
	read := func(g *grid, v Q) (change[K, Q], remark, error) {
		a := f(v)
		if a.Removed {
			return change[K, Q]{ID: a.ID, Record: v}, usual, nil
		}
		c := change[K, Q]{ID: a.ID, Shape: a.Shape.indexed(), Until: endOf(a.Until), Record: v}
		note, err := g.inspect(&c.Shape)
		return c, note, err
	}
	return Areas[K, Q]{newStanding(verb{s.Graph(), name, opts}, "cover", s, space, f, read)}
}

// An Object says where the thing with an ID is from the event time of a record on.
type Object[K ID] struct {
	ID    K
	Point Point
	// Until is the event time at which the object disappears, unless a later record moves it. The zero time means
	// never.
	Until time.Time
	// Removed lets the object disappear at the event time of the record. Only the ID matters then.
	Removed bool
}

// Objects is a set of things with IDs of type K that move in event time, such as vehicles. Each has its latest record,
// of type T.
type Objects[K ID, T any] struct{ standing[K, T] }

func (s Objects[K, T]) rest() *remainder[T] { return restOf(s.remainder) }

// Track makes a set of objects from a stream of their positions. Each record v adds, moves or removes the object f(v).
// An object stays at its position until the next one: Track does not interpolate.
//
// Track adds the steps name, name/id and name/versions.
func Track[K ID, T any](
	s dataflow.Stream[T], name string, space Space, f func(T) Object[K], opts ...dataflow.Option,
) Objects[K, T] {
	read := func(g *grid, v T) (change[K, T], remark, error) {
		o := f(v)
		if o.Removed {
			return change[K, T]{ID: o.ID, Record: v}, usual, nil
		}
		at := Shape{kind: pointShape, min: g.canonical(o.Point)}
		c := change[K, T]{ID: o.ID, Shape: at, Until: endOf(o.Until), Record: v}
		return c, g.remarkOn(at.min), g.checkPoint(o.Point)
	}
	return Objects[K, T]{newStanding(verb{s.Graph(), name, opts}, "track", s, space, f, read)}
}

// A Search asks for the objects that are nearest to a point, from the event time of a record on. It is a standing
// k-nearest-neighbour query.
type Search[K ID] struct {
	ID     K
	Centre Point
	// Count is the number of objects, at least 1.
	Count int
	// Radius is the greatest distance of an object; 0 means any. A search is kept in each tile within its radius and
	// looks at each move there, so a small radius is much cheaper than none.
	Radius float64
	// Until is the event time at which the search ends, unless a later record replaces it. The zero time means never.
	Until time.Time
	// Removed ends the search at the event time of the record. Only the ID matters then.
	Removed bool
}

// Searches is a set of searches with IDs of type K that changes in event time. Each has the record of type Q that made
// it.
type Searches[K ID, Q any] struct{ standing[K, Q] }

func (s Searches[K, Q]) rest() *remainder[Q] { return restOf(s.remainder) }

// Seek makes a set of searches from a stream of their changes. Each record v adds, replaces or removes the search f(v).
//
// Seek adds the steps name, name/id and name/versions.
func Seek[K ID, Q any](
	s dataflow.Stream[Q], name string, space Space, f func(Q) Search[K], opts ...dataflow.Option,
) Searches[K, Q] {
	read := func(g *grid, v Q) (change[K, Q], remark, error) {
		q := f(v)
		switch {
		case q.Removed:
			return change[K, Q]{ID: q.ID, Record: v}, usual, nil
		case q.Count < 1:
			return change[K, Q]{}, usual, fmt.Errorf("a search for %d objects: want 1 or more", q.Count)
		case q.Radius == 0:
			q.Radius = math.Inf(1)
		}
		c := change[K, Q]{ID: q.ID, Shape: Circle(q.Centre, q.Radius), Count: q.Count, Until: endOf(q.Until), Record: v}
		return c, usual, g.Check(c.Shape)
	}
	return Searches[K, Q]{newStanding(verb{s.Graph(), name, opts}, "seek", s, space, f, read)}
}

func endOf(until time.Time) operator.Timestamp {
	if until.IsZero() {
		return operator.MaxTimestamp
	}
	return operator.TimestampOf(until)
}

// standing is a set of things with IDs that last from one event time to another: areas, objects or searches.
type standing[K ID, V any] struct {
	input[V]
	hash     func(K) uint64
	versions dataflow.Keyed[int32, version[K, V]] // by tile
	large    dataflow.Keyed[int32, version[K, V]] // by shelf
}

// newStanding adds the steps that read changes, and turn them into versions for the tiles.
func newStanding[K ID, V any](
	v verb, kind string, from dataflow.Stream[V], space Space, f any, read func(*grid, V) (change[K, V], remark, error),
) standing[K, V] {
	in, changes := addReader(v, kind, from, space, f, read)
	s := standing[K, V]{input: in, hash: hashFor[K](v)}

	var byID dataflow.Keyed[K, change[K, V]]
	keyer := &plan.Step{Verb: plan.KeyBy, Kind: "key by"}
	keyer.New = func() operator.Operator {
		out := keyer.Outputs[0].(*operator.KeyedPool[K, change[K, V]])
		return operator.KeyBy(out, func(c change[K, V]) K { return c.ID }, s.hash)
	}
	v.add("/id", process.Step{Step: keyer, From: []any{changes}, To: []any{&byID}, Hash: s.hash})

	var late dataflow.Stream[V]
	step := &plan.Step{Verb: plan.Spatial, Kind: "versions", ByEventTime: true, Spare: 2}
	step.New = func() operator.Operator { return newHistorian[K, V](step, in.grid, s.hash) }
	v.add("/versions", process.Step{
		Step: step, From: []any{byID}, To: []any{&s.versions, &late, &s.large}, Hash: in.grid.hash,
	})
	setLateStream(in.remainder, late)
	return s
}
