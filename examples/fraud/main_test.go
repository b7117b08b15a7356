//go:build system

package main

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/examples/results"
)

// A finding identifies a suspect.
type finding struct {
	reason  string
	payment int64
}

// findings returns the suspects among the first n payments, by the rules that remain in data/rules.jsonl.
func findings(n int64) map[finding]int {
	var sorted []Payment
	for i := range n {
		sorted = append(sorted, payment(i))
	}
	slices.SortStableFunc(sorted, func(a, b Payment) int { return a.At.Compare(b.At) })

	found := map[finding]int{}
	small := map[int][]time.Time{} // by card, since its last match
	for _, p := range sorted {
		if p.Cents > 900_00 {
			found[finding{"very-large", p.ID}]++
		}
		if p.Cents > 300_00 && p.Country == "BR" {
			found[finding{"large-in-brazil", p.ID}]++
		}
		switch s := small[p.Card]; {
		case p.Cents < 200:
			small[p.Card] = append(s, p.At)
		case p.Cents >= 500_00 && len(s) >= 3 && p.At.Sub(s[len(s)-3]) < 10*time.Minute:
			found[finding{"card-test", p.ID}]++
			delete(small, p.Card)
		}
	}
	return found
}

func TestFraud(t *testing.T) {
	want := findings(100_000)
	for _, parallelism := range []string{"1", "3"} {
		t.Run(parallelism, func(t *testing.T) {
			p := Params{Out: t.TempDir()}
			stdout, err := run(t, nil, "-rules", "data/rules.jsonl", "-out", p.Out, "-parallelism", parallelism)
			if err != nil {
				t.Fatal(err)
			}
			if got := written(t, p); !maps.Equal(got, want) {
				t.Errorf("got %d suspects, want %d:\ngot  %v\nwant %v", len(got), len(want), got, want)
			}

			table, _, _ := strings.Cut(stdout, "\n\n")
			if readme, err := os.ReadFile("README.md"); err != nil || !strings.Contains(string(readme), table) {
				t.Errorf("README.md does not show this output (error: %v):\n%s", err, table)
			}
		})
	}
}

// TestRuleIsAdded appends a rule while the flow runs, and waits for an alert by it.
func TestRuleIsAdded(t *testing.T) {
	p := Params{Rules: filepath.Join(t.TempDir(), "rules.jsonl"), Out: t.TempDir()}
	rules, err := os.Create(p.Rules)
	if err != nil {
		t.Fatal(err)
	}
	defer rules.Close()
	fmt.Fprintln(rules, `{"name":"first","country":"AT","limit":10000}`)

	stop, ended := make(chan os.Signal, 1), make(chan error, 1)
	go func() {
		_, err := run(t, stop, "-payments", "-1", "-rate", "1000", "-follow", "-rules", p.Rules, "-out", p.Out,
			"-state", filepath.Join(p.Out, "state"), "-interval", "100ms")
		ended <- err
	}()
	await := func(reason string) {
		for {
			for f := range written(t, p) {
				if f.reason == reason {
					return
				}
			}
			select {
			case err := <-ended:
				t.Fatalf("the flow has ended without an alert by the rule %q: %v", reason, err)
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	await("first")
	fmt.Fprintln(rules, `{"name":"second","country":"US","limit":10000}`)
	await("second")
	stop <- os.Interrupt
	if err := <-ended; err != nil {
		t.Fatal(err)
	}

	country := map[string]string{"first": "AT", "second": "US"}
	for f, n := range written(t, p) {
		paid := payment(f.payment)
		if n != 1 || f.reason != "card-test" && (paid.Country != country[f.reason] || paid.Cents <= 100_00) {
			t.Errorf("rule %q has found %+v %d times", f.reason, paid, n)
		}
	}
}

// run runs the program and returns its standard output.
func run(t *testing.T, stop <-chan os.Signal, args ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	code := cluster.Run(t.Context(), cluster.Options{
		Flows: []*dataflow.Flow{Fraud}, After: cluster.After(show), Stdout: &stdout, Stderr: &stderr,
		Args: append([]string{"fraud", "-quiet"}, args...), Interrupts: stop,
	})
	if code != cluster.ExitOK {
		return "", fmt.Errorf("got exit code %d, want %d:\n%s", code, cluster.ExitOK, &stderr)
	}
	return stdout.String(), nil
}

// written counts the suspects in the output, and checks the service's answer for each.
func written(t *testing.T, p Params) map[finding]int {
	t.Helper()
	alerts, err := results.Read[Alert](p.path("alerts"))
	if err != nil {
		t.Fatal(err)
	}
	unrated, err := results.Read[dataflow.Failure[Suspect]](p.path("unrated"))
	if err != nil {
		t.Fatal(err)
	}
	found := map[finding]int{}
	for _, a := range alerts {
		found[finding{a.Reason, a.Payment.ID}]++
		if card := a.Payment.Card; card%50 == 0 || a.Risk != card*61%100 {
			t.Errorf("alert %+v does not have the risk of its card", a)
		}
	}
	for _, f := range unrated {
		found[finding{f.Record.Reason, f.Record.Payment.ID}]++
		if f.Record.Payment.Card%50 != 0 {
			t.Errorf("the service knows the card of %+v", f)
		}
	}
	return found
}
