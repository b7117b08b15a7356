//go:build linux

package queues

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
)

// A ledger has what the processes of one flow have left in their directory.
type ledger struct {
	t   testing.TB
	dir string

	entered, reached int64          // see traced
	hasEntered       map[int64]bool // by event

	isRead  map[string]bool // by file
	results []result
	filed   map[int64]bool // the events of the results
	windows []dataflow.Pane[int64, tally]
}

func newLedger(t testing.TB) *ledger {
	return &ledger{
		t: t, dir: t.TempDir(), hasEntered: map[int64]bool{}, isRead: map[string]bool{}, filed: map[int64]bool{},
	}
}

// traced returns how often an event has entered the flow, and the number after the highest of them.
func (l *ledger) traced() (n, end int64) {
	f, err := os.OpenFile(filepath.Join(l.dir, "trace"), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		l.t.Fatal(err)
	}
	defer f.Close()
	news, err := io.ReadAll(io.NewSectionReader(f, 8*l.entered, 1<<40))
	if err != nil {
		l.t.Fatal(err)
	}
	for ; len(news) >= 8; news = news[8:] {
		event := int64(binary.LittleEndian.Uint64(news))
		l.entered++
		l.reached, l.hasEntered[event] = max(l.reached, event+1), true
	}
	return l.entered, l.reached
}

// update reads the new files, and returns the number of events that have a result.
func (l *ledger) update() int64 {
	for _, r := range readNew[result](l, "results") {
		l.results, l.filed[r.N] = append(l.results, r), true
	}
	l.windows = append(l.windows, readNew[dataflow.Pane[int64, tally]](l, "windows")...)
	return int64(len(l.filed))
}

func readNew[T any](l *ledger, prefix string) (records []T) {
	names, err := filepath.Glob(filepath.Join(l.dir, prefix+"-*.jsonl"))
	if err != nil {
		l.t.Fatal(err)
	}
	for _, name := range names {
		if l.isRead[name] {
			continue
		}
		l.isRead[name] = true
		text, err := os.ReadFile(name)
		if err != nil {
			l.t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			var r T
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				l.t.Fatalf("%s: %v", name, err)
			}
			records = append(records, r)
		}
	}
	return records
}

// checkResults compares the results with the n published events, and returns the number of repeats. Each key must have
// numbered its events without a gap, and if isOrdered, have seen each for the first time in its turn.
func (l *ledger) checkResults(n int64, isOrdered bool) (repeats int64) {
	l.t.Helper()
	slices.SortFunc(l.results, func(a, b result) int { return int(a.Nth - b.Nth) })
	var counts, firsts [keys]int64
	isSeen := map[int64]bool{}
	for _, r := range l.results {
		key := r.N % keys
		if r.Nth != counts[key] {
			l.t.Fatalf("files: got %+v, want the number %d of key %d", r, counts[key], key)
		}
		counts[key]++
		if isSeen[r.N] {
			repeats++
			continue
		}
		if want := firsts[key]*keys + key; isOrdered && r.N != want {
			l.t.Fatalf("files: event %d came before event %d", r.N, want)
		}
		isSeen[r.N] = true
		firsts[key]++
	}
	for i := range n {
		if !isSeen[i] {
			l.t.Fatalf("files: event %d is lost, and %d in all", i, n-int64(len(isSeen)))
		}
	}
	return repeats
}

// checkWindows compares the windows with a loop over the events before end. Unless isExact, they may count repeats.
func (l *ledger) checkWindows(end int64, isExact bool) {
	l.t.Helper()
	type id struct{ key, start int64 }
	want := map[id]tally{}
	for n := range end {
		w := id{n % keys, n - n%windowEvents}
		want[w] = tally{want[w].Count + 1, want[w].Mask | 1<<(n%windowEvents)}
	}
	for _, p := range l.windows {
		w := id{p.Key, p.Start.UnixMilli()}
		if w.start >= end {
			continue
		}
		if p.Value.Mask != want[w].Mask || isExact && p.Value != want[w] {
			l.t.Fatalf("window %+v: got %+v, want %+v once", w, p.Value, want[w])
		}
		delete(want, w)
	}
	for w := range want {
		l.t.Fatalf("window %+v is missing, and %d in all", w, len(want))
	}
}

// checkOutput compares the messages of the broker's sink with the files, and returns the number of repeats. A repeat
// must have the ID and the body of an earlier message, and the other messages of a key must be in order.
func (l *ledger) checkOutput(messages []message) (repeats int) {
	l.t.Helper()
	isFiled := map[result]bool{}
	for _, r := range l.results {
		isFiled[r] = true
	}
	bodies := map[string]string{}
	var counts [keys]int64
	for _, m := range messages {
		if body, ok := bodies[m.ID]; ok {
			if body != string(m.Body) {
				l.t.Fatalf("sink: the ID %q has the bodies %s and %s", m.ID, body, m.Body)
			}
			repeats++
			continue
		}
		bodies[m.ID] = string(m.Body)
		var r result
		if err := json.Unmarshal(m.Body, &r); err != nil || !isFiled[r] {
			l.t.Fatalf("sink: the message %s is in no file (%v)", m.Body, err)
		}
		if key := r.N % keys; r.Nth != counts[key] {
			l.t.Fatalf("sink: got %+v under the new ID %q, want the number %d of key %d", r, m.ID, counts[key], key)
		}
		counts[r.N%keys]++
	}
	if len(bodies) != len(l.results) {
		l.t.Fatalf("sink: got %d messages, and the files have %d", len(bodies), len(l.results))
	}
	return repeats
}
