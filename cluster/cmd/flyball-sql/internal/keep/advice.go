package keep

import (
	"context"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
)

// advise returns the planner's advice for a job with some more views that qualify, such as a join that they could
// share. Views of other jobs are left out, because jobs share no state.
func (d *database) advise(ctx context.Context, jobs []*job, j *job, more []*view) (advice []string, err error) {
	views := j.active()
	for _, v := range more {
		isKept := slices.ContainsFunc(jobs, func(j *job) bool { return slices.Contains(j.views, v) })
		if !isKept && !slices.ContainsFunc(views, func(o *view) bool { return o.Name == v.Name }) {
			views = append(views, v)
		}
	}
	if len(views) < 2 {
		return nil, nil
	}

	var inputs []imports.Input
	var sinks string
	var names []string // steps, each with its view
	for _, v := range views {
		inputs, sinks, names = append(inputs, v.input()), sinks+j.sink(v), append(names, v.step(), v.Name)
	}
	c, err := imports.Declare(ctx, d.Conn, j.sourceOptions, j.Script, inputs...)
	if err != nil {
		return nil, err
	}
	g, err := compile(c.Text + sinks)
	if err != nil {
		return nil, err
	}
	for _, a := range g.Advice {
		advice = append(advice, strings.NewReplacer(names...).Replace(a.Text))
	}
	return advice, nil
}
