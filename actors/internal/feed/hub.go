package feed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Job connects a [Hub] to the job that its process leads. Any goroutine may call its methods.
type Job interface {
	// Attempt returns the running attempt, with the tasks of a step. It reports false if there is none.
	Attempt(step string) (Attempt, bool)
	// Ask sends a request to a host of the job, and returns the answer.
	Ask(ctx context.Context, host string, request any) (answer any, err error)
	// Limits returns the limits of the moment.
	Limits() memory.WatchLimits
	// Count adds 1 to a counter of a step.
	Count(step, name string)
}

// An Attempt is one execution of a job.
type Attempt struct {
	Context    context.Context // ends with the attempt
	Generation snapshot.Generation
	KeyGroups  int
	Tasks      []Task
}

// A Task has a part of a served table.
type Task struct {
	Host   string
	Number int
}

// Errors of a [Watcher].
var (
	// ErrNoAnswer says that the job does not run, restarts, or moves keys. A later request may succeed.
	ErrNoAnswer = errors.New("no answer")
	// ErrLimit says that there are too many watchers, or that one is too slow.
	ErrLimit = errors.New("limit of watchers")
)

// Counters of a served step.
const (
	RefusedWatchers = "refused watchers"
	SlowWatchers    = "slow watchers"
	// RestartedWatchers counts the streams that start again because a commit is too large.
	RestartedWatchers = "restarted watchers"
)

const (
	// maxLag is how long a change may wait for a watcher.
	maxLag = 30 * time.Second
	// warningPause is the least time between two warnings of a hub.
	warningPause = time.Minute
)

// A Hub has the feeds and the watchers of a job. Any goroutine may call its methods.
type Hub struct {
	job   Job
	clock env.Clock
	log   *slog.Logger

	mu       sync.Mutex
	feeds    map[string]*feed // by table
	watchers map[*Watcher]bool
	backlog  int // bytes in the logs of all topics
	listing  int // watchers that read pages of whole tables
	pacer    pacer
	warnAt   int64 // monotonic time at which the next warning may come
}

// NewHub returns a hub without watchers. It has goroutines only while it has watchers.
func NewHub(j Job, c env.Clock, log *slog.Logger) *Hub {
	h := &Hub{job: j, clock: c, log: log, feeds: map[string]*feed{}, watchers: map[*Watcher]bool{}}
	h.pacer.hub = h
	return h
}

// A Request names the table or the key to watch.
type Request struct {
	Step *plan.Step
	Key  *operator.ServedKey // nil for the whole table
	// Ended returns nil until the run has ended, and then an error that says so.
	Ended func() error
	// TakesNoCheckpoints says that the job has no periodic ones.
	TakesNoCheckpoints bool
}

