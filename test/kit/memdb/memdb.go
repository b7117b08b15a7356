// Package memdb has a database in memory that fails over, for tests in virtual time.
//
// A [DB] has the objects of a store and the tables of sinks. One journal has the writes to all of them, so they go back
// together, as they do in PostgreSQL.
package memdb

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A DB is a primary with a standby. Any goroutine may use it.
type DB struct {
	mu      sync.Mutex
	primary operator.Primary
	objects *blobtest.Memory
	tables  map[string]*table
	journal []write
}

// A write is a committed transaction.
type write struct {
	at   time.Time
	undo func()
}

// New returns a database with a system identifier. It keeps the objects of its store in a bucket, whose hooks must not
// block.
func New(system string, objects *blobtest.Memory) *DB {
	return &DB{
		primary: operator.Primary{System: system, Timeline: 1, Started: 1, HasStandbys: true},
		objects: objects, tables: map[string]*table{},
	}
}

// Synchronize makes the standby synchronous. It changes only the description of the server.
func (db *DB) Synchronize() {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.primary.IsSynchronous = true
}

// Writes returns the length of the journal.
func (db *DB) Writes() int { return db.WritesUntil(time.Now()) }

// WritesUntil returns the number of writes in the journal that are no later than a time.
func (db *DB) WritesUntil(t time.Time) int {
	db.mu.Lock()
	defer db.mu.Unlock()
	if i := slices.IndexFunc(db.journal, func(w write) bool { return w.at.After(t) }); i >= 0 {
		return i
	}
	return len(db.journal)
}

// FailOver promotes a standby that has the first writes of the journal, and returns how many are lost.
func (db *DB) FailOver(keep int) (lost int) {
	db.mu.Lock()
	defer db.mu.Unlock()
	keep = min(max(0, keep), len(db.journal))
	for _, w := range slices.Backward(db.journal[keep:]) {
		w.undo()
	}
	lost, db.journal = len(db.journal)-keep, db.journal[:keep]
	db.primary.Timeline++
	db.primary.Started++
	return lost
}

// record adds a write to the journal. The caller holds mu.
func (db *DB) record(undo func()) { db.journal = append(db.journal, write{time.Now(), undo}) }

// A Hook is called before each request, such as "put log/1" or "commit out", and again when that is done. It may block,
// and may fail the database over. Its error fails the request; the second time that is like a lost answer.
type Hook func(ctx context.Context, request string, isDone bool) error

// A Conn is the connection of a process. Like a pooler, it sends each request to the present primary.
type Conn struct {
	db   *DB
	hook Hook

	// See Given.
	required []string
	started  int64
}

// Connect returns a connection. The hook may be nil.
func (db *DB) Connect(hook Hook) Conn {
	if hook == nil {
		hook = func(context.Context, string, bool) error { return nil }
	}
	return Conn{db: db, hook: hook}
}

// transact runs f as one transaction.
func (c Conn) transact(ctx context.Context, request string, f func() error) error {
	if err := c.hook(ctx, request, false); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	c.db.mu.Lock()
	result := f()
	c.db.mu.Unlock()
	if err := c.hook(ctx, request, true); err != nil {
		return err
	}
	return result
}

// Server describes the present primary.
func (c Conn) Server(ctx context.Context) (p operator.Primary, err error) {
	err = c.transact(ctx, "identify", func() error {
		p = c.db.primary
		return nil
	})
	return p, err
}
