package command

import (
	"context"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
)

// urgentChecks is how often in a period everyOrSooner asks whether a call is urgent.
const urgentChecks = 10

// every calls f once per period until stop is called, and a last time then.
func every(period time.Duration, f func()) (stop func()) {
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

// everyOrSooner is like every, but ends a period early if isUrgent reports true. IsUrgent may be nil.
func everyOrSooner(period time.Duration, isUrgent func() bool, f func()) (stop func()) {
	if isUrgent == nil {
		return every(period, f)
	}
	checks := 0 // since the latest call of f
	stopChecking := every(period/urgentChecks, func() {
		checks++
		if checks == urgentChecks || isUrgent() {
			checks = 0
			f()
		}
	})
	return func() {
		stopChecking()
		if checks > 0 {
			f()
		}
	}
}
