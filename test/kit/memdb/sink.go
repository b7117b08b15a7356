package memdb

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// A table has the rows that a sink has appended, with its ledger and its spilled pieces.
type table struct {
	rows   [][]byte
	ledger map[string]uint64 // the latest checkpoint, by the identity of the state
	pieces map[string][]byte
}

// table returns a table, which begins empty. The caller holds mu.
func (db *DB) table(name string) *table {
	if db.tables[name] == nil {
		db.tables[name] = &table{ledger: map[string]uint64{}, pieces: map[string][]byte{}}
	}
	return db.tables[name]
}

// alter is like table, and records a write.
func (db *DB) alter(name string) *table {
	t := db.table(name)
	before := table{t.rows, maps.Clone(t.ledger), maps.Clone(t.pieces)}
	db.record(func() { *t = before })
	return t
}

// Rows returns the rows of a table.
func Rows[T any](db *DB, name string) ([]T, error) {
	db.mu.Lock()
	defer db.mu.Unlock()
	rows := db.table(name).rows
	all := make([]T, len(rows))
	for i, row := range rows {
		if err := json.Unmarshal(row, &all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Sink returns a sink that appends to a table, by the protocol of PostgreSQL's sink: a ledger has the last commit,
// a commit is repeated until a server answers, and the first one on each server is verified.
func Sink[T any](c Conn, name string) dataflow.Sink[T] {
	return outbox.Sink(&target{conn: c, name: name}, func(dst []byte, record *T) ([]byte, error) {
		row, err := json.Marshal(record)
		return append(dst, row...), err
	})
}

// A target is the destination of a [Sink].
type target struct {
	conn Conn
	name string
	now  atomic.Pointer[attempt]
}

// An attempt is the state of a target during one attempt of the job.
type attempt struct {
	operator.Site
	verified  int64         // the start of the server for which commits need no more verification
	committed atomic.Uint64 // the ledger's checkpoint after the latest transaction
}

// The times between two tries of a request, and between two looks at the ledger.
const retryPeriod, watchPeriod = 100 * time.Millisecond, 2 * time.Second

// repeat runs a transaction until the database answers.
func (t *target) repeat(ctx context.Context, verb string, f func() error) error {
	var done func()
	for {
		err := t.conn.transact(ctx, verb+" "+t.name, f)
		if !operator.IsUnavailable(err) {
			return err
		}
		if a := t.now.Load(); a != nil && done == nil {
			done = a.Wait("the database, which does not answer")
			defer done()
		}
		select {
		case <-time.After(retryPeriod):
		case <-ctx.Done():
			return err
		}
	}
}

// status returns the checkpoint in the ledger, and the server that has answered.
func (t *target) status(ctx context.Context, state string) (committed uint64, at operator.Primary, err error) {
	err = t.repeat(ctx, "read ledger", func() error {
		committed, at = t.conn.db.table(t.name).ledger[state], t.conn.db.primary
		return nil
	})
	return committed, at, err
}

func (t *target) CommitCost() operator.CommitCost { return operator.Cheap }
func (t *target) NeedsPast() bool                 { return true }

func (t *target) Check(ctx context.Context, trial operator.Trial) error {
	has, at, err := t.status(ctx, trial.State)
	if err != nil {
		return err
	}
	if trial.Uses != nil {
		trial.Uses(at)
	}
	needed, err := outbox.Needed(trial, has, func(id string) error {
		_, err := t.Get(ctx, id)
		return err
	})
	switch {
	case err != nil:
		return err
	case has < needed && !trial.Consent.Gaps:
		return operator.Permanent(t.lost(has))
	case has > trial.Restored && (trial.IsOwner || trial.GoesBack):
		cause := fmt.Sprintf("%s has the output up to checkpoint %d", t.name, has)
		return trial.Consent.Require(operator.Consent{Repeats: true}, trial.Restored, cause, "")
	}
	return nil
}

func (t *target) lost(committed uint64) error {
	return &operator.LostOutput{Committed: committed, Reason: t.name + " has lost output"}
}

func (t *target) Start(ctx context.Context, site operator.Site) error {
	a := &attempt{Site: site}
	t.now.Store(a)
	go t.watch(ctx, a)
	return nil
}

// watch ends an attempt whose commits are lost. Without new output no transaction would notice.
func (t *target) watch(ctx context.Context, a *attempt) {
	for {
		select {
		case <-time.After(watchPeriod):
		case <-ctx.Done():
			return
		}
		want := a.committed.Load()
		if has, _, err := t.status(ctx, a.State); err == nil && has < want {
			a.Fail(operator.Unavailable(t.lost(has)))
		}
	}
}

var errUnverified = errors.New("the server has changed")

func (t *target) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	a, b := t.now.Load(), batches[0]
	for {
		err := t.repeat(ctx, "commit", func() error { return t.commit(ctx, a, checkpoint, b) })
		if err != errUnverified {
			return err
		}
		_, at, err := t.status(ctx, a.State)
		if err == nil {
			_, err = b.Verify(ctx, at)
		}
		if err != nil {
			return err
		}
		a.verified = at.Started
	}
}

// commit is the transaction of Send.
func (t *target) commit(ctx context.Context, a *attempt, checkpoint uint64, b outbox.Batch) error {
	db := t.conn.db
	has, isStart := db.table(t.name).ledger[a.State], checkpoint == a.Restored
	switch hasGap := has < b.Previous; {
	case hasGap && !(isStart && a.Consent.Gaps):
		return t.lost(has)
	case has > checkpoint && isStart && a.Consent.Repeats:
	case has >= checkpoint, !hasGap && len(b.Pieces) == 0:
		a.committed.Store(has)
		return nil
	}
	if a.verified != db.primary.Started {
		return errUnverified
	}

	var rows [][]byte
	for _, p := range b.Pieces {
		if has >= checkpoint {
			break
		}
		records, err := p.Load(context.WithValue(ctx, inTransaction{}, true))
		if err != nil {
			return err
		}
		for _, row := range records.All() {
			rows = append(rows, row)
		}
	}
	to := db.alter(t.name)
	to.rows, to.ledger[a.State] = append(to.rows, rows...), checkpoint
	a.committed.Store(checkpoint)
	return nil
}

// inTransaction is the key of a context whose caller holds the database's lock.
type inTransaction struct{}

func (t *target) Put(ctx context.Context, id string, data []byte) error {
	return t.repeat(ctx, "spill", func() error {
		t.conn.db.alter(t.name).pieces[id] = bytes.Clone(data)
		return nil
	})
}

func (t *target) Get(ctx context.Context, id string) (data []byte, err error) {
	read := func() error {
		if data = t.conn.db.table(t.name).pieces[id]; data == nil {
			return fs.ErrNotExist
		}
		return nil
	}
	if ctx.Value(inTransaction{}) != nil {
		err = read()
	} else {
		err = t.repeat(ctx, "read piece", read)
	}
	return data, err
}

func (t *target) Delete(ctx context.Context, from, to string) error {
	a := t.now.Load()
	return t.repeat(ctx, "delete pieces", func() error {
		if t.conn.db.table(t.name).ledger[a.State] < a.committed.Load() { // the next attempt may need them
			return nil
		}
		maps.DeleteFunc(t.conn.db.alter(t.name).pieces, func(id string, _ []byte) bool { return from <= id && id < to })
		return nil
	})
}
