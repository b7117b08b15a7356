package spatial

import (
	"cmp"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Crossing says that an object has entered or left an area.
type Crossing[T, Q any] struct {
	Time    time.Time // event time, in UTC
	Entered bool
	// Object and Area are the first records with which the object is inside if it has entered, and the last ones if it
	// has left.
	Object T
	Area   Q
}

// Crossings emits a [Crossing] whenever an object enters or leaves an area: because it has moved, appeared or
// disappeared, or because the area has begun, changed or ended. All changes with one event time count as one. So an
// object that stays inside has no crossing, even if it moves to another tile or the area is replaced.
//
// The crossings of an object are in the order of event time. At one time, it leaves areas before it enters others.
// Crossings adds the steps name/tiles, name/referrals, name/large and name.
func Crossings[O, K ID, T, Q any](
	objects Objects[O, T], name string, areas Areas[K, Q], opts ...dataflow.Option,
) (crossings dataflow.Stream[Crossing[T, Q]]) {
	v := verb{objects.graph, name, opts}
	v.checkGrids(objects.grid, areas.grid)

	g := objects.grid
	var inTiles, onShelves dataflow.Keyed[O, presence[O, K, T, Q]]
	var referred dataflow.Stream[version[O, T]]
	tiles := &plan.Step{Verb: plan.Spatial, Kind: "crossings in tiles", ByEventTime: true, Grid: g.describe()}
	tiles.New = func() operator.Operator { return newBorders(g, crossingPorts(tiles, g, objects, areas)) }
	v.add("/tiles", process.Step{
		Step: tiles, From: []any{objects.versions, areas.versions}, To: []any{&inTiles, &referred}, Hash: objects.hash,
	})

	// An object always has the same shelf, so that the end and the beginning of its versions cancel each other there.
	var byShelf dataflow.Keyed[int32, version[O, T]]
	keyer := &plan.Step{Verb: plan.Spatial, Kind: "key by shelf"}
	keyer.New = func() operator.Operator {
		shelf := func(v version[O, T]) int32 { return g.shelf(objects.hash(v.Change.ID)) }
		return operator.KeyBy(keyer.Outputs[0].(*operator.KeyedPool[int32, version[O, T]]), shelf, g.hash)
	}
	v.add("/referrals", process.Step{Step: keyer, From: []any{referred}, To: []any{&byShelf}, Hash: g.hash})

	large := &plan.Step{Verb: plan.Spatial, Kind: "crossings of large areas", ByEventTime: true}
	large.New = func() operator.Operator {
		g := g.ofShelves()
		return newBorders(g, crossingPorts(large, g, objects, areas))
	}
	v.add("/large", process.Step{
		Step: large, From: []any{byShelf, areas.large}, To: []any{&onShelves}, Hash: objects.hash,
	})

	step := &plan.Step{Verb: plan.Spatial, Kind: "crossings", ByEventTime: true, MakesOrder: true}
	step.New = func() operator.Operator {
		s := &visits[O, K, T, Q]{
			grid: objects.grid, hashObject: objects.hash, hashArea: areas.hash, out: outlet[Crossing[T, Q]](step, 0),
		}
		return newMerger(objects.grid, s, &s.parts)
	}
	v.add("", process.Step{Step: step, From: []any{inTiles, onShelves}, To: []any{&crossings}})
	return crossings
}

// crossingPorts returns the ports of a step over tiles or shelves.
func crossingPorts[O, K ID, T, Q any](s *plan.Step, g *grid, objects Objects[O, T], areas Areas[K, Q]) borderPorts {
	to := newKeyedOutlet[O, presence[O, K, T, Q]](s, 0, objects.hash)
	ports := borderPorts{
		objects: newResidents(g, &objects.standing), areas: newResidents(g, &areas.standing), presences: to,
	}
	ports.put = func(m *meeting, at operator.Timestamp, out operator.Outbox) error {
		object, area := identify[O, T](m.object), identify[K, Q](m.area)
		p := presence[O, K, T, Q]{visit[O, K]{object.ID, area.ID}, m.begins, object.Record, area.Record}
		return to.put(object.ID, &p, at, out)
	}
	if g.hasShelves {
		return ports
	}

	referred := outlet[version[O, T]](s, 1)
	ports.flushReferrals = referred.Flush
	ports.refer = func(m *meeting, at operator.Timestamp, out operator.Outbox) error {
		object := identify[O, T](m.object)
		c := change[O, T]{ID: object.ID, Until: at}
		if m.begins {
			c.Shape, c.Until, c.Record = m.object.shape, operator.MaxTimestamp, object.Record
		}
		return referred.Put(version[O, T]{m.object.stamp, c}, at, out)
	}
	return ports
}

// A visit is an object in an area.
type visit[O, K ID] struct {
	Object O
	Area   K
}

// A presence says that a visit has begun or ended in a tile.
type presence[O, K ID, T, Q any] struct {
	Visit  visit[O, K]
	Begins bool
	Object T
	Area   Q
}

// visits is the sum of presences. It counts the tiles that have each visit. That is one, except for a moment after a
// delayed version has taken effect in two tiles at different times.
type visits[O, K ID, T, Q any] struct {
	grid       *grid
	hashObject func(O) uint64
	hashArea   func(K) uint64
	table      *state.Keyed[visit[O, K], int]
	parts      waitingRoom[presence[O, K, T, Q]]
	out        operator.Outlet[Crossing[T, Q]]
	sorter     sorter
	entries    []int // the parts with which objects enter at the current event time
}

func (s *visits[O, K, T, Q]) hash(v visit[O, K]) uint64 {
	return state.SubHash(s.hashObject(v.Object), s.hashArea(v.Area)+1)
}

func (s *visits[O, K, T, Q]) open(b *state.Backend) (err error) {
	s.table, err = state.Open(b, state.Spec[visit[O, K], int]{
		Name: "visits", Hash: s.hash, Meaning: s.grid.meaning(), Group: "sum",
	})
	return err
}

func (s *visits[O, K, T, Q]) derive(*state.Backend) {}

func (s *visits[O, K, T, Q]) unpack(b operator.Batch) arrivals {
	in := b.(*operator.Keyed[O, presence[O, K, T, Q]])
	fetchEvicted(s.table.Table(), len(in.Values), func(i int) uint64 { return s.hash(in.Values[i].Visit) })
	return arrivals{&in.Values, in.Times, in.Hashes, b.Bytes()}
}

func (s *visits[O, K, T, Q]) add(at operator.Timestamp, out operator.Outbox) error {
	parts := s.parts.due
	s.parts.due, s.entries = parts[:0], s.entries[:0]
	byVisit := func(i, j int) int {
		a, b := &parts[i].Visit, &parts[j].Visit
		return cmp.Or(cmp.Compare(a.Object, b.Object), cmp.Compare(a.Area, b.Area))
	}
	err := s.sorter.eachBalance(len(parts), byVisit, func(i int) bool { return parts[i].Begins }, func(n, i int) error {
		switch before := s.count(parts[i].Visit, n); {
		case before <= 0 && before+n > 0:
			s.entries = append(s.entries, i)
		case before > 0 && before+n <= 0:
			return s.emit(&parts[i], at, out)
		}
		return nil
	})
	for i := 0; i < len(s.entries) && err == nil; i++ {
		err = s.emit(&parts[s.entries[i]], at, out)
	}
	return err
}

func (s *visits[O, K, T, Q]) emit(p *presence[O, K, T, Q], at operator.Timestamp, out operator.Outbox) error {
	return s.out.Put(Crossing[T, Q]{at.Time(), p.Begins, p.Object, p.Area}, at, out)
}

// count adds n to the count of a visit, and returns the count before.
func (s *visits[O, K, T, Q]) count(v visit[O, K], n int) (before int) {
	hash := s.hash(v)
	count, _ := s.table.Update(v, hash)
	before, *count = *count, *count+n
	if *count == 0 {
		s.table.Delete(v, hash)
	}
	return before
}

func (s *visits[O, K, T, Q]) flush(out operator.Outbox) error { return s.out.Flush(out) }
