// Package layout draws the graph of a plan as boxes and lines.
//
// [Of] puts the vertices into columns, each to the right of all that it reads from. An edge that passes a column has a
// lane of its own there, and lines bend only between columns. So no line crosses a box, whatever the graph. Within the
// columns, the order is chosen to let few lines cross each other.
//
// The package is pure. It belongs to the engine: programs do not import it.
package layout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Measures in pixels.
const (
	margin      = 1 // for the border of a box
	padding     = 8
	lineHeight  = 18
	footHeight  = 38 // of the figures in a box
	laneHeight  = 16
	letterWidth = 7
	columnGap   = 96
	rowGap      = 20
	portGap     = 16 // between the ends of lines at one side of a box, if there is room

	minLetters, maxLetters = 22, 32
)

// A cell is a box, or the lane of an edge in a column that it passes.
type cell struct {
	column, y, height int
	left, right       []*cell // neighbors, once for each edge
}

func (c *cell) middle() int { return c.y + c.height/2 }

// A grid has the cells of a plan.
type grid struct {
	columns [][]*cell // from the top
	boxes   []*cell   // by vertex
	routes  [][]*cell // by edge, from the sender to the receiver
	lefts   []int     // by column
	widths  []int
}

// Of returns the layout of a plan.
func Of(p *nodev1.Plan) *nodev1.PlanLayout {
	g := newGrid(p)
	g.order()
	g.align()

	l := &nodev1.PlanLayout{}
	for _, column := range g.columns {
		for _, c := range column {
			l.Width = max(l.Width, int32(g.lefts[c.column]+g.widths[c.column]+margin))
			l.Height = max(l.Height, int32(c.y+c.height+margin))
		}
	}
	for _, c := range g.boxes {
		l.Boxes = append(l.Boxes, &nodev1.PlanLayout_Box{
			X: int32(g.lefts[c.column]), Y: int32(c.y), Width: int32(g.widths[c.column]), Height: int32(c.height),
		})
	}
	for edge := range g.routes {
		l.Lines = append(l.Lines, g.line(edge))
	}
	return l
}

// columnsOf returns the column of each vertex. A source is next to the first vertex that reads from it.
func columnsOf(p *nodev1.Plan) []int {
	columns, hasInput := make([]int, len(p.Vertices)), make([]bool, len(p.Vertices))
	for v := range p.Vertices { // upstream vertices come first
		for _, e := range p.Edges {
			if int(e.To) == v {
				columns[v], hasInput[v] = max(columns[v], columns[e.From]+1), true
			}
		}
	}
	for v := range p.Vertices {
		var readers []int
		for _, e := range p.Edges {
			if int(e.From) == v {
				readers = append(readers, columns[e.To])
			}
		}
		if !hasInput[v] && len(readers) > 0 {
			columns[v] = slices.Min(readers) - 1
		}
	}
	return columns
}

func newGrid(p *nodev1.Plan) *grid {
	g := &grid{}
	for i, column := range columnsOf(p) {
		v := p.Vertices[i]
		g.boxes = append(g.boxes, g.add(column, padding+lineHeight*countLines(p, v)+footHeight))
		for _, step := range v.Steps {
			letters := min(max(utf8.RuneCountInString(p.Steps[step].Name), minLetters), maxLetters)
			g.widths[column] = max(g.widths[column], 3*padding+letterWidth*letters)
		}
	}
	for _, e := range p.Edges {
		route := []*cell{g.boxes[e.From]}
		for column := route[0].column + 1; column < g.boxes[e.To].column; column++ {
			route = append(route, g.add(column, laneHeight))
		}
		route = append(route, g.boxes[e.To])
		for i, c := range route[1:] {
			route[i].right, c.left = append(route[i].right, c), append(c.left, route[i])
		}
		g.routes = append(g.routes, route)
	}
	x := margin
	for _, width := range g.widths {
		g.lefts, x = append(g.lefts, x), x+width+columnGap
	}
	return g
}

// add adds a cell at the bottom of a column.
func (g *grid) add(column, height int) *cell {
	for len(g.columns) <= column {
		g.columns, g.widths = append(g.columns, nil), append(g.widths, 0)
	}
	c := &cell{column: column, height: height}
	g.columns[column] = append(g.columns[column], c)
	stack(g.columns[column])
	return c
}

// stack puts the cells of a column below each other.
func stack(column []*cell) {
	y := margin
	for _, c := range column {
		c.y, y = y, y+c.height+rowGap
	}
}

