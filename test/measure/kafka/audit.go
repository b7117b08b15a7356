package main

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/test/measure"
)

// A stage is a run of sales at a steady rate.
type stage struct {
	first, counted, end int64 // numbers of sales; the latency of those before counted is ignored
	rate                float64
	began               time.Time

	latency  measure.Latency
	complete chan struct{} // closed when each sale has its balance
}

// due returns the time at which sale i arrives.
func (s *stage) due(i int64) time.Time { return s.began.Add(timeFor(i-s.first, s.rate)) }

// An audit checks that each sale gets one balance, the right one and in its user's order, and records the latencies.
type audit struct {
	mu    sync.Mutex
	stage stage
	seen  int64
	sums  [users]sums // by the number of the user's first sale
}

// begin starts a stage with some sales that are ignored, and some that count. The one before must be complete.
func (a *audit) begin(now time.Time, rate float64, ignored, counted int64) stage {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stage = stage{
		first: a.seen, counted: a.seen + ignored, end: a.seen + ignored + counted, rate: rate, began: now,
		latency: measure.NewLatency(), complete: make(chan struct{}),
	}
	return a.stage
}

func (a *audit) add(value []byte, now time.Time) error {
	var got balance
	if err := json.Unmarshal(value, &got); err != nil {
		return fmt.Errorf("the balance %s: %w", value, err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if got.ID < 0 || got.ID >= a.stage.end {
		return fmt.Errorf("the balance %s belongs to no sale", value)
	}
	sum := &a.sums[got.ID%users]
	next := got.ID%users + sum.Sales*users
	if want := (balance{next, userOf(next), sum.Sales + 1, sum.Cents + centsOf(next)}); got != want {
		return fmt.Errorf("the balance %s is wrong; want %+v", value, want)
	}

	*sum = sums{got.Sales, got.Cents}
	if got.ID >= a.stage.counted {
		a.stage.latency.Record(now.Sub(a.stage.due(got.ID)))
	}
	if a.seen++; a.seen == a.stage.end {
		close(a.stage.complete)
	}
	return nil
}

// await waits until a stage is complete.
func (a *audit) await(ctx context.Context, s stage) error {
	select {
	case <-s.complete:
		return nil
	case <-ctx.Done():
		a.mu.Lock()
		defer a.mu.Unlock()
		return fmt.Errorf("%d of %d sales have a balance: %w", a.seen, s.end, context.Cause(ctx))
	}
}
