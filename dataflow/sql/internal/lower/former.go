package lower

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/steps"
)

// ofOrder corrects release 0.5.0, which inherited no order and paired no aggregates.
var ofOrder = plan.Correction{
	Fault: "the query ignores the ORDER BY of its subqueries and views, and sorts each array_agg, string_agg and " +
		"jsonb_agg on its own",
	Remedy: "add the query and its views under other names; or give each LIMIT, DISTINCT ON and such aggregate an " +
		"ORDER BY with all columns that they read, and start once with -drop-state, " +
		"which forgets the earlier rows of streams",
}

// isFormer reports whether the flow is being built without the corrections. It must be called only where that matters,
// because the flow is then built in both ways.
func (f *Flow) isFormer() bool { return f.builder.IsFormer(f.match) }

// match gives the steps that differ in two builds their former definitions. Steps that exchange rows must agree on the
// columns, so they share a correction, with the steps without state around them.
func (f *Flow) match(corrected, former *plan.Graph) {
	before := map[string]*plan.Step{}
	for _, s := range former.Steps {
		before[s.Name] = s
	}
	widths, formerWidths := widthsIn(corrected), widthsIn(former)
	differs := func(s *plan.Step) bool {
		return before[s.Name] == nil || before[s.Name].Version != s.Version || widths[s.Name] != formerWidths[s.Name]
	}
	neighbors, seen := neighborsIn(corrected), map[*plan.Step]bool{}
	for _, first := range corrected.Steps {
		if seen[first] || first.VersionOf != ofQuery || !differs(first) {
			continue
		}
		seen[first] = true
		part, fits := []*plan.Step{first}, true
		for i := 0; i < len(part); i++ {
			fits = fits && wiring(corrected, part[i]) == wiring(former, before[part[i].Name])
			for _, s := range neighbors[part[i]] {
				if !seen[s] && (s.Version == 0 || differs(s)) {
					seen[s], part = true, append(part, s)
				}
			}
		}
		// TODO: an order by a window function that nothing else reads adds a step. A start cannot leave steps out,
		// so it treats this as a changed query.
		if !fits {
			continue
		}
		correction := new(ofOrder)
		if slices.ContainsFunc(part, func(s *plan.Step) bool { return f.hasFewerKeys[s.Name] }) {
			correction = new(ofFallibleKeys)
		}
		for _, s := range part {
			old := before[s.Name]
			s.Former = &plan.Former{
				Correction: correction, Version: old.Version, New: old.New,
				HasSameKeys: s.KeysDigest != "" && s.KeysDigest == old.KeysDigest,
			}
		}
	}
}

// widthsIn returns the number of columns that steps emit, by name. A version covers only stored columns.
func widthsIn(g *plan.Graph) map[string]int {
	widths := map[string]int{}
	for _, s := range g.Steps {
		if s.Verb == plan.Calc {
			widths[g.Steps[s.Inputs[0].From].Name] = s.New().(interface{ InputWidth() int }).InputWidth()
		}
	}
	return widths
}

// wiring describes the kind and the inputs of a step, which may be nil.
func wiring(g *plan.Graph, s *plan.Step) string {
	if s == nil {
		return ""
	}
	parts := []string{s.Kind}
	for _, in := range s.Inputs {
		parts = append(parts, g.Steps[in.From].Name)
	}
	return hash(parts...)
}

// neighborsIn returns for each step those with which it exchanges rows whose columns this package chooses.
func neighborsIn(g *plan.Graph) map[*plan.Step][]*plan.Step {
	all := map[*plan.Step][]*plan.Step{}
	for _, to := range g.Steps {
		for _, in := range to.Inputs {
			from := g.Steps[in.From]
			isPanes := from.VersionOf == ofQuery && strings.HasPrefix(to.Name, from.Name+"/")
			if isPanes || hasChanges(from.Outputs[in.Port]) {
				all[from], all[to] = append(all[from], to), append(all[to], from)
			}
		}
	}
	return all
}

func hasChanges(shape operator.Shape) bool {
	switch shape.(type) {
	case *operator.Pool[steps.Change], *operator.KeyedPool[row.Row, steps.Change]:
		return true
	}
	return false
}
