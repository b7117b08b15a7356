package meter

import (
	"sync"
	"time"
)

// System has the meters of the process and its machine. All values only grow.
type System struct {
	At                      time.Time // of the reading
	Waited                  float64   // seconds that threads and goroutines were ready to run and did not run
	Worked, Collected       float64   // see [GCTime]
	MachineBusy, MachineAll int64     // see [MachineTime]
}

// system is the latest reading. All jobs share it, because it takes a file for each thread.
var system struct {
	sync.Mutex
	System
}

// ReadSystem returns the meters as they were less than maxAge before now.
func ReadSystem(now time.Time, maxAge time.Duration) System {
	s := &system
	s.Lock()
	defer s.Unlock()
	if now.Sub(s.At).Abs() >= maxAge {
		s.At, s.Waited = now, GoroutinesWaited()+time.Duration(ThreadsWaited()).Seconds()
		s.Worked, s.Collected = GCTime()
		s.MachineBusy, s.MachineAll = MachineTime()
	}
	return s.System
}
