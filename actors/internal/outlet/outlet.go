// Package outlet keeps the changes of a task's part of a served table until the table's feed has read them. Package
// feed has the protocol.
package outlet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// PollTime is how long a read waits for a commit.
	PollTime = 2 * time.Second
	// lease is how long a subscription outlasts its latest read.
	lease = 3 * PollTime
	// lastReadTime is how long the end of a job waits for a feed to read the final commit.
	lastReadTime = time.Second
)

// An Offer describes the committed rows of a task.
type Offer struct {
	IsOpen, IsPartial bool // as IsAnswered and IsPartial of [message.Row]
	Checkpoint        uint64
	Groups            []int
}

// An Outlet stands between a task and the feed of its table. The task never waits for the feed, and the feed reads
// changes without a message to the task. Any goroutine may call its methods.
type Outlet struct {
	clock env.Clock

	mu      sync.Mutex
	offer   Offer
	current *subscription // nil without a feed
}

// A subscription has the changes of all commits after the one that its feed has last confirmed.
type subscription struct {
	feed      uint64
	interest  message.Interest
	limit     int
	commits   []message.Commit
	size      int    // of commits
	confirmed uint64 // the feed has the changes up to this commit
	renewed   int64  // monotonic
	changed   chan struct{}
}

// New returns an outlet that offers nothing yet.
func New(c env.Clock) *Outlet { return &Outlet{clock: c} }

// Offer describes the task's rows at its start or in a move. It ends the subscription if these are not open.
func (o *Outlet) Offer(offer Offer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.offer = offer
	if !offer.IsOpen {
		o.end()
	}
}

// Commit records a commit. The task calls it before it tells the server.
//
// It reads the changes without the lock, because they may be on a disk. An interest that comes meanwhile needs none of
// them: the task answers its pages later.
func (o *Outlet) Commit(checkpoint uint64, server operator.Server) (err error) {
	var c message.Commit
	s, interest, limit := o.wanted()
	if s != nil {
		if c, err = collect(checkpoint, server, interest, limit); err != nil {
			return err
		}
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	o.offer.Checkpoint = checkpoint
	if c.IsTooLarge || len(c.Whole)+len(c.Keys) > 0 {
		s.commits, s.size = append(s.commits, c), s.size+sizeOf(c)
	}
	if o.current != nil {
		o.current.signal()
	}
	return nil
}

// wanted returns the subscription, or nil, with its interest and the bytes that it can still take. It first ends one
// whose feed is behind or gone.
func (o *Outlet) wanted() (s *subscription, interest message.Interest, limit int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s = o.current
	if s == nil || s.size > 2*s.limit && len(s.commits) > 1 || o.clock.Mono()-s.renewed > int64(lease) {
		o.end()
		return nil, interest, 0
	}
	return s, s.interest, s.limit - s.size
}

// collect returns the changes of a commit that an interest selects.
func collect(checkpoint uint64, server operator.Server, in message.Interest, limit int) (c message.Commit, err error) {
	c = message.Commit{Checkpoint: checkpoint, Version: in.Version}
	if in.IsWhole {
		var fits bool
		if c.Whole, fits, err = server.Changes(limit); err != nil {
			return c, err
		}
		c.IsTooLarge = !fits
	}
	c.Keys, err = server.ChangesOf(in.Keys)
	return c, err
}

func sizeOf(c message.Commit) int {
	size := operator.ServedRowOverhead
	for _, rows := range [][]operator.ServedRow{c.Whole, c.Keys} {
		for _, r := range rows {
			size += r.Size()
		}
	}
	return size
}

// signal wakes the goroutines that wait for a change of the subscription.
func (s *subscription) signal() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (o *Outlet) end() {
	if o.current != nil {
		o.current.signal()
		o.current = nil
	}
}

// Subscribe answers that request.
func (o *Outlet) Subscribe(q message.Subscribe) message.Subscribed {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.offer.IsOpen {
		return message.Subscribed{IsPartial: o.offer.IsPartial}
	}
	o.end()
	o.current = &subscription{feed: q.Feed, limit: q.Limit, renewed: o.clock.Mono(), changed: make(chan struct{})}
	return message.Subscribed{IsAnswered: true, Checkpoint: o.offer.Checkpoint, Groups: o.offer.Groups}
}

// Want applies the interest of a feed to all later commits. It reports false if the feed's subscription has ended.
func (o *Outlet) Want(feed uint64, interest message.Interest) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.want(feed, interest) != nil
}

func (o *Outlet) want(feed uint64, interest message.Interest) *subscription {
	s := o.current
	if s == nil || s.feed != feed {
		return nil
	}
	if interest.Version > s.interest.Version {
		s.interest = interest
	}
	return s
}

// Read answers that request. It waits until there is a later commit than q.After, or [PollTime] has passed.
func (o *Outlet) Read(ctx context.Context, q message.ReadCommits) message.Commits {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.want(q.Feed, q.Interest)
	if s == nil {
		return message.Commits{}
	}
	s.limit, s.renewed = q.Limit, o.clock.Mono()
	s.confirm(q.After)
	if !o.await(ctx, s, PollTime, func() bool { return o.offer.Checkpoint > q.After }) {
		return message.Commits{}
	}
	return message.Commits{IsAnswered: true, Checkpoint: o.offer.Checkpoint, All: slices.Clone(s.commits)}
}

// confirm forgets the changes up to a commit.
func (s *subscription) confirm(checkpoint uint64) {
	s.commits = slices.DeleteFunc(s.commits, func(c message.Commit) bool {
		if c.Checkpoint > checkpoint {
			return false
		}
		s.size -= sizeOf(c)
		return true
	})
	s.confirmed = checkpoint
	s.signal()
}

// IsWatched reports whether the outlet has a subscription.
func (o *Outlet) IsWatched() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.current != nil && o.clock.Mono()-o.current.renewed <= int64(lease)
}

// Flush waits a short time for the feed to confirm the latest commit.
func (o *Outlet) Flush(ctx context.Context) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if s := o.current; s != nil {
		o.await(ctx, s, lastReadTime, func() bool { return len(s.commits) == 0 && s.confirmed >= o.offer.Checkpoint })
	}
}

// await waits without the lock until a condition holds or some time has passed. It reports false if the subscription
// or ctx has ended.
func (o *Outlet) await(ctx context.Context, s *subscription, d time.Duration, isDone func() bool) bool {
	waiting, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for o.current == s && !isDone() && waiting.Err() == nil {
		changed := s.changed
		o.mu.Unlock()
		select {
		case <-changed:
		case <-waiting.Done():
		}
		o.mu.Lock()
	}
	return o.current == s && ctx.Err() == nil
}
