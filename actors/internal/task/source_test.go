package task

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// ledger keeps the latest manifest in memory and ignores all observations.
type ledger struct{ latest *snapshot.Manifest }

func (l *ledger) Save(m *snapshot.Manifest, _ bool) (uint64, error) {
	l.latest = m
	return 0, nil
}

func (*ledger) Collect(context.Context) error               { return nil }
func (*ledger) NotifySources(context.Context, uint64) error { return nil }
func (*ledger) Pending(uint64, time.Time, []message.TaskID) {}
func (*ledger) Durable(stats.Checkpoint)                    {}
func (*ledger) Failed(uint64, error)                        {}
func (*ledger) Committed(stats.PartTime)                    {}
func (*ledger) Holding([]stats.Hold)                        {}
func (*ledger) Publishing()                                 {}
func (*ledger) Scheduled(governor.Proposal)                 {}

// growingJob has a leader and two tasks of a source that grows.
type growingJob struct {
	leader  *lead.Leader
	sources [2]*source
	mailbox []any // of the leader
	now     time.Time
	ledger
}

func newGrowingJob(t *testing.T, restored *snapshot.Manifest) *growingJob {
	g := &growingJob{now: time.Unix(1000, 0)}
	step := &plan.Step{Name: "in", Source: &plan.SourceSpec{Source: growing{}}}
	for i := range g.sources {
		g.sources[i] = &source{taskID: message.TaskID{Number: i, Subtask: i}, step: step, spec: step.Source}
	}
	p := &plan.Plan{
		Graph:    &plan.Graph{Flow: "growing", Steps: []*plan.Step{step}},
		Vertices: []*plan.Vertex{{Name: "in", Parallelism: len(g.sources), Steps: []int{0}}},
	}
	g.leader = lead.New(lead.Config{
		Plan: p, Deploy: message.Deploy{Assignment: plan.Assign(p, 1), Restored: restored},
		Checkpoints: lead.CheckpointConfig{Interval: time.Second, Timeout: time.Hour, Next: 1},
		Messenger:   g, Go: func(f func()) { f() }, Context: t.Context(),
		End:   func(o lead.Outcome) { t.Fatalf("ended: %+v", o) },
		Store: &g.ledger, Observer: &g.ledger, Clock: env.NewClock(), Log: slog.New(slog.DiscardHandler),
		Fault: func(string) {},
	})
	return g
}

func (g *growingJob) SendHost(string, any) {}

func (g *growingJob) SendLeader(_ *message.Deploy, msg any) { g.mailbox = append(g.mailbox, msg) }

func (g *growingJob) SendTask(_ *message.Deploy, task message.TaskID, msg any) {
	s := g.sources[task.Subtask]
	switch m := msg.(type) {
	case message.Assign:
		s.addSplits(m)
	case message.SplitsGone:
		s.forget(m)
	case message.Inject:
		part := snapshot.TaskSnapshot{Vertex: "in", Subtask: task.Subtask, Splits: s.offsets()}
		g.mailbox = append(g.mailbox, message.Acked{Task: task, Checkpoint: m.Checkpoint, Part: part})
	}
}

// checkpoint completes a checkpoint and returns the number of splits in it.
func (g *growingJob) checkpoint() int {
	before := g.latest
	for g.latest == before {
		g.now = g.now.Add(time.Minute)
		g.leader.Receive(lead.Tick{Now: g.now})
		for len(g.mailbox) > 0 {
			msg := g.mailbox[0]
			g.mailbox = g.mailbox[1:]
			g.leader.Receive(msg)
		}
	}
	return len(g.latest.Splits())
}

// TestForgottenSplitsLeaveCheckpoints finds, reads and forgets many splits, with restarts in between.
// Afterwards a checkpoint is as small as before.
func TestForgottenSplitsLeaveCheckpoints(t *testing.T) {
	t.Parallel()
	rounds, each := long.Cases(12, 12, 100), long.Cases(1000, 2000, 10_000)
	g := newGrowingJob(t, nil)
	first := message.Split{Split: operator.Split{ID: "first"}}
	g.leader.Receive(message.SplitsFound{Step: "in", Splits: []message.Split{first}})
	if n := g.checkpoint(); n != 1 {
		t.Fatalf("the first checkpoint has %d splits, want 1", n)
	}

	for round := range rounds {
		found, names := message.SplitsFound{Step: "in"}, make([]string, each)
		for i := range each {
			names[i] = fmt.Sprint(round, "-", i)
			found.Splits = append(found.Splits, message.Split{Split: operator.Split{ID: names[i]}})
		}
		g.leader.Receive(found)
		for _, s := range g.sources {
			for i := len(s.splits) - 1; i >= 0; i-- {
				if split := s.splits[i]; split.ID != "first" {
					s.finishSplit(split)
				}
			}
		}
		if n := g.checkpoint(); n != 1+each {
			t.Fatalf("round %d: the checkpoint has %d splits, want %d", round, n, 1+each)
		}
		if round%10 == 9 { // after a restart the leader has the finished splits
			g = newGrowingJob(t, g.latest)
			g.leader.Receive(message.SplitsFound{Step: "in"})
		}
		g.leader.Receive(message.SplitsGone{Step: "in", Splits: names})
		if n := g.checkpoint(); n != 1 {
			t.Fatalf("round %d: the checkpoint has %d splits after all but one were forgotten, want 1", round, n)
		}
	}
}
