package spatial

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Within pairs each point with each area that contains it at the point's event time, and emits f of their records with
// that event time. A point in no area has no result. An area that begins at the very time of a point counts, and one
// that ends then does not.
//
// A point waits until the watermarks of both inputs have passed it. Points that come later are counted and go to
// [Late]. Within adds the steps name/points, name, name/large and name/results.
func Within[K ID, T, Q, U any](
	points Points[T], name string, areas Areas[K, Q], f func(T, Q) U, opts ...dataflow.Option,
) dataflow.Stream[U] {
	points.graph.Need(name, "function", f)
	return match(verb{points.graph, name, opts}, "within", points, areas,
		func(to *operator.Outlet[U], p *T, areas []*named[K, Q], at operator.Timestamp, out operator.Outbox) error {
			for _, area := range areas {
				if err := to.Put(f(*p, area.Record), at, out); err != nil {
					return err
				}
			}
			return nil
		})
}

// Classify calls f once for each point, with the records of the areas that contain it in the order of their IDs, and
// emits the result. It also calls f for a point in no area. The slice belongs to f. Otherwise Classify is like
// [Within].
func Classify[K ID, T, Q, U any](
	points Points[T], name string, areas Areas[K, Q], f func(T, []Q) U, opts ...dataflow.Option,
) dataflow.Stream[U] {
	points.graph.Need(name, "function", f)
	return match(verb{points.graph, name, opts}, "classify", points, areas,
		func(to *operator.Outlet[U], p *T, areas []*named[K, Q], at operator.Timestamp, out operator.Outbox) error {
			records := slices.Grow([]Q(nil), len(areas))
			for _, area := range areas {
				records = append(records, area.Record)
			}
			return to.Put(f(*p, records), at, out)
		})
}

// An emitFunc emits the results for the record of a point and the areas that contain it, in the order of their IDs.
type emitFunc[K ID, T, Q, U any] func(
	to *operator.Outlet[U], p *T, areas []*named[K, Q], at operator.Timestamp, out operator.Outbox,
) error

// A referral is the record of a point that a tile refers to a shelf, with the areas that the tile has found.
type referral[K ID, T, Q any] struct {
	Record T
	Areas  []named[K, Q]
}

func match[K ID, T, Q, U any](
	v verb, kind string, points Points[T], areas Areas[K, Q], emit emitFunc[K, T, Q, U],
) (results dataflow.Stream[U]) {
	v.checkGrids(points.grid, areas.grid)
	var inTiles, onShelves dataflow.Stream[U]
	var referred dataflow.Keyed[int32, located[referral[K, T, Q]]]
	var late dataflow.Stream[T]

	tiles := &plan.Step{Verb: plan.Spatial, Kind: kind, ByEventTime: true, Spare: 1, Grid: points.grid.describe()}
	tiles.New = func() operator.Operator { return matchInTiles(tiles, areas, emit) }
	v.add("", process.Step{
		Step: tiles, From: []any{byTile(v, points), areas.versions}, To: []any{&inTiles, &referred, &late},
		Hash: points.grid.hash,
	})
	setLateStream(points.rest(), late)

	large := &plan.Step{Verb: plan.Spatial, Kind: kind + " large areas", ByEventTime: true}
	large.New = func() operator.Operator { return matchOnShelves(large, areas, emit) }
	v.add("/large", process.Step{Step: large, From: []any{referred, areas.large}, To: []any{&onShelves}})
	v.addResults(inTiles, onShelves, &results)
	return results
}

