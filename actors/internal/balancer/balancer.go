// Package balancer evens out the loads of a job's tasks, by moving key groups.
//
// A [Balancer] runs beside the leader of a job, which it knows only as a [Job]. In each round it surveys the loads of
// the tasks, lets package workload decide, and submits the moves of all steps as one change:
//
//	b := &balancer.Balancer{Job: job, Round: time.Second / 2, Log: log}
//	go b.Run(ctx)              // whenever it pays
//	report, err := b.Once(ctx) // on request
//
// A survey is valid for one assignment. The balancer does not occupy the job's queue while it measures, so another
// change may come between the survey and its move. The move then fails, and the balancer measures again.
//
// The package belongs to the engine: programs do not import it.
package balancer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/workload"
)

// A Job is a job as its balancer sees it.
type Job interface {
	// Layout returns where the tasks and key groups are. It fails if the job has ended.
	Layout() (Layout, error)
	// Summarize asks a host for the encoded [workload.Summary] of its tasks.
	Summarize(ctx context.Context, host string) ([]byte, error)
	// Propose asks tasks of a host which key groups they would give away.
	Propose(ctx context.Context, host string, request message.Propose) ([]workload.Proposal, error)
	// Move submits a move to the job's queue, and returns when it is done.
	Move(ctx context.Context, m Move) error
}

// A Layout describes the tasks of a job. The balancer does not change it.
type Layout struct {
	Plan       *plan.Plan
	Assignment *plan.Assignment // nil before the first attempt
	Hosts      []string         // by the index that the assignment uses
	Stamp      uint32           // of the summaries that were measured under the assignment
	IsChanging bool             // a change is under way
	IsDraining bool             // the input is about to end
}

// A Move gives key groups to other tasks.
type Move struct {
	// Owners sets the new owners in a copy of the job's assignment. It fails if that is no longer the one measured.
	Owners func(*plan.Plan, *plan.Assignment) error
	Groups int    // how many move
	Report string // for the user
}

// A Balancer balances one job. Its methods may run at the same time.
type Balancer struct {
	Job   Job
	Round time.Duration // the time in which tasks renew their estimates
	// Gossip returns the latest summaries that have come from a host without a request. It may be nil.
	Gossip func(host string) []byte
	Log    *slog.Logger
}

// measureRounds is the number of rounds for which the balancer waits for the estimates of tasks.
const measureRounds = 20

// errOtherMove says that key groups have moved since their loads were measured, or are moving.
var errOtherMove = errors.New("key groups are moving for another reason")

// Once moves key groups from the busiest tasks of each step to others, by the rules [workload.Requested]. It first
// waits until no other change is under way. The report names the moves, or the reason for none.
func (b *Balancer) Once(ctx context.Context) (report string, err error) {
	for unmeasured := 0; ctx.Err() == nil; env.Wait(ctx, b.Round) {
		report, err = b.tryOnce(ctx)
		switch {
		case errors.Is(err, errOtherMove):
			unmeasured = 0
		case !errors.Is(err, errUnmeasured):
			return report, err
		case unmeasured == measureRounds:
			return "", fmt.Errorf("%w; try again later", err)
		default:
			unmeasured++
		}
	}
	return "", ctx.Err()
}

func (b *Balancer) tryOnce(ctx context.Context) (report string, err error) {
	s, err := b.newSurvey()
	switch {
	case err != nil:
		return "", err
	case s.vertices() == nil:
		return "moved nothing: no step with keys has more than one subtask", nil
	}
	if err := s.collect(ctx, nil); err != nil {
		return "", err
	}
	return newDeciders(workload.Requested).balance(ctx, s)
}

