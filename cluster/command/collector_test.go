package command

import (
	"math"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/cluster/node"
)

// fakeCollector returns a collector whose settings are variables.
func fakeCollector() (c *collector, percent, limit *int64) {
	percent, limit = new(int64), new(int64)
	*percent, *limit = 100, math.MaxInt64 // Go's defaults
	variable := func(v *int64) gcSetting {
		return gcSetting{read: func() int64 { return *v }, set: func(n int64) { *v = n }}
	}
	return &collector{percent: variable(percent), limit: variable(limit)}, percent, limit
}

func noEnv(string) string { return "" }

// TestRunsShareTheCollector has two runs at the same time. The limit is for both, and the earlier settings return when
// the last one has left.
func TestRunsShareTheCollector(t *testing.T) {
	c, percent, limit := fakeCollector()
	m := machine{groupLimit: 1 << 50} // the memory of the machine is unknown, and so is that of other processes
	budget := newGCBudget(c.userSettings(noEnv), m)
	use := node.Use{Bound: actors.Bound{Total: 10 << 30, Garbage: budget.garbage}}

	first, second := c.join(budget, m), c.join(budget, m)
	first.start(use)
	if *percent != 100 || *limit != math.MaxInt64 {
		t.Errorf("before the state is known: got %d percent and %d, want Go's defaults", *percent, *limit)
	}
	for i, s := range []*gcShare{first, second} {
		if err := s.adjust(use); err != nil {
			t.Fatal(err)
		}
		if want := int64(i+1)*use.Bound.Total - memory.OutsideHeap; *percent != gcPercent || *limit != want {
			t.Errorf("%d runs: got %d percent and %d bytes, want %d and %d", i+1, *percent, *limit, gcPercent, want)
		}
	}
	if user := c.userSettings(noEnv); user != (gcSettings{}) {
		t.Errorf("the settings of runs count as the user's: %+v", user)
	}

	first.leave()
	if *percent != gcPercent {
		t.Errorf("got %d percent while a run is left, want %d", *percent, gcPercent)
	}
	second.leave()
	if *percent != 100 || *limit != math.MaxInt64 {
		t.Errorf("after the runs: got %d percent and %d, want Go's defaults", *percent, *limit)
	}
}

// TestUserKeepsTheCollector changes settings before and during a run, as a program may with package runtime/debug.
func TestUserKeepsTheCollector(t *testing.T) {
	c, percent, limit := fakeCollector()
	m := machine{groupLimit: 1 << 50}
	*percent = 70
	budget := newGCBudget(c.userSettings(noEnv), m)
	use := node.Use{Bound: actors.Bound{Total: 10 << 30, Garbage: budget.garbage}}

	s := c.join(budget, m)
	_ = s.adjust(use)
	if *percent != 70 || *limit == math.MaxInt64 {
		t.Errorf("got %d percent and the limit %d, want the user's 70 and a limit", *percent, *limit)
	}
	*limit = 12345
	_ = s.adjust(use)
	s.leave()
	if *percent != 70 || *limit != 12345 {
		t.Errorf("got %d percent and the limit %d, want the user's 70 and 12345", *percent, *limit)
	}

	*percent, *limit = 100, math.MaxInt64
	explicit := func(name string) string { return map[string]string{"GOGC": "100", "GOMEMLIMIT": "off"}[name] }
	if got, want := c.userSettings(explicit), (gcSettings{100, math.MaxInt64}); got != want {
		t.Errorf("Go's defaults in the environment: got %+v, want %+v", got, want)
	}
}

// TestProcessCollector compares the settings that the process has with those that package runtime/debug returns.
func TestProcessCollector(t *testing.T) {
	before := debug.SetGCPercent(-1)
	off := processCollector.percent.read()
	debug.SetGCPercent(before)
	if got := processCollector.percent.read(); off != -1 || got != int64(before) {
		t.Errorf("got %d percent with collection off, then %d; want -1 and %d", off, got, before)
	}
	if used := runtimeBytes(); used < 1<<20 || used > 1<<40 {
		t.Errorf("the runtime uses %d bytes", used)
	}
}

// TestLiveBytesIncludeStacks starts as many goroutines as a source of many files has readers. If liveBytes left out
// their stacks, the memory limit could leave no memory for the heap.
func TestLiveBytesIncludeStacks(t *testing.T) {
	const readers = 10_000
	runtime.GC() // frees the stacks of ended goroutines, which new ones would reuse
	before, end := liveBytes(), make(chan struct{})
	var began, running sync.WaitGroup
	began.Add(readers)
	for range readers {
		running.Go(func() { began.Done(); <-end })
	}
	began.Wait()
	if grown := liveBytes() - before; grown < readers<<10 {
		t.Errorf("%d goroutines take %d bytes, want at least 1 KiB each", readers, grown)
	}
	close(end)
	running.Wait()
}

// TestTablesGetTimeToEvict has a goal that no process can keep. Only a job with a disk may exceed it for a while.
func TestTablesGetTimeToEvict(t *testing.T) {
	for disk, want := range map[int64]int{0: 0, 1 << 30: evictionRounds} {
		c, _, _ := fakeCollector()
		m := machine{groupLimit: 1 << 50}
		s := c.join(newGCBudget(c.userSettings(noEnv), m), m)
		use := node.Use{Bound: actors.Bound{Total: 1, Goal: 1, Disk: disk}}
		for range 2 {
			got := 0
			for got <= want && s.adjust(use) == nil {
				got++
			}
			if !s.isOverGoal() {
				t.Errorf("disk of %d bytes: the process is not over a goal of one byte", disk)
			}
			if got != want {
				t.Errorf("disk of %d bytes: the goal was exceeded %d times without an error, want %d", disk, got, want)
			}
			if err := s.adjust(node.Use{Bound: actors.Bound{Total: 1 << 40, Goal: 1 << 40}}); err != nil {
				t.Fatal(err)
			}
			if s.isOverGoal() {
				t.Errorf("disk of %d bytes: the process is over a goal of 1 TiB", disk)
			}
		}
	}
}

// TestRunawayGetsNoTimeToEvict has a job with a disk whose other memory grows far above the goal.
func TestRunawayGetsNoTimeToEvict(t *testing.T) {
	c, _, _ := fakeCollector()
	m := machine{groupLimit: 1 << 50}
	s := c.join(newGCBudget(c.userSettings(noEnv), m), m)
	use := node.Use{Bound: actors.Bound{Total: 1 << 20, Goal: 1 << 20, Disk: 1 << 30}}
	if err := s.adjust(use); err != nil {
		t.Fatalf("before the tables could evict: %v", err)
	}
	cache := make([]byte, 64<<20)
	if s.adjust(use) == nil {
		t.Error("no error after 64 MiB more")
	}
	runtime.KeepAlive(cache)
}
