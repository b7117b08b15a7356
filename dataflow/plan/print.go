package plan

import (
	"bufio"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"unicode/utf8"
)

// size returns the numbers of tasks that run the plan, and of channels between them.
func (p *Plan) size() string {
	tasks, channels := 0, 0
	for _, v := range p.Vertices {
		tasks += v.Parallelism
	}
	for _, e := range p.Edges {
		channels += e.Channels()
	}
	return count(tasks, "task") + ", " + count(channels, "channel")
}

// Summary returns the plan in one line: its vertices with their parallelism, and the numbers of tasks and channels.
func (p *Plan) Summary() string {
	names := make([]string, len(p.Vertices))
	for i, v := range p.Vertices {
		names[i] = v.label()
	}
	return strings.Join(names, " | ") + "; " + p.size()
}

// Text writes the plan for people: each vertex with its steps, their kinds and lines, and with the edges that leave it,
// then what steps keep outside checkpoints, and the warnings.
func (p *Plan) Text(w io.Writer) error {
	b := bufio.NewWriter(w)
	fmt.Fprintf(b, "flow %s: %s, %s, fingerprint %s\n", p.Graph.Flow, p.Graph.Guarantee,
		count(p.Graph.Groups, "key group"), p.Fingerprint)
	fmt.Fprintf(b, "%s, %s", plural(len(p.Vertices), "vertex", "vertices"), p.size())
	if p.Graph.Planner != nil {
		fmt.Fprintf(b, ", planner %d", p.Graph.Planner.Version)
	}
	fmt.Fprintln(b)
	for _, v := range p.Vertices {
		p.vertexText(b, v)
	}
	for i, o := range KeptOutside(p.Graph) {
		if i == 0 {
			fmt.Fprint(b, "\nkept outside checkpoints:\n")
		}
		fmt.Fprintf(b, "  step %q: %s\n    if lost: %s\n", o.Step, o.What, o.IfLost)
	}

	if len(p.Warnings)+len(p.Graph.Advice) > 0 {
		fmt.Fprintln(b)
	}
	for _, w := range p.Warnings {
		w.At = w.At.short()
		fmt.Fprintf(b, "warning: %v\n", w)
	}
	for _, a := range p.Graph.Advice {
		a.At = a.At.short()
		fmt.Fprintf(b, "advice: %v\n", a)
	}
	return b.Flush()
}

func (p *Plan) vertexText(b *bufio.Writer, v *Vertex) {
	fmt.Fprintf(b, "\n[%d] %s\n", v.ID, v.label())
	name, kind := 0, 0
	for _, i := range v.Steps {
		name = max(name, utf8.RuneCountInString(p.Graph.Steps[i].Name))
		kind = max(kind, utf8.RuneCountInString(p.Graph.Steps[i].Kind))
	}

	bar := " "
	if len(v.Out) > 0 {
		bar = "│"
	}
	for _, i := range v.Steps {
		s := p.Graph.Steps[i]
		fmt.Fprintf(b, " %s  %-*s  %-*s  %s\n", bar, name, s.Name, kind, s.Kind, s.At.short())
	}

	for i, e := range v.Out {
		bend := "├"
		if i == len(v.Out)-1 {
			bend = "└"
		}
		fmt.Fprintf(b, " %s→ [%d] %s: %s, %s%s\n", bend, e.To.ID, e.To.Name,
			e.Partitioning, count(e.Channels(), "channel"), p.ports(e))
	}
}

// ports describes the ports that an edge connects, unless there is only one possibility.
func (p *Plan) ports(e *Edge) string {
	var s string
	if steps := e.From.Steps; e.Step != steps[len(steps)-1] {
		s = ", from " + p.Graph.Steps[e.Step].Name
	}
	if len(p.Graph.Steps[e.Step].Outputs) > 1 {
		s += fmt.Sprintf(", output %d", e.Port)
	}
	if len(e.To.In) > 1 {
		s += fmt.Sprintf(", input %d", e.Input)
	}
	return s
}

// Dot writes the plan as a Graphviz digraph with a box for each vertex.
func (p *Plan) Dot(w io.Writer) error {
	b := bufio.NewWriter(w)
	fmt.Fprintf(b, "digraph %s {\n", dotQuote(p.Graph.Flow))
	fmt.Fprint(b, "\trankdir=LR;\n\tnode [shape=box, fontname=\"sans-serif\"];\n")
	for _, v := range p.Vertices {
		lines := []string{v.label()}
		for _, i := range v.Steps {
			s := p.Graph.Steps[i]
			lines = append(lines, fmt.Sprintf("%s: %s (%s)", s.Name, s.Kind, s.At.short()))
		}
		fmt.Fprintf(b, "\tv%d [label=%s];\n", v.ID, dotQuote(strings.Join(lines, "\n")))
	}

	for _, e := range p.Edges {
		fmt.Fprintf(b, "\tv%d -> v%d [label=%s];\n", e.From.ID, e.To.ID,
			dotQuote(fmt.Sprintf("%s\n%s%s", e.Partitioning, count(e.Channels(), "channel"), p.ports(e))))
	}
	fmt.Fprint(b, "}\n")
	return b.Flush()
}

// dotQuote quotes s for DOT, where only quotes, backslashes and line ends are special.
func dotQuote(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(s) + `"`
}

func (v *Vertex) label() string { return fmt.Sprintf("%s ×%d", v.Name, v.Parallelism) }

// short returns the position without its directory, which differs between machines.
func (p Position) short() Position {
	p.File = filepath.Base(filepath.ToSlash(p.File))
	return p
}

func count(n int, noun string) string { return plural(n, noun, noun+"s") }

func plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}
