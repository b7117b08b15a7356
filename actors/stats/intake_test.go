package stats

import (
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/governor"
)

func TestLimitedIntake(t *testing.T) {
	const latency = " for the latency goal of 50ms, which "
	for _, c := range []struct {
		name     string
		reason   governor.Reason
		measured time.Duration // latency of the sink; 0 for none
		want     string        // after "The governor limits intake"
	}{
		{"no goal", governor.Reason{}, 0, ""},
		{"fixed windows", governor.Reason{WindowBound: governor.BoundFixed}, 0, ""},
		{"met", governor.Reason{WindowBound: governor.BoundQueue}, 20 * time.Millisecond, latency + "is met."},
		{"missed", governor.Reason{WindowBound: governor.BoundLatency}, time.Second, latency + "is missed."},
		{"not measured", governor.Reason{WindowBound: governor.BoundQueue}, 0,
			latency + "it expects to meet for the records that it admits."},
		{"conflict", governor.Reason{WindowBound: governor.BoundFloor, Conflict: governor.LatencyBelowBatch}, 0,
			latency + "it does not expect to meet."},
		{"met anyway", governor.Reason{WindowBound: governor.BoundFloor, Conflict: governor.LatencyBelowBatch},
			20 * time.Millisecond, latency + "is met."},
		{"checkpoint", governor.Reason{WindowBound: governor.BoundCheckpoint, Stall: time.Millisecond},
			20 * time.Millisecond, " ahead of a checkpoint" + latency + "is met."},
		{"memory", governor.Reason{WindowBound: governor.BoundMemory}, 0, " for the memory goal, which is met."},
		{"too much memory", governor.Reason{WindowBound: governor.BoundMemory, Conflict: governor.MemoryBelowState}, 0,
			" for the memory goal, which is missed."},
	} {
		s := flowStats(slowSink)
		s.LatencyGoal, s.Tasks[3].Governed.Reason = 50*time.Millisecond, c.reason
		if c.measured > 0 {
			s.Tasks[3].Lately.Latency.Add(c.measured, 1000)
		}
		want := `Job x is behind: the sink "files" is slow.`
		if c.want != "" {
			want += " The governor limits intake" + c.want
		}
		if got := s.Sentence("x", s.Judge(Record{})); got != want {
			t.Errorf("%s: got %q, want %q", c.name, got, want)
		}
	}
}

// TestNarrowWindowsOfQuietJob has a source that does not wait for credit, so the windows limit nothing.
func TestNarrowWindowsOfQuietJob(t *testing.T) {
	s := flowStats(func(s *Job) { readOnly(s, 0) })
	s.LatencyGoal, s.Tasks[1].Governed.Reason.WindowBound = 50*time.Millisecond, governor.BoundQueue
	if got := s.Sentence("x", s.Judge(Record{})); strings.Contains(got, "governor") {
		t.Errorf("got %q, want no word of the governor", got)
	}
}
