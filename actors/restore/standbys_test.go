package restore

import (
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

type (
	plainSource struct{ operator.Source }
	slotSource  struct{ operator.Source }
	plainSink   struct{ operator.Sink }
)

func (slotSource) Reserved(operator.Split) string { return "a slot" }

func TestFailoverWarnings(t *testing.T) {
	const (
		repeats = `step "out" may have to repeat output`
		gaps    = `step "in" may lack input that it has acknowledged`
		appends = `the database of step "out" has only asynchronous standbys`
		reads   = `step "in" may read changes that no standby has`
	)
	async, other := operator.Primary{System: "a", HasStandbys: true}, operator.Primary{System: "b", HasStandbys: true}
	sync, single := operator.Primary{System: "a", HasStandbys: true, IsSynchronous: true}, operator.Primary{System: "a"}

	for _, c := range []struct {
		name                           string
		store, in, out                 operator.Primary
		releases, isTable, atLeastOnce bool
		want                           []string
	}{
		{name: "no database", releases: true},
		{name: "one database", store: async, in: async, out: async, releases: true},
		{name: "no standby", store: single, releases: true},
		{name: "synchronous", store: sync, in: sync, releases: true},
		{name: "sink elsewhere", store: async, want: []string{repeats}},
		{name: "sink elsewhere, at least once", store: async, atLeastOnce: true},
		{name: "source that keeps its input", store: async, out: async},
		{name: "queue", store: async, out: async, releases: true, want: []string{gaps}},
		{name: "state elsewhere, rows", out: async, want: []string{appends}},
		{name: "state elsewhere, table", out: async, isTable: true},
		{name: "state elsewhere, changes", in: async, out: async, isTable: true, releases: true, want: []string{reads}},
		{name: "changes to a sink elsewhere", store: async, in: async, releases: true, want: []string{repeats, reads}},
		{name: "commits wait, and reads do not", store: sync, in: async, releases: true, want: []string{reads}},
		{
			name: "two databases", store: async, in: other, out: other, releases: true,
			want: []string{repeats, gaps, reads, appends},
		},
	} {
		source := &plan.SourceSpec{Source: plainSource{}}
		if c.releases {
			source.Source = slotSource{}
		}
		g := &plan.Graph{Steps: []*plan.Step{{Name: "in", Source: source}, {Name: "out", Sink: plainSink{}}}}
		g.ExactlyOnce, g.Steps[1].NeedsRows = !c.atLeastOnce, c.isTable
		r := Restored{findings: findings{servers: map[string]operator.Primary{"in": c.in, "out": c.out}}}
		if got := r.FailoverWarnings(g, c.store); !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%s: got the warnings %q, want %q", c.name, got, c.want)
		}
	}
}
