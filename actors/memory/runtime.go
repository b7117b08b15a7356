package memory

import (
	"maps"
	"math"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"sync"
)

// processGC is the garbage collector of this process.
var processGC = sharedGC{
	live: liveBytes, uses: map[*Controller][]Use{},
	percent: gcSetting{
		read: func() int64 { return readMetric("/gc/gogc:percent") },
		set:  func(n int64) { debug.SetGCPercent(int(n)) },
	},
	limit: gcSetting{
		read: func() int64 { return debug.SetMemoryLimit(-1) }, // -1 changes nothing
		set:  func(n int64) { debug.SetMemoryLimit(n) },
	},
}

// A sharedGC is Go's garbage collector, which is set for all jobs of the process together. It has the earlier settings
// again when the last controller has left.
type sharedGC struct {
	live func() int64 // see liveBytes

	mu             sync.Mutex
	uses           map[*Controller][]Use // has each controller that has started
	percent, limit gcSetting
}

// join adds a controller.
func (g *sharedGC) join(c *Controller) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.uses[c] = nil
}

// leave removes a controller.
func (g *sharedGC) leave(c *Controller) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.uses, c)
	if len(g.uses) == 0 {
		g.percent.restore()
		g.limit.restore()
	}
}

// allUses returns the memory of the jobs of all controllers. The caller holds g.mu.
func (g *sharedGC) allUses() []Use { return slices.Concat(slices.Collect(maps.Values(g.uses))...) }

// userSettings returns the settings that the user has made in the environment or with package runtime/debug.
func (g *sharedGC) userSettings(env func(string) string) (user gcSettings) {
	g.mu.Lock()
	defer g.mu.Unlock()
	percent, limit := g.percent.original(), g.limit.original()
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

// A gcSetting is one setting of Go's GC. If other code changes it, this package no longer does.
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

// InUse returns the bytes that the process needs: the memory of the runtime without free memory, and
// without garbage beyond the needs of the GC. The amount of other garbage only shows how much memory
// the GC may use.
func InUse() int64 {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(s)
	value := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	total, released, free, unused, objects, live := value(0), value(1), value(2), value(3), value(4), value(5)
	withoutObjects := total - released - free - unused - objects
	return withoutObjects + min(objects, live+live/gcRoom)
}

// readHeap returns a reading with the sizes of the heap.
func readHeap() reading {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/gc/gomemlimit:bytes"},
	}
	metrics.Read(s)
	value := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	return reading{Live: value(0), Unused: value(1), Limit: value(2)}
}