// Watch returns a watcher, which the caller must close. While the job starts, restarts or moves keys, it waits until
// ctx ends, for up to [Patience].
func (h *Hub) Watch(ctx context.Context, q Request) (*Watcher, error) {
	w := &Watcher{Request: q, hub: h, wake: make(chan struct{}, 1)}
	h.mu.Lock()
	h.watchers[w] = true
	h.mu.Unlock()
	if err := w.join(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// attach adds a watcher to the topic of its request, unless there are too many.
func (h *Hub) attach(w *Watcher) (*topic, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.detach(w)
	if most := h.job.Limits().Clients; len(h.watchers) > most {
		delete(h.watchers, w) // at once, so that a crowd does not refuse itself
		err := errCrowded(most)
		h.report(w, RefusedWatchers, err)
		return nil, err
	}

	f := h.feeds[w.Step.Name]
	if f == nil {
		f = newFeed(h, w.Step)
		h.feeds[w.Step.Name] = f
		go f.run()
	}
	t := f.topicOf(w.Key)
	t.watchers[w] = true
	w.topic, w.cursor, w.granted = t, t.next(), t.next()
	if w.Key == nil {
		w.isListing = true
		h.listing++
	}
	return t, nil
}

func errCrowded(most int) error {
	return fmt.Errorf("%w: the job has memory for %d; close some, or pass one stream on to many clients. "+
		"A higher -memory helps if the job has that goal", ErrLimit, most)
}

// detach removes a watcher from its topic, if it has one. The caller holds the lock.
func (h *Hub) detach(w *Watcher) {
	h.endListing(w)
	t := w.topic
	if t == nil {
		return
	}
	w.topic = nil
	delete(t.watchers, w)
	h.backlog -= t.trim()
	if len(t.watchers) == 0 {
		t.feed.endTopic(t, errClosed)
	}
}

// endListing records that a watcher reads no more pages. The caller holds the lock.
func (h *Hub) endListing(w *Watcher) {
	if w.isListing {
		w.isListing = false
		h.listing--
	}
}

// Sizes of a page of rows. The text of a row takes about twice its size in addition.
const (
	minPage   = 2 << 10
	pageShare = 8
)

// maxPage is the greatest size of a page. It takes precedence over minPage.
var maxPage = failpoint.NewThreshold("feed.page-bytes", 16<<10)

// pageBytes returns the size of the next page. A watcher holds its page until its client has read it. So pages get
// smaller as more watchers read them, and their sum stays within the limit. The caller holds the lock.
func (h *Hub) pageBytes() int {
	return min(maxPage.Get(), max(minPage, h.job.Limits().Pages/pageShare/max(1, h.listing)))
}

// enforce cuts watchers off until the others are within the limits. The caller holds the lock.
func (h *Hub) enforce(limits memory.WatchLimits) {
	if h.backlog > limits.Backlog {
		h.trimAll()
	}
	for h.backlog > limits.Backlog {
		var slowest *Watcher
		for w := range h.watchers {
			if w.topic != nil && !w.awaitsTurn() && (slowest == nil || w.unread() > slowest.unread()) {
				slowest = w
			}
		}
		if slowest == nil || slowest.unread() <= limits.Backlog/len(h.watchers) { // one large commit is the excess
			break
		}
		h.cutOff(slowest, SlowWatchers, errSlow(humanize.IBytes(uint64(slowest.unread()))))
	}

	if len(h.watchers) <= limits.Clients {
		return
	}
	kept := 0 // keyed state has grown into their memory
	for w := range h.watchers {
		if w.topic == nil {
			continue
		}
		if kept++; kept > limits.Clients {
			h.cutOff(w, RefusedWatchers, errCrowded(limits.Clients))
		}
	}
}

// trimAll drops the entries that all watchers have read. Otherwise a topic does so only at its next change.
func (h *Hub) trimAll() {
	isTrimmed := map[*topic]bool{nil: true}
	for w := range h.watchers {
		if !isTrimmed[w.topic] {
			isTrimmed[w.topic] = true
			h.backlog -= w.topic.trim()
		}
	}
}

func errLargeCommits(most int) error {
	return fmt.Errorf("%w: the table changes faster than it can be sent, because commits have over %s of changes; watch "+
		"single keys, commit more often, or connect again when the flow has caught up with its input. A higher -memory "+
		"helps if the job has that goal", ErrLimit, humanize.IBytes(uint64(most)))
}

func errSlow(behind string) error {
	return fmt.Errorf("%w: the client is too slow, and has fallen %s behind; connect again, and read faster or watch "+
		"fewer rows", ErrLimit, behind)
}

// cutOff ends a watcher with an error. It counts against the limit of clients until it is closed, because its
// connection lives on. The caller holds the lock.
func (h *Hub) cutOff(w *Watcher, counter string, why error) {
	h.detach(w)
	w.err = why
	env.Notify(w.wake)
	h.report(w, counter, why)
}

// report counts a watcher that has met a limit, and warns now and then. The caller holds the lock.
func (h *Hub) report(w *Watcher, counter string, why error) {
	h.job.Count(w.Step.Name, counter)
	if now := h.clock.Mono(); now >= h.warnAt {
		h.warnAt = now + int64(warningPause)
		go h.log.Warn("a watcher has met a limit", "table", w.Step.Name, "why", why) // a log may block
	}
}
