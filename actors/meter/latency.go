package meter

import (
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
)

// Latency has the counts of a [stats.Latencies].
type Latency struct {
	mu     sync.Mutex
	counts stats.Latencies
}

// Add counts records with a latency.
func (l *Latency) Add(d time.Duration, records int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts.Add(d, records)
}

// Read returns a copy of the counts.
func (l *Latency) Read() stats.Latencies {
	l.mu.Lock()
	defer l.mu.Unlock()
	return stats.Latencies{Counts: slices.Clone(l.counts.Counts), Seconds: l.counts.Seconds}
}
