package actors

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

// planOf compiles a flow with two exchanges.
func planOf(t *testing.T, parallelism int) *plan.Plan {
	t.Helper()
	j := newJob(t, Config{Parallelism: parallelism}, func(g *dataflow.Graph) {
		in := dataflow.Rebalance(dataflow.Read(g, "in", &numbers{n: 1, splits: 1}))
		byKey := dataflow.KeyBy(dataflow.Map(in, "same", func(i int) int { return i }), "key", mod7)
		dataflow.Write(dataflow.Rolling(byKey, "count", agg.Count[int]()), "out",
			newLedger[operator.Entry[int, int64]]())
	})
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	return j.Plan()
}

// TestWindowsFitTheGoal tries memory goals of all sizes. Either the memory of the flow fits the goal, with a rest
// for the collector and for state, or the error lists all parts that do not fit and a remedy.
func TestWindowsFitTheGoal(t *testing.T) {
	const process = memory.MinGoal - memory.MinStore
	rng := rand.New(rand.NewPCG(1, 2))
	refused := 0
	for _, parallelism := range []int{1, 2, 8} {
		p := planOf(t, parallelism)
		var cfg Config
		for range 500 {
			cfg = Config{Window: governor.Window{Bytes: 1 + rng.IntN(4<<20), Batches: 64}}
			cfg.Goals.Memory = memory.MinGoal + rng.Int64N(1<<30)
			got, b, err := fitWindows(p, cfg.withDefaults())
			if err != nil {
				refused++
				checkRefusal(t, err, cfg.Goals.Memory, parallelism)
				continue
			}
			live := b.InFlight + b.Buffers + b.Snapshot
			if rest := b.Goal - live - b.Store - process - b.State; rest < (live+b.State)/5 || b.State < 0 {
				t.Fatalf("goal %d, parallelism %d: %+v leaves %d for the collector", b.Goal, parallelism, b, rest)
			}
			if got.Window.Bytes > cfg.Window.Bytes || got.Window.Bytes < 1 || b.Total != cfg.Goals.Memory {
				t.Fatalf("goal %d: window %+v of %+v, bound %+v", b.Goal, got.Window, cfg.Window, b)
			}
			if want := int64(b.Channels) * int64(got.Window.Bytes+operator.BatchBytes); b.InFlight != want {
				t.Fatalf("in flight %d, the windows come to %d", b.InFlight, want)
			}
		}
		cfg.Goals.Memory = 1 << 40 // room for all
		if got, _, err := fitWindows(p, cfg.withDefaults()); err != nil || got.Window.Bytes != cfg.Window.Bytes {
			t.Errorf("with room for all: window %+v, want %+v, error %v", got.Window, cfg.Window, err)
		}
	}
	if refused == 0 {
		t.Error("no goal was refused")
	}
}

func checkRefusal(t *testing.T, err error, goal int64, parallelism int) {
	t.Helper()
	if got := strings.Contains(err.Error(), "-parallelism"); got != (parallelism > 1) {
		t.Errorf("%v: names -parallelism is %v at a parallelism of %d", err, got, parallelism)
	}
	for _, part := range []string{
		size(goal), "the process", "the store", "in flight", "buffers", "snapshots", "-memory",
	} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%v: there is nothing of %q", err, part)
		}
	}
}

// TestValidateFindsEachMistake checks the zero value, and configurations with one wrong setting.
func TestValidateFindsEachMistake(t *testing.T) {
	t.Parallel()
	if err := (Config{}).Validate(); err != nil {
		t.Errorf("zero value: %v", err)
	}
	policy := func() governor.BatchPolicy { return nil }
	tests := map[string]func(c *Config){
		"parallelism -1":        func(c *Config) { c.Parallelism = -1 },
		"parallelism 99999":     func(c *Config) { c.Parallelism = 99999 },
		"no Fabric":             func(c *Config) { c.Hosts = 2 },
		"retain -1":             func(c *Config) { c.Retain = -1 },
		"interval -1ns":         func(c *Config) { c.MicroBatch = &MicroBatch{Interval: -1, Policy: policy} },
		"between checkpoints":   func(c *Config) { c.MicroBatch = &MicroBatch{Interval: 1, Every: -1, Policy: policy} },
		"no policy":             func(c *Config) { c.MicroBatch = &MicroBatch{Interval: 1} },
		"checkpoint timeout":    func(c *Config) { c.CheckpointTimeout = -1 },
		"stop timeout":          func(c *Config) { c.StopTimeout = -time.Second },
		"halt timeout":          func(c *Config) { c.HaltTimeout = -time.Second },
		"restart backoff -1":    func(c *Config) { c.Restart.Backoff = -1 },
		"longest restart":       func(c *Config) { c.Restart.MaxBackoff = -1 },
		"control period":        func(c *Config) { c.ControlPeriod = -1 },
		"linger":                func(c *Config) { c.Linger = -1 },
		"-1 batches":            func(c *Config) { c.Window.Batches = -1 },
		"above 1048576":         func(c *Config) { c.Window.Batches = 1 << 40 },
		"window of -1 bytes":    func(c *Config) { c.Window.Bytes = -1 },
		"above 4.0 GiB":         func(c *Config) { c.Window.Bytes = 1 << 50 },
		"between 16 MiB":        func(c *Config) { c.StoreBytes = 1 << 20 },
		"and 4.0 GiB":           func(c *Config) { c.StoreBytes = 1 << 50 },
		"latency goal":          func(c *Config) { c.Goals.Latency = -1 },
		"recovery goal":         func(c *Config) { c.Goals.Recovery = -1 },
		"disk goal of -1 bytes": func(c *Config) { c.Goals.Disk = -1 },
		"needs a memory goal":   func(c *Config) { c.Goals.Disk = 1 << 30 },
		"memory goal of -1 byt": func(c *Config) { c.Goals.Memory = -1 },
		"memory goal of 5 byte": func(c *Config) { c.Goals.Memory = 5 },
	}
	var all Config
	for want, change := range tests {
		var c Config
		change(&c)
		change(&all)
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
		if _, err := New(&plan.Graph{Flow: "f"}, c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("New: got %v, want an error with %q", err, want)
		}
	}
	if err := all.Validate(); err == nil || strings.Count(err.Error(), "\n") < 12 {
		t.Errorf("of all mistakes at once: got %v, want a line for each setting", err)
	}
}
