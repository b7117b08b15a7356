package stats

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// TestEachKindHasWords also wants no private text in a title.
func TestEachKindHasWords(t *testing.T) {
	s := Job{Measured: time.Second, Tasks: []Task{{Vertex: "v", Steps: []string{"s"}, Costs: []Cost{{}}}}}
	for kind := Kind(1); kind < endOfKinds; kind++ {
		if kind.Cause() == "" {
			t.Fatalf("kind %d has no wording", kind)
		}
		w := s.Words(Finding{Kind: kind, Step: "s", Private: "4711"})
		keepsUp := kind.Cause() == CauseInput && kind != Lag
		if w.Evidence == "" || (w.Title == "") != keepsUp || strings.Contains(w.Title, "4711") ||
			strings.Contains(w.Title+w.Evidence+w.Remedy, "%!") {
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

func TestTitlesOfCommits(t *testing.T) {
	for want, f := range map[string]Finding{
		"the bucket is unavailable":                    {Kind: BucketAway},
		`the service of "totals" holds checkpoints up`: {Kind: PendingOutage, Step: "totals"},
		"a sink holds checkpoints up":                  {Kind: PendingCommit},
	} {
		if got := (Job{Tasks: []Task{{}}}).Words(f).Title; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
