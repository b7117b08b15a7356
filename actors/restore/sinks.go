package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A SinkRecovery says which sinks a host recovers before an attempt. If each host has output of its own, each host
// recovers that. The leader's host recovers all other output.
type SinkRecovery struct {
	Deploy *message.Deploy
	Host   string
	// Generation is the generation of the attempt if another node may lead the next one, otherwise 0.
	Generation snapshot.Generation
	CheckStore StoreCheck
	Fault      func(point string)
}

// recovers reports whether the host recovers the sink of a step.
func (x *SinkRecovery) recovers(s *plan.Step) bool {
	return s != nil && s.Sink != nil && (x.Host == x.Deploy.Leader || x.Deploy.IsPerHost(s.Sink))
}

// commits reports whether the host commits a prepared transaction of a step. The leader's host also commits those of
// hosts that the attempt no longer has.
func (x *SinkRecovery) commits(s *plan.Step, c *snapshot.PendingCommit) bool {
	if !x.recovers(s) || IsGrouped(s.Sink) {
		return false
	}
	if !x.Deploy.IsPerHost(s.Sink) || c.Host == x.Host {
		return true
	}
	return x.Host == x.Deploy.Leader && !slices.Contains(x.Deploy.Hosts, c.Host)
}

// RecoverSinks first lets all sinks confirm that the flow owns their output. Then it commits the prepared output of
// the checkpoint again, and lets all sinks remove output that belongs to no checkpoint.
func (r *Restored) RecoverSinks(ctx context.Context, g *plan.Graph, x SinkRecovery) error {
	if err := r.eachSink(g, x, "claim sink", func(s operator.Sink, of operator.Recovery) error {
		if c, ok := operator.As[operator.Claimer](s); ok {
			return c.Claim(ctx, of)
		}
		return nil
	}); err != nil {
		return err
	}
	if err := r.commit(ctx, g, x); err != nil {
		return err
	}
	return r.eachSink(g, x, "recover sink", func(s operator.Sink, of operator.Recovery) error {
		x.Fault(env.BeforeRecover)
		defer x.Fault(env.AfterRecover)
		return s.Recover(ctx, of)
	})
}

// eachSink calls f with each sink that the host recovers. Action describes f in errors.
func (r *Restored) eachSink(
	g *plan.Graph, x SinkRecovery, action string, f func(operator.Sink, operator.Recovery) error,
) error {
	of := operator.Recovery{
		Flow: g.Flow, State: x.Deploy.State, Restored: r.ID(), Kept: x.Deploy.Kept, Generation: uint64(x.Generation),
		Consent: x.Deploy.Consent,
	}
	for _, s := range g.Steps {
		if !x.recovers(s) {
			continue
		}
		of.Step, of.Tokens = s.Name, r.tokens(s, x)
		if err := operator.Call(func() error { return f(s.Sink, of) }); err != nil {
			return &message.TaskError{
				Flow: g.Flow, Step: s.Name, Kind: message.KindOf(err, message.Sink),
				Err: fmt.Errorf("%s: %w", action, s.Conceal(err)),
			}
		}
	}
	return nil
}

// toCommit returns the manifest with the transactions that are committed again, or nil if there is no checkpoint.
func (r *Restored) toCommit() *snapshot.Manifest {
	m := r.Manifest
	if m != nil && m.CommittedOn != "" && m.CommittedOn != r.Store.ID() {
		return m.Committed() // only on that store, sinks know their commits and can check them
	}
	return m
}

// tokens returns the transactions of a step that the host commits again.
func (r *Restored) tokens(s *plan.Step, x SinkRecovery) (tokens [][]byte) {
	m := r.toCommit()
	if m == nil {
		return nil
	}
	for _, t := range m.Tasks {
		for _, c := range t.Commits {
			if c.Step == s.Name && x.commits(s, &c) {
				tokens = append(tokens, c.Token)
			}
		}
	}
	return tokens
}

// commit commits the output that tasks have prepared for the checkpoint. Some of it may be committed already.
func (r *Restored) commit(ctx context.Context, g *plan.Graph, x SinkRecovery) error {
	m := r.toCommit()
	if m == nil {
		return nil
	}
	for _, t := range m.Tasks {
		x.Fault(env.BeforeRecommit)
		for _, c := range t.Commits {
			s := g.Step(c.Step)
			if !x.commits(s, &c) {
				continue
			}
			if err := operator.Call(func() error { return s.Sink.Commit(ctx, c.Token) }); err != nil {
				return &message.TaskError{
					Flow: g.Flow, Step: c.Step, Subtask: c.Subtask, Kind: message.KindOf(err, message.Sink),
					Err: fmt.Errorf("commit checkpoint %d again: %w", r.ID(), s.Conceal(err)),
				}
			}
		}
	}
	if x.Host != x.Deploy.Leader {
		return nil
	}
	for _, group := range CommitGroups(g, m, x.CheckStore) {
		for i, o := range group {
			if o.Fill.IsFirst {
				group[i].Superseded = FillOf(r.compared.manifest, o.Step)
			}
		}
		if err := group.Commit(ctx, g, r.ID()); err != nil {
			return err
		}
	}
	return nil
}
