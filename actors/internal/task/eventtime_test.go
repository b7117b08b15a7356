package task

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// newInputs returns inputs that have sent nothing.
func newInputs(n int) (all []*input) {
	for range n {
		all = append(all, &input{time: newInputTime()})
	}
	return all
}

func TestMergeWatermarks(t *testing.T) {
	const reference, start, end = -1, operator.MinTimestamp, operator.MaxTimestamp
	type step struct {
		input     int
		at        operator.Timestamp // or reference
		watermark operator.Timestamp // of the task, afterwards
		risen     bool
	}
	tests := []struct {
		name     string
		restored operator.Timestamp
		steps    []step
	}{
		{"the minimum of both", start, []step{
			{0, 100, start, false}, {1, 70, 70, true}, {1, 90, 90, true}, {1, 120, 100, true},
		}},
		{"it never falls", start, []step{
			{0, 50, start, false}, {1, 60, 50, true}, {0, 40, 50, false},
		}},
		{"reference data holds nothing back", start, []step{
			{0, 50, start, false}, {1, reference, 50, true}, {0, 80, 80, true},
		}},
		{"an end beside reference data is not the end of event time", start, []step{
			{0, 50, start, false}, {1, reference, 50, true}, {0, end, 50, false},
		}},
		{"the earlier input ends first", start, []step{
			{0, 50, start, false}, {1, 70, 50, true}, {0, end, 70, true}, {1, end, 70, false},
		}},
		{"the earlier input ends last", start, []step{
			{0, 50, start, false}, {1, 70, 50, true}, {1, end, 50, false}, {0, end, 70, true},
		}},
		{"no input has had a watermark", start, []step{
			{0, end, start, false}, {1, end, start, false},
		}},
		{"it continues from a checkpoint", 100, []step{
			{0, 50, 100, false}, {1, 60, 100, false}, {0, 200, 100, false}, {1, 150, 150, true},
		}},
	}
	for _, test := range tests {
		m, inputs := merger{watermark: test.restored}, newInputs(2)
		for i, s := range test.steps {
			if s.at == reference {
				inputs[s.input].time.isReference = true
			} else {
				inputs[s.input].time.advance(s.at)
			}
			if risen := m.merge(inputs); risen != s.risen || m.watermark != s.watermark {
				t.Errorf("%s: step %d: watermark %d, risen %v; want %d, %v",
					test.name, i, m.watermark, risen, s.watermark, s.risen)
			}
		}
	}
}

// TestSplitWatermarkIsNeverAheadOfRecords observes records whose disorder is within the limit.
func TestSplitWatermarkIsNeverAheadOfRecords(t *testing.T) {
	const disorder = 50
	r := rand.New(rand.NewPCG(1, 2))
	s := newSplitTime(disorder*time.Nanosecond, operator.MinTimestamp)
	if s.watermark() != operator.MinTimestamp {
		t.Errorf("the watermark is %d before any record", s.watermark())
	}
	for i := range operator.Timestamp(10_000) {
		at, before := i*3-operator.Timestamp(r.IntN(disorder-2)), s.watermark()
		if at < before {
			t.Fatalf("record %d has event time %d, and the watermark is %d", i, at, before)
		}
		s.observe([]operator.Timestamp{at})
		if s.watermark() < before {
			t.Fatalf("the watermark fell from %d to %d", before, s.watermark())
		}
	}
}

func TestSplitContinuesFromItsWatermark(t *testing.T) {
	s := newSplitTime(time.Second, operator.MinTimestamp)
	s.observe([]operator.Timestamp{operator.Timestamp(10 * time.Second)})
	restored := newSplitTime(time.Second, s.watermark())
	if restored.watermark() != s.watermark() {
		t.Errorf("the restored watermark is %d, want %d", restored.watermark(), s.watermark())
	}
}