// sweeps is how often all columns are visited, from the left and from the right in turn.
const sweeps = 7

// sweep calls f for each column, with a function that returns the mean height of a cell's neighbors in the column
// before it.
func (g *grid) sweep(number int, f func(column []*cell, pull func(*cell) int)) {
	columns, neighbors := slices.All(g.columns), func(c *cell) []*cell { return c.left }
	if number%2 == 1 {
		columns, neighbors = slices.Backward(g.columns), func(c *cell) []*cell { return c.right }
	}
	pull := func(c *cell) int {
		sum := 0
		for _, n := range neighbors(c) {
			sum += n.middle()
		}
		if n := len(neighbors(c)); n > 0 {
			return sum / n
		}
		return c.middle()
	}
	for _, column := range columns {
		f(column, pull)
	}
}

// order sorts each column by the places of the neighbors.
func (g *grid) order() {
	for i := range sweeps {
		g.sweep(i, func(column []*cell, pull func(*cell) int) {
			slices.SortStableFunc(column, func(a, b *cell) int { return cmp.Compare(pull(a), pull(b)) })
			stack(column)
		})
	}
}

// align moves cells to the height of their neighbors, as far as their order and the height of the longest column allow.
func (g *grid) align() {
	bottom := 0
	for _, column := range g.columns {
		last := column[len(column)-1]
		bottom = max(bottom, last.y+last.height)
	}
	for i := range sweeps {
		g.sweep(i, func(column []*cell, pull func(*cell) int) {
			free := margin
			for _, c := range column {
				c.y = max(free, pull(c)-c.height/2)
				free = c.y + c.height + rowGap
			}
			free = bottom
			for _, c := range slices.Backward(column) {
				c.y = min(c.y, free-c.height)
				free = c.y - rowGap
			}
		})
	}
}

// port returns the height at which an edge leaves its sender, or reaches its receiver. The edges at one side of a box
// are in the order of their next cells.
func (g *grid) port(edge int, isSender bool) int {
	ends := func(route []*cell) (box, next *cell) {
		if isSender {
			return route[0], route[1]
		}
		return route[len(route)-1], route[len(route)-2]
	}
	box, next := ends(g.routes[edge])
	above, all := 0, 0
	for i, route := range g.routes {
		if b, n := ends(route); b == box {
			all++
			if cmp.Or(cmp.Compare(n.y, next.y), cmp.Compare(i, edge)) < 0 {
				above++
			}
		}
	}
	gap := min(portGap, box.height/all)
	return box.middle() + gap*above - gap*(all-1)/2
}

func (g *grid) line(edge int) *nodev1.PlanLayout_Line {
	route, l := g.routes[edge], &nodev1.PlanLayout_Line{}
	add := func(x, y int) { l.Points = append(l.Points, &nodev1.PlanLayout_Point{X: int32(x), Y: int32(y)}) }
	from, to := route[0].column, route[len(route)-1].column
	add(g.lefts[from]+g.widths[from], g.port(edge, true))
	for _, lane := range route[1 : len(route)-1] {
		add(g.lefts[lane.column], lane.middle())
		add(g.lefts[lane.column]+g.widths[lane.column], lane.middle())
	}
	add(g.lefts[to], g.port(edge, false))

	var path strings.Builder
	fmt.Fprintf(&path, "M%d %d", l.Points[0].X, l.Points[0].Y)
	for i, b := range l.Points[1:] {
		a := l.Points[i]
		fmt.Fprintf(&path, "C%d %d %[1]d %[3]d %d %[3]d", (a.X+b.X)/2, a.Y, b.Y, b.X)
	}
	a, b := l.Points[0], l.Points[1]
	if len(route) > 2 { // a lane has more room
		a, b = l.Points[1], l.Points[2]
	}
	l.Path, l.Label = path.String(), &nodev1.PlanLayout_Point{X: (a.X + b.X) / 2, Y: (a.Y + b.Y) / 2}
	return l
}

// countLines returns the number of lines in the box of a vertex. A step and its parts share one.
func countLines(p *nodev1.Plan, v *nodev1.Plan_Vertex) int {
	lines, owners := 0, map[string]bool{} // owners has those in other vertices
	for _, i := range v.Steps {
		owner := p.Steps[i].PartOf
		if owner == "" {
			lines++
		} else if !slices.ContainsFunc(v.Steps, func(k int64) bool { return p.Steps[k].Name == owner }) {
			owners[owner] = true
		}
	}
	return lines + len(owners)
}
