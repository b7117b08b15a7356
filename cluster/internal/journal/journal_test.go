package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// TestJournal reads a journal from the number that it gave last, also after the node was restarted.
func TestJournal(t *testing.T) {
	began := time.Unix(100, 0)
	l := New("a", began)
	log := slog.New(l.Handler())
	texts := func(entries []*nodev1.LogEntry) (all []string) {
		for _, e := range entries {
			all = append(all, e.Level+" "+e.Text)
		}
		return all
	}
	log.Debug("unseen")
	log.With("job", "x").WithGroup("task").Warn("one", "n", 1, "err", errors.New("\xff"))
	entries, read := l.Since(0)
	if got := fmt.Sprint(texts(entries)); got != "[WARN one job=x task.n=1 task.err=\ufffd]" {
		t.Errorf("got %s", got)
	}
	log.Info("two")
	entries, read = l.Since(read)
	if got := fmt.Sprint(texts(entries)); got != "[INFO two]" {
		t.Errorf("got %s after the first", got)
	}
	if entries, _ = l.Since(read); len(entries) > 0 {
		t.Errorf("got %v when there was nothing new", entries)
	}

	for i := range 10 * maxEntries {
		log.Info(fmt.Sprint(i))
	}
	entries, read = l.Since(read)
	if n := len(entries); n > maxEntries || n < maxEntries/2 || entries[n-1].Text != fmt.Sprint(10*maxEntries-1) {
		t.Errorf("got %d entries up to %v", n, entries[n-1])
	}
	next := New("a", began.Add(time.Second))
	for range 3 {
		slog.New(next.Handler()).Log(context.Background(), slog.LevelError, "new")
	}
	if entries, _ = next.Since(read); len(entries) != 3 {
		t.Errorf("got %v of the next process, want all", texts(entries))
	}
}
