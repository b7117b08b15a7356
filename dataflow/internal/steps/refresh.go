package steps

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A loader is the operator of [Lookup].
type loader interface {
	operator.Operator
	// loadRows returns a table that never changes. Any goroutine may call it.
	loadRows() (any, error)
	useRows(rows any)
}

// Refresh makes an operator of [Lookup] load its table again and again, with a pause in between. The subtasks of a host
// share the table.
func Refresh(lookup operator.Operator, pause time.Duration) operator.Operator {
	return &refresher{lookup: lookup.(loader), pause: pause}
}

// A refresher has a goroutine that reloads the table when it is due, unless that of another subtask does. So reloads go
// on as long as the host has any subtask of the step.
type refresher struct {
	lookup loader
	pause  time.Duration
	rt     *operator.Runtime
	table  *hostTable
}

// A hostTable is the table that the subtasks of a host share.
type hostTable struct {
	rows     atomic.Pointer[any] // nil until a load has succeeded
	troubles trouble.Set

	turn    chan struct{} // a semaphore for loads and the fields below
	due     time.Time
	failure string // of the latest load, if it has failed
}

func (r *refresher) Open(rt *operator.Runtime) error {
	r.rt, r.table = rt, &hostTable{turn: make(chan struct{}, 1)}
	if rt.Background != nil {
		r.table = rt.Background.Shared(func() any { return r.table }).(*hostTable)
	}
	if err := r.loadFirst(); err != nil || rt.Background == nil {
		return err
	}
	rt.Background.Go(r.run)
	return nil
}

// loadFirst loads the table unless the host has one.
func (r *refresher) loadFirst() error {
	t := r.table
	if t.rows.Load() != nil { // a task that joins does not wait for a reload
		return nil
	}
	t.turn <- struct{}{}
	defer func() { <-t.turn }()
	if t.rows.Load() != nil {
		return nil
	}
	rows, err := r.lookup.loadRows()
	if err == nil {
		t.rows.Store(&rows)
		t.due = time.Now().Add(r.pause)
	}
	return err
}

// run reloads the table until ctx ends.
func (r *refresher) run(ctx context.Context) {
	for t := r.table; ctx.Err() == nil; {
		select {
		case t.turn <- struct{}{}:
		case <-ctx.Done():
			return
		}
		wait := time.Until(t.due)
		if wait <= 0 {
			r.awaitReload(ctx)
			continue
		}
		<-t.turn
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// minOverdue is the least time after which a reload counts as overdue.
const minOverdue = time.Minute

// awaitReload reloads the table in another goroutine, which takes over the turn. Load has no context, and a stop must
// not wait for it.
func (r *refresher) awaitReload(ctx context.Context) {
	done := make(chan struct{})
	defer r.table.troubles.End("overdue")
	go func() {
		defer close(done)
		defer func() { <-r.table.turn }()
		r.reload()
	}()
	for limit := max(r.pause, minOverdue); ; limit *= 2 {
		select {
		case <-done:
			return
		case <-ctx.Done():
			return
		case <-time.After(limit):
			r.rt.Count("reloads overdue", 1)
			r.table.troubles.Begin(r.rt, "overdue", "loading the table has not ended, and the old one stays",
				"give Load a timeout")
		}
	}
}

// reload loads the table again. A failure is a trouble until a load succeeds.
func (r *refresher) reload() {
	t := r.table
	var rows any
	err := operator.Call(func() (err error) {
		rows, err = r.lookup.loadRows()
		return err
	})
	t.due = time.Now().Add(r.pause)
	if err != nil {
		r.rt.Count("reloads failed", 1)
		if text := err.Error(); text != t.failure {
			t.failure = text
			t.troubles.End("failure")
			t.troubles.Begin(r.rt, "failure", "the old table stays until a load succeeds: "+text,
				"remove the cause of the error; the step keeps trying")
		}
		return
	}

	t.rows.Store(&rows)
	r.rt.Count("reloads", 1)
	if t.failure != "" {
		t.failure = ""
		t.troubles.End("failure")
		r.rt.Log.Info("loaded the table again")
	}
}

// Process uses one table for the whole batch. An idle subtask keeps no old one in memory.
func (r *refresher) Process(port int, b operator.Batch, out operator.Outbox) error {
	r.lookup.useRows(*r.table.rows.Load())
	defer r.lookup.useRows(nil)
	return r.lookup.Process(port, b, out)
}
