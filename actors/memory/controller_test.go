package memory

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// fakeCollector returns a GC whose settings are variables.
func fakeCollector() (c *sharedGC, percent, limit *int64) {
	percent, limit = new(int64), new(int64)
	*percent, *limit = 100, math.MaxInt64 // Go's defaults
	variable := func(v *int64) gcSetting {
		return gcSetting{read: func() int64 { return *v }, set: func(n int64) { *v = n }}
	}
	c = &sharedGC{live: liveBytes, uses: map[*Controller][]Use{}, percent: variable(percent), limit: variable(limit)}
	return c, percent, limit
}

func noEnv(string) string { return "" }

// joined returns a controller that has a part in a GC, and no loop.
func joined(g *sharedGC, m Machine) *Controller {
	c := g.newController(m, noEnv)
	g.join(c)
	return c
}

// TestRunsShareTheCollector has two runs at the same time. The limit is for both, and the earlier settings return when
// the last one has left.
func TestRunsShareTheCollector(t *testing.T) {
	c, percent, limit := fakeCollector()
	m := Machine{GroupLimit: 1 << 50} // the memory of the machine is unknown, and so is that of other processes
	budget := newGCPolicy(c.userSettings(noEnv), m)
	use := Use{Bound: Bound{Total: 10 << 30, Garbage: budget.garbage}}

	first, second := joined(c, m), joined(c, m)
	first.Expect(use.Bound)
	if *percent != 100 || *limit != math.MaxInt64 {
		t.Errorf("before the state is known: got %d percent and %d, want Go's defaults", *percent, *limit)
	}
	for i, s := range []*Controller{first, second} {
		if err := s.adjust(use); err != nil {
			t.Fatal(err)
		}
		if want := int64(i+1)*use.Bound.Total - OutsideHeap; *percent != gcPercent || *limit != want {
			t.Errorf("%d runs: got %d percent and %d bytes, want %d and %d", i+1, *percent, *limit, gcPercent, want)
		}
	}
	if user := c.userSettings(noEnv); user != (gcSettings{}) {
		t.Errorf("the settings of runs count as the user's: %+v", user)
	}

	c.leave(first)
	if *percent != gcPercent {
		t.Errorf("got %d percent while a run is left, want %d", *percent, gcPercent)
	}
	c.leave(second)
	if *percent != 100 || *limit != math.MaxInt64 {
		t.Errorf("after the runs: got %d percent and %d, want Go's defaults", *percent, *limit)
	}
}

// TestUserKeepsTheCollector changes settings before and during a run, as a program may with package runtime/debug.
func TestUserKeepsTheCollector(t *testing.T) {
	c, percent, limit := fakeCollector()
	m := Machine{GroupLimit: 1 << 50}
	*percent = 70
	budget := newGCPolicy(c.userSettings(noEnv), m)
	use := Use{Bound: Bound{Total: 10 << 30, Garbage: budget.garbage}}

	s := joined(c, m)
	_ = s.adjust(use)
	if *percent != 70 || *limit == math.MaxInt64 {
		t.Errorf("got %d percent and the limit %d, want the user's 70 and a limit", *percent, *limit)
	}
	*limit = 12345
	_ = s.adjust(use)
	c.leave(s)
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
	off := processGC.percent.read()
	debug.SetGCPercent(before)
	if got := processGC.percent.read(); off != -1 || got != int64(before) {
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
		m := Machine{GroupLimit: 1 << 50}
		s := joined(c, m)
		use := Use{Bound: Bound{Total: 1, Goal: 1, Disk: disk}}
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
			if err := s.adjust(Use{Bound: Bound{Total: 1 << 40, Goal: 1 << 40}}); err != nil {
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
	m := Machine{GroupLimit: 1 << 50}
	s := joined(c, m)
	use := Use{Bound: Bound{Total: 1 << 20, Goal: 1 << 20, Disk: 1 << 30}}
	if err := s.adjust(use); err != nil {
		t.Fatalf("before the tables could evict: %v", err)
	}
	cache := make([]byte, 64<<20)
	if s.adjust(use) == nil {
		t.Error("no error after 64 MiB more")
	}
	runtime.KeepAlive(cache)
}

// TestOverrunIsNoticedAtOnce lets the heap exceed the goal between two reports. Only a job without a disk whose state
// is known is stopped before the next one.
func TestOverrunIsNoticedAtOnce(t *testing.T) {
	for _, test := range []struct {
		disk    int64
		isKnown bool
		want    int32
	}{{0, true, 1}, {0, false, 0}, {1 << 30, true, 0}} {
		synctest.Test(t, func(t *testing.T) {
			var live atomic.Int64
			var calls atomic.Int32
			g, _, _ := fakeCollector()
			g.live = live.Load
			c, b := g.newController(Machine{}, noEnv), Bound{Total: 100 * mib, Goal: 100 * mib, Disk: test.disk}
			defer c.Start(func(error) { calls.Add(1) })()
			c.Expect(b)
			c.Report(Use{Bound: b})
			if !test.isKnown {
				c.Report()
			}

			live.Store(b.Goal)
			for _, wait := range []time.Duration{10 * time.Millisecond, time.Second} {
				time.Sleep(wait)
				synctest.Wait()
				if got := calls.Load(); got != test.want {
					t.Errorf("%+v: exceeded %d times after %v", test, got, wait)
				}
			}
		})
	}
}

// countedTables count how often they are looked at.
type countedTables struct{ looks atomic.Int32 }

func (c *countedTables) Trim() {}

func (c *countedTables) DiskCounts() (_, _ int64, _ time.Duration) {
	c.looks.Add(1)
	return 0, 0, 0
}

// TestTablesAreSteeredEachPeriod steers tables with the controller of a program, and without one. Steering alone leaves
// the GC as it is.
func TestTablesAreSteeredEachPeriod(t *testing.T) {
	for _, hasController := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var c *Controller
			if hasController {
				c = NewController(Machine{Total: 1 << 30}, noEnv)
				defer c.Start(nil)()
			}
			percent, limit := processGC.percent.read(), processGC.limit.read()
			ctx, cancel := context.WithTimeout(t.Context(), 950*time.Millisecond)
			defer cancel()
			var tables countedTables
			c.Steer(ctx, NewState(Bound{Goal: 1 << 30, State: 1 << 29, Disk: 1 << 30}, 0, 0), &tables, time.Second/10)
			time.Sleep(time.Second)
			if got := tables.looks.Load(); got != 10 {
				t.Errorf("with a controller: %v: %d looks in ten periods", hasController, got)
			}
			if processGC.percent.read() != percent || processGC.limit.read() != limit {
				t.Errorf("with a controller: %v: the settings of the collector have changed", hasController)
			}
		})
	}
}
