package watch

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A History is a sink that keeps a table as each commit has it. It outlives the processes of a run. Any goroutine may
// call its methods.
type History struct {
	Traits
	clock atomic.Int64 // orders transactions and updates, which virtual time does not

	mu        sync.Mutex
	line      timeline
	abandoned []timeline    // from which the job has gone back
	pending   []transaction // durable, and not committed
	barrier   uint64        // of the latest transaction that is committed
	fill      uint64        // the ID of the latest fill
	filled    Rows          // the rows of that fill so far; nil once it has ended
}

// A timeline has the versions of a table in the order of their commits. The first one is empty.
type timeline []version

// A version is the table from one commit up to the next version.
type version struct {
	commit uint64
	since  int64 // the time of the clock at which its transactions were durable
	rows   Rows
}

// Traits say what may happen to the table of a run.
type Traits struct {
	MayGoBack bool // the job may lose commits, or return to a savepoint
	MayChange bool // the flow may change, so that the table is filled
}

func newHistory(t Traits) *History { return &History{Traits: t, line: timeline{{rows: Rows{}}}} }

// Write adds the sink to a flow. It holds results back as [dataflow.Serve] does with the same options.
func (h *History) Write(t dataflow.Table[int64, int64], name string, opts ...dataflow.Option) {
	needsRows := func(s *plan.Step) { s.NeedsRows = h.MayChange }
	opts = append(slices.Clip(opts), needsRows, dataflow.Parallelism(1)) // which keeps the updates of a key in order
	dataflow.Write(dataflow.Publish(t, name), name, sink{h}, opts...)
}

// Latest returns the rows of the latest commit, which the caller must not modify.
func (h *History) Latest() Rows {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.line[len(h.line)-1].rows
}

// timelines returns the present timeline, and then those that the job has abandoned.
func (h *History) timelines() []timeline {
	h.mu.Lock()
	defer h.mu.Unlock()
	return append([]timeline{h.line}, h.abandoned...)
}

// with returns the timeline with a version for some transactions, if there are any.
func (l timeline) with(all []transaction) timeline {
	if len(all) == 0 {
		return l
	}
	v := version{rows: maps.Clone(l[len(l)-1].rows)}
	v.apply(all)
	return append(l, v)
}

// apply applies transactions in the order of their barriers.
func (v *version) apply(all []transaction) {
	slices.SortStableFunc(all, func(a, b transaction) int { return cmp.Compare(a.Barrier, b.Barrier) })
	for _, x := range all {
		v.commit, v.since = max(v.commit, x.Barrier), max(v.since, x.Since)
		for _, c := range x.Changes {
			c.applyTo(v.rows)
		}
	}
}

// find returns the version that a client may have seen as a commit at some time of the clock.
func (l timeline) find(commit uint64, at int64) int {
	i := len(l) - 1
	for l[i].commit > commit || l[i].since > at {
		i--
	}
	return i
}

// A sink has the methods of a history that the engine calls.
type sink struct{ *History }

type rowUpdate = dataflow.Update[int64, int64]

func (sink) Delivery() operator.Delivery          { return operator.Transactional }
func (sink) CommitCost() operator.CommitCost      { return operator.Cheap }
func (sink) Commit(context.Context, []byte) error { panic("the sink commits all tokens at once") }

func (s sink) Open(context.Context, operator.Place) (dataflow.Writer[rowUpdate], error) {
	return &writer{history: s.History}, nil
}

// Recover begins another timeline if the job may go back. Clients may have seen the pending transactions, because these
// may have been in a durable checkpoint.
func (s sink) Recover(_ context.Context, r operator.Recovery) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.MayGoBack {
		s.abandoned = append(s.abandoned, s.line.with(s.pending))
		s.line = slices.Clone(s.line[:1+s.line.find(r.Restored, s.clock.Load())])
		s.pending, s.barrier = nil, min(s.barrier, r.Restored)
	}
	return nil
}

func (s sink) CommitAll(_ context.Context, checkpoint uint64, outputs []operator.Output) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []transaction
	for _, token := range outputs[0].Tokens {
		var x transaction
		if err := json.Unmarshal(token, &x); err != nil {
			return err
		}
		if x.Barrier > s.barrier {
			all = append(all, x)
		}
	}
	for _, x := range all {
		s.barrier = max(s.barrier, x.Barrier)
	}
	s.pending = slices.DeleteFunc(s.pending, func(x transaction) bool { return x.Barrier <= s.barrier })

	fill := outputs[0].Fill
	if fill.IsFirst {
		fill = outputs[0].Superseded
	}
	if fill.ID == 0 {
		s.line = s.line.with(all)
	} else {
		s.commitFill(checkpoint, fill, all)
	}
	return nil
}

// commitFill collects the rows of a fill. They replace the table when it ends. The caller holds the lock.
func (h *History) commitFill(checkpoint uint64, fill operator.Fill, all []transaction) {
	if fill.ID != h.fill {
		h.fill, h.filled = fill.ID, Rows{}
	}
	if h.filled == nil { // the call is repeated
		return
	}
	v := version{commit: checkpoint, rows: h.filled}
	v.apply(all)
	if fill.IsLast {
		h.line, h.filled = append(h.line, v), nil
	}
}

type writer struct {
	history *History
	changes []Change
}

func (*writer) Close() error { return nil }

func (w *writer) Write(_ context.Context, b *operator.Records[rowUpdate]) error {
	for _, u := range b.Values {
		w.changes = append(w.changes, Change{u.Key, u.After, u.Kind == dataflow.Deleted})
	}
	return nil
}

func (w *writer) Prepare(checkpoint uint64) (p operator.Prepared, err error) {
	if len(w.changes) > 0 {
		p, w.changes = transaction{history: w.history, Barrier: checkpoint, Changes: w.changes}, nil
	}
	return p, nil
}

// A transaction has the changes before a barrier. Its JSON is its token.
type transaction struct {
	history *History
	Barrier uint64
	Since   int64
	Changes []Change
}

// persistTime lies between a barrier and its commit, so that a client which gets rows too early has time to show it.
const persistTime = 2 * time.Millisecond

func (x transaction) Persist(context.Context) ([]byte, error) {
	time.Sleep(persistTime)
	h := x.history
	h.mu.Lock()
	defer h.mu.Unlock()
	x.Since = h.clock.Add(1)
	h.pending = append(h.pending, x)
	return json.Marshal(x)
}
