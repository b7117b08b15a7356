package meter

import "runtime/metrics"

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

// CollectorTime returns the CPU time of the process and the garbage collector's part of it, in seconds,
// at the end of the latest collection. Work of the collector on idle CPUs does not count.
func CollectorTime() (worked, collected float64) {
	s := []metrics.Sample{
		{Name: "/cpu/classes/total:cpu-seconds"}, {Name: "/cpu/classes/idle:cpu-seconds"},
		{Name: "/cpu/classes/gc/total:cpu-seconds"}, {Name: "/cpu/classes/gc/mark/idle:cpu-seconds"},
	}
	metrics.Read(s)
	total, idle := s[0].Value.Float64(), s[1].Value.Float64()
	collector, collectorIdle := s[2].Value.Float64(), s[3].Value.Float64()
	return total - idle - collectorIdle, collector - collectorIdle
}
