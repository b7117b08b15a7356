package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

type stateFlags struct {
	Limit  int    `default:"50" want:"more than 0" help:"the most keys, or entries of each table; at most 500 entries"`
	Offset int    `want:"0 or more" help:"skip this number of entries of each table"`
	Only   string `help:"show only this table of the step"`
}

// stateCommand returns the command that shows keyed state.
func (a *app) stateCommand() *cli.Command {
	f := &stateFlags{}
	own := slices.Concat(paramsIn(f), a.clusterFlags, selectParams(a.settingFlags, "http", "state", "from", "flow"))
	return &cli.Command{
		Name: "state", ArgsUsage: subjectArguments,
		Usage: "show what a step holds for a key: in a job, the program at -http, or a checkpoint",
		Description: "With -http or -state, leave out JOB. Without KEY, the command lists keys;\n" +
			"without STEP, the steps. With -state it builds the flow, and needs\n" +
			"the flags of the flow that the run had.",
		Flags: append(a.yieldingFlags(own, ""), hideFlags(flags(a.flowFlags, ""))...),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			return a.withCall(a.showState(ctx, cmd.Args().Slice(), f))
		},
	}
}

// A stateSource answers the requests of the command state.
type stateSource struct {
	get  func(*nodev1.GetStateRequest) (*nodev1.GetStateResponse, error)
	list func(*nodev1.ListStateKeysRequest) (*nodev1.ListStateKeysResponse, error)
}

func (a *app) showState(ctx context.Context, args []string, f *stateFlags) error {
	s, err := a.parseSubject(args, a.settings.HTTP != "" || a.settings.State != "")
	if err != nil {
		return err
	}
	prefersState := a.settings.HTTP == "" || selectParams(a.settingFlags, "state")[0].set // over the environment
	if s.job == "" && a.settings.State != "" && prefersState {
		return a.showStoredState(ctx, s, f)
	}
	c, err := a.connectionTo(s.job)
	switch {
	case err != nil:
		return err
	case selectParams(a.settingFlags, "from")[0].set:
		return usagef("-from %d: needs the state directory, -state DIR", a.settings.From)
	case s.step == "":
		return a.listSteps(ctx, c, s.job)
	}
	return a.printState(s, f, stateSource{
		get: func(q *nodev1.GetStateRequest) (*nodev1.GetStateResponse, error) { return ask(ctx, c, api.GetState, q) },
		list: func(q *nodev1.ListStateKeysRequest) (*nodev1.ListStateKeysResponse, error) {
			return ask(ctx, c, api.ListStateKeys, q)
		},
	})
}

// showStoredState shows the state in a checkpoint. Only the flow knows the types of its keys, and their hashes.
func (a *app) showStoredState(ctx context.Context, s subject, f *stateFlags) error {
	if len(a.Flows) == 0 {
		return usagef("this program has no flows, and so does not know their keys; use the program of the flow, or " +
			"\"checkpoints dump\"")
	}
	if err := a.needFlow(); err != nil {
		return err
	}
	a.choosePlanner(ctx)
	g, err := a.build("")
	if err != nil {
		return fmt.Errorf("build the flow, which needs the flags that the run had: %w", err)
	}

	err = a.viewCheckpoint(a.settings.From, func(from *restore.Restored) error {
		if m := from.Manifest; m.Flow != g.Flow {
			return fmt.Errorf("%s has the state of flow %s, and not of %s", a.settings.State, m.Flow, g.Flow)
		}
		r := actors.StoredState(g, from)
		if s.step == "" {
			return a.printSteps(apiserver.Inspectables(r.Steps()))
		}
		return a.printState(s, f, stateSource{
			get: func(q *nodev1.GetStateRequest) (*nodev1.GetStateResponse, error) {
				answer, err := apiserver.GetState(ctx, r, q)
				if err == nil {
					answer.Checkpoint = from.ID()
				}
				return answer, apiserver.Plain(err)
			},
			list: func(q *nodev1.ListStateKeysRequest) (*nodev1.ListStateKeysResponse, error) {
				answer, err := apiserver.ListStateKeys(ctx, r, q)
				return answer, apiserver.Plain(err)
			},
		})
	})
	if errors.Is(err, snapshot.ErrLocked) {
		err = fmt.Errorf("%w, or ask the running flow (-http or -to)", err)
	}
	return err
}

