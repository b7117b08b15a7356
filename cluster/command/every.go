package command

import (
	"context"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
)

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
