package stats

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/governor"
)

// TestEachKindHasWords also wants no private text in a title.
func TestEachKindHasWords(t *testing.T) {
	s := Job{Measured: time.Second, Tasks: []Task{{Vertex: "v", Steps: []string{"s"}, Costs: []Cost{{}}}}}
	s.Tasks[0].Splits, s.Tasks[0].Hang = &Splits{Highest: Split{Name: "4711"}}, &Hang{}
	s.Rooms, s.Past.Waiters = []Room{{Limit: MemoryLimit}}, []Waiter{{Sources: []string{"s"}}}
	s.Troubles = []Trouble{{}}
	for kind := Kind(1); kind < endOfKinds; kind++ {
		if kind.Cause() == "" {
			t.Fatalf("kind %d has no wording", kind)
		}
		w := s.Words(Finding{Kind: kind, Step: "s", Private: "4711"})
		keepsUp := kind.Cause() == CauseInput && kind != Lag
		if w.Evidence == "" || (w.Title == "") != keepsUp || strings.Contains(w.Title, "4711") ||
			strings.Contains(w.Title+w.Evidence+w.Remedy, "%!") || strings.Contains(w.Remedy, "whatever") {
			t.Errorf("kind %d: got %+v", kind, w)
		}
	}
}

// TestJudgeRanks has a job with five things wrong, and takes the worst away each time.
func TestJudgeRanks(t *testing.T) {
	s := Job{
		Phase: Running, Measured: 10 * time.Second, Recovering: true, LastFailure: &Failure{Step: "in"},
		Tasks: []Task{
			{Vertex: "in", Steps: []string{"in"}, Source: true, Outputs: [][]int{{1}},
				Lately: Lately{Blocked: 0.9, BlockedByOutput: [][]float64{{0.9}}}},
			{Vertex: "out", Steps: []string{"out"}, Sinks: []bool{true}, Lately: Lately{Working: 0.95}},
		},
		Waits:       []Wait{{Step: "other", Lasted: 2 * time.Second}},
		Checkpoints: Checkpoints{Failure: "no space"},
		LeftOut:     []LeftOut{{Step: "in", Name: "invalid"}},
		Counters:    map[CounterKey]int64{{"in", "late"}: 7, {"in", "invalid"}: 2, {"in", "files"}: 99},
	}
	kinds := []Kind{StepWaits, SlowSink, CheckpointFailed, NotRecovered, Dropped}
	for _, c := range []struct {
		verdict Verdict
		step    string
		mend    func()
	}{
		{VerdictWaiting, "other", func() { s.Waits = nil }},
		{VerdictBehind, "out", func() { s.Tasks[0].Lately.Blocked = 0 }},
		{VerdictKeepsUp, "", func() { s.Checkpoints.Failure = "" }},
		{VerdictKeepsUp, "in", func() { s.Recovering = false }},
		{VerdictKeepsUp, "in", func() {}},
	} {
		j := s.Judge(Record{})
		if !slices.EqualFunc(j.Findings, kinds, func(f Finding, k Kind) bool { return f.Kind == k }) ||
			j.Verdict != c.verdict || j.Findings[0].Step != c.step {
			t.Fatalf("got %+v, want verdict %d and the kinds %v", j, c.verdict, kinds)
		}
		if f := j.Findings[len(kinds)-1]; f.Name != "late" || f.Count != 7 || f.Total != 9 {
			t.Errorf("got %+v, want 7 of 9 records late", f)
		}
		c.mend()
		kinds = kinds[1:]
	}
}

// TestLaterTaskMissesGoal has a source that keeps up, so no path leads to the task.
func TestLaterTaskMissesGoal(t *testing.T) {
	for want, change := range map[Kind]func(t *Task){
		GoalConflict: func(t *Task) { t.Governed.Reason.Conflict = governor.LatencyBelowStall },
		HighLatency:  func(t *Task) { t.Lately.Latency.Add(time.Second, 1000) },
	} {
		s := flowStats(func(s *Job) { readOnly(s, 0); change(&s.Tasks[3]) })
		s.LatencyGoal = 100 * time.Millisecond
		if got := s.Judge(Record{}).Findings; len(got) != 1 || got[0].Kind != want || got[0].Step != "files" {
			t.Errorf("got %+v, want the kind %d", got, want)
		}
	}
}

func TestQuietTaskMissesNoGoal(t *testing.T) {
	for working, want := range map[float64]int{0: 0, 0.001: 0, 0.2: 1} {
		s := flowStats(func(s *Job) { readOnly(s, 0) })
		s.LatencyGoal, s.Measured = 50*time.Millisecond, 10*time.Second
		s.Tasks[3].Lately.Working, s.Tasks[3].Governed.Reason.Conflict = working, governor.LatencyBelowBatch
		if got := s.Judge(Record{}).Findings; len(got) != want {
			t.Errorf("working %v of the time: got %+v, want %d findings", working, got, want)
		}
	}
}

func TestTitlesOfCommits(t *testing.T) {
	for want, f := range map[string]Finding{
		"the checkpoint store is unavailable":          {Kind: BucketAway},
		`the service of "totals" holds checkpoints up`: {Kind: PendingOutage, Step: "totals"},
		"a sink holds checkpoints up":                  {Kind: PendingCommit},
	} {
		if got := (Job{Tasks: []Task{{}}}).Words(f).Title; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
