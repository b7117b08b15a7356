package task

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// growing is a source that can always find more splits.
type growing struct{ operator.Source }

func (growing) Grows() bool      { return true }
func (growing) Replayable() bool { return true }

// TestRanksMatchSearch changes the splits of a source that grows at random, and compares its choices with a
// search of all splits.
func TestRanksMatchSearch(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 5))
		s := &source{
			spec:   &plan.SourceSpec{Source: growing{}, EventTime: seed%3 > 0, Drift: time.Hour},
			supply: supply{unassigned: operator.MaxTimestamp, mayGrow: true},
			drift:  drift{limit: operator.MaxTimestamp},
		}
		var ready []*openSplit // in the order of arrival
		remove := func(split *openSplit) {
			ready = slices.DeleteFunc(ready, func(o *openSplit) bool { return o == split })
		}
		for range 300 {
			if len(s.splits) == 0 || r.IntN(8) == 0 {
				s.addSplits(message.Assign{Splits: make([]message.Split, r.IntN(5)), Unassigned: operator.MaxTimestamp})
				continue
			}
			split := s.splits[r.IntN(len(s.splits))]
			switch n := r.IntN(6); {
			case n == 0 && split.ready == nil && split.reader != nil:
				s.finishSplit(split)
				continue
			case n == 1:
				split.isIdle, split.isStalled = r.IntN(2) == 0, r.IntN(2) == 0
			case split.reader != nil && split.ready == nil:
				split.ready, ready = &fetched{}, append(ready, split)
			}
			s.rank(split)
			if got, want := s.position(), searchPosition(s.splits); got != want {
				t.Fatalf("seed %d: the source is at %d, want %d", seed, got, want)
			}

			a := s.choose()
			switch a.kind {
			case openReader:
				a.split.reader = &reader{}
			case emitBatch:
				if want := searchNext(s, ready); a.split != want {
					t.Fatalf("seed %d: emits a batch of split %d, want %d", seed, a.split.index, want.index)
				}
				remove(a.split)
				a.split.ready = nil
				a.split.time.observe([]operator.Timestamp{operator.Timestamp(r.IntN(1000))})
				s.rank(a.split)
			default:
				if len(ready) > 0 {
					t.Fatalf("seed %d: emits nothing, and %d splits are ready", seed, len(ready))
				}
			}
		}
		for _, split := range s.splits {
			if split.reader == nil && s.choose().kind != openReader {
				t.Fatalf("seed %d: a split never gets a reader", seed)
			}
		}
	}
}

// searchPosition returns the lowest event time of the splits that have had records and are not stalled.
func searchPosition(splits []*openSplit) operator.Timestamp {
	lowest := operator.MaxTimestamp
	for _, s := range splits {
		if at := s.time.watermark(); !s.isStalled && at > operator.MinTimestamp {
			lowest = min(lowest, at)
		}
	}
	return lowest
}

// searchNext returns the split whose batch must be emitted next.
func searchNext(s *source, ready []*openSplit) *openSplit {
	first := ready[0]
	for _, split := range ready[1:] {
		at, lowest := split.time.watermark(), first.time.watermark()
		if s.spec.EventTime && (at < lowest || at == lowest && split.index < first.index) {
			first = split
		}
	}
	return first
}
