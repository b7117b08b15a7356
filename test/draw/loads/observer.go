package loads

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An observer judges what one reader sees: each time the answer for a state of the database, and never an earlier one
// than before.
type observer struct {
	answers [][]Rows // by release and state; nil where the query fails
	state   int      // the earliest that explains all so far
}

// see reports whether the answer for a state that is not earlier has a property.
func (o *observer) see(fits func(answer Rows) bool) bool {
	for state := o.state; state < len(o.answers[0]); state++ {
		if slices.ContainsFunc(o.answers, func(all []Rows) bool { return all[state] != nil && fits(all[state]) }) {
			o.state = state
			return true
		}
	}
	return false
}

type update = dataflow.Update[int64, int64]

// A target is a sink that keeps a table, deletes other rows at the end of a fill, and judges each of its commits.
type target struct {
	differs, declines atomic.Bool // ask for a fill, and fail a checkpoint
	hasInterim        atomic.Bool // a writer has passed a commit between checkpoints

	mu sync.Mutex
	observer
	rows            Rows
	written         map[int64]bool // in the latest fill
	committed, fill uint64
	err             error
}

func (t *target) look() (Rows, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.rows), t.err
}

func (*target) Delivery() operator.Delivery                      { return operator.Transactional }
func (*target) CommitCost() operator.CommitCost                  { return operator.Cheap }
func (*target) Recover(context.Context, operator.Recovery) error { return nil }
func (*target) Commit(context.Context, []byte) error             { panic("the sink commits all tokens at once") }

func (t *target) Check(_ context.Context, trial operator.Trial) error {
	if trial.Restored > 0 && !trial.IsFilled && t.differs.Load() {
		return operator.Differs("it was restored from a backup")
	}
	return nil
}

func (t *target) Open(context.Context, operator.Place) (dataflow.Writer[update], error) {
	return &writer{target: t}, nil
}

func (t *target) CommitAll(_ context.Context, checkpoint uint64, outputs []operator.Output) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	fill, before := outputs[0].Fill, maps.Clone(t.rows)
	if checkpoint <= t.committed || fill.IsFirst { // the fill replaces these tokens
		return nil
	}
	t.committed = checkpoint
	if fill.ID != 0 && fill.ID != t.fill {
		t.fill, t.written = fill.ID, map[int64]bool{}
		t.differs.Store(false)
	}
	for _, token := range outputs[0].Tokens {
		var updates []update
		if err := json.Unmarshal(token, &updates); err != nil {
			return err
		}
		for _, u := range updates {
			t.rows[u.Key], t.written[u.Key] = u.After, true
			if u.Kind == dataflow.Deleted {
				delete(t.rows, u.Key)
			}
		}
	}
	if fill.IsLast {
		maps.DeleteFunc(t.rows, func(key, _ int64) bool { return !t.written[key] })
	}
	if t.err == nil && !maps.Equal(before, t.rows) && !t.see(func(r Rows) bool { return maps.Equal(r, t.rows) }) {
		t.err = fmt.Errorf("checkpoint %d shows %v, which no state from %d on gives", checkpoint, t.rows, t.state)
	}
	return nil
}

// A writer is also its own transaction.
type writer struct {
	target  *target
	updates []update
}

func (*writer) Close() error { return nil }

func (w *writer) Write(_ context.Context, b *operator.Records[update]) error {
	w.updates = append(w.updates, b.Values...)
	return nil
}

func (*writer) Prepare(uint64) (operator.Prepared, error) { panic("the writer has PrepareAt") }

func (w *writer) PrepareAt(b operator.Barrier) (p operator.Prepared, err error) {
	if b.Interim {
		w.target.hasInterim.Store(true)
	}
	if len(w.updates) > 0 {
		p, w.updates = &writer{w.target, w.updates}, nil
	}
	return p, nil
}

var errDeclined = errors.New("the target is away")

func (w *writer) Persist(context.Context) ([]byte, error) {
	if w.target.declines.Swap(false) {
		return nil, errDeclined
	}
	return json.Marshal(w.updates)
}