// matchInTiles returns the matcher that emits the results of a point, or refers the point to a shelf.
func matchInTiles[K ID, T, Q, U any](s *plan.Step, areas Areas[K, Q], emit emitFunc[K, T, Q, U]) operator.Operator {
	g := areas.grid
	referred := newKeyedOutlet[int32, located[referral[K, T, Q]]](s, 1, g.hash)
	p := &typedPoints[T, U]{out: outlet[U](s, 0), late: new(outlet[T](s, 2)), referred: referred}
	var found []*named[K, Q]
	p.emitOne = func(m *matched, point *located[T], out operator.Outbox) error {
		found = found[:0]
		for _, item := range m.areas {
			if area := residentOf(item); !area.isStub() {
				found = append(found, identify[K, Q](area))
			}
		}
		if len(found) == len(m.areas) && !m.refersAll {
			return emit(&p.out, &point.Record, found, m.at, out)
		}

		r := located[referral[K, T, Q]]{point.Point, referral[K, T, Q]{Record: point.Record}}
		for _, area := range found {
			r.Record.Areas = append(r.Record.Areas, *area)
		}
		return referred.put(g.shelf(m.Group), &r, m.at, out)
	}
	return newMatcher(g, p, &p.waiting, newResidents(g, &areas.standing))
}

// matchOnShelves returns the matcher that adds the large areas of referred points, and emits their results.
func matchOnShelves[K ID, T, Q, U any](s *plan.Step, areas Areas[K, Q], emit emitFunc[K, T, Q, U]) operator.Operator {
	p := &typedPoints[referral[K, T, Q], U]{out: outlet[U](s, 0)}
	var found []*named[K, Q]
	p.emitOne = func(m *matched, point *located[referral[K, T, Q]], out operator.Outbox) error {
		small := point.Record.Areas
		found = found[:0]
		for _, item := range m.areas {
			large := identify[K, Q](residentOf(item))
			for ; len(small) > 0 && small[0].ID <= large.ID; small = small[1:] {
				if small[0].ID < large.ID { // a delayed change may reach the shelf earlier than the tile
					found = append(found, &small[0])
				}
			}
			found = append(found, large)
		}
		for i := range small {
			found = append(found, &small[i])
		}
		return emit(&p.out, &point.Record.Record, found, m.at, out)
	}
	g := areas.grid.ofShelves()
	return newMatcher(g, p, &p.waiting, newResidents(g, &areas.standing))
}

// typedPoints is the [matcherPoints] for records of type T and results of type U.
type typedPoints[T, U any] struct {
	emitOne  func(m *matched, point *located[T], out operator.Outbox) error
	waiting  waitingRoom[located[T]]
	out      operator.Outlet[U]
	late     *operator.Outlet[T] // nil on shelves, where a point that comes too late is delayed
	referred tileOutlet          // nil on shelves
	current  [1]T                // the record of the point whose results are emitted
}

func (p *typedPoints[T, U]) admit(b operator.Batch, c *clock, out operator.Outbox) (_ arrivals, behind int, _ error) {
	in, n, bytes := b.(*operator.Keyed[int32, located[T]]), 0, b.Bytes()
	for i, at := range in.Times {
		watermark := c.of(in.Keys[i])
		if at < watermark {
			behind++
		}
		if at >= watermark || p.late == nil {
			in.Values[n], in.Times[n], in.Hashes[n] = in.Values[i], max(at, watermark), in.Hashes[i]
			n++
			continue
		}
		operator.ReportLate(out, b, i, 2)
		if err := p.late.Put(in.Values[i].Record, at, out); err != nil {
			return arrivals{}, 0, err
		}
	}
	return arrivals{&in.Values, in.Times[:n], in.Hashes, bytes}, behind, nil
}

func (p *typedPoints[T, U]) appendDue(to []Point) []Point {
	for i := range p.waiting.due {
		to = append(to, p.waiting.due[i].Point)
	}
	return to
}

func (p *typedPoints[T, U]) emit(due []matched, out operator.Outbox) (err error) {
	defer operator.Guard(&err, new(int), p.current[:])
	for i := range due {
		p.current[0] = p.waiting.due[i].Record
		if err := p.emitOne(&due[i], &p.waiting.due[i], out); err != nil {
			return err
		}
	}
	p.waiting.due = p.waiting.due[:0]
	return nil
}

func (p *typedPoints[T, U]) flush(out operator.Outbox) error {
	if err := p.out.Flush(out); err != nil || p.referred == nil {
		return err
	}
	return p.referred.flush(out)
}

func (p *typedPoints[T, U]) flushLate(out operator.Outbox) error {
	if p.late == nil {
		return nil
	}
	return p.late.Flush(out)
}
