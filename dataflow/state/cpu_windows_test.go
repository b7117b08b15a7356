package state

// cpuTime returns 0: the benchmarks report no CPU time on Windows.
func cpuTime() int64 { return 0 }
