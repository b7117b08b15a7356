package feed

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Why topics end.
var (
	errClosed      = errors.New("nobody watches")
	errInterrupted = errors.New("the flow restarts or moves keys")
	errTooLarge    = errors.New("a commit has too many changes")
)

// Why a feed is not open yet.
const (
	// Restarting is the reason while nothing else is known.
	Restarting = "the flow starts, restarts or moves the key"
	// HeldBack is the reason for a table without complete rows.
	HeldBack = "the table is held back by an initial load, a backfill or a bad row, which the command why names"
)

// NoAnswer returns the error for a request that has waited in vain. A table is released only at a checkpoint, so in a
// job that takes none before its end, it stays held back although its load is over.
func NoAnswer(obstacle string, takesNoCheckpoints bool) error {
	if obstacle == HeldBack && takesNoCheckpoints {
		return fmt.Errorf("%w: the table shows only what a checkpoint has committed, and the run takes none before "+
			"its end; remove -interval", ErrNoAnswer)
	}
	return fmt.Errorf("%w: %s; ask again", ErrNoAnswer, obstacle)
}

// retryPause is the time between two attempts to subscribe.
const retryPause = 20 * time.Millisecond

// A feed reads the changes of one table from its tasks, and adds them to its topics. It ends with its last topic.
type feed struct {
	hub    *Hub
	step   *plan.Step
	ctx    context.Context
	cancel context.CancelFunc
	opened chan struct{} // closed when the next two fields are set
	// sources are the tasks of the table, and owners has an index into them for each key group.
	sources []source
	owners  []int
	// These are semaphores for the pages of the whole table, and of keys.
	pageTurn, keyTurns chan struct{}
	rest               rest // belongs to the holder of pageTurn

	// The lock of the hub guards the other fields.
	whole    *topic
	keys     map[string]*topic // by encoded key
	version  uint64            // of the interest
	position uint64            // the topics have all commits up to this one
	obstacle string
}

// A source is a task with its subscription.
type source struct {
	message.Subscription
	host string
}

func newFeed(h *Hub, step *plan.Step) *feed {
	f := &feed{
		hub: h, step: step, opened: make(chan struct{}), keys: map[string]*topic{}, obstacle: Restarting,
		pageTurn: make(chan struct{}, 1), keyTurns: make(chan struct{}, maxKeyReads),
	}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	return f
}

// run lasts as long as the feed.
func (f *feed) run() {
	for ; f.ctx.Err() == nil; env.Wait(f.ctx, retryPause) {
		if a, ok := f.hub.job.Attempt(f.step.Name); ok && f.follow(a) {
			break
		}
	}
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	f.endTopic(f.whole, errInterrupted)
	for _, t := range f.keys {
		f.endTopic(t, errInterrupted)
	}
}

// follow reads the commits of an attempt until a subscription ends. It reports false if it could not subscribe.
func (f *feed) follow(a Attempt) (wasOpen bool) {
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	defer context.AfterFunc(a.Context, cancel)()
	if !f.subscribe(ctx, a) {
		return false
	}
	close(f.opened)
	for told, ok := uint64(0), true; ok; {
		told, ok = f.readCommits(ctx, told)
	}
	return true
}

// askAll sends a request to each source, and returns the answers. It gives up all requests when one fails.
func askAll[Q, A any](ctx context.Context, f *feed, requests []Q, isAnswered func(A) bool) (answers []A, ok bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers = make([]A, len(requests))
	ask := func(i int) {
		answer, _ := f.hub.job.Ask(ctx, f.sources[i].host, requests[i]) // a host that is lost ends the attempt
		if answers[i], _ = answer.(A); !isAnswered(answers[i]) {
			cancel()
		}
	}
	var calls sync.WaitGroup
	for i := 1; i < len(requests); i++ {
		calls.Go(func() { ask(i) })
	}
	ask(0)
	calls.Wait()
	return answers, ctx.Err() == nil
}

// subscribe subscribes to all tasks, and reports whether they have all key groups between them.
func (f *feed) subscribe(ctx context.Context, a Attempt) bool {
	f.hub.mu.Lock()
	limit := f.limitOfTask(len(a.Tasks))
	f.hub.mu.Unlock()
	f.sources = nil
	var requests []message.Subscribe
	for _, t := range a.Tasks {
		s := message.Subscription{Generation: a.Generation, Task: t.Number, Step: f.step.Name, Feed: rand.Uint64()}
		f.sources = append(f.sources, source{s, t.Host})
		requests = append(requests, message.Subscribe{Subscription: s, Limit: limit})
	}
	answers, ok := askAll(ctx, f, requests, func(a message.Subscribed) bool { return a.IsAnswered || a.IsPartial })

	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	f.owners, f.position = slices.Repeat([]int{-1}, a.KeyGroups), math.MaxUint64
	for i, answer := range answers {
		if answer.IsPartial {
			f.obstacle, ok = HeldBack, false
		}
		for _, g := range answer.Groups {
			ok = ok && f.owners[g] < 0
			f.owners[g] = i
		}
		f.position = min(f.position, answer.Checkpoint)
	}
	return ok && !slices.Contains(f.owners, -1)
}

// maxOfTask bounds the result of limitOfTask. For users, only memory does.
var maxOfTask = failpoint.NewThreshold("feed.commit-bytes", math.MaxInt)

// limitOfTask returns the bytes of changes that may wait in each of some tasks. The caller holds the lock.
func (f *feed) limitOfTask(tasks int) int {
	return min(maxOfTask.Get(), f.hub.job.Limits().Commit/max(1, len(f.hub.feeds))/tasks)
}

