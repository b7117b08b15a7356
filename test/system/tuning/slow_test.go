//go:build system

package tuning_test

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestSlowCalls sends records to a service whose calls take long for any number of records. Only large batches keep up.
func TestSlowCalls(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name        string
		call, goal  time.Duration
		jitter      float64
		rate        float64
		parallelism int
	}{
		{name: "latency goal", call: 60 * ms, goal: 300 * ms, rate: 1200, parallelism: 1},
		{name: "jitter", call: 80 * ms, jitter: 0.5, rate: 3000, parallelism: 1},
		{name: "many tasks", call: 80 * ms, rate: 15_000, parallelism: 8},
		{name: "all of these", call: 80 * ms, goal: 1000 * ms, jitter: 0.5, rate: 15_000, parallelism: 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				f := start(time.Hour, 1)
				f.Job.Rate, f.Job.Call, f.Jitter = c.rate, c.call.Seconds(), c.jitter
				launch(t, f, actors.Config{Parallelism: c.parallelism, Goals: governor.Goals{Latency: c.goal}})

				measure(t, f, 25)
				if m := measure(t, f, 5); m.Latency > 5*c.call.Seconds() || m.Rate < 0.9*c.rate {
					t.Errorf("rate %.0f, latency %.3f s; want %v within %v", m.Rate, m.Latency, c.rate, 5*c.call)
				}
			})
		})
	}
}

// TestNewTasksGetLargeBatches adds tasks that write to a slow service. They need not learn the size of batches again.
func TestNewTasksGetLargeBatches(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := start(time.Hour, 1)
		f.Job.Call = 0.3
		r := launch(t, f, actors.Config{})
		measure(t, f, 15)
		before := measure(t, f, 3)

		if err := r.Move(t.Context(), actors.Change{Parallelism: 4}); err != nil {
			t.Fatal(err)
		}
		if after := measure(t, f, 3); after.Rate < 2*before.Rate {
			t.Errorf("four tasks write %.0f records a second, and one has written %.0f", after.Rate, before.Rate)
		}
	})
}
