package actors

import (
	"context"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// This file has the attempt's part in the backlogs of sinks; see backlog.go in package restore.

// watchBacklogs lets a sink that sends in the background fail the attempt. The sinks stop when the outcome is known.
func (a *attempt) watchBacklogs() {
	g := a.plan.Graph
	for _, s := range g.Steps {
		sink, ok := operator.As[operator.Backlogger](s.Sink)
		if !ok {
			continue
		}
		a.goroutines.Go(func() {
			if err := operator.Call(func() error { return sink.WatchBacklog(a.ctx) }); err != nil {
				a.sendLeader(message.Failed{Err: &message.TaskError{
					Flow: g.Flow, Step: s.Name, Attempt: a.order.Attempt, Kind: message.KindOf(err, message.Sink),
					Err: fmt.Errorf("send committed output: %w", s.Conceal(err)),
				}})
			}
		})
	}
}

// settleBacklogs records in the last checkpoint which output is still unsent after its commit. So the next run repeats
// nothing, and if all is sent, it may lack the sink or be of an earlier release.
func (c *checkpoints) settleBacklogs(ctx context.Context) error {
	g, last := c.plan.Graph, c.latest.Load()
	if last == 0 || c.job.host.Name != "" || !slices.ContainsFunc(g.Steps, hasBacklog) {
		return nil
	}
	m, err := c.job.host.Store.Load(last)
	if err != nil {
		return err
	}
	m = restore.CaptureBacklogs(g, operator.Barrier{Last: true, Savepoint: m.Kind == snapshot.Savepoint}).Amend(m)
	if m == nil {
		return nil
	}
	if err := c.job.host.Store.Replace(c.order.Generation, m); err != nil {
		return err
	}
	return c.uploads.Amend(ctx, m)
}

func hasBacklog(s *plan.Step) bool {
	_, ok := operator.As[operator.Backlogger](s.Sink)
	return ok
}

// releaseSpilled deletes the spilled output that has been sent. The last checkpoint is recorded as committed.
func releaseSpilled(j *Job) {
	release := restore.CaptureBacklogs(j.graph, operator.Barrier{Last: true}).Releaser()
	if release == nil {
		return
	}
	ctx, cancel := j.lastWords()
	defer cancel()
	if err := release(ctx); err != nil {
		j.cfg.Logger.Warn("delete output that has been sent", "err", err)
	}
}
