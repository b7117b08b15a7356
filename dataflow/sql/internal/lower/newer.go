package lower

import (
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// A saving is a way in which the newest planner would be cheaper. It has a place for the names of tables and views.
type saving string

const (
	fewerRows   saving = "store fewer rows for the joins of %s"
	smallerRows saving = "store the rows of %s more compactly"
	bestInPlace saving = "keep the best rows of %s in place"
)

// savings has the tables and views that each saving concerns.
type savings map[saving][]string

func (s savings) add(how saving, owner string) {
	if !slices.Contains(s[how], owner) {
		s[how] = append(s[how], owner)
	}
}

// AdvisePlanner says whether the newest planner would be cheaper for the sinks that were written. BindAgain returns
// them as they were before that.
func (f *Flow) AdvisePlanner(sinks []*rel.Sink, bindAgain func() []*rel.Sink) {
	p := f.catalog.Planner
	if p.Version == p.Newest {
		return
	}
	_ = fault.Try(func() { f.compareJoins(sinks, bindAgain) }) // a planner that refuses the script saves nothing
	var all []string
	for _, how := range []saving{fewerRows, smallerRows, bestInPlace} {
		if owners := f.savings[how]; owners != nil {
			all = append(all, fmt.Sprintf(string(how), enumerate(owners)))
		}
	}
	if all != nil {
		f.builder.At(sinks[0].At.Position())
		f.builder.Advise(fmt.Sprintf("planner %d would be cheaper than planner %d: it would %s. To switch, begin the "+
			"script with SET planner = %[1]d. Queries are then backfilled, but those with a stream or the option changes "+
			"may need new state; check with plan -state",
			p.Newest, p.Version, strings.Join(all, "; ")))
	}
}

// compareJoins notes the sinks whose joins the newest planner would order better.
func (f *Flow) compareJoins(sinks []*rel.Sink, bindAgain func() []*rel.Sink) {
	var detours []int
	for _, s := range sinks {
		detours = append(detours, rel.Detours(s.Query))
	}
	if slices.Max(detours) == 0 {
		return
	}
	newest := rel.Planner{Version: rel.NewestPlanner, Sinks: bindAgain(), NewColumn: f.column}
	for i, s := range newest.Sinks {
		if rel.Detours(newest.Optimize(s.Query)) < detours[i] {
			f.savings.add(fewerRows, s.Step)
		}
	}
}
