package layout

import (
	"fmt"
	"image"
	"math/rand/v2"
	"strings"
	"testing"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// newPlan returns a plan whose vertices have steps with the given names. Each edge is a pair of indexes.
func newPlan(vertices [][]string, edges [][2]int) *nodev1.Plan {
	p := &nodev1.Plan{}
	for _, names := range vertices {
		v := &nodev1.Plan_Vertex{}
		for _, name := range names {
			v.Steps, p.Steps = append(v.Steps, int64(len(p.Steps))), append(p.Steps, &nodev1.Plan_Step{Name: name})
		}
		p.Vertices = append(p.Vertices, v)
	}
	for _, e := range edges {
		p.Edges = append(p.Edges, &nodev1.Plan_Edge{From: int64(e[0]), To: int64(e[1])})
	}
	return p
}

// trace returns points of an SVG path of cubic curves, as a browser draws it.
func trace(t *testing.T, path string) (points []image.Point) {
	parts := strings.Split(path, "C")
	var x, y [4]float64
	if _, err := fmt.Sscanf(parts[0], "M%g %g", &x[3], &y[3]); err != nil {
		t.Fatalf("path %q: %v", path, err)
	}
	for _, curve := range parts[1:] {
		x[0], y[0] = x[3], y[3]
		if _, err := fmt.Sscan(curve, &x[1], &y[1], &x[2], &y[2], &x[3], &y[3]); err != nil {
			t.Fatalf("path %q: %v", path, err)
		}
		for i := range 65 {
			s, r := float64(i)/64, 1-float64(i)/64
			at := func(v [4]float64) int { return int(r*r*r*v[0] + 3*r*r*s*v[1] + 3*r*s*s*v[2] + s*s*s*v[3] + 0.5) }
			points = append(points, image.Pt(at(x), at(y)))
		}
	}
	return points
}

// check reports boxes that overlap, lines and labels that touch a box, and anything outside the drawing.
func check(t *testing.T, p *nodev1.Plan) {
	t.Helper()
	l := Of(p)
	all := image.Rect(0, 0, int(l.Width), int(l.Height))
	var boxes []image.Rectangle
	for i, b := range l.Boxes {
		r := image.Rect(int(b.X), int(b.Y), int(b.X+b.Width), int(b.Y+b.Height))
		for k, other := range boxes {
			if r.Overlaps(other) {
				t.Fatalf("the boxes %d and %d overlap", k, i)
			}
		}
		if !r.In(all) || r.Dy() < 18*len(p.Vertices[i].Steps)+46 {
			t.Fatalf("box %d is %v in a drawing of %v", i, r, all)
		}
		boxes = append(boxes, r)
	}

	for i, e := range p.Edges {
		points, from, to := trace(t, l.Lines[i].Path), boxes[e.From], boxes[e.To]
		first, last := points[0], points[len(points)-1]
		if first.X != from.Max.X || !first.Sub(image.Pt(1, 0)).In(from) || last.X != to.Min.X || !last.In(to) {
			t.Fatalf("edge %d leads from %v to %v, want from %v to %v", i, first, last, from, to)
		}
		label := image.Rect(-40, -8, 40, 8).Add(image.Pt(int(l.Lines[i].Label.X), int(l.Lines[i].Label.Y)))
		for k, box := range boxes {
			for _, at := range points {
				if at.In(box.Inset(1)) || !at.In(all) {
					t.Fatalf("edge %d is at %v, in box %d or outside %v", i, at, k, all)
				}
			}
			if label.Overlaps(box) {
				t.Fatalf("the label of edge %d covers box %d", i, k)
			}
		}
	}
}

func TestNoLineCrossesABox(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		vertices := make([][]string, r.IntN(14))
		var edges [][2]int
		for to := range vertices {
			for range 1 + r.IntN(5) {
				vertices[to] = append(vertices[to], strings.Repeat("x", r.IntN(50)))
			}
			for range min(to, r.IntN(4)) {
				edges = append(edges, [2]int{r.IntN(to), to})
			}
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { check(t, newPlan(vertices, edges)) })
	}
}

// TestBranchesDoNotCross lists two chains in an order in which they would cross.
func TestBranchesDoNotCross(t *testing.T) {
	l := Of(newPlan([][]string{{"a"}, {"b"}, {"after b"}, {"after a"}}, [][2]int{{1, 2}, {0, 3}}))
	for _, line := range l.Lines {
		if line.Points[0].Y != line.Points[1].Y {
			t.Errorf("the line %s bends", line.Path)
		}
	}
}
