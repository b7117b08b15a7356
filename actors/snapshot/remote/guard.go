package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Stores that go back in time
//
// A [blob.Fallible] store may lose its latest writes. A writer that went on would append behind a hole in the log, list
// packs that are gone, or delete packs that an older head still needs.
//
// Invariant: a write of the owner takes effect only if the store has all its earlier writes.
//
// The store loses a write only together with all later ones. So it is enough that each write requires the tips: the
// objects that are written, and that no later record or log entry has required yet. The condition is part of the write,
// because a pooler may send any two requests to different servers. The owner object is always required. It has a unique
// name, so the objects of another writer cannot stand in for lost ones.
//
// A store may have all writes although its database has lost the input of the next one, which is then repeated on the
// new primary. Or the database has lost only a sink's latest commit, and the next record would supersede the one from
// which that can be written again. So a flow that uses a database writes its state only to the server on which it has
// claimed the store. After a change of that server it resumes from its last commit, which the WAL has behind all its
// input and all earlier output.

// A Guard is a store whose writes keep that invariant between a claim and the end of its attempt. Other writes, and
// those to stores that lose nothing, pass unchanged. Any goroutine may use it.
type Guard struct {
	blob.Store
	fallible blob.Fallible // nil if Store is none

	mu    sync.Mutex
	owner stamp
	tips  map[string]bool // nil while writes have no condition
	// started identifies the only server that may get records and log entries. It is 0 for any.
	started int64
}

// NewGuard returns a guard for all users of a store in one process. For nil it returns nil.
func NewGuard(store blob.Store) blob.Store {
	if store == nil {
		return nil
	}
	return guardOf(store)
}

func guardOf(store blob.Store) *Guard {
	if g, ok := store.(*Guard); ok {
		return g
	}
	fallible, _ := store.(blob.Fallible)
	return &Guard{Store: store, fallible: fallible}
}

// begin makes writes depend on an owner, and on the state that it has found. Pins binds later state to that server.
func (g *Guard) begin(owner stamp, found *Survey, pins bool) {
	if g.fallible == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.owner, g.tips, g.started = owner, map[string]bool{}, 0
	if pins {
		g.started = found.Server.Started
	}
	if found.hasIntactHead() {
		g.tips[found.newest.String()] = true
	}
	head := entryName{found.newest.Generation, found.newest.Number}
	for _, e := range slices.Backward(found.entries) {
		if e.generation == head.generation && e.id > head.id {
			g.tips[e.String()] = true
			break
		}
	}
}

// end lifts the condition.
func (g *Guard) end() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.tips = nil
}

// replace forgets some tips, and adds others.
func (g *Guard) replace(old []string, added ...string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tips == nil {
		return
	}
	for _, name := range old {
		delete(g.tips, name)
	}
	for _, name := range added {
		g.tips[name] = true
	}
}

// condition returns the owner, and the sorted names that a write requires. These are nil if it has no condition.
func (g *Guard) condition() (owner stamp, names []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.tips != nil {
		names = append(slices.Sorted(maps.Keys(g.tips)), g.owner.in(ownersDir))
	}
	return g.owner, names
}

// pinned returns the value of started.
func (g *Guard) pinned() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.started
}

// write calls f with a store that has the condition, and returns that. Started is as in [blob.Fallible.Given].
func (g *Guard) write(started int64, f func(blob.Store) error) (required []string, err error) {
	_, required = g.condition()
	for required != nil {
		err = f(g.fallible.Given(required, started))
		if !errors.Is(err, blob.ErrLost) {
			return required, err
		}
		_, now := g.condition()
		if now == nil || slices.Equal(now, required) {
			return nil, err
		}
		required = now // a concurrent write has superseded a tip, which may be deleted by now
	}
	return nil, f(g.Store)
}

// Put implements [blob.Store].
func (g *Guard) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	isState, started := strings.HasPrefix(name, logDir) || strings.HasPrefix(name, checkpointsDir), int64(0)
	if isState || strings.HasPrefix(name, savepointsDir) {
		started = g.pinned()
	}
	required, err := g.write(started, func(s blob.Store) error { return s.Put(ctx, name, body, size) })
	if err != nil || required == nil {
		return err
	}
	if !isState {
		required = nil // this object may be deleted before a later one requires it
	}
	g.replace(required, name)
	return nil
}

// Delete implements [blob.Store].
func (g *Guard) Delete(ctx context.Context, names []string) error {
	g.replace(names)
	_, err := g.write(0, func(s blob.Store) error { return s.Delete(ctx, names) })
	return err
}

// IsFallible reports whether the store may lose its latest writes.
func (b *Bucket) IsFallible() bool { return b.guard.fallible != nil }

// EndClaim lifts the condition from the writes of this process, whose writer has ended.
func (b *Bucket) EndClaim() { b.guard.end() }

// CheckWrites returns an error that wraps [blob.ErrLost] or [ErrFenced] unless the store has all writes of its owner.
func (b *Bucket) CheckWrites(ctx context.Context) error {
	if _, required := b.guard.condition(); required == nil {
		return nil
	}
	check := func(ctx context.Context, _ func()) error { return b.guard.Delete(ctx, nil) }
	return b.explainLoss(ctx, b.repeat(ctx, "look for the latest writes", check))
}

// explainLoss tells a store that has lost writes from one in which a later owner has deleted them. It returns
// errors that no condition has caused unchanged.
func (b *Bucket) explainLoss(ctx context.Context, err error) error {
	if errors.Is(err, blob.ErrReplaced) {
		return b.interrupted(blob.ErrReplaced)
	}
	if !errors.Is(err, blob.ErrLost) {
		return err
	}
	owners, err := b.listOwners(ctx)
	if err != nil {
		return err
	}
	own, _ := b.guard.condition()
	if rival, ok := rivalOf(own, owners); ok {
		return b.fenced(rival)
	}
	return b.interrupted(blob.ErrLost)
}

// interrupted returns the error for a failed condition. The next attempt begins with the store's state, so it counts
// as an outage.
func (b *Bucket) interrupted(cause error) error {
	return operator.Unavailable(fmt.Errorf("write to %s: %w", b.url, cause))
}

// IsInterrupted reports whether a write has failed for a condition of its [Guard].
func IsInterrupted(err error) bool {
	return errors.Is(err, blob.ErrLost) || errors.Is(err, blob.ErrReplaced)
}
