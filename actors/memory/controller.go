package memory

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/governor/estimate"
)

// beat is the time between two looks at a heap that may fill before the next report or control period.
const beat = 5 * time.Millisecond

// A Controller keeps the heap within the goals of the jobs of a run or a node. It has three means, in this order: the
// garbage collector runs earlier, tables with a disk evict, and at last it says that the goal is exceeded.
//
// It only reads the runtime and applies what gc.go and steering.go decide. A nil Controller has the second means alone.
type Controller struct {
	gc       *sharedGC // nil if the settings of the collector are not its own
	policy   gcPolicy
	machine  Machine
	overrun  overrun     // belongs to the holder of gc.mu
	exceeded func(error) // see Start
	ticker   *time.Ticker

	mu          sync.Mutex
	steered     map[*steered]struct{}
	uses        []Use // of the latest report
	isWatching  bool  // each beat compares the heap with the goal
	hasExceeded bool
}

// Tables are the tables of an attempt on one host. The methods must not block.
type Tables interface {
	// DiskCounts returns the totals of evictions and misses, and of the time for both.
	DiskCounts() (evictions, misses int64, waited time.Duration)
	// Trim makes the tables evict soon what is above their limits.
	Trim()
}

// steered are tables whose budget a controller steers.
type steered struct {
	Tables
	state     *State
	steering  steering
	period    time.Duration
	periodEnd time.Time
}

// NewController returns a controller that sets the garbage collector of the process while it runs. Settings that the
// user has made take precedence: those in the environment, which env reads, and those by package runtime/debug.
func NewController(m Machine, env func(string) string) *Controller {
	return processGC.newController(m, env)
}

func (g *sharedGC) newController(m Machine, env func(string) string) *Controller {
	c := idleController()
	c.gc, c.policy, c.machine = g, newGCPolicy(g.userSettings(env), m), m
	return c
}

// idleController returns a controller that has nothing to look at.
func idleController() *Controller {
	c := &Controller{ticker: time.NewTicker(beat), steered: map[*steered]struct{}{}}
	c.ticker.Stop()
	return c
}

// Garbage returns how much garbage the controller allows.
func (c *Controller) Garbage() Garbage {
	if c == nil {
		return Garbage{}
	}
	return c.policy.garbage
}

// Start runs the controller until stop is called, which no call of Expect or Report may follow. It calls exceeded at
// most once, when the process cannot keep to the goals of its jobs.
func (c *Controller) Start(exceeded func(error)) (stop func()) {
	c.exceeded = exceeded
	c.gc.join(c)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.run(ctx) })
	return func() {
		cancel()
		running.Wait()
		c.gc.leave(c)
	}
}

// Expect announces the only job of the controller, before it restores its state. With a memory goal, the limit of the
// collector is set at once; without one it depends on the state.
func (c *Controller) Expect(b Bound) {
	if b.Goal > 0 {
		_ = c.adjust(Use{Bound: b}) // the process has not used its memory yet
		// Memory that no table counts may grow fast, and without a disk nothing but a stop helps.
		c.update(func() { c.isWatching = b.Disk == 0 })
	}
}

// Report adapts the GC to the current memory use of the jobs. No uses mean that it is unknown at the moment.
// Call it some times a second. It may take as long as a collection.
func (c *Controller) Report(uses ...Use) {
	c.mu.Lock()
	c.uses = uses
	c.mu.Unlock()
	c.enforce(uses)
}

// Steer adapts the memory of tables to the heap until ctx ends: once in a period, and at each beat while the heap is
// full, because state can grow by the whole goal within a period. Without a disk it returns at once.
func (c *Controller) Steer(ctx context.Context, s *State, t Tables, period time.Duration) {
	if s.budget == nil {
		return
	}
	isOwn := c == nil
	if isOwn {
		c = idleController()
	}
	x := &steered{Tables: t, state: s, period: period}
	c.update(func() { c.steered[x] = struct{}{} })
	defer c.update(func() { delete(c.steered, x) })
	if isOwn {
		c.run(ctx)
	}
	<-ctx.Done()
}

// update changes what the controller looks at. It has no beats while there is nothing.
func (c *Controller) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	if c.isWatching || len(c.steered) > 0 {
		c.ticker.Reset(beat)
	} else {
		c.ticker.Stop()
	}
}

// run looks at the heap at each beat until ctx ends.
func (c *Controller) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.ticker.C:
		}
		c.mu.Lock()
		for x := range c.steered {
			x.step(time.Now())
		}
		uses, isWatching := c.uses, c.isWatching && !c.hasExceeded
		c.mu.Unlock()
		if isWatching && c.isOverGoal() { // it has no tables to steer, so it may wait for a collection
			c.enforce(uses)
		}
	}
}

// step steers the budget of the tables, if it is time for that.
func (x *steered) step(now time.Time) {
	s, r := x.state, readHeap()
	r.Index = s.index.Load()
	if !now.Before(x.periodEnd) {
		x.periodEnd = now.Add(x.period)
	} else if !r.isFull() {
		return
	}
	worked, collected := meter.GCTime()
	r.Worked, r.Collected = estimate.FromSeconds(worked), estimate.FromSeconds(collected)
	r.Evictions, r.Misses, r.Waited = x.DiskCounts()
	hasFallen := s.budget.steer(&x.steering, r, s.pinned.Load()+s.manifest.Load())
	if hasFallen && r.isFull() { // a table asks for its limit only after it has grown by a part of the old one
		x.Trim()
	}
}

// enforce adjusts the GC, and reports the first time that this is not enough.
func (c *Controller) enforce(uses []Use) {
	if len(uses) == 0 {
		return
	}
	if err := c.adjust(uses...); err != nil {
		isFirst := false
		c.update(func() { isFirst, c.hasExceeded = !c.hasExceeded, true })
		if isFirst {
			c.exceeded(err)
		}
	}
}

// adjust sets the GC for the jobs of all controllers. It returns an error if the process cannot keep to their
// memory goals.
func (c *Controller) adjust(uses ...Use) error {
	g := c.gc
	g.mu.Lock()
	defer g.mu.Unlock()
	g.uses[c] = uses
	all, live := g.allUses(), g.live()
	want := c.policy.settings(memoryStats{
		Use: sumOfUses(all), live: live, room: c.machine.roomFor(runtimeBytes(), availableMemory()),
	})
	g.limit.change(want.limit)
	g.percent.change(want.percent)
	if isOverGoal(live, all) { // much memory that was live at the last collection may be garbage by now
		runtime.GC()
		live = g.live()
	}
	return c.overrun.step(live, all)
}

// isOverGoal reports whether the latest collection found more memory live than the goals of all jobs allow. It costs
// much less than adjust.
func (c *Controller) isOverGoal() bool {
	c.gc.mu.Lock()
	defer c.gc.mu.Unlock()
	return isOverGoal(c.gc.live(), c.gc.allUses())
}
