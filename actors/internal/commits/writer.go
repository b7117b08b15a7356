package commits

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/commitlog"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// keepers is the number of hosts that get the offsets and tokens of each commit, whatever their size.
const keepers = 3

// keptBytes is the size of offsets and tokens from which the other hosts do without them.
var keptBytes = failpoint.NewThreshold("commits.kept-bytes", 16<<10)

// AskFunc sends a request to each of some hosts at the same time, and returns their answers or the first error.
type AskFunc func(ctx context.Context, hosts []string, request func(host string) any) ([]any, error)

// A Writer appends to the logs of all hosts of an attempt. Any goroutine may call its methods.
type Writer struct {
	ask AskFunc

	turn   chan struct{}     // a semaphore for the fields below
	stores map[string]string // by host
	hosts  []string
	base   commitlog.Base // of the latest marker
	last   uint64

	durable uint64 // the latest commit that all logs have
	bytes   int64  // in all logs, since EndSpan
}

// NewWriter returns a writer without a log.
func NewWriter(ask AskFunc) *Writer { return &Writer{ask: ask, turn: make(chan struct{}, 1)} }

func (w *Writer) lock() (unlock func()) {
	w.turn <- struct{}{}
	return func() { <-w.turn }
}

// Prepare is called before a checkpoint with a log is saved, and completes its description. Owners has the host of each
// store.
//
// A checkpoint that continues a log gets its marker first. A fold then never has the number of a checkpoint that some
// host may have saved.
func (w *Writer) Prepare(ctx context.Context, m *snapshot.Manifest, owners map[string]string) error {
	defer w.lock()()
	m.Log.Stores = slices.Sorted(maps.Keys(owners))
	if m.Log.Continues {
		return w.mark(ctx, m.LogBase())
	}
	w.hosts, w.stores = slices.Sorted(maps.Values(owners)), map[string]string{}
	for store, host := range owners {
		w.stores[host] = store
	}
	return nil
}

// mark appends the marker of a checkpoint, unless it has done so.
func (w *Writer) mark(ctx context.Context, base commitlog.Base) error {
	if base == w.base {
		return nil
	}
	marker := snapshot.LogEntry{Base: base, Previous: base.Checkpoint, ID: base.Checkpoint + 1}
	if _, err := w.ask(ctx, w.hosts, func(string) any { return message.AppendLog{Entry: marker} }); err != nil {
		return fmt.Errorf("%w: %w", commitlog.ErrClosed, err)
	}
	w.base, w.last = base, marker.ID
	return nil
}

// Append makes a commit durable. Base is the latest checkpoint whose barrier precedes it, and changed has the bytes of
// the changes on each host.
func (w *Writer) Append(ctx context.Context, m *snapshot.Manifest, base uint64, changed map[string]int) error {
	defer w.lock()()
	if err := w.mark(ctx, commitlog.Base{Generation: uint64(m.Generation), Checkpoint: base}); err != nil {
		return err
	}
	whole := snapshot.Commit{Created: m.Created, Tasks: m.Tasks, Steps: m.Steps, PreviousOutputs: m.PreviousOutputs}
	var needed []string // recovery needs their logs anyway
	for _, host := range w.hosts {
		if changed[host] > 0 {
			needed, whole.Stores = append(needed, host), append(whole.Stores, w.stores[host])
		}
	}
	keeping := w.hosts
	if len(needed) > 0 && len(keeping) > keepers && m.ListedBytes() >= keptBytes.Get() {
		keeping = needed[:min(len(needed), keepers)]
	}

	_, err := w.ask(ctx, w.hosts, func(host string) any {
		e := snapshot.LogEntry{Base: w.base, Previous: w.last, ID: m.ID, Commit: &whole, Bytes: changed[host]}
		if !slices.Contains(keeping, host) {
			e.Commit = &snapshot.Commit{Stores: whole.Stores}
		}
		return message.AppendLog{Entry: e}
	})
	w.last = m.ID
	if err == nil {
		w.durable, w.bytes = m.ID, w.bytes+int64(len(keeping)*m.ListedBytes()+len(w.hosts)*len(m.Tasks)*taskBytes)
		for _, n := range changed {
			w.bytes += int64(n)
		}
	}
	return err
}

// taskBytes estimates a task's bytes in each record, besides its changes, offsets and tokens.
const taskBytes = 128

// EndSpan describes the commits between the previous call and a checkpoint.
func (w *Writer) EndSpan(checkpoint uint64) snapshot.SpanEnd {
	defer w.lock()()
	end := snapshot.SpanEnd{Last: min(w.durable, checkpoint-1), LogBytes: w.bytes}
	w.bytes = 0
	return end
}
