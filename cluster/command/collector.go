package command

import (
	"fmt"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/node"
)

// processCollector is the garbage collector of this process.
var processCollector = collector{
	percent: gcSetting{
		read: func() int64 { return readMetric("/gc/gogc:percent") },
		set:  func(n int64) { debug.SetGCPercent(int(n)) },
	},
	limit: gcSetting{
		read: func() int64 { return debug.SetMemoryLimit(-1) }, // -1 changes nothing
		set:  func(n int64) { debug.SetMemoryLimit(n) },
	},
}

// A collector adjusts Go's garbage collector to all jobs of the process together. It restores the earlier settings when
// the last run or node has left.
type collector struct {
	mu             sync.Mutex
	shares         []*gcShare
	percent, limit gcSetting
}

// A gcShare is the part that one run or node has in the collector.
type gcShare struct {
	collector *collector
	machine   machine
	budget    gcBudget
	uses      []node.Use // memory of its jobs
	over      int        // number of consecutive calls of adjust that found the goal exceeded
	needed    int64      // bytes that the process needed at the latest of them
}

// evictionRounds is the number of calls of adjust for which a job with a disk may exceed its goal. Its tables learn
// only from garbage collections that they keep more alive than they count, and give up at most half after each.
const evictionRounds = 20

// userSettings returns the settings that the user has made in the environment or with package runtime/debug.
func (c *collector) userSettings(env func(string) string) (user gcSettings) {
	c.mu.Lock()
	defer c.mu.Unlock()
	percent, limit := c.percent.original(), c.limit.original()
	if env("GOGC") != "" || percent != 100 { // Go's default is 100
		user.percent = percent
		if percent == 0 {
			user.percent = 1 // 0 means that it is not set
		}
	}
	if env("GOMEMLIMIT") != "" || limit != math.MaxInt64 {
		user.limit = limit
	}
	return user
}

// join adds a run or node. Call leave when it has ended.
func (c *collector) join(b gcBudget, m machine) *gcShare {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &gcShare{collector: c, machine: m, budget: b}
	c.shares = append(c.shares, s)
	return s
}

// leave removes the run or node.
func (s *gcShare) leave() {
	c := s.collector
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shares = slices.DeleteFunc(c.shares, func(other *gcShare) bool { return other == s })
	if len(c.shares) == 0 {
		c.percent.restore()
		c.limit.restore()
	}
}

// start sets the limit for a job that is about to restore its state, if it has a memory goal. Without one, the limit
// depends on the state.
func (s *gcShare) start(u node.Use) {
	if u.Bound.Goal > 0 {
		_ = s.adjust(u) // the process has not used its memory yet
	}
}

// adjust adapts the collector to the current memory use of the jobs. It returns an error if the process cannot keep to
// their memory goals.
func (s *gcShare) adjust(uses ...node.Use) error {
	c := s.collector
	c.mu.Lock()
	defer c.mu.Unlock()
	s.uses = uses
	all := c.uses()
	f := memoryStats{
		Use: sumOfUses(all), live: liveBytes(), room: s.machine.roomFor(runtimeBytes(), availableMemory()),
	}
	want := s.budget.settings(f)
	c.limit.change(want.limit)
	c.percent.change(want.percent)
	goal := f.Bound.Goal
	if goal == 0 || minMemory(f.live) <= goal {
		s.over = 0
		return nil
	}

	// Much memory that was live at the last collection may be garbage by now.
	runtime.GC()
	least := minMemory(liveBytes())
	if least <= goal {
		s.over = 0
		return nil
	}
	// If memory keeps growing far above the goal, evictions do not help.
	runsAway := s.over > 0 && least > max(s.needed, goal+goal/2)+max(goal/16, minSpare)
	s.over, s.needed = s.over+1, least
	if s.over <= evictionRounds && !runsAway &&
		slices.ContainsFunc(all, func(u node.Use) bool { return u.Bound.Disk > 0 }) {
		return nil
	}
	return goalExceeded(least, goal, all)
}

// isOverGoal reports whether the latest collection found more memory live than the goals of all jobs allow. It costs
// much less than the stats that adjust needs.
func (s *gcShare) isOverGoal() bool {
	c := s.collector
	c.mu.Lock()
	defer c.mu.Unlock()
	goal := sumOfUses(c.uses()).Bound.Goal
	return goal > 0 && minMemory(liveBytes()) > goal
}

// uses returns the memory of the jobs of all runs and nodes. The caller holds c.mu.
func (c *collector) uses() (all []node.Use) {
	for _, s := range c.shares {
		all = append(all, s.uses...)
	}
	return all
}

// goalExceeded returns the error of a process that needs more memory than the goal of its jobs.
func goalExceeded(least, goal int64, uses []node.Use) error {
	state, disk := int64(0), ""
	for _, u := range uses {
		state += u.State
		if u.Bound.Disk == 0 {
			disk = "; state that does not fit can use a disk (-disk)"
		}
	}
	return fmt.Errorf("stopped because the process needs %s so far, of which %s are keyed state, and the memory goal "+
		"is %s; the rest includes caches of the flow's functions, and strings of which state keeps a substring: "+
		"limit caches, store strings.Clone of substrings, or set a higher goal (-memory), and run again%s",
		report.Bytes(least), report.Bytes(state), report.Bytes(goal), disk)
}

// A gcSetting is one setting of Go's collector. If other code changes it, this package no longer does.
type gcSetting struct {
	read    func() int64
	set     func(int64)
	changed bool
	before  int64 // value before it was changed
	now     int64 // value that it was changed to
}

// original returns the value that the user has set, or Go's default.
func (s *gcSetting) original() int64 {
	if n := s.read(); !s.changed || n != s.now {
		return n
	}
	return s.before
}

// change sets a value unless it is 0, the user has set another one meanwhile, or it differs by less than two percent.
// Each change stops all goroutines for a moment.
func (s *gcSetting) change(to int64) {
	n := s.read()
	if to == 0 || s.changed && n != s.now || math.Abs(float64(to-n)) <= 0.02*float64(n) {
		return
	}
	if !s.changed {
		s.changed, s.before = true, n
	}
	s.set(to)
	s.now = to
}

// restore sets the value from before the first change, unless the user has set another one meanwhile.
func (s *gcSetting) restore() {
	if s.changed && s.read() == s.now {
		s.set(s.before)
	}
	s.changed = false
}

// liveBytes returns the size of the heap that was live at the last collection, and of all stacks. Stacks matter because
// a source that follows thousands of files has a reader with a goroutine for each.
func liveBytes() int64 {
	return readMetric("/gc/heap/live:bytes") + readMetric("/memory/classes/heap/stacks:bytes")
}

// runtimeBytes returns the memory that counts for the memory limit.
func runtimeBytes() int64 {
	return readMetric("/memory/classes/total:bytes") - readMetric("/memory/classes/heap/released:bytes")
}

func readMetric(name string) int64 {
	s := []metrics.Sample{{Name: name}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64())
}
