// Package lower adds the steps of queries to a flow. Its functions throw their errors; see package fault.
//
// A step is named after its table or view and its role, as in totals/join-2. Its version is a hash of its definition
// and of those before it, back to rows that only append. From names and versions the engine decides whether a step
// keeps its state, is filled again or is refused. So both are a stored format.
package lower

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/usage"
)

// maxSteps limits the steps of a flow.
const maxSteps = 2000

// A Flow has the steps that queries share.
type Flow struct {
	g       *dataflow.Graph
	builder process.Builder
	catalog *bind.Catalog
	sources map[*rel.Source]connector.Source
	views   map[*rel.View]stream
	roles   map[string]int // steps so far, by name without number
	owner   string         // the table or view that is being lowered
	clock   stream         // see readClock
	reaches rel.Reaches    // in all sinks so far
	lastID  expr.ID        // negative, unlike those of queries

	hasFewerKeys map[string]bool // by the name of a join; see withoutFallibleKeys
	savings      savings
}

// New returns a flow that adds steps to g.
func New(g *dataflow.Graph, c *bind.Catalog) *Flow {
	f := &Flow{
		g: g, builder: process.BuilderOf(g), catalog: c,
		sources: map[*rel.Source]connector.Source{}, views: map[*rel.View]stream{}, roles: map[string]int{},
		reaches:      rel.Reaches{},
		hasFewerKeys: map[string]bool{},
		savings:      savings{},
	}
	c.IsFormer = f.isFormer
	return f
}

// Write adds the steps of sinks. All queries are optimized first, which lets sources skip unused columns.
func (f *Flow) Write(sinks ...*rel.Sink) {
	if f.catalog.HasCollateC() {
		usage.CheckCollations(sinks)
	}
	planner := rel.Planner{Version: f.catalog.Planner.Version, NewColumn: f.column}
	if f.catalog.IsWhole {
		planner.Sinks = sinks
	}
	for _, s := range sinks {
		s.Query = planner.Optimize(s.Query)
	}
	for _, s := range sinks {
		f.reaches.Add(s.Query)
	}
	f.adviseSharing(sinks)
	for _, s := range sinks {
		f.owner, s.Query = s.Step, f.hoistQuery(s.Query)
		f.sink(s, f.lower(s.Query.Node))
	}
}

func (f *Flow) lower(n *rel.Node) stream {
	if isAnalytic(n) {
		return f.analytics(n)
	}
	n = n.Checked()
	switch n.Kind {
	case rel.Unit:
		return f.unit(n)
	case rel.Scan:
		return f.scan(n)
	case rel.Ref:
		return f.view(n)
	case rel.Union:
		return f.union(n)
	case rel.Join:
		return f.join(n, f.lower(n.In[0]), f.lower(n.In[1]))
	case rel.Group:
		return f.group(f.paired(n))
	}
	switch s := f.lower(n.In[0]); n.Kind {
	case rel.Top:
		return f.top(n, s)
	case rel.Window:
		return f.window(n, s)
	case rel.Dedupe:
		return f.dedupe(n, s)
	case rel.Recent:
		return f.recent(n, s)
	case rel.AsOf:
		return f.asOf(n, s)
	case rel.Map:
		return f.extend(s, n)
	default:
		return s.then(n)
	}
}

func (f *Flow) view(n *rel.Node) stream {
	s, ok := f.views[n.View]
	if !ok {
		owner := f.owner
		f.owner = cmp.Or(bind.StepName(n.View.Name), owner)
		s = f.lower(f.hoistClock(n.View.Optimized().Node))
		f.views[n.View], f.owner = s, owner
	}
	output, values := &rel.Node{Kind: rel.Map}, n.View.SharedOutputs()
	for i, column := range n.New {
		if n.Needed[column.Column] {
			output.New, output.Exprs = append(output.New, column), append(output.Exprs, values[i])
		}
	}
	return f.extend(s, output)
}

// column returns a new column.
func (f *Flow) column(kind row.Kind) *expr.Expr {
	f.lastID--
	return expr.Column(f.lastID, row.Type{Kind: kind}, fault.Pos{})
}

// A step is a step that is being added.
type step struct {
	*Flow
	name, role string
	at         fault.Pos
	query      string // its definition
	lineage           // of its inputs together, with the definition

	admission steps.Admission // see admitting
}

// step begins a step with a role and a definition.
func (f *Flow) step(at fault.Pos, role, query string, inputs ...stream) *step {
	if len(f.builder.Steps()) > maxSteps {
		fault.Throw(at, "the script needs more than %d steps; divide it into jobs", maxSteps)
	}
	s := &step{Flow: f, name: f.owner + "/" + role, role: role, at: at, query: strings.TrimSpace(query)}
	if f.roles[s.name]++; f.roles[s.name] > 1 {
		s.name += "-" + strconv.Itoa(f.roles[s.name])
	}
	s.lineage = lineage{isStored: true, isTimed: true, digest: s.query}
	for _, in := range inputs {
		s.updates, s.hasTable, s.grows = s.updates || in.updates, s.hasTable || in.hasTable, cmp.Or(s.grows, in.grows)
		s.isStored, s.isTimed = s.isStored && in.isStored, s.isTimed && in.isTimed
		s.isCorrectable = s.isCorrectable || in.isCorrectable
		s.digest, s.origin = hash(s.digest, in.digest), hash(s.origin, in.origin)
		s.members = hash(s.members, in.members)
	}
	if role != "group" && role != "join" { // these add only their keys and conditions
		s.members = hash(s.members, s.query)
	}
	if len(inputs) == 1 {
		s.origin = inputs[0].origin
	}
	f.builder.At(at.Position())
	return s
}