// readCommits waits for the commits after the feed's position, and publishes each that all tasks have reported. Told
// is the version of the interest that the tasks have.
func (f *feed) readCommits(ctx context.Context, told uint64) (version uint64, ok bool) {
	f.hub.mu.Lock()
	version, after, limit := f.version, f.position, f.limitOfTask(len(f.sources))
	requests := make([]message.ReadCommits, len(f.sources))
	for i, s := range f.sources {
		requests[i] = message.ReadCommits{Subscription: s.Subscription, After: after, Limit: limit}
		if version != told {
			requests[i].Interest = f.interestIn(i)
		}
	}
	f.hub.mu.Unlock()
	answers, ok := askAll(ctx, f, requests, func(a message.Commits) bool { return a.IsAnswered })
	if !ok {
		return version, false
	}

	position := uint64(math.MaxUint64)
	var parts []message.Commit
	for _, a := range answers {
		position, parts = min(position, a.Checkpoint), append(parts, a.All...)
	}
	for after < position {
		next := position
		for _, p := range parts {
			if p.Checkpoint > after {
				next = min(next, p.Checkpoint)
			}
		}
		f.publish(next, parts)
		after = next
	}
	return version, true
}

// interestIn returns the interest in the rows of a source. The caller holds the lock.
func (f *feed) interestIn(source int) message.Interest {
	interest := message.Interest{Version: f.version, IsWhole: f.whole != nil}
	for _, t := range f.keys {
		if f.ownerOf(t.key) == source {
			interest.Keys = append(interest.Keys, *t.key)
		}
	}
	return interest
}

func (f *feed) ownerOf(key *operator.ServedKey) (source int) {
	return f.owners[state.GroupOf(key.Hash, uint64(len(f.owners)))]
}

// A delivery has the changes of one commit for one topic.
type delivery struct {
	rows       []operator.ServedRow
	isTooLarge bool
	chunks     []*Changes
	size       int
}

// publish adds the parts of a commit to the topics, and moves the position to it.
func (f *feed) publish(commit uint64, parts []message.Commit) {
	deliveries := f.divide(commit, parts)
	for _, d := range deliveries { // without the lock, because it calls the user's code
		if !d.isTooLarge {
			d.chunks, d.size = encode(f.step.Served, d.rows)
		}
	}

	h := f.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	f.position = commit
	limits := h.job.Limits()
	for t, d := range deliveries {
		if d.isTooLarge || t.key == nil && d.size > limits.Backlog {
			f.endTopic(t, errTooLarge)
		} else if t.end == nil {
			f.deliver(t, commit, d.chunks)
		}
	}
	for w := range h.watchers {
		if w.topic != nil && w.topic.feed == f && w.awaited != 0 && w.awaited <= commit {
			w.awaited = 0
			h.pacer.request(w)
		}
	}
	h.enforce(limits)
}

// divide returns the changes of a commit by topic.
func (f *feed) divide(commit uint64, parts []message.Commit) map[*topic]*delivery {
	f.hub.mu.Lock()
	defer f.hub.mu.Unlock()
	all := map[*topic]*delivery{}
	add := func(t *topic, p *message.Commit, rows []operator.ServedRow) {
		if t == nil || p.Version < t.version {
			return
		}
		if all[t] == nil {
			all[t] = &delivery{}
		}
		all[t].rows = append(all[t].rows, rows...)
		all[t].isTooLarge = all[t].isTooLarge || p.IsTooLarge && t.key == nil
	}
	for _, p := range parts {
		if p.Checkpoint != commit {
			continue
		}
		if p.IsTooLarge || len(p.Whole) > 0 {
			add(f.whole, &p, p.Whole)
		}
		for i, r := range p.Keys {
			add(f.keys[string(r.Key)], &p, p.Keys[i:i+1])
		}
	}
	return all
}

// deliver adds the changes of a commit to a topic, and lets its watchers read them. The caller holds the lock.
func (f *feed) deliver(t *topic, commit uint64, chunks []*Changes) {
	h, now := f.hub, f.hub.clock.Mono()
	h.backlog += t.add(commit, chunks, now) - t.trim()
	for w := range t.watchers {
		switch {
		case now-t.entry(w.cursor).added > int64(maxLag):
			h.cutOff(w, SlowWatchers, errSlow(maxLag.String()))
		case w.isIdle:
			h.pacer.request(w)
		}
	}
}

// topicOf returns the topic of a key, or of the whole table for nil. The caller holds the lock.
func (f *feed) topicOf(key *operator.ServedKey) *topic {
	t := f.whole
	if key != nil {
		t = f.keys[string(key.Data)]
	}
	if t != nil {
		return t
	}

	f.version++
	t = &topic{feed: f, key: key, version: f.version, watchers: map[*Watcher]bool{}}
	if key == nil {
		f.whole = t
	} else {
		f.keys[string(key.Data)] = t
	}
	return t
}

// endTopic ends a topic, which may be nil. Its watchers still read its log. The caller holds the lock.
func (f *feed) endTopic(t *topic, why error) {
	if t == nil || t.end != nil {
		return
	}
	t.end = why
	for w := range t.watchers {
		f.hub.pacer.request(w)
	}

	f.version++
	if t.key == nil {
		f.whole = nil
	} else {
		delete(f.keys, string(t.key.Data))
	}
	if f.whole == nil && len(f.keys) == 0 {
		delete(f.hub.feeds, f.step.Name)
		f.cancel()
	}
}
