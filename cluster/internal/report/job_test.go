package report

import (
	"os/exec"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// TestTrend adds more totals than a trend keeps.
func TestTrend(t *testing.T) {
	s, trend := newJob().stats, &Trend{}
	for i := range 10_000 {
		s.Tasks[0].RecordsIn += 100
		trend.Add(s, noon.Add(time.Duration(i)*500*time.Millisecond))
	}
	all := trend.Samples()
	first, last := all[0], all[len(all)-1]
	span := last.Time.AsTime().Sub(first.Time.AsTime())
	if len(all) != maxTotals || span != 299*time.Second || last.Read-first.Read != 200*299 {
		t.Errorf("got %d samples from %v to %v", len(all), first, last)
	}
	copied := trend.Clone()
	trend.Add(stats.Job{}, noon.Add(time.Hour))
	if copied.totals[maxTotals-1].read == 0 {
		t.Error("a copy has changed")
	}
}

// TestQuote lets a shell read the quoted arguments.
func TestQuote(t *testing.T) {
	platform.NeedUnix(t, "the shell")
	for _, text := range []string{"a", "a b/c", "", "it's", `$HOME "x" \ * ; #`, "-x", "ä\nb"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf %s "+Quote(text)).Output()
		if err != nil || string(out) != text {
			t.Errorf("%q has become %q: %v", text, out, err)
		}
	}
}
