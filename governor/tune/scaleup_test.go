package tune

import (
	"testing"
	"time"
)

// A caller is a job whose tasks take 10 ms for a call and 30 µs for a record. As in the engine, a task that cannot make
// a call for each batch joins the batches of its queue. It then keeps up without a rest, and the source never waits.
type caller struct {
	*Tuner
	at time.Time
}

func newCaller(linger float64) *caller {
	start := Settings{Linger: linger, Parallelism: 1}
	return &caller{Tuner: New(Config{Start: start, Ranges: Ranges(start, 16), Seed: 1}, Memory{Mode: On})}
}

func (c *caller) run(rate float64, d time.Duration) {
	for range d / period {
		tasks, linger := c.Settings()[Parallelism], c.Settings()[Linger]
		call := 0.01 + 30e-6*rate/tasks*linger
		load, latency := call/linger, linger/2+call
		if load > 1 {
			load, latency = 1, 0.14/tasks
		}
		c.at = c.at.Add(period)
		c.Step(Sample{
			At: c.at, Period: period, Records: rate * period.Seconds(), Latency: seconds(latency), Load: load,
			Work: seconds(tasks * load * period.Seconds()), Tasks: int(tasks) + 1,
		})
	}
}

func TestSaturatedTaskGetsLargerBatches(t *testing.T) {
	c := newCaller(0.005)
	c.run(12_000, 20*time.Second)
	if s := c.Accepted(); s[Parallelism] != 1 || s[Linger] != 0.02 {
		t.Errorf("steps %v, want a linger of 20ms for the one task", c.memory.Steps)
	}
}

// TestTasksFollowFallingInput lowers the rate of tasks whose calls keep them busy at any rate.
func TestTasksFollowFallingInput(t *testing.T) {
	c := newCaller(0.015)
	c.Fix(Linger, 0.015, "set")
	c.run(24_000, 40*time.Second)
	if n := c.Accepted()[Parallelism]; n < 3 {
		t.Fatalf("%v tasks after the steps %v, want at least 3", n, c.memory.Steps)
	}
	c.run(6000, 25*time.Second)
	if n := c.Accepted()[Parallelism]; n != 1 {
		t.Errorf("%v tasks after the steps %v, want 1", n, c.memory.Steps)
	}
}
