package report

import (
	"unicode/utf8"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A diagram lays out a plan as boxes and arrows. Sources are on the left, and each vertex is to the right of all
// vertices that it reads from. All measures are in pixels.
type diagram struct {
	Width, Height int
	Box           int // width of all boxes
	Boxes         []box
	Arrows        []arrow
}

// A box shows one vertex of the plan, with a line for each of its steps and one for its load.
type box struct {
	*nodev1.Plan_Vertex
	X, Y, Height int
	Names        []stepName
	Foot         int   // baseline of the last line
	Load         *load // nil until it has been measured
}

type stepName struct {
	Y    int
	Text string
}

// load is the recent load of a vertex's busiest subtask, in percent of its time.
type load struct{ Busy, Blocked int }

// An arrow is a curve from one box to another, horizontal at both ends. X and Y are its middle.
type arrow struct {
	*nodev1.Plan_Edge
	X1, Y1, X, Y, X2, Y2 int
}

// Bar returns the top of the load bar in a box of the given height.
func (d *diagram) Bar(height int) int { return height - 5 }

// Part returns the width of a share of the load bar.
func (d *diagram) Part(percent int) int { return d.Box * percent / 100 }

const (
	lineHeight    = 18
	paddingTop    = 4
	paddingBottom = 34 // room for the load
	columnGap     = 96
	rowGap        = 24
	letterWidth   = 7
	minLetters    = 28 // of the line that shows the load
)

func newDiagram(p *nodev1.Plan, s *stats.Job) *diagram {
	letters := minLetters
	for _, step := range p.Steps {
		letters = max(letters, utf8.RuneCountInString(step.Name))
	}
	d := &diagram{Box: 24 + letterWidth*letters}

	bottoms := map[int]int{} // lower end of each column's boxes, by X
	for id, v := range p.Vertices {
		b := box{Plan_Vertex: v, X: 1, Load: busiestLoad(v, s)}
		b.Height = paddingTop + lineHeight*len(v.Steps) + paddingBottom
		for _, e := range p.Edges {
			if e.To == int64(id) { // upstream vertices come first, so they have boxes
				b.X = max(b.X, d.Boxes[e.From].X+d.Box+columnGap)
			}
		}
		for i, step := range v.Steps {
			b.Names = append(b.Names, stepName{paddingTop + lineHeight*(i+1), p.Steps[step].Name})
		}
		b.Foot = b.Height - 14
		b.Y = 1 + bottoms[b.X]
		bottoms[b.X] += b.Height + rowGap

		d.Boxes = append(d.Boxes, b)
		d.Width = max(d.Width, b.X+d.Box+1)
		d.Height = max(d.Height, b.Y+b.Height+1)
	}

	for _, e := range p.Edges {
		from, to := d.Boxes[e.From], d.Boxes[e.To]
		a := arrow{Plan_Edge: e, X1: from.X + d.Box, Y1: from.Y + from.Height/2, X2: to.X, Y2: to.Y + to.Height/2}
		a.X, a.Y = (a.X1+a.X2)/2, (a.Y1+a.Y2)/2
		d.Arrows = append(d.Arrows, a)
	}
	return d
}

// busiestLoad returns the load of the vertex's busiest subtask, or nil if nothing has been measured yet.
func busiestLoad(v *nodev1.Plan_Vertex, s *stats.Job) *load {
	if s.Measured == 0 {
		return nil
	}
	busiest := &load{}
	for i := range s.Tasks {
		t := &s.Tasks[i]
		if t.Vertex != v.Name {
			continue
		}
		if busy := int(100 * min(1, t.Lately.Working+t.Lately.Saving+t.Lately.Calling.Waited)); busy >= busiest.Busy {
			busiest = &load{busy, min(100-busy, int(100*t.Lately.Blocked))}
		}
	}
	return busiest
}
