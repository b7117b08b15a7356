package actors

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/restore"
)

// recoverSinks gives the sinks the time of a final checkpoint after a stop, because they may wait for a service.
func (j *Job) recoverSinks(stop context.Context, r *restore.Restored, recovery restore.SinkRecovery) error {
	ctx, cancel := context.WithCancel(context.WithoutCancel(stop))
	defer context.AfterFunc(j.canceled, cancel)()
	defer context.AfterFunc(stop, func() {
		env.Wait(ctx, j.cfg.StopTimeout)
		cancel()
	})()
	var showing sync.WaitGroup
	showing.Go(func() { j.showWaits(ctx) })
	defer showing.Wait()
	defer cancel()

	err := r.RecoverSinks(ctx, j.graph, recovery)
	if err != nil && ctx.Err() != nil {
		return j.unfinishedError()
	}
	return err
}

// endAtRecovery ends an attempt that runs no task, because the flow is finished or its sinks have failed to recover.
func (j *Job) endAtRecovery(err error) {
	j.stats.addCounters(j.host.ConnectorReport().Counters)
	if err := j.bucket.SettleRecovery(err); err != nil {
		j.warnOfUnsettled(err)
	}
}

// showWaits shows what a connector waits for until ctx ends. No task runs yet that would report it.
func (j *Job) showWaits(ctx context.Context) {
	isShown := false
	for env.Wait(ctx, time.Second); ctx.Err() == nil; env.Wait(ctx, time.Second) {
		if waits := j.host.ConnectorReport().Waits; len(waits) > 0 {
			isShown = true
			j.stats.setWaiting(fmt.Sprintf("step %q waits for %s", waits[0].Step, waits[0].For))
		}
	}
	if isShown {
		j.stats.setStarting()
	}
}
