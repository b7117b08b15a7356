package actors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/balancer"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/workload"
)

// Balancing says whether a job moves key groups from busy tasks to others without a request.
type Balancing int

// The kinds of balancing.
const (
	BalanceAuto Balancing = iota // if the flow has a spatial step, and can move key groups while it runs
	BalanceOn
	BalanceOff
)

// Balance moves key groups from the busiest tasks of each step to others, once. It moves nothing if no task is more
// than 20 % above the mean of its step, or if a move would cost more time than it gains. The report names the
// moves, or the reason for none. Balance waits for other changes of the job, and returns when the moves are done.
func (j *Job) Balance(ctx context.Context) (report string, err error) {
	if err = checkBalance(j.Plan(), &j.cfg); err == nil {
		report, err = j.balancer().Once(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("balance flow %q: %w", j.graph.Flow, err)
	}
	return report, nil
}

// checkBalance returns an error if a job cannot move key groups while it runs.
func checkBalance(p *plan.Plan, cfg *Config) error {
	if cfg.MicroBatch != nil {
		return errors.New("key groups do not move between micro-batches; leave -batch out")
	}
	for _, s := range p.Graph.Steps {
		if s.Source != nil && !operator.IsLossless(s.Source.Source) {
			return fmt.Errorf("step %q cannot read its input again, and a move that fails would lose records", s.Name)
		}
	}
	return nil
}

// keyedSteps describes the first step of each vertex, by the name of the vertex.
func keyedSteps(p *plan.Plan) map[string]stats.KeyedStep {
	steps := map[string]stats.KeyedStep{}
	for _, v := range p.Vertices {
		first := p.Graph.Steps[v.Steps[0]]
		steps[v.Name] = stats.KeyedStep{Name: first.Name, Grid: p.GridOf(v), HotKeys: first.HotKeys}
	}
	return steps
}

// balancesItself reports whether a job balances without a request.
func balancesItself(p *plan.Plan, cfg *Config) bool {
	isSpatial := slices.ContainsFunc(p.Vertices, func(v *plan.Vertex) bool { return p.GridOf(v) != nil })
	return cfg.Balance == BalanceOn || cfg.Balance == BalanceAuto && isSpatial && checkBalance(p, cfg) == nil
}

// startBalancing starts continuous balancing if the job has it. It returns a function that ends it and waits for that.
func (j *Job) startBalancing(ctx context.Context) (stop func()) {
	if !j.cfg.isBalanced {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { j.balancer().Run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

func (j *Job) balancer() *balancer.Balancer {
	return &balancer.Balancer{Job: balancedJob{j}, Round: j.host.Round(), Gossip: j.cfg.Gossip, Log: j.cfg.Logger}
}

// A balancedJob implements [balancer.Job].
type balancedJob struct{ job *Job }

func (b balancedJob) Layout() (balancer.Layout, error) {
	j := b.job
	if j.stats.hasEnded() {
		return balancer.Layout{}, fmt.Errorf("it %w", ErrNotRunning)
	}
	now := j.layout.Load()
	l := balancer.Layout{
		Plan: now.plan, Assignment: now.assignment, Hosts: now.hosts, IsChanging: j.IsMoving(),
		IsDraining: j.draining.Err() != nil,
	}
	if l.Assignment != nil {
		l.Stamp = j.host.Stamp(l.Assignment.OwnersHash())
	}
	return l, nil
}

func (b balancedJob) Summarize(ctx context.Context, name string) ([]byte, error) {
	answer, err := host.As[message.Summary](b.ask(ctx, name, message.Summarize{}))
	return answer.Data, err
}

func (b balancedJob) Propose(ctx context.Context, name string, q message.Propose) ([]workload.Proposal, error) {
	answer, err := host.As[message.Proposed](b.ask(ctx, name, q))
	return answer.Proposals, err
}

func (b balancedJob) Move(ctx context.Context, m balancer.Move) error {
	if err := b.job.Move(ctx, Change{Owners: m.Owners}); err != nil {
		return err
	}
	b.job.stats.addBalanceMove(m.Groups, m.Report)
	b.job.cfg.Logger.Info("balanced", "what", m.Report)
	return nil
}

// ask sends a request to a host, and counts the bytes of request and answer.
func (b balancedJob) ask(ctx context.Context, name string, request any) (any, error) {
	h := b.job.host
	answer, err := h.Ask(ctx, name, request)
	if err == nil && name != h.Name {
		b.job.stats.addBalanceBytes(letterBytes(h.Job, request) + letterBytes(h.Job, answer))
	}
	return answer, err
}

// letterBytes returns the size of a message between hosts.
func letterBytes(job uint64, body any) int {
	b, _ := message.Encode(message.Letter{Job: job, Call: job, Body: body}) // it has been sent, so it can be encoded
	return len(b)
}

func (j *jobStats) setBalance(continuous bool, steps map[string]stats.KeyedStep) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Balance.Continuous, j.job.Balance.Steps = continuous, steps
}

func (j *jobStats) addBalanceMove(groups int, report string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	b := &j.job.Balance
	b.Moves, b.Groups, b.Last = b.Moves+1, b.Groups+int64(groups), report
}

func (j *jobStats) addBalanceBytes(n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.job.Balance.Bytes += int64(n)
}

// keepWorkloads returns a report with the stats of workloads that its host has sent before and now leaves out. The
// caller holds the lock.
func (j *jobStats) keepWorkloads(r message.Report) message.Report {
	known := map[int]*stats.Workload{} // by number of the task
	for _, t := range j.reports[r.Host].Tasks {
		if t.Workload != nil {
			known[t.ID.Number] = t.Workload
		}
	}

	r.Tasks = append([]message.TaskReport(nil), r.Tasks...) // the leader has the same report
	for i := range r.Tasks {
		switch t := &r.Tasks[i]; {
		case t.Workload == nil:
			t.Workload = known[t.ID.Number]
		case r.Host != j.own:
			j.job.Balance.Bytes += int64(message.WorkloadBytes(t.Workload))
		}
	}
	return r
}
