package report

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

var noon = time.Date(2008, 1, 2, 12, 0, 0, 0, time.UTC)

// sampleStats returns the stats of a job with two vertices that has been running for a while.
func sampleStats() stats.Job {
	return stats.Job{
		Flow: "clicks", Phase: stats.Running, Attempt: 2, InFlight: 3 << 20,
		Counters: map[stats.CounterKey]int64{{Step: "count", Name: "late"}: 12},
		Tasks: []stats.Task{
			{Vertex: "lines → by-ad", Source: true, RecordsIn: 1_250_000, RecordsOut: 1_249_000,
				BytesIn: 5000, BytesOut: 4000, Busy: 2 * time.Second, Blocked: time.Second,
				CreditsHeld: 6, Credits: 8, Watermark: operator.TimestampOf(noon)},
			{Vertex: "count → out", Sink: true, RecordsIn: 1_249_000, RecordsOut: 5_000, Written: 300,
				Busy: 3 * time.Second, Idle: time.Second, Queued: 2, Entries: 4321, StateBytes: 345678,
				Watermark: operator.TimestampOf(noon.Add(-time.Minute))},
		},
		Checkpoints: stats.Checkpoints{
			Completed: 4, Failed: 1, InProgress: 6,
			Last: stats.Checkpoint{ID: 5, At: noon.Add(-3 * time.Second),
				Duration: 120 * time.Millisecond, Bytes: 1 << 16, Entries: 99},
		},
	}
}

// sampleProgress returns the progress of sampleStats, 11 seconds after the start.
func sampleProgress() []string {
	before := sampleStats()
	before.Tasks[0].RecordsIn = 0
	p := NewPace(noon.Add(-11 * time.Second))
	p.Observe(before, noon.Add(-time.Second))
	return p.Observe(sampleStats(), noon)
}

func TestLine(t *testing.T) {
	for _, c := range []struct {
		width int
		want  string
	}{
		{0, ""},
		{10, "11s"},
		{20, "11s  1.25M records"},
		{60, "11s  1.25M records  1.25M/s  watermark 2008-01-02T11:59:00Z"},
		{500, "11s  1.25M records  1.25M/s  watermark 2008-01-02T11:59:00Z  " +
			"late 12  checkpoint 5, 3s ago, took 120ms, 1 failed  state 4.32k in 338 KiB  in flight 3.0 MiB"},
	} {
		got := Line(sampleProgress(), c.width)
		if got != c.want {
			t.Errorf("width %d: got %q, want %q", c.width, got, c.want)
		}
		if n := utf8.RuneCountInString(got); n > c.width {
			t.Errorf("width %d: the line has %d columns", c.width, n)
		}
	}
}

func TestLineOfEmptyJob(t *testing.T) {
	got := Line(NewPace(noon).Observe(stats.Job{Phase: stats.Starting}, noon), 100)
	if want := "starting  0s  0 records  0/s  in flight 0 B"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPaceSmoothsRate(t *testing.T) {
	p := NewPace(noon)
	s := stats.Job{Tasks: []stats.Task{{Source: true}}}
	for i := range 40 {
		s.Tasks[0].RecordsIn += 250
		p.Observe(s, noon.Add(time.Duration(i+1)*250*time.Millisecond))
	}
	if p.rate < 999 || p.rate > 1001 {
		t.Errorf("rate: got %v, want 1000", p.rate)
	}
	p.Observe(s, noon.Add(11*time.Second))
	if p.rate < 300 || p.rate > 500 {
		t.Errorf("rate a second after the last record: got %v, want about 370", p.rate)
	}
}

func TestSummary(t *testing.T) {
	got := Summary(sampleStats(), "ended", 2500*time.Millisecond)
	want := "flow clicks ended: read 1,250,000 records and wrote 300 in 2.5s (500k/s), " +
		"4 checkpoints (1 failed), 1 restart, state of 4,321 entries in 338 KiB, late 12"
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestCountersInSummary adds up the counters of several steps.
func TestCountersInSummary(t *testing.T) {
	s := stats.Job{Counters: map[stats.CounterKey]int64{
		{Step: "a", Name: "dropped"}: 1000, {Step: "b", Name: "dropped"}: 3, {Step: "b", Name: "tied"}: 2,
		{Step: "c", Name: "late"}: 1, {Step: "c", Name: "refused"}: 0, {Step: "c", Name: "bad\nrows"}: 5,
	}}
	s.Declare([]stats.LeftOut{{Step: "b", Name: "tied"}})
	const end = `, late 1, dropped 1,003, tied 2, "bad\nrows" 5`
	if got := Summary(s, "ended", time.Second); !strings.HasSuffix(got, end) {
		t.Errorf("got %q, want it to end with %q", got, end)
	}
	got := leftOut(s)
	if want := []string{"late 1", "dropped 1,003", "tied 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOneRecord(t *testing.T) {
	s := stats.Job{Tasks: []stats.Task{{Source: true, RecordsIn: 1, Entries: 1}}}
	got := Summary(s, "ended", time.Second)
	if !strings.Contains(got, "read 1 record and") || !strings.Contains(got, "state of 1 entry in") {
		t.Errorf("the summary is %q", got)
	}
	if parts := NewPace(noon).Observe(s, noon.Add(time.Second)); !slices.Contains(parts, "1 record") {
		t.Errorf("the progress is %q", parts)
	}
}