// printState prints the state of a key, or lists keys.
func (a *app) printState(s subject, f *stateFlags, from stateSource) error {
	if s.key == nil {
		return a.printKeys(s, f, from)
	}
	r, err := from.get(&nodev1.GetStateRequest{
		Name: s.job, Step: s.step, Key: *s.key, Table: f.Only, Offset: uint64(f.Offset),
		Limit: uint32(min(f.Limit, 1<<30)),
	})
	if err != nil {
		return err
	}
	if a.cluster.Output == "json" {
		return a.encode(embedJSON(fieldsIn(r), "value"))
	}

	w := newTable(a.Stdout)
	fmt.Fprintf(w, "key %s of step %s, %s\n", printable(r.Key), s.step, describeOwner(r))
	for _, t := range r.Tables {
		writeStateTable(w, t)
	}
	return w.Flush()
}

func describeOwner(r *nodev1.GetStateResponse) string {
	text := fmt.Sprintf("in checkpoint %d (key group %d", r.Checkpoint, r.KeyGroup)
	if r.Checkpoint == 0 {
		text = fmt.Sprintf("now and not yet committed (key group %d, subtask %d", r.KeyGroup, r.Subtask)
	}
	if r.Node != "" {
		text += " on node " + r.Node
	}
	if r.Watermark != nil {
		text += ", watermark " + instant(r.Watermark)
	}
	return text + ")"
}

func writeStateTable(w io.Writer, t *nodev1.StateTable) {
	if t.Total == 0 {
		fmt.Fprintf(w, "\n%s: nothing\n", t.Name)
		return
	}
	fmt.Fprintf(w, "\n%s: %s\n", t.Name, report.Count(int64(t.Total), "entry"))
	for _, e := range t.Entries {
		var columns []string
		switch {
		case e.WindowStart != nil:
			columns = append(columns, instant(e.WindowStart)+" to "+instant(e.WindowEnd))
		case e.Time != nil:
			columns = append(columns, instant(e.Time))
		case e.Label != "":
			columns = append(columns, e.Label)
		}
		if e.Expires != nil {
			columns = append(columns, "expires "+instant(e.Expires))
		}
		if e.Json != "" {
			columns = append(columns, e.Json)
		}
		fmt.Fprintf(w, "  %s\n", strings.Join(columns, "\t"))
	}
	if next := t.Offset + uint64(len(t.Entries)); next < t.Total {
		fmt.Fprintf(w, "  and %d more: -only %s -offset %d\n", t.Total-next, t.Name, next)
	}
}

// printKeys prints as many keys as the limit says, one on each line.
func (a *app) printKeys(s subject, f *stateFlags, from stateSource) error {
	if f.Only != "" || f.Offset != 0 {
		return usagef("-only and -offset select entries of a key; add KEY")
	}
	keys, q := []string{}, &nodev1.ListStateKeysRequest{Name: s.job, Step: s.step}
	for more := true; more && len(keys) < f.Limit; more = q.Cursor != "" {
		q.Limit = uint32(min(f.Limit-len(keys), 1<<30))
		r, err := from.list(q)
		if err != nil {
			return err
		}
		keys, q.Cursor = append(keys, r.Keys...), r.Cursor
	}
	if a.cluster.Output == "json" {
		return a.encode(map[string]any{"keys": keys, "complete": q.Cursor == ""})
	}

	var err error
	for _, key := range keys {
		_, writeErr := fmt.Fprintln(a.Stdout, printable(key))
		err = cmp.Or(err, writeErr)
	}
	if q.Cursor != "" {
		a.printf("there may be more keys; -limit shows them")
	} else if len(keys) == 0 {
		a.printf("no key has state in step %s", s.step)
	}
	return err
}
