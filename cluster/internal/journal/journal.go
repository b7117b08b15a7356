// Package journal keeps the latest log entries about a job in memory, for the command logs and the console.
//
//	j := journal.New("a", now)
//	slog.New(j.Handler()).Info("restored")
//	entries, last := j.Since(0)
//
// The package belongs to the engine: programs do not import it.
package journal

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// maxEntries is the number of log entries that a journal keeps.
const maxEntries = 1000

// A Journal keeps the latest log entries of one process about a job. Any goroutine may call its methods.
type Journal struct {
	node string

	mu      sync.Mutex
	entries []*nodev1.LogEntry
	spilled spill // the entries before these
	// written is the number of the last entry. It begins at the time when the journal was made, so the journal of a
	// later process has higher numbers.
	written uint64
}

// New returns an empty journal of a node. The name is "" for a program that runs alone.
func New(node string, now time.Time) *Journal {
	return &Journal{node: node, written: uint64(now.UnixNano())}
}

func (l *Journal) add(e *nodev1.LogEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.written++
	if len(l.entries) == maxEntries {
		l.entries = append(l.entries[:0], l.entries[maxEntries/4:]...)
	}
	l.entries = append(l.entries, e)
}

// Since returns the entries after a number, as far as they are kept, and the number of the last.
func (l *Journal) Since(read uint64) ([]*nodev1.LogEntry, uint64) {
	l.mu.Lock()
	all, spilled, last := slices.Clone(l.entries), l.spilled, l.written
	l.mu.Unlock()
	if last-read > uint64(len(all)) && spilled.path != "" && spilled.last == last-uint64(len(all)) {
		all = append(spilled.read(l.node), all...)
	}
	fresh := min(last-read, uint64(len(all)), maxEntries)
	return all[uint64(len(all))-fresh:], last
}

// Handler returns a handler that adds the entries from the level Info on.
func (l *Journal) Handler() slog.Handler { return handler{to: l} }

// handler is a [slog.Handler] that writes to a journal. The names of groups become prefixes of attributes.
type handler struct {
	to            *Journal
	attrs, prefix string
}

// Enabled implements [slog.Handler].
func (h handler) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

// Handle implements [slog.Handler].
func (h handler) Handle(_ context.Context, r slog.Record) error {
	text := h.attrs
	r.Attrs(func(a slog.Attr) bool {
		text += h.format(a)
		return true
	})
	h.to.add(&nodev1.LogEntry{
		Node: h.to.node, Time: timestamppb.New(r.Time), Level: r.Level.String(),
		Text: strings.ToValidUTF8(redact.Text(r.Message+text), "\ufffd"),
	})
	return nil
}

func (h handler) format(a slog.Attr) string {
	return fmt.Sprintf(" %s%s=%v", h.prefix, a.Key, a.Value.Resolve())
}

// WithAttrs implements [slog.Handler].
func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		h.attrs += h.format(a)
	}
	return h
}

// WithGroup implements [slog.Handler].
func (h handler) WithGroup(name string) slog.Handler {
	h.prefix += name + "."
	return h
}