// Run balances in each round, by the rules [workload.Continuous], until ctx ends or the job drains.
func (b *Balancer) Run(ctx context.Context) {
	d := newDeciders(workload.Continuous)
	l := listener{gossip: b.Gossip, latest: map[string]heardSummary{}}
	for wait := b.Round; ; {
		env.Wait(ctx, wait)
		if layout, err := b.Job.Layout(); err != nil || layout.IsDraining || ctx.Err() != nil {
			return
		}

		err := b.round(ctx, d, &l)
		wait = b.Round
		switch {
		case errors.Is(err, errUnmeasured): // the estimates are about to come
			wait /= 2
		case err != nil && !errors.Is(err, errOtherMove) && ctx.Err() == nil:
			b.Log.Debug("balance", "err", err)
		}
	}
}

// round is one round of continuous balancing.
func (b *Balancer) round(ctx context.Context, d *deciders, l *listener) error {
	s, err := b.newSurvey()
	if err == nil {
		err = s.collect(ctx, l.heard)
	}
	// Gossip brings summaries of different ages. That is enough to notice an imbalance, but not to choose moves.
	if err == nil && l.gossip != nil && s.isUneven(d.rules) {
		err = s.collect(ctx, nil)
	}
	if err == nil {
		_, err = d.balance(ctx, s)
	}
	return err
}

// deciders has a decider for each vertex. They remember the rounds before.
type deciders struct {
	rules    workload.Rules
	byVertex map[int]*workload.Decider
	tasks    map[int][]plan.Task // for which they decide
}

func newDeciders(r workload.Rules) *deciders {
	return &deciders{rules: r, byVertex: map[int]*workload.Decider{}, tasks: map[int][]plan.Task{}}
}

// decider returns the decider of a vertex. It is a new one if the vertex has other tasks than before.
func (d *deciders) decider(s *survey, vertex int) *workload.Decider {
	if tasks := s.Assignment.Vertices[vertex].Tasks; !slices.Equal(tasks, d.tasks[vertex]) {
		grid := task.TilesOf(s.Plan, s.Plan.Vertices[vertex])
		d.byVertex[vertex], d.tasks[vertex] = &workload.Decider{Rules: d.rules, Grid: grid}, tasks
	}
	return d.byVertex[vertex]
}

// balance decides on the loads of a survey, and carries the moves of all vertices out together.
func (d *deciders) balance(ctx context.Context, s *survey) (report string, err error) {
	next := s.Assignment.Clone()
	var moves, reasons []string
	groups := 0
	for _, v := range s.vertices() {
		o, err := d.decide(ctx, s, v, next.Vertices[v].Owners)
		switch {
		case err != nil:
			return "", err
		case o.groups > 0:
			moves, groups = append(moves, o.describeMove()), groups+o.groups
		default:
			reasons = append(reasons, o.explainRest())
		}
	}
	if groups == 0 {
		return "moved nothing: " + strings.Join(reasons, "; "), nil
	}

	report = strings.Join(moves, "; ")
	if err := s.job.Move(ctx, Move{s.replaceOwners(next), groups, report}); err != nil {
		return "", err
	}
	return report, nil
}

// decide decides which key groups of a vertex move, and changes their owners.
func (d *deciders) decide(ctx context.Context, s *survey, vertex int, owners []uint16) (*verdict, error) {
	ask := func(requests []workload.Request) ([]workload.Proposal, error) {
		return s.propose(ctx, vertex, requests)
	}
	decision, err := d.decider(s, vertex).Round(s.loads[vertex], ask)
	if err != nil {
		return nil, err
	}
	return &verdict{Decision: decision, survey: s, vertex: vertex, groups: decision.Apply(owners)}, nil
}

// replaceOwners returns the function for [Move.Owners] that sets the owners of the next assignment, unless another
// move has come between.
func (s *survey) replaceOwners(next *plan.Assignment) func(*plan.Plan, *plan.Assignment) error {
	return func(_ *plan.Plan, a *plan.Assignment) error {
		if a.OwnersHash() != s.Assignment.OwnersHash() {
			return errOtherMove
		}
		for v := range a.Vertices {
			a.Vertices[v].Owners = next.Vertices[v].Owners
		}
		return nil
	}
}
