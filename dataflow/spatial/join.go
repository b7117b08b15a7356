package spatial

import (
	"cmp"
	"errors"
	"iter"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/spatial/internal/tree"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// Shapes is a stream of events that each happen in a shape at one event time, such as storm cells or reports of
// outages. Unlike [Areas] they have no IDs and do not last.
type Shapes[A any] struct {
	input[A]
	stream dataflow.Stream[outlined[A]]
}

func (s Shapes[A]) rest() *remainder[A] { return restOf(s.remainder) }

// outlined is a record with its shape.
type outlined[A any] struct {
	Shape  Shape
	Record A
	// IsLarge says that a tile only keeps the shape until the window ends, and then sends it to the shelves.
	IsLarge bool
}

// Outline gives every record v the shape f(v) in a space. For records whose shape is not valid, see [Invalid].
func Outline[A any](
	s dataflow.Stream[A], name string, space Space, f func(A) Shape, opts ...dataflow.Option,
) Shapes[A] {
	read := func(g *grid, v A) (outlined[A], remark, error) {
		shape := f(v).indexed()
		note, err := g.inspect(&shape)
		return outlined[A]{Shape: shape, Record: v}, note, err
	}
	in, stream := addReader(verb{s.Graph(), name, opts}, "outline", s, space, f, read)
	return Shapes[A]{in, stream}
}

// A Pair is the record of a point with the record of a shape that contains it.
type Pair[T, A any] struct {
	Point T
	Shape A
}

// Join pairs each point with each shape that contains it and is in the same window of event time, whichever of the two
// comes first. It emits the pairs when the watermark has passed the end of the window, with the window's last instant
// as event time. With sliding windows, a pair is emitted once for each window that has both. The windows cannot be
// sessions and cannot allow lateness.
//
// Join adds the steps name/points, name/shapes, name, name/referrals, name/large and name/results.
func Join[T, A any](
	points Points[T], name string, shapes Shapes[A], spec window.Spec, opts ...dataflow.Option,
) (results dataflow.Stream[Pair[T, A]]) {
	v, g, fields := verb{points.graph, name, opts}, points.grid, shapeFieldsOf(reflect.TypeFor[A]())
	v.checkGrids(g, shapes.grid)
	if spec.Kind == window.SessionKind || spec.Lateness != 0 {
		v.check(errors.New("with sessions or allowed lateness the pairs would depend on the tiles; use tumbling or " +
			"sliding windows, and a greater disorder in dataflow.EventTime"))
	}

	left, right := dataflow.Window(byTile(v, points), spec), dataflow.Window(toTiles(v, g, shapes, fields), spec)
	find := func(tile int32, ps []located[T], ss []outlined[A]) iter.Seq[finding[T, A]] {
		return findings(g, tile, ps, ss)
	}
	found := dataflow.CoGroup(left, name, right, find, append([]dataflow.Option{g.overTiles}, opts...)...)

	var inTiles, onShelves dataflow.Stream[Pair[T, A]]
	var referred dataflow.Keyed[int32, finding[T, A]]
	split := &plan.Step{Verb: plan.Spatial, Kind: "key by shelf"}
	split.New = func() operator.Operator { return splitFindings[T, A](split, g) }
	v.add("/referrals", process.Step{Step: split, From: []any{found}, To: []any{&referred, &inTiles}, Hash: g.hash})

	large := &plan.Step{Verb: plan.Spatial, Kind: "join large shapes", ByEventTime: spec.ByEventTime()}
	large.New = func() operator.Operator {
		s := &shelfJoin[T, A]{grid: g.ofShelves(), fields: fields, out: outlet[Pair[T, A]](large, 0)}
		return newMerger(g, s, &s.parts)
	}
	v.add("/large", process.Step{Step: large, From: []any{referred}, To: []any{&onShelves}})
	v.addResults(inTiles, onShelves, &results)

	setLate(points.rest(), func(name string) dataflow.Stream[T] {
		return dataflow.Map(dataflow.Late(left, name+"/located"), name, func(p located[T]) T { return p.Record })
	})
	setLate(shapes.rest(), func(name string) dataflow.Stream[A] {
		whole := dataflow.Filter(dataflow.Late(right, name+"/outlined"), name+"/whole",
			func(s outlined[A]) bool { return s.Shape.kind != stubShape })
		return dataflow.Map(whole, name, func(s outlined[A]) A {
			fields.fill(unsafe.Pointer(&s.Record), &s.Shape)
			return s.Record
		})
	})
	return results
}

// toTiles adds the step that copies each shape to its tiles. Those of a large shape get stubs, and the first of them
// also gets the shape.
func toTiles[A any](v verb, g *grid, shapes Shapes[A], fields shapeFields) (keyed dataflow.Keyed[int32, outlined[A]]) {
	step := &plan.Step{Name: v.name + "/shapes", Verb: plan.Spatial, Kind: "copy to tiles"}
	step.New = spreader(step, g.hash, func(s *outlined[A], put func(int32, outlined[A])) {
		tiles := g.cover(nil, &s.Shape)
		if !isLarge(&s.Shape, tiles) {
			for _, tile := range tiles {
				put(tile, *s)
			}
			return
		}

		whole := outlined[A]{s.Shape.indexed(), s.Record, true}
		fields.strip(unsafe.Pointer(&whole.Record), &whole.Shape)
		put(tiles[0], whole)
		for _, tile := range tiles {
			put(tile, outlined[A]{Shape: g.stub(tile, &whole.Shape)})
		}
	})
	v.builder().Add(process.Step{Step: step, From: []any{shapes.stream}, To: []any{&keyed}, Hash: g.hash})
	return keyed
}

// A finding is what a tile emits at the end of a window: a pair, or a point or a large shape for a shelf.
type finding[T, A any] struct {
	Shelf  int32 // noShelf for a pair
	Window operator.Timestamp
	Point  located[T]
	Shape  outlined[A]
}

const noShelf = -1

// findings joins the points and shapes of one tile and window.
func findings[T, A any](g *grid, tile int32, points []located[T], shapes []outlined[A]) iter.Seq[finding[T, A]] {
	return func(yield func(finding[T, A]) bool) {
		var set shapeSet
		for i := range shapes {
			if !shapes[i].IsLarge {
				set.add(i, &shapes[i].Shape)
				continue
			}
			for _, shelf := range g.allShelves() {
				if !yield(finding[T, A]{Shelf: shelf, Shape: shapes[i]}) {
					return
				}
			}
		}

		for _, p := range points {
			isReferred := false
			for _, i := range set.containing(g, tile, p.Point) {
				if s := &shapes[i]; s.Shape.kind == stubShape {
					isReferred = true
				} else if !yield(finding[T, A]{Shelf: noShelf, Point: p, Shape: outlined[A]{Record: s.Record}}) {
					return
				}
			}
			if isReferred && !yield(finding[T, A]{Shelf: g.shelf(uint64(tile)), Point: p}) {
				return
			}
		}
	}
}

// splitFindings returns the operator that emits the findings for shelves at port 0, and the pairs at port 1.
func splitFindings[T, A any](s *plan.Step, g *grid) operator.Operator {
	referred, pairs := newKeyedOutlet[int32, finding[T, A]](s, 0, g.hash), outlet[Pair[T, A]](s, 1)
	return operator.Func(func(_ int, b operator.Batch, out operator.Outbox) (err error) {
		in := b.(*operator.Records[finding[T, A]])
		for i, at := range in.Times {
			if f := &in.Values[i]; f.Shelf == noShelf {
				err = pairs.Put(Pair[T, A]{f.Point.Record, f.Shape.Record}, at, out)
			} else {
				f.Window = at
				err = referred.put(f.Shelf, f, at, out)
			}
			if err != nil {
				return err
			}
		}
		in.Release()
		if err := referred.flush(out); err != nil {
			return err
		}
		return pairs.Flush(out)
	})
}

// A shelfJoin is the sum that pairs the points and large shapes that tiles have found in a window.
type shelfJoin[T, A any] struct {
	grid   *grid
	fields shapeFields
	parts  waitingRoom[finding[T, A]]
	out    operator.Outlet[Pair[T, A]]
	sorter sorter
}

func (s *shelfJoin[T, A]) open(*state.Backend) error       { return nil }
func (s *shelfJoin[T, A]) derive(*state.Backend)           {}
func (s *shelfJoin[T, A]) flush(out operator.Outbox) error { return s.out.Flush(out) }

func (s *shelfJoin[T, A]) unpack(b operator.Batch) arrivals {
	in := b.(*operator.Keyed[int32, finding[T, A]])
	return arrivals{&in.Values, in.Times, in.Hashes, b.Bytes()}
}

func (s *shelfJoin[T, A]) add(at operator.Timestamp, out operator.Outbox) error {
	parts := s.parts.due
	s.parts.due = nil
	byShelf := func(i, j int) int {
		return cmp.Or(cmp.Compare(parts[i].Window, parts[j].Window), cmp.Compare(parts[i].Shelf, parts[j].Shelf))
	}
	return s.sorter.eachRun(len(parts), byShelf, func(run []int) error {
		var set shapeSet
		for _, i := range run {
			if large := &parts[i].Shape; large.IsLarge {
				s.fields.fill(unsafe.Pointer(&large.Record), &large.Shape)
				set.add(i, &large.Shape)
			}
		}
		for _, i := range run {
			p := &parts[i]
			if p.Shape.IsLarge {
				continue
			}
			for _, j := range set.containing(s.grid, p.Shelf, p.Point.Point) {
				if err := s.out.Put(Pair[T, A]{p.Point.Record, parts[j].Shape.Record}, at, out); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// A shapeSet finds the numbered shapes of one tile that contain a point. It builds its tree for the first point.
type shapeSet struct {
	members    []numbered
	tree       tree.Tree
	candidates []*tree.Item
	numbers    []int
}

type numbered struct {
	item   tree.Item // first; see tree.Holder
	number int
	shape  Shape
}

func (s *shapeSet) add(number int, shape *Shape) {
	s.members = append(s.members, numbered{number: number, shape: *shape})
}

// containing returns the numbers in ascending order. They are valid until the next call.
func (s *shapeSet) containing(g *grid, tile int32, p Point) []int {
	for i := s.tree.Len(); i < len(s.members); i++ {
		m := &s.members[i]
		m.shape = m.shape.indexed()
		s.tree.Insert(&m.item, g.boundsIn(tile, &m.shape))
	}

	s.candidates, s.numbers = s.tree.Search(s.candidates[:0], boxAt(p)), s.numbers[:0]
	for _, item := range s.candidates {
		if m := tree.Holder[numbered](item); g.contains(&m.shape, p) {
			s.numbers = append(s.numbers, m.number)
		}
	}
	slices.Sort(s.numbers)
	return s.numbers
}