func hash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return fmt.Sprintf("%x", sum[:16])
}

func version(of, digest string) dataflow.Option {
	n, _ := strconv.ParseUint(digest[:8], 16, 32)
	return func(s *plan.Step) { s.Version, s.VersionOf = max(int(n>>1), 1), of }
}

// ofQuery is the field VersionOf of the steps whose version is a hash of their query.
const ofQuery = "query"

// timed returns the option of a step whose state ends with event time, and whose rows only append.
func (s *step) timed() dataflow.Option {
	return func(p *plan.Step) {
		version(ofQuery, s.digest)(p)
		p.Verb, p.Kind, p.AnyOrder = plan.Query, s.role, true
	}
}

// stores returns the option of a step that can list its rows, if they are a table. If its inputs can, it is filled
// again when it changes.
func (s *step) stores(updates bool) dataflow.Option {
	needsRows := s.isStored
	s.updates = s.updates || updates
	s.hasTable = s.hasTable || s.updates
	s.isStored, s.isTimed = s.hasTable, s.isTimed && !s.hasTable
	return func(p *plan.Step) {
		s.timed()(p)
		p.NeedsRows, p.HasRows, p.MayBeIncomplete, p.ByEventTime = needsRows, s.hasTable, s.isCorrectable, false
		if s.catalog.Drops {
			steps.DropFailures(p)
		}
	}
}

// calc adds the step before s that computes keys and values from an input. To points to the stream that it sets.
func (s *step) calc(in stream, part string, to any, keys, values []*expr.Expr) {
	c := &steps.Calc{
		Columns: in.layout, Names: in.names, Stages: in.stages, Keys: keys, Values: values,
		Name: s.name + part, Updates: in.updates, Drops: s.catalog.Drops, Problem: in.problem,
		Admission: s.admission,
	}
	p := &plan.Step{Name: s.name + part, Verb: plan.Calc, Kind: "calc", Parallelism: s.builder.Parallelism(in.from)}
	p.New = func() operator.Operator { return c.New(p.Outputs[0]) }
	added := process.Step{Step: p, From: []any{in.from}, To: []any{to}}
	if _, ok := to.(*steps.Keyed); ok {
		added.Hash = steps.Hash
	}
	s.builder.Add(added)
}

// keyed is calc for a step with keys.
func (s *step) keyed(in stream, part string, keys, values []*expr.Expr) (k steps.Keyed) {
	s.calc(in, "/"+part, &k, keys, values)
	return k
}

// admitting returns the step for an input that takes flawed rows.
func (s step) admitting(a steps.Admission) *step {
	s.admission = a
	return &s
}

// output returns the rows of the step, to which the caller adds the columns.
func (s *step) output(from any) stream {
	out := stream{from: from, lineage: s.lineage, texts: map[expr.ID]string{}, zone: s.catalog.Zone}
	if !out.hasTable {
		out.digest = out.origin
	}
	return out
}

// checked adds the column of a step's problems to its output.
func (s *step) checked(out *stream, problem steps.Problem) {
	problem.Column = len(out.layout)
	out.add(s.column(row.Text), "")
	out.problem = &problem
}

// unbounded reports that the state of the step grows with a stream, unless that is "". In the text, %[1]s is its name.
func (s *step) unbounded(stream, text string) {
	if stream == "" {
		return
	}
	text = s.name + " keeps " + fmt.Sprintf(text, stream)
	if s.catalog.IsBounded {
		fault.Throw(s.at, "%s, or remove SET state = 'bounded'", text)
	}
	s.g.Warn("", text)
}

func (f *Flow) union(n *rel.Node) stream {
	var inputs []stream
	var lists []string
	for _, in := range n.In {
		s := f.lower(in)
		inputs, lists = append(inputs, s), append(lists, s.list("", n.New))
	}
	s := f.step(n.At, "union", strings.Join(lists, " |"), inputs...)
	branches := make([]steps.Stream, len(inputs))
	for i, in := range inputs {
		s.admitting(steps.AdmitAll).calc(in, "/"+strconv.Itoa(i+1), &branches[i], nil, n.New)
	}
	out := s.output(dataflow.Union(branches[0], s.name, branches[1:]...))
	for _, column := range n.New {
		var texts []string
		common, isTimed := inputs[0].timing(column)
		for _, in := range inputs {
			t, ok := in.timing(column)
			texts, common, isTimed = append(texts, in.text(column)), common.or(t), isTimed && ok
		}
		out.add(column, strings.Join(texts, "|"))
		if isTimed {
			out.setTiming(column, common)
		}
	}
	return out
}
