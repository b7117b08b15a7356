package keep

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// Other flows let garbage grow to four times their state. A job of keep often shares its machine with the database, and
// most of its state has no pointers, which makes collections cheap. So its heap grows to smallHeap, or by minGrowth.
const (
	smallHeap            = 256 << 20
	minGrowth, maxGrowth = 10, 400 // percent
)

// limitGarbage sets the garbage collector for the rest of the process, unless the user has made a choice.
func (k *keeper) limitGarbage() {
	if k.host.Flag("memory") == "" && os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		paceCollector(struct{}{})
	}
}

// paceCollector sets the growth of the heap until the next collection, after which it runs again.
func paceCollector(struct{}) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	growth := 100*smallHeap/max(int64(live[0].Value.Uint64()), 1) - 100
	debug.SetGCPercent(int(min(max(growth, minGrowth), maxGrowth)))
	runtime.AddCleanup(new(*byte), paceCollector, struct{}{}) // tiny objects without pointers may never be freed
}
