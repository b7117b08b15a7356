package runner

import (
	"context"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/stats"
)

// WatchPeriod is the time between two looks at the stats of a running job.
const WatchPeriod = 100 * time.Millisecond

// restingPeriods is the number of these periods between two looks at a job that rests.
const restingPeriods = 10

// tasksPerPeriod is the number of tasks that adds a period between two looks, whose cost grows with them.
const tasksPerPeriod = 64

// openingTime is how long a start waits, after its checks, for errors of opening the state and the sinks. A download
// or a sink that recovers may take any time.
const openingTime = 3 * time.Second

// watch looks at the job periodically, and once more when stop is called.
func (r *Runner) watch() (stop func()) {
	stopController := func() {}
	if c := r.Engine.Memory; c != nil {
		stopController = c.Start(func(err error) {
			if r.running.Err() == nil {
				r.memoryShort = err
				r.Stop("the memory goal is exceeded: stopping with a final checkpoint")
			}
		})
		c.Expect(r.job.Bound())
	}

	tasks, periods := r.look(), 0
	stopLooking := Every(WatchPeriod, func() {
		if periods++; periods >= restingPeriods || periods > tasks/tasksPerPeriod && !r.job.IsResting() {
			tasks, periods = r.look(), 0
		}
	})
	return func() {
		stopLooking()
		stopController()
	}
}

// look passes the job's stats to the trend, the controller of memory and the observer. It returns the number of tasks.
func (r *Runner) look() (tasks int) {
	s, now := r.job.Stats(), r.Now()
	total := s.Total()
	checked := r.checked.Load()
	isSlow := checked != nil && time.Since(*checked) >= openingTime && s.Phase != stats.Ended
	if total.Opened || (isSlow || s.Trouble != "") && r.running.Err() == nil {
		r.markStarted()
	}
	if before := r.trend.Load(); before != nil {
		trend := before.Clone()
		trend.Add(s, now)
		r.trend.Store(trend)
	}
	switch c := r.Engine.Memory; {
	case c == nil:
	case total.Opened:
		c.Report(memory.Use{Bound: r.job.Bound(), State: total.StateBytes})
	default: // the size of the state is unknown
		c.Report()
	}
	if r.Observe != nil {
		r.Observe(s, now)
	}
	return len(s.Tasks)
}

// Every calls f once per period until stop is called, and a last time then.
func Every(period time.Duration, f func()) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var calls sync.WaitGroup
	calls.Go(func() {
		for env.Wait(ctx, period); ctx.Err() == nil; env.Wait(ctx, period) {
			f()
		}
	})
	return func() {
		cancel()
		calls.Wait()
		f()
	}
}
