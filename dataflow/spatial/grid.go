package spatial

import (
	"fmt"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/spatial/internal/tree"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A grid divides the box of a space into tiles that are about square, one for each key group. Tiles are numbered like
// key groups; see [plan.Grid]. The tiles at the border extend over all that is beyond it. Stored state depends on which
// tiles a point or shape has, so the arithmetic must not change.
type grid struct {
	Space
	groups, columns, rows int
	scale                 Point   // tiles for each unit of X and Y
	seam                  float64 // longitudes below it count 360 more, if the tiles cross the antimeridian
	hasShelves            bool    // the key groups of the step are shelves, each of which covers the whole space
}

func newGrid(s Space, groups int) *grid {
	g := &grid{Space: s, groups: max(groups, 1), seam: math.Inf(-1)}
	width, height := s.width(), s.max.Y-s.min.Y
	aspect := width / height
	if s.isEarth {
		aspect *= math.Cos((s.min.Y + s.max.Y) / 2 * degree)
	}
	if s.isEarth && s.min.X > s.max.X {
		g.seam = (s.min.X + s.max.X) / 2
	}

	g.rows = 1 + clamp(math.Sqrt(float64(g.groups)/aspect)-0.5, g.groups)
	g.columns = g.groups / g.rows
	g.scale = Point{float64(g.columns) / width, float64(g.rows) / height}
	return g
}

// clamp rounds x down to a number from 0 to n-1.
func clamp(x float64, n int) int {
	switch {
	case x >= float64(n):
		return n - 1
	case x > 0:
		return int(x)
	}
	return 0
}

func (g *grid) unwrap(x float64) float64 {
	if x < g.seam {
		return x + 360
	}
	return x
}

func (g *grid) column(x float64) int { return clamp((g.unwrap(x)-g.min.X)*g.scale.X, g.columns) }
func (g *grid) row(y float64) int    { return clamp((y-g.min.Y)*g.scale.Y, g.rows) }

// tile returns the tile of a canonical point.
func (g *grid) tile(p Point) int32 { return int32(g.row(p.Y)*g.columns + g.column(p.X)) }

// isOutside reports whether a canonical point is beyond the border of the tiles.
func (g *grid) isOutside(p Point) bool {
	box := Box(g.min.X, g.min.Y, g.max.X, g.max.Y)
	return !g.contains(&box, p)
}

// A block is a box with the rectangle of tiles that it meets.
type block struct {
	box                                        tree.Box
	firstColumn, lastColumn, firstRow, lastRow int
}

// eachBlock calls f with blocks that together contain a shape.
func (g *grid) eachBlock(shape *Shape, f func(block)) {
	var few [4]tree.Box
	for _, b := range g.bounds(few[:0], shape) {
		to := block{b, g.column(b.MinX), g.column(b.MaxX), g.row(b.MinY), g.row(b.MaxY)}
		if b.MinX < g.seam && g.seam <= b.MaxX {
			f(block{b, to.firstColumn, g.columns - 1, to.firstRow, to.lastRow})
			to.firstColumn = 0
		}
		f(to)
	}
}

// cover returns the tiles in which a shape may have points, in ascending order. It reuses the memory of scratch.
func (g *grid) cover(scratch []int32, shape *Shape) []int32 {
	tiles := scratch[:0]
	if shape.kind == pointShape {
		return append(tiles, g.tile(shape.min))
	}
	g.eachBlock(shape, func(b block) {
		for row := b.firstRow; row <= b.lastRow; row++ {
			for column := b.firstColumn; column <= b.lastColumn; column++ {
				tiles = append(tiles, int32(row*g.columns+column))
			}
		}
	})
	slices.Sort(tiles)
	return slices.Compact(tiles)
}

// boundsIn returns a box around the points that a shape has in one of its tiles.
func (g *grid) boundsIn(tile int32, shape *Shape) tree.Box {
	if shape.kind == stubShape {
		return shape.box()
	}
	if shape.kind == pointShape {
		return boxAt(shape.min)
	}
	column, row, box := int(tile)%g.columns, int(tile)/g.columns, tree.Empty
	g.eachBlock(shape, func(b block) {
		if g.hasShelves || b.firstColumn <= column && column <= b.lastColumn && b.firstRow <= row && row <= b.lastRow {
			box = box.Union(b.box)
		}
	})
	return box
}

// hash returns the hash of a tile, which selects the key group with its number.
func (g *grid) hash(tile int32) uint64 { return state.LowestHash(int(tile), uint64(g.groups)) }

// meaning returns the properties of all tables whose entries depend on the tiles.
func (g *grid) meaning() []state.Property {
	const shorterWay = "the shorter way"
	edges := state.Property{Name: "rule for edges", Value: shorterWay, Unset: shorterWay}
	if g.edges == AsWritten {
		edges.Value = "as written"
	}
	return []state.Property{
		{Name: "space", Value: g.Space.String()},
		{Name: "grid", Value: fmt.Sprintf("%d by %d", g.columns, g.rows)},
		edges,
	}
}

// describe returns the grid for the plan. If it crosses the antimeridian, its MaxX is above 180.
func (g *grid) describe() *plan.Grid {
	return &plan.Grid{
		Columns: g.columns, Rows: g.rows, MinX: g.min.X, MinY: g.min.Y, MaxX: g.min.X + g.width(), MaxY: g.max.Y,
	}
}
