package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

type historyFlags struct {
	Since       timeOrAge `help:"begin at this time, or this long before the end, such as 12h; default 1h"`
	Until       timeOrAge `help:"end at this time, or this long ago; default the latest sample"`
	Series      []string  `help:"figures, each NAME or STEP/NAME; * for all; default the main ones of the job"`
	Points      int       `default:"60" want:"more than 0" help:"largest number of steps of a figure"`
	N           int       `default:"50" want:"more than 0" help:"largest number of events or checkpoints"`
	Checkpoints bool      `help:"list the checkpoints with their phases instead"`
}

// mainSeries are the figures that the command history shows by default.
var mainSeries = []string{"read", "written", "dropped", "lag", "backlog", "busy", "memory", "checkpoint_duration"}

func (a *app) historyCommand() *cli.Command {
	return withFlags(a.askCommand("history [JOB]", "show what has happened to a job, to the program at -http, or "+
		"in -state DIR", a.showHistory, "http", "state"), &a.historyFlags)
}

// showHistory executes the command history.
func (a *app) showHistory(ctx context.Context, job string) error {
	h, err := a.historyOf(ctx, job)
	if err != nil {
		return err
	}
	if a.historyFlags.Checkpoints {
		return a.showCheckpointRuns(ctx, h, job)
	}

	q := a.historyFlags.request(job, a.now())
	figures, err := h.ReadHistory(ctx, q)
	if err != nil {
		return err
	}
	from, first := figures.Start, figures.First
	hasSamples := slices.ContainsFunc(figures.Samples, func(n uint32) bool { return n > 0 })
	if a.cluster.Output != "json" && hasSamples && first.AsTime().After(from.AsTime()) {
		q.From = first // a short history fills the charts, too
		if finer, err := h.ReadHistory(ctx, q); err == nil {
			figures = finer
		}
	}
	events, err := h.ListEvents(ctx, &nodev1.ListEventsRequest{
		Name: job, From: from, To: q.To, Limit: uint32(min(a.historyFlags.N, 1<<30)),
	})
	if err != nil {
		return err
	}
	a.warn(slices.Compact(slices.Sorted(slices.Values(slices.Concat(figures.Warnings, events.Warnings))))...)
	if len(a.historyFlags.Series) > 0 && len(figures.Series) == 0 {
		a.warn("-series: the period has no such figure; '*' lists those of the job, and '*/*' those of its steps")
	}
	if events.Next != "" {
		a.warn(fmt.Sprintf("these are the latest %d events; raise -n, or set -until", len(events.Events)))
	}
	if a.cluster.Output == "json" {
		return a.encode(historyJSON(figures, events.Events))
	}
	return report.WriteHistory(a.Stdout, figures, events.Events, time.Local)
}

// request returns the request for the figures that the flags ask for.
func (f *historyFlags) request(job string, now time.Time) *nodev1.ReadHistoryRequest {
	q := &nodev1.ReadHistoryRequest{
		Name: job, Points: uint32(min(f.Points, 1<<30)), LastNanos: int64(cmp.Or(f.Since.age, time.Hour)),
		From: timestampOf(f.Since.time), To: timestampOf(f.Until.at(now)),
	}
	names := f.Series
	if len(names) == 0 {
		names = mainSeries
	}
	for _, name := range names {
		i := strings.LastIndex(name, "/")
		q.Series = append(q.Series, &nodev1.SeriesKey{Step: name[:max(i, 0)], Name: name[i+1:]})
	}
	return q
}

func timestampOf(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

// historyJSON returns figures and events as one object. JSON has no NaN, so a point without a value is null.
func historyJSON(figures *nodev1.ReadHistoryResponse, events []*nodev1.JobEvent) map[string]any {
	all := fieldsIn(figures)
	series := []any{}
	for _, s := range figures.Series {
		fields := map[string]any{"key": fieldsIn(s.Key)}
		for name, values := range map[string][]float32{"min": s.Min, "mean": s.Mean, "max": s.Max} {
			list := make([]any, len(values))
			for i, v := range values {
				if v == v {
					list[i] = v
				}
			}
			fields[name] = list
		}
		series = append(series, fields)
	}
	all["series"], all["live"] = series, figures.Live
	all["gaps"], all["verdicts"], all["events"] = listOf(figures.Gaps), listOf(figures.Verdicts), listOf(events)
	return all
}

// listOf converts messages to a list for JSON that is never null.
func listOf[M proto.Message](messages []M) []any {
	list := []any{}
	for _, m := range messages {
		list = append(list, fieldsIn(m))
	}
	return list
}

func (a *app) showCheckpointRuns(ctx context.Context, h history.Part, job string) error {
	f := &a.historyFlags
	r, err := h.ListCheckpointRuns(ctx, &nodev1.ListCheckpointRunsRequest{
		Name: job, Limit: uint32(min(f.N, 1<<30)), Before: timestampOf(f.Until.at(a.now())),
	})
	if err != nil {
		return err
	}
	a.warn(r.Warnings...)
	if f.Since.String() != "" && len(r.Runs) > 0 {
		since := f.Since.at(cmp.Or(f.Until.at(a.now()), r.Runs[0].Started.AsTime()))
		isEarlier := func(run *nodev1.CheckpointRun) bool { return run.Started.AsTime().Before(since) }
		if i := slices.IndexFunc(r.Runs, isEarlier); i >= 0 {
			r.Runs, r.More = r.Runs[:i], false
		}
	}
	if a.cluster.Output == "json" {
		return a.encode(map[string]any{"runs": listOf(r.Runs), "more": r.More})
	}
	return report.WriteCheckpointRuns(a.Stdout, r.Runs, time.Local)
}

// historyOf returns the history that the command line names.
func (a *app) historyOf(ctx context.Context, job string) (history.Part, error) {
	isSet := func(name string) bool { return selectParams(a.settingFlags, name)[0].set }
	switch {
	case isSet("state") && (job != "" || isSet("http")):
		return nil, usagef("-state %s: name only one of a job, -http and -state", a.settings.State)
	case job == "" && a.settings.State != "" && !isSet("http"):
		h, err := openPast(ctx, a.settings.State)
		return history.Whole{Own: h.Store}, err
	}
	c, err := a.connectionTo(job)
	if usage, ok := errors.AsType[*usageError](err); ok {
		err = usagef("%w, or its directory, -state DIR", usage)
	}
	return remoteHistory{c}, err
}

// A remoteHistory is a [history.Part] that asks a cluster or a program.
type remoteHistory struct{ c *connection }

// ReadHistory implements [history.Part].
func (r remoteHistory) ReadHistory(
	ctx context.Context, q *nodev1.ReadHistoryRequest,
) (*nodev1.ReadHistoryResponse, error) {
	return ask(ctx, r.c, api.ReadHistory, q)
}

// ReadMoment implements [history.Part].
func (r remoteHistory) ReadMoment(
	ctx context.Context, q *nodev1.ReadMomentRequest,
) (*nodev1.ReadMomentResponse, error) {
	return ask(ctx, r.c, api.ReadMoment, q)
}

// ListEvents implements [history.Part].
func (r remoteHistory) ListEvents(
	ctx context.Context, q *nodev1.ListEventsRequest,
) (*nodev1.ListEventsResponse, error) {
	return ask(ctx, r.c, api.ListEvents, q)
}

// ListCheckpointRuns implements [history.Part].
func (r remoteHistory) ListCheckpointRuns(
	ctx context.Context, q *nodev1.ListCheckpointRunsRequest,
) (*nodev1.ListCheckpointRunsResponse, error) {
	return ask(ctx, r.c, api.ListCheckpointRuns, q)
}
