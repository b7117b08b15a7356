package meter

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"time"
)

// A CPUMeter estimates the CPU time of goroutines by measuring some pieces of their work, the samples.
// Measuring all would cost too much. The system measures CPU time by thread, so a goroutine stays on one thread
// during a sample.
type CPUMeter struct {
	mu     sync.Mutex
	used   int64 // nanoseconds, estimated from ended samples
	active []*Sample
}

// A Sample is one measured piece of work.
type Sample struct {
	Weight int64 // pieces of work that the sample stands for
	thread int
	from   int64 // CPU time of the thread at the beginning
}

// Begin begins a sample of the calling goroutine.
func (l *CPUMeter) Begin(s *Sample) {
	runtime.LockOSThread()
	s.thread = threadID()
	s.from = threadTime(s.thread)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.active = append(l.active, s)
}

// End ends a sample that took the given time in nanoseconds.
func (l *CPUMeter) End(s *Sample, took int64) {
	used := max(0, threadTime(s.thread)-s.from)
	runtime.UnlockOSThread()
	if took < longWork {
		used *= s.Weight
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.used += used
	for i, other := range l.active {
		if other == s {
			last := len(l.active) - 1
			l.active[i] = l.active[last]
			l.active = l.active[:last]
			break
		}
	}
}

// Read returns the estimated CPU time in nanoseconds. It may fall a little when a sample ends.
func (l *CPUMeter) Read() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	sum := l.used
	for _, s := range l.active {
		sum += max(0, threadTime(s.thread)-s.from)
	}
	return sum
}

const (
	// longWork is the time in nanoseconds from which a piece of work is long. After a long one
	// every piece is measured, because the cost of measuring does not matter then.
	longWork = int64(time.Millisecond)
	// sampled is the number of short pieces of work for each measured one. It is a prime, because work
	// has patterns.
	sampled = 31
)

// The kinds of work of a [Sampler].
const (
	RecordWork = iota
	OtherWork
)

// A Sampler chooses the pieces of work that are measured, separately for each kind of work of a goroutine.
type Sampler struct {
	kinds [2]struct {
		short  int  // pieces since the last measured one
		isLong bool // the latest piece was long
	}
}

// Weigh returns the number of pieces of work for which the next one stands. It is 0 if the next one is not
// measured.
func (s *Sampler) Weigh(kind int) int64 {
	k := &s.kinds[kind]
	if k.isLong {
		return 1
	}
	k.short++
	if k.short < sampled {
		return 0
	}
	k.short = 0
	return sampled
}

// Took records the time of the latest piece of work in nanoseconds.
func (s *Sampler) Took(kind int, took int64) { s.kinds[kind].isLong = took >= longWork }

// GoroutinesWaited returns the total time in seconds for which goroutines of the process were ready to run
// but had to wait, because others used all the CPUs of the Go runtime.
func GoroutinesWaited() (sum float64) {
	s := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(s)
	h := s[0].Value.Float64Histogram()
	for i, n := range h.Counts {
		if low := h.Buckets[i]; n > 0 && low > 0 {
			sum += low * float64(n)
		}
	}
	return sum
}

// GCTime returns the CPU time of the process and the garbage collector's part of it, in seconds,
// at the end of the latest collection. Work of the GC on idle CPUs does not count.
func GCTime() (worked, collected float64) {
	s := []metrics.Sample{
		{Name: "/cpu/classes/total:cpu-seconds"}, {Name: "/cpu/classes/idle:cpu-seconds"},
		{Name: "/cpu/classes/gc/total:cpu-seconds"}, {Name: "/cpu/classes/gc/mark/idle:cpu-seconds"},
	}
	metrics.Read(s)
	total, idle := s[0].Value.Float64(), s[1].Value.Float64()
	collector, collectorIdle := s[2].Value.Float64(), s[3].Value.Float64()
	return total - idle - collectorIdle, collector - collectorIdle
}
