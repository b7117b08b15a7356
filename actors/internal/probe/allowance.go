package probe

import (
	"sync/atomic"
	"time"
)

// An Allowance limits how often something happens. Each use postpones the next by its cost, and unused time is saved
// for up to a second. Times are monotonic, in nanoseconds. Goroutines that share an allowance may each exceed it by one
// use. The zero value has saved a second.
type Allowance struct {
	spent atomic.Int64 // the time at which all uses will be paid for
}

// Permits reports whether something is left.
func (a *Allowance) Permits(now int64) bool { return a.spent.Load() < now+int64(time.Second) }

// Use records a use.
func (a *Allowance) Use(now int64, cost time.Duration) {
	for {
		if spent := a.spent.Load(); a.spent.CompareAndSwap(spent, max(spent, now)+int64(cost)) {
			return
		}
	}
}
