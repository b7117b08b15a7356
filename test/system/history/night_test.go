//go:build system

package history

import (
	"context"
	"encoding/json"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// runScript runs the flow without -http until a script returns.
func runScript(t *testing.T, script func(), args ...string) (stderr string) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		defer stop()
		script()
	}()
	_, stderr, code := execute(ctx, append([]string{"run", "-quiet", "-interval", "2s"}, args...)...)
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	return stderr
}

// TestNight lets things happen at known times while nobody looks, and asks afterwards.
func TestNight(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		state, f, began := filepath.Join(t.TempDir(), "state"), faults(t.TempDir()), time.Now()
		at := func(second int) time.Time { return began.Add(time.Duration(second) * time.Second) }
		until := func(second int) { <-time.After(time.Until(at(second))) }
		runScript(t, func() {
			until(11)
			f.cause(t, slowCommit)
			until(13)
			f.take(slowCommit)
			until(15)
			f.cause(t, refuseOnce)
			until(21)
			f.cause(t, failOnce)
			until(40)
			f.cause(t, slowWrite)
			until(70)
			f.take(slowWrite)
			until(90)
		}, "-state", state, "-faults", string(f))
		until(120)
		runScript(t, func() { until(140) }, "-state", state, "-faults", string(f), "-audit")
		until(4000)

		p := ask(t, "-state", state, "-since", "3m", "-points", "180", "-series", "*", "-series", "*/*")
		checkFigures(t, p, at)
		checkEvents(t, p, at)
		checkCheckpoints(t, state, at)
		if len(histories(t, state)) == 0 {
			t.Error("the state directory has no history")
		}
		text := succeed(t, "history", "-state", state)
		for _, want := range []string{"in steps of 3s", "behind", "would help", "no samples for", "price list"} {
			if !strings.Contains(text, want) {
				t.Errorf("the text lacks %q:\n%s", want, text)
			}
		}
		t.Log(text)
		end := at(15).Format(time.RFC3339)
		text = succeed(t, "history", "-state", state, "-checkpoints", "-since", "5s", "-until", end)
		if n := strings.Count(text, "committed"); n < 2 || n > 3 || !strings.Contains(text, "ledger[0], commit") {
			t.Errorf("want the checkpoints from second 10 to 15:\n%s", text)
		}
	})
}

func checkFigures(t *testing.T, p past, at func(int) time.Time) {
	t.Helper()
	for _, c := range []struct {
		name   string
		second int
		want   float64
	}{
		{"read", 9, rate}, {"written", 35, rate}, {"orders/out", 135, rate}, {"count/busy", 65, 1},
		{"count/entries", 35, 100},
	} {
		if got := p.value(t, c.name, at(c.second)); got == nil || math.Abs(*got-c.want) > c.want/10 {
			t.Errorf("%s at second %d: got %v, want %v", c.name, c.second, format(got), c.want)
		}
	}
	if got := p.value(t, "read", at(0)); got != nil && *got == 0 {
		t.Error("got a rate of 0 before it was measured")
	}
	if got := p.value(t, "read", at(105)); got != nil || len(p.Gaps) != 1 || p.Gaps[0].From.Before(at(90)) ||
		p.Gaps[0].From.After(at(92)) || !p.Gaps[0].To.Equal(at(120)) || p.Live {
		t.Errorf("got the gaps %v with the rate %v, want one from second 90 to 120", p.Gaps, format(got))
	}
	if s, ok := p.slowSink(); !ok || s.From.Before(at(40)) || s.From.After(at(55)) || s.To.Before(at(70)) {
		t.Errorf("got the verdicts %+v, want the sink from second 40 to 70", p.Verdicts)
	}
	if last := p.Verdicts[len(p.Verdicts)-1]; last.Verdict != "keeps up" || last.Cause+last.Help != "" {
		t.Errorf("got the last verdict %+v, want that the job keeps up", last)
	}
}

func format(v *float64) any {
	if v == nil {
		return nil
	}
	return *v
}

