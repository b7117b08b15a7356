package spatial

import (
	"encoding"
	"math"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A key group must be able to move and to be restored alone, so a tile cannot refer to the state of another. Cutting a
// shape to its tiles would not help either, because results need the record, which as a rule has the whole shape.
//
// So a large shape and its record are not copied to the tiles. They go to a second step, and there to each of a few
// key groups, the shelves. The tiles get a stub: a box around the shape, with the same lifetime and without the record.
// A tile refers each point or object that is in a stub to one shelf, where it meets all large shapes. A tile does so
// before it passes the event time on as a watermark, so nothing is late at a shelf unless an input was idle.
//
// Stored state depends on the number and the key groups of the shelves, and on which shapes are large.
const (
	shelves = 4
	// A shape is large if it has at least these corners, tiles, and corners in all its tiles together.
	largeCorners, largeTiles, largeCopies = 32, 3, 512
)

// isLarge reports whether a shape with some tiles belongs on the shelves.
func isLarge(shape *Shape, tiles []int32) bool {
	if len(tiles) < largeTiles {
		return false
	}
	n := shape.corners()
	return n >= largeCorners && n >= largeCopies/len(tiles)
}

// shelf returns the key group of the shelf for a tile or a hash. The shelves are far apart, so that they begin in
// different tasks.
func (g *grid) shelf(n uint64) int32 { return int32((2*int(n%shelves) + 1) * g.groups / (2 * shelves)) }

// allShelves returns the key groups of the shelves.
func (g *grid) allShelves() (groups []int32) {
	for i := range uint64(shelves) {
		groups = append(groups, g.shelf(i))
	}
	return slices.Compact(groups)
}

// ofShelves returns the grid of a step whose key groups are shelves.
func (g *grid) ofShelves() *grid {
	c := *g
	c.hasShelves = true
	return &c
}

// stub returns the stub of a shape in one of its tiles.
func (g *grid) stub(tile int32, shape *Shape) Shape {
	b := g.boundsIn(tile, shape)
	return Shape{kind: stubShape, min: Point{b.MinX, b.MinY}, max: Point{b.MaxX, b.MaxY}}
}

// addResults adds the step that unites the results of tiles and shelves. To points to its stream.
func (v verb) addResults(tiles, shelves, to any) {
	step := &plan.Step{Verb: plan.Union, Kind: "union", New: steps.Union}
	v.add("/results", process.Step{Step: step, From: []any{tiles, shelves}, To: []any{to}})
}

// shapeFields has the offsets of the fields of type Shape in a record. A record usually has the shape of its area, and
// package codec would store both. So a large shape is taken out of the stored record, and put back when that is read.
type shapeFields []uintptr

// shapeFieldsOf returns the shapes in a type and in its structs. It leaves out what package codec does not encode
// field by field.
func shapeFieldsOf(t reflect.Type) (offsets shapeFields) {
	switch {
	case t == reflect.TypeFor[Shape]():
		return shapeFields{0}
	case t.Kind() != reflect.Struct || reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.BinaryMarshaler]()):
		return nil
	}
	for f := range t.Fields() {
		for _, offset := range shapeFieldsOf(f.Type) {
			offsets = append(offsets, f.Offset+offset)
		}
	}
	return offsets
}

// strip replaces each copy of some polygons in a record by a mark.
func (f shapeFields) strip(record unsafe.Pointer, polygons *Shape) {
	for _, offset := range f {
		if s := (*Shape)(unsafe.Add(record, offset)); s.kind == polygonShape && sameRings(s.rings, polygons.rings) {
			*s = Shape{kind: sameShape}
		}
	}
}

// fill undoes strip.
func (f shapeFields) fill(record unsafe.Pointer, polygons *Shape) {
	for _, offset := range f {
		if s := (*Shape)(unsafe.Add(record, offset)); s.kind == sameShape {
			*s = *polygons
		}
	}
}

// sameRings reports whether rings have the same encoding.
func sameRings(a, b []ring) bool {
	samePoint := func(p, q Point) bool {
		return math.Float64bits(p.X) == math.Float64bits(q.X) && math.Float64bits(p.Y) == math.Float64bits(q.Y)
	}
	return slices.EqualFunc(a, b, func(r, s ring) bool {
		return r.isHole == s.isHole && slices.EqualFunc(r.points, s.points, samePoint)
	})
}
