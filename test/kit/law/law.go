// Package law configures jobs in tests with each of the policies that a job can have. [Names] lists the policies, and
// [Set] configures a job with one of them:
//
//	law.Set(law.Names()[seed%len(law.Names())], &cfg)
//
// Control periods are so short that policies decide during a short test. Goals are so tight that windows are small and
// checkpoints are delayed. Packages below test/measure/governor measure how well the policies decide.
package law

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/governor"
)

// batch is the interval of micro-batches. Every fourth of them has a checkpoint.
const batch = 20 * time.Millisecond

var laws = []struct {
	name string
	set  func(*actors.Config)
}{
	{"default", func(*actors.Config) {}},
	{"none", func(c *actors.Config) { c.Policy = actors.FixedWindows(c.Window) }},
	{"pid", func(c *actors.Config) { c.Policy = pid }},
	{"governor", func(c *actors.Config) {
		c.Relax = true
		c.Policy = func(g governor.Config) governor.Policy { return governor.New(g) }
		c.Goals = governor.Goals{Latency: 2 * time.Millisecond, Recovery: time.Second, Memory: 1 << 30}
	}},
	{"batches none", batches(func() governor.BatchPolicy { return governor.FixedBatch(1000) })},
	{"batches pid", batches(func() governor.BatchPolicy {
		return governor.NewPIDBatch(gains(), batch, 100_000)
	})},
	{"batches governor", batches(func() governor.BatchPolicy {
		return governor.NewBudgetBatch(governor.Goals{}, batch, 100_000)
	})},
}

// gains returns Spark's gains with a minimum rate. On a busy machine the rate may fall to the minimum for the rest of
// the test, which must still end in time.
func gains() governor.Gains {
	g := governor.SparkGains
	g.MinRate = 20_000
	return g
}

func pid(g governor.Config) governor.Policy {
	return governor.NewPID(g, gains(), 0)
}

func batches(p func() governor.BatchPolicy) func(*actors.Config) {
	return func(c *actors.Config) {
		c.MicroBatch = &actors.MicroBatch{Interval: batch, Every: 4, Policy: p}
	}
}

// Names returns the names of all policies.
func Names() (names []string) {
	for _, l := range laws {
		names = append(names, l.name)
	}
	return names
}

// Set configures a job with a policy. It panics if no policy has that name.
func Set(name string, c *actors.Config) {
	for _, l := range laws {
		if l.name == name {
			c.ControlPeriod = 2 * time.Millisecond
			l.set(c)
			return
		}
	}
	panic(fmt.Sprintf("no policy is named %q", name))
}
