package report

import (
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/stats"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A Trend remembers how many records a job had read and written in the last five minutes. Its size is bounded. The zero
// value is empty.
type Trend struct{ totals []trendTotal }

type trendTotal struct {
	at            time.Time
	read, written int64 // records since the start
}

const (
	trendStep = time.Second // least time between two totals
	maxTotals = 300         // five minutes
)

// Add adds the job's stats at the time now. It ignores them if the previous ones are less than about a second old.
func (t *Trend) Add(s stats.Job, now time.Time) {
	if n := len(t.totals); n > 0 && now.Sub(t.totals[n-1].at) < trendStep*9/10 {
		return
	}
	if len(t.totals) == maxTotals {
		t.totals = slices.Delete(t.totals, 0, 1)
	}
	total := s.Total()
	if n := len(t.totals); n > 0 && total.Read < t.totals[n-1].read { // a replica's term has ended
		t.totals = nil
	}
	t.totals = append(t.totals, trendTotal{now, total.Read, total.Written})
}

// Clone returns an independent copy.
func (t *Trend) Clone() *Trend { return &Trend{slices.Clone(t.totals)} }

// Samples returns the trend for a status.
func (t *Trend) Samples() (all []*nodev1.TrendSample) {
	for _, s := range t.totals {
		all = append(all, &nodev1.TrendSample{Time: timestamppb.New(s.at), Read: s.read, Written: s.written})
	}
	return all
}
