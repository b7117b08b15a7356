package spatial

import (
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Neighbours is the result of a search from an event time on.
type Neighbours[T, Q any] struct {
	Time time.Time // event time, in UTC
	// Search is the record of the search. If Nearest is empty, it is the last record that had neighbours.
	Search Q
	// Nearest is in the order of distance, and of the objects' IDs if distances are equal.
	Nearest []Neighbour[T]
}

// A Neighbour is the latest record of an object with its distance from the centre of a search.
type Neighbour[T any] struct {
	Object   T
	Distance float64
}

// Nearest keeps the nearest objects of each search, by their current positions. It emits [Neighbours] whenever the IDs
// or the distances in the list of a search change. The list is empty before a search begins and after it ends. All
// changes with one event time count as one.
//
// The results of a search are in the order of event time. Nearest adds the steps name/tiles and name.
func Nearest[O, K ID, T, Q any](
	objects Objects[O, T], name string, searches Searches[K, Q], opts ...dataflow.Option,
) (results dataflow.Stream[Neighbours[T, Q]]) {
	v := verb{objects.graph, name, opts}
	v.checkGrids(objects.grid, searches.grid)

	var parts dataflow.Keyed[K, nomination[O, K, T, Q]]
	tiles := &plan.Step{Verb: plan.Spatial, Kind: "nearest in tiles", ByEventTime: true, Grid: objects.grid.describe()}
	tiles.New = func() operator.Operator {
		g := objects.grid
		to := newKeyedOutlet[K, nomination[O, K, T, Q]](tiles, 0, searches.hash)
		put := func(r *resident, c candidate, begins bool, at operator.Timestamp, out operator.Outbox) error {
			search, object := identify[K, Q](r), identify[O, T](c.object)
			n := nomination[O, K, T, Q]{
				Candidacy: candidacy[O, K]{search.ID, object.ID, r.stamp, c.object.stamp},
				Begins:    begins, Distance: c.distance, Count: r.count, Object: object.Record, Search: search.Record,
			}
			return to.put(search.ID, &n, at, out)
		}
		return newShortlists(g, newResidents(g, &objects.standing), newResidents(g, &searches.standing), to, put)
	}
	v.add("/tiles", process.Step{
		Step: tiles, From: []any{objects.versions, searches.versions}, To: []any{&parts}, Hash: searches.hash,
	})

	step := &plan.Step{Verb: plan.Spatial, Kind: "nearest", ByEventTime: true, MakesOrder: true}
	step.New = func() operator.Operator {
		r := &rankings[O, K, T, Q]{
			grid: objects.grid, hashObject: objects.hash, hashSearch: searches.hash,
			lists: map[K][]*nomination[O, K, T, Q]{}, out: outlet[Neighbours[T, Q]](step, 0),
		}
		return newMerger(objects.grid, r, &r.parts)
	}
	v.add("", process.Step{Step: step, From: []any{parts}, To: []any{&results}})
	return results
}

// A candidacy is a version of an object that is among the nearest of its tile for a version of a search.
type candidacy[O, K ID] struct {
	Search                   K
	Object                   O
	SearchStamp, ObjectStamp stamp
}

// A nomination says that a candidacy begins or ends.
type nomination[O, K ID, T, Q any] struct {
	Candidacy candidacy[O, K]
	Begins    bool
	Distance  float64
	Count     int // of the search
	Object    T
	Search    Q
}
