package plan

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Config configures [Compile].
type Config struct {
	// Parallelism is the number of subtasks of steps that do not set their own. 0 means 1.
	Parallelism int
}

// Plan is a flow in the form in which it runs.
type Plan struct {
	Graph       *Graph
	Vertices    []*Vertex // upstream before downstream
	Edges       []*Edge
	Fingerprint string
	// Warnings are the warnings of the graph and of the plan, in the order of their lines.
	Warnings []Warning
}

// A Vertex is a chain of steps that call each other directly. Parallelism tasks run it side by side.
type Vertex struct {
	ID          int
	Name        string // names of the first and the last step, or of the only one
	Parallelism int
	Steps       []int // indexes in Graph.Steps, upstream first
	In, Out     []*Edge
}

// An Edge carries batches from an output port of some step of a vertex to an input port of the first step of another
// vertex.
type Edge struct {
	ID           int
	From, To     *Vertex
	Step, Port   int // index of the sending step in Graph.Steps, and its output port
	Input        int // input port of the first step of To
	Partitioning Partitioning
	Shape        operator.Shape
}

// Channels returns the number of channels, one for each pair of tasks that the edge connects.
func (e *Edge) Channels() int {
	if e.Partitioning == Forward {
		return e.From.Parallelism
	}
	return e.From.Parallelism * e.To.Parallelism
}

// Compile returns the plan of a graph. It chains a step with the one before it if records stay in the same subtask
// between them.
func Compile(g *Graph, cfg Config) (*Plan, error) {
	c := compiler{p: &Plan{Graph: g, Fingerprint: g.Fingerprint()}, vertexOf: make([]*Vertex, len(g.Steps))}
	for i := range g.Steps {
		if err := c.addStep(i, max(cfg.Parallelism, 1)); err != nil {
			return nil, err
		}
	}

	for _, v := range c.p.Vertices {
		v.Name = g.Steps[v.Steps[0]].Name
		if n := len(v.Steps); n > 1 {
			v.Name += " → " + g.Steps[v.Steps[n-1]].Name
		}
	}
	c.p.Warnings = slices.Concat(g.Warnings, c.orderWarnings())
	slices.SortStableFunc(c.p.Warnings, func(a, b Warning) int {
		return cmp.Or(cmp.Compare(a.At.File, b.At.File), cmp.Compare(a.At.Line, b.At.Line))
	})
	return c.p, nil
}

// A compiler has the state of one call of Compile.
type compiler struct {
	p        *Plan
	vertexOf []*Vertex // the vertex of each step
}

// addStep adds a step to the vertex of the step before it, or to a new vertex. ByDefault is the parallelism
// of steps that do not set their own.
func (c *compiler) addStep(i, byDefault int) error {
	s := c.p.Graph.Steps[i]
	parallelism := cmp.Or(s.Parallelism, byDefault)
	if parallelism > c.p.Graph.Groups {
		return fmt.Errorf("step %q: parallelism %d exceeds the flow's %d key groups; "+
			"lower it, or start over with more key groups", s.Name, parallelism, c.p.Graph.Groups)
	}

	if len(s.Inputs) == 1 && c.chains(s.Inputs[0], parallelism) {
		v := c.vertexOf[s.Inputs[0].From]
		v.Steps = append(v.Steps, i)
		c.vertexOf[i] = v
		return nil
	}

	v := &Vertex{ID: len(c.p.Vertices), Parallelism: parallelism, Steps: []int{i}}
	c.p.Vertices = append(c.p.Vertices, v)
	c.vertexOf[i] = v
	for port, in := range s.Inputs {
		c.connect(v, port, in)
	}
	return nil
}

// chains reports whether a step with some parallelism joins the vertex of the step that its input comes from.
func (c *compiler) chains(in Input, parallelism int) bool {
	from := c.vertexOf[in.From]
	return from.Parallelism == parallelism && (in.Partitioning == Forward || in.Partitioning == Kept && from.keyed())
}

// connect adds the edge for an input port of the first step of v.
func (c *compiler) connect(v *Vertex, port int, in Input) {
	from := c.vertexOf[in.From]
	e := &Edge{
		ID: len(c.p.Edges), From: from, To: v, Step: in.From, Port: in.Port, Input: port,
		Partitioning: in.Partitioning, Shape: c.p.Graph.Steps[in.From].Outputs[in.Port],
	}
	switch {
	case e.Partitioning == Kept:
		e.Partitioning = Hash
	case e.Partitioning == Forward && from.Parallelism != v.Parallelism:
		e.Partitioning = Rebalance
	}
	c.p.Edges = append(c.p.Edges, e)
	from.Out = append(from.Out, e)
	v.In = append(v.In, e)
}

// GridOf returns the grid of the spatial step of a vertex, or nil if it has none.
func (p *Plan) GridOf(v *Vertex) *Grid {
	for _, s := range v.Steps {
		if g := p.Graph.Steps[s].Grid; g != nil && v.keyed() {
			return g
		}
	}
	return nil
}

// OwnersHash returns a checksum of the owners of all key groups. Unlike the version, it does not depend on the steps by
// which an attempt has reached them.
func (a *Assignment) OwnersHash() (sum uint32) {
	for _, m := range a.Vertices {
		b := make([]byte, 0, 2+2*len(m.Owners))
		b = append(b, byte(len(m.Tasks)), byte(len(m.Tasks)>>8))
		for _, owner := range m.Owners {
			b = append(b, byte(owner), byte(owner>>8))
		}
		sum = crc32.Update(sum, crc32.IEEETable, b)
	}
	return sum
}
