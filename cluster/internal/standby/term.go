package standby

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/cluster/internal/lease"
)

// A term is the time in which a replica has held the lease.
type term struct {
	err     error // of the job
	hasRun  bool  // its tasks have started
	isLost  bool  // another replica has the lease
	isStuck bool  // the job could not be closed, so its tasks may still use the graph
}

// A sequel says how a replica goes on after a term.
type sequel int

const (
	end     sequel = iota // the run returns the error of the term
	deposed               // it stands by
	refused               // it stands by, and reports the error
)

// next returns the sequel of a term. The first one has begun with the run. A deposed job may fail in any way before it
// meets the fence, because its sources and sinks see the work of its successor.
func (t term) next(isFirst, isStopped bool) sequel {
	switch {
	case t.err == nil || t.isStuck:
		return end
	case t.isLost || errors.Is(t.err, remote.ErrFenced) || errors.Is(t.err, remote.ErrContended):
		return deposed
	case t.hasRun || isFirst || isStopped:
		return end
	}
	return refused
}

// releaseTimeout limits the release of the lease, which would soon expire anyway.
const releaseTimeout = 2 * time.Second

// lead runs the job for one term, and releases the lease.
func (r *Replica) lead(ctx context.Context, isFirst bool) (t term) {
	r.cfg.Tell(slog.LevelInfo, "lead", "leading as replica "+r.name)
	held, lose := context.WithCancel(context.Background())
	defer lose()
	stopRenewing := r.renew(lose)
	t = r.runJob(ctx, held, isFirst)
	stopRenewing()

	last, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	err := r.lease.Release(last, r.cfg.Note())
	t.isLost = held.Err() != nil || errors.Is(err, lease.ErrLost)
	if err != nil && !t.isLost {
		r.cfg.Engine.Logger.Warn("the lease is not released, so the next leader waits until it expires", "err", err)
	}
	return t
}

// runJob runs a new job, which stops when ctx ends, and is canceled when held does.
func (r *Replica) runJob(ctx, held context.Context, isFirst bool) term {
	cfg := r.cfg.Engine
	cfg.Resumes, cfg.Since = !isFirst, math.MaxUint64 // only its label makes From act once
	job, err := actors.New(r.cfg.Graph, cfg)
	if err != nil {
		return term{err: err}
	}
	r.update(func(v *View) { *v = View{Job: job, Leader: r.name, hasStoodBy: v.hasStoodBy} })
	defer context.AfterFunc(held, job.Cancel)()

	err = job.Run(ctx)
	if held.Err() != nil { // a job that is canceled before its first attempt returns nil
		err = cmp.Or(err, lease.ErrLost)
	}
	if err == nil && ctx.Err() == nil { // the flow has ended, and its summary needs the last checkpoint
		r.finished = job
		return term{hasRun: true}
	}
	hasRun, closeErr := job.Stats().Attempt > 0, job.Close()
	return term{err: cmp.Or(err, closeErr), hasRun: hasRun, isStuck: closeErr != nil}
}

// renew renews the lease until stop is called, or calls lose.
func (r *Replica) renew(lose func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		isFailing := false
		for env.Wait(ctx, lease.RenewPeriod); ctx.Err() == nil; env.Wait(ctx, lease.RenewPeriod) {
			err := r.lease.Renew(ctx, r.cfg.Note())
			switch {
			case errors.Is(err, lease.ErrLost):
				lose()
				return
			case err != nil && !isFailing && ctx.Err() == nil:
				r.cfg.Engine.Logger.Warn("the lease is not renewed, so another replica may take over", "err", err)
			}
			isFailing = err != nil
		}
	}()
	return func() {
		cancel()
		<-done
	}
}