func checkEvents(t *testing.T, p past, at func(int) time.Time) {
	t.Helper()
	for _, c := range []struct {
		kind    string
		seconds []int
		text    string
	}{
		{"STARTED", []int{0, 120}, ""},
		{"CHECKPOINT_FAILED", []int{16}, "the ledger is closed"},
		{"FAILED", []int{21}, "the price list is missing"},
		{"RESTARTED", []int{21}, "attempt 2"},
		{"ENDED", []int{90, 140}, "stopped"},
		{"RESTORED", []int{120}, "checkpoint"},
		{"BUILD", []int{120}, "new steps: audit"},
		{"LOST", nil, ""},
	} {
		got := p.events(c.kind)
		if !slices.EqualFunc(got, c.seconds, func(e event, second int) bool {
			d := e.Time.Sub(at(second))
			return d >= 0 && d < 3*time.Second && strings.Contains(e.Summary+e.Detail, c.text)
		}) {
			t.Errorf("got %+v, want %s at the seconds %v with %q", got, c.kind, c.seconds, c.text)
		}
	}
	if failed := p.events("FAILED"); len(failed) > 0 && failed[0].Step != "check" {
		t.Errorf("got a failure of step %q, want check", failed[0].Step)
	}
}

func checkCheckpoints(t *testing.T, state string, at func(int) time.Time) {
	t.Helper()
	type run struct {
		ID                      int
		Started                 time.Time
		Outcome, Failure        string
		AlignNanos, CommitNanos time.Duration
		Slowest                 struct{ Phase, Vertex, Step string }
		Sizes                   []struct{ Step string }
	}
	var list struct{ Runs []run }
	text := succeed(t, "history", "-state", state, "-checkpoints", "-n", "1000", "-o", "json")
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		t.Fatal(err)
	}
	slices.Reverse(list.Runs)
	firstAfter := func(second int) run {
		return list.Runs[slices.IndexFunc(list.Runs, func(r run) bool { return r.Started.After(at(second)) })]
	}
	for i, r := range list.Runs {
		if r.Started.Before(at(20)) && r.ID != i+1 {
			t.Errorf("checkpoint %d is missing", i+1)
		}
	}
	if r := firstAfter(11); r.CommitNanos != 700*time.Millisecond || r.Slowest.Phase != "commit" ||
		r.Slowest.Step != "ledger" || r.Outcome != "OUTCOME_COMMITTED" ||
		len(r.Sizes) != 1 || r.Sizes[0].Step != "count" {
		t.Errorf("got %+v, want a slow commit of the ledger", r)
	}
	if r := firstAfter(15); r.Outcome != "OUTCOME_FAILED" || !strings.Contains(r.Failure, "the ledger is closed") ||
		!strings.Contains(r.Slowest.Vertex, "ledger") {
		t.Errorf("got %+v, want a failure of the ledger", r)
	}
	if r := firstAfter(41); r.AlignNanos < time.Second || r.Slowest.Phase != "align" ||
		!strings.Contains(r.Slowest.Vertex, "ledger") {
		t.Errorf("got %+v, want barriers that wait for the ledger", r)
	}
}

// TestUnwritableHistory puts a file where the history belongs. That must cost the job one warning.
func TestUnwritableHistory(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		state := t.TempDir()
		if err := os.WriteFile(filepath.Join(state, "history"), nil, 0o666); err != nil {
			t.Fatal(err)
		}
		said := runScript(t, func() { <-time.After(40 * time.Second) }, "-state", state, "-faults", state)
		if strings.Count(said, "history is not saved") != 1 || !strings.Contains(said, "stopped") {
			t.Errorf("want one warning and a stop:\n%s", said)
		}
	})
}

func TestWrongPlace(t *testing.T) {
	for args, want := range map[string]string{
		"history":                       "-state DIR",
		"history -state . shop":         "only one of",
		"history -state " + t.TempDir(): "has no history",
		"console":                       "-state DIR",
	} {
		if _, said, code := execute(t.Context(), strings.Fields(args)...); code == 0 || !strings.Contains(said, want) {
			t.Errorf("%s: got exit code %d and %q, want %q", args, code, said, want)
		}
	}
}

// TestOwnCommand keeps the commands of programs that were written before Flyball had these names.
func TestOwnCommand(t *testing.T) {
	for _, name := range []string{"history", "console open"} {
		ran := false
		code := cluster.Run(t.Context(), cluster.Options{
			Args: strings.Fields("shop " + name),
			Commands: []cluster.Command{{Name: name, Run: func(context.Context, io.Writer, []string) error {
				ran = true
				return nil
			}}},
		})
		if code != 0 || !ran {
			t.Errorf("%s: got exit code %d, and the program's command has run: %v", name, code, ran)
		}
	}
}
