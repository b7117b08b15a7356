package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

type planFlags struct {
	Format string `default:"text" want:"text, dot or json"`
	Nodes  uint16 `help:"print the memory bound for each of this many nodes"`
}

func (a *app) planCommand() *cli.Command {
	own := paramsIn(&a.planFlags)
	return &cli.Command{
		Name: "plan", Usage: "print how the flow would run and, with -state, what a start would do",
		Flags: slices.Concat(a.invocation.flags(), flags(selectParams(own, "format"), "Plan"),
			a.yieldingFlags(append(selectParams(own, "nodes"), selectParams(a.clusterFlags, "o")...), "Plan")),
		Action: a.plan,
	}
}

// plan prints the plan of the flow, its bound with a memory goal, and what a start would do with its state. It returns
// an error if the flow could not meet the goal or start.
func (a *app) plan(ctx context.Context, cmd *cli.Command) error {
	p, err := a.compile(ctx, cmd)
	if err != nil {
		return err
	}
	format := a.planFlags.Format
	if o := selectParams(a.clusterFlags, "o")[0]; o.set {
		format = a.cluster.Output
	}
	commits := a.planCommits(p.Graph)
	switch format {
	case "text":
		if err = p.Text(a.Stdout); err == nil && commits != nil {
			_, err = fmt.Fprintf(a.Stdout, "\ncommits: %s\n", commits.Text)
		}
	case "dot":
		err = p.Dot(a.Stdout)
	}
	if err != nil {
		return err
	}

	var more strings.Builder
	var start *actors.Resumption
	err = a.describeBound(&more, p)
	if a.settings.CopiesURL != "" {
		describeRequests(&more, p.Graph, a.storeWords())
	}
	if err == nil && a.settings.keepsState() {
		start, err = a.describeResumption(&more, p)
	}
	switch format {
	case "text":
		_, writeErr := io.WriteString(a.Stdout, more.String())
		return cmp.Or(err, writeErr)
	case "json":
		err = cmp.Or(err, a.encodePlan(p, commits, start))
	}
	if more.Len() > 0 { // standard output is for the program that reads the plan
		a.printf("%s", strings.Trim(more.String(), "\n"))
	}
	return err
}

// planCommits says when a run would commit its output. It returns nil if no output waits for commits.
func (a *app) planCommits(g *plan.Graph) *report.Commits {
	cfg := a.config()
	var err error
	if cfg.Bucket, err = a.settings.bucket(&a.Options, a.jobName()); err != nil { // describeResumption reports it
		cfg.Bucket = new(actors.Bucket)
	}
	s := stats.Job{Commits: actors.CommitsOf(g, cfg), LatencyGoal: cfg.Goals.Latency}
	if cfg.MicroBatch == nil && !cfg.Adaptive {
		s.Checkpoints.Interval = cfg.CheckpointInterval
	}
	return report.CommitsJSON(s)
}

// describeBound checks the flags against the flow, and writes the memory bound if they ask for it.
func (a *app) describeBound(w io.Writer, p *plan.Plan) error {
	cfg := a.config()
	isWanted := cfg.Goals.Memory > 0 || a.planFlags.Nodes > 0 || a.settings.Verbose
	if !isWanted && len(cfg.Reread) == 0 {
		return nil
	}
	_, bound, err := actors.BoundOn(p.Graph, cfg, int(a.planFlags.Nodes))
	if err == nil && isWanted {
		fmt.Fprintf(w, "\n%v\n", bound)
	}
	return err
}

// encode prints v as JSON.
func (a *app) encode(v any) error {
	e := json.NewEncoder(a.Stdout)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// describeRequests writes how many requests to a bucket the sources may cause that do not wait for the interval.
func describeRequests(w io.Writer, g *plan.Graph, store stats.Store) {
	const perCheckpoint = 4
	for _, s := range g.Steps {
		if s.Source == nil {
			continue
		}
		if p, ok := operator.As[operator.Pacer](s.Source.Source); ok {
			least, option := p.Pace()
			perDay := perCheckpoint * int64(24*time.Hour/max(least, time.Millisecond))
			fmt.Fprintf(w, "\nstep %q starts a checkpoint for its input as often as every %v, which makes up to %s "+
				"requests a day to %s; for fewer, raise %s\n", s.Name, least, report.Number(perDay), store.Name, option)
		}
	}
}

// describeResumption makes the checks of a start, and writes what it would do.
func (a *app) describeResumption(w io.Writer, p *plan.Plan) (*actors.Resumption, error) {
	cfg := a.config()
	cfg.Logger = a.logger()
	var err error
	if cfg.Bucket, err = a.settings.bucket(&a.Options, a.jobName()); err != nil {
		return nil, &usageError{err}
	}
	r, err := actors.Resume(p.Graph, cfg)
	if r == nil {
		return nil, err
	}
	if err := cmp.Or(err, a.writeText(w, "resumption", r)); err != nil || r.Manifest == nil || r.Manifest.Final {
		return r, err
	}
	fmt.Fprintln(w)
	return r, a.writeText(w, "checkpoint", r.Manifest)
}

// changesFirst returns the steps of a start in the order of their importance: refused, changed, and kept.
func changesFirst(all []restore.Change) []restore.Change {
	rank := func(c restore.Change) int {
		switch {
		case c.Action == restore.Refuse:
			return 0
		case c.Action != restore.Keep:
			return 1
		case c.Why != "":
			return 2
		}
		return 3
	}
	return slices.SortedStableFunc(slices.Values(all), func(a, b restore.Change) int { return rank(a) - rank(b) })
}

// startJSON is the member "start" of a plan in JSON.
type startJSON struct {
	Checkpoint uint64       `json:"checkpoint"`
	Steps      []changeJSON `json:"steps"`
	Refusals   []errorJSON  `json:"refusals"`
	Unchecked  []errorJSON  `json:"unchecked"`
	Warnings   []string     `json:"warnings,omitempty"`
}

type changeJSON struct {
	Step   string         `json:"step"`
	Action restore.Action `json:"action"`
	Why    string         `json:"why,omitempty"`
}

type errorJSON struct {
	Step  string `json:"step,omitempty"`
	Error string `json:"error"`
}

// encodePlan prints a plan as JSON, with its commits and its start unless they are nil.
func (a *app) encodePlan(p *plan.Plan, commits *report.Commits, r *actors.Resumption) error {
	object, err := p.MarshalJSON()
	if err != nil {
		return err
	}
	add := func(name string, v any) {
		member, _ := json.Marshal(v) // it has only strings and numbers
		object = fmt.Appendf(object[:bytes.LastIndexByte(object, '}')], ",%q:%s}", name, member)
	}
	if commits != nil {
		add("commits", commits)
	}
	if r != nil {
		start := startJSON{r.Checkpoint, []changeJSON{}, errorsJSON(r.Refusals), errorsJSON(r.Unchecked), r.Warnings}
		for _, c := range r.Changes {
			start.Steps = append(start.Steps, changeJSON(c))
		}
		add("start", start)
	}
	return a.encode(json.RawMessage(object))
}

// errorsJSON returns an element for each error, and for each refusal in a [restore.Error].
func errorsJSON(errs []error) []errorJSON {
	all := []errorJSON{}
	for _, err := range errs {
		if state, ok := errors.AsType[*restore.Error](err); ok {
			for _, r := range state.Refusals {
				all = append(all, errorJSON{r.Step, r.Error()})
			}
		} else {
			all = append(all, errorJSON{message.FailureOf(err).Step, err.Error()})
		}
	}
	return all
}
