package watch

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
)

// An Audience has the clients of one table. Any goroutine may call its methods.
type Audience struct {
	table    *Table
	source   Source
	keys     int // clients watch keys below this
	ctx      context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup
	gathered context.Context // ends when all clients are to stay, and to read at once
	gather   context.CancelFunc
	clients  []*client

	mu   sync.Mutex // guards the streams and the events of the clients, too
	hits Hits
}

// Start draws the clients of a table, and lets them watch. The caller must call [Audience.Close].
func Start(seed uint64, t *Table, source Source, keys int) *Audience {
	a := &Audience{table: t, source: source, keys: keys, hits: Hits{}}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	a.gathered, a.gather = context.WithCancel(a.ctx)
	r := rand.New(rand.NewPCG(seed, 11))
	for _, habit := range habits {
		if habit.isAlways || r.IntN(2) == 0 { // without those that stay, feeds and topics begin and end at any time
			c := &client{habit: habit, audience: a, r: rand.New(rand.NewPCG(r.Uint64(), 0))}
			a.clients = append(a.clients, c)
			a.running.Go(c.run)
		}
	}
	return a
}

// Close ends all streams. It may be called again.
func (a *Audience) Close() {
	a.cancel()
	a.running.Wait()
}

// Note announces an event. It counts as a hit for each client that has the table now, and reads it again before the
// next event.
func (a *Audience) Note(event string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.clients {
		c.event = ""
		if c.isFollowing() && c.stays() {
			c.event = event
		}
	}
}

// Gather lets all clients come, stay, and read without pauses or lag.
func (a *Audience) Gather() {
	a.table.lag.end()
	a.gather()
}

// Lacks returns an error if a client does not follow the table, or has other rows than some. Before [Audience.Gather]
// it looks only at the clients that stay and are not slow.
func (a *Audience) Lacks(want Rows) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.clients {
		switch s := c.current(); {
		case a.gathered.Err() == nil && (!c.stays() || c.pause > 0):
		case !c.isFollowing():
			return fmt.Errorf("a %s watcher has no complete copy (latest error: %v)", c.name, c.err)
		case !maps.Equal(s.rows, s.scope.Of(want)):
			return fmt.Errorf("a %s watcher of %v has %v, want %v", c.name, s.scope, s.rows, s.scope.Of(want))
		}
	}
	return nil
}

// LacksLatest is [Audience.Lacks] for the latest commit of the history.
func (a *Audience) LacksLatest() error { return a.Lacks(a.table.Latest()) }

// ExpectEnd is called before a calm job is asked to stop or to drain, and its result when the job has done so. The
// clients that are waiting for a commit now must get the last one. That does not hold with a [CommitLimit].
func (a *Audience) ExpectEnd() (hasEnded func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var owed []*stream
	for _, c := range a.clients {
		if c.isFollowing() && !c.isPausing {
			owed = append(owed, c.current())
		}
	}
	before := a.table.Latest()
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		for _, s := range owed {
			s.last = s.scope.Of(a.table.Latest())
			s.hasLateChange = !maps.Equal(s.last, s.scope.Of(before))
		}
	}
}

// Hits counts what clients have seen.
type Hits map[string]int

// The kinds of [Hits], besides those of [After].
const (
	Marks         = "watcher at a mark"
	Commits       = "watcher at a later commit"
	KeyCommits    = "watcher of a key at a later commit"
	Restarts      = "watcher starts again"
	PagedListings = "watcher lists in pages"
	MixedListings = "watcher lists amid changes"
	LastCommits   = "watcher gets changes of a job that ends"
)

// After returns the hit of a client that has read the table again after an event; see [Audience.Note].
func After(event string) string { return "watcher after " + event }

// Usual returns the hits that any search should have.
func Usual() []string {
	return []string{Marks, Commits, KeyCommits, Restarts, PagedListings, MixedListings}
}

// Add adds other hits.
func (h Hits) Add(other Hits) {
	for hit, n := range other {
		h[hit] += n
	}
}
