package watch

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
)

// A habit says how a client watches. Its durations are the longest that are drawn.
type habit struct {
	name     string
	ofKey    bool
	pause    time.Duration // after each update
	away     time.Duration // before each stream; 0 for a client that stays
	visit    time.Duration // after which it leaves; 0 for one that leaves at the mark
	isAlways bool          // each audience has it
}

var habits = []habit{
	{name: "steady"},
	{name: "steady", ofKey: true},
	{name: "steady", ofKey: true},
	{name: "slow", pause: 700 * time.Millisecond},
	{name: "slow", ofKey: true, pause: 700 * time.Millisecond},
	{name: "visiting", away: 2 * time.Second, visit: 4 * time.Second, isAlways: true},
	{name: "visiting", ofKey: true, away: time.Second, visit: 2 * time.Second, isAlways: true},
	{name: "listing", away: time.Second},
	{name: "listing", ofKey: true, away: time.Second},
	{name: "slowly listing", away: time.Second, pause: 500 * time.Millisecond, isAlways: true},
}

func (h habit) stays() bool { return h.away == 0 }

// retryPause is the time after the error of a stream.
const retryPause = 200 * time.Millisecond

// A client opens one stream after the other.
type client struct {
	habit
	audience *Audience
	r        *rand.Rand

	streams   []*stream // that have had an update
	err       error     // of the latest stream that has ended
	event     string    // after which it has yet to read the table again
	isPausing bool
}

// A stream has all that a client has got in one request.
type stream struct {
	scope Scope
	steps []step
	ended chan struct{}

	rows     Rows // the copy
	isMarked bool
	isOver   bool
	hasLeft  bool  // the client has ended it
	fault    error // an update could not be read

	last          Rows // that the copy must have in the end, or nil
	hasLateChange bool // these have changed after the job was asked to end
}

// A step is an update, with the time of the history's clock at which it has come.
type step struct {
	isStart bool
	changes []Change
	commit  uint64
	at      int64
}

// current returns the latest stream, or nil. The caller holds the lock.
func (c *client) current() *stream {
	if len(c.streams) == 0 {
		return nil
	}
	return c.streams[len(c.streams)-1]
}

// isFollowing reports whether the client has a complete copy, and gets its changes. The caller holds the lock.
func (c *client) isFollowing() bool {
	s := c.current()
	return s != nil && s.isMarked && !s.isOver
}

func (c *client) run() {
	a := c.audience
	for a.ctx.Err() == nil {
		env.Wait(a.gathered, c.draw(c.away))
		s := &stream{scope: Whole, ended: make(chan struct{}), rows: Rows{}}
		if c.ofKey {
			s.scope = Scope(c.r.IntN(1 + c.r.IntN(a.keys))) // small tables have low keys
		}
		err := c.read(s)

		a.mu.Lock()
		c.err, s.isOver, s.hasLeft = err, true, errors.Is(err, errLeft)
		close(s.ended)
		a.mu.Unlock()
		if !errors.Is(err, errLeft) {
			env.Wait(a.ctx, retryPause)
		}
	}
}

func (c *client) draw(most time.Duration) time.Duration {
	return time.Duration(c.r.Int64N(int64(most) + 1))
}

var errLeft = errors.New("the client has left")

// read reads a stream, and returns why it has ended.
func (c *client) read(s *stream) error {
	a := c.audience
	ctx, leave := context.WithCancelCause(a.ctx)
	defer leave(nil)
	if c.visit > 0 {
		defer time.AfterFunc(c.draw(c.visit), func() {
			if a.gathered.Err() == nil {
				leave(errLeft)
			}
		}).Stop()
	}
	for u, err := range a.source(ctx, s.scope) {
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		c.take(s, u)
		if u.Commit != 0 && !c.stays() && c.visit == 0 && a.gathered.Err() == nil {
			break
		}
		if c.pause > 0 {
			c.rest()
		}
	}
	return errLeft
}

// rest makes the pause of a slow client.
func (c *client) rest() {
	a := c.audience
	set := func(isPausing bool) {
		a.mu.Lock()
		defer a.mu.Unlock()
		c.isPausing = isPausing
	}
	set(true)
	defer set(false)
	env.Wait(a.gathered, c.draw(c.pause))
}

// take records an update, and applies it to the copy.
func (c *client) take(s *stream, u Update) {
	a := c.audience
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.steps == nil {
		c.streams = append(c.streams, s)
	}
	if u.Start {
		s.rows, s.isMarked = Rows{}, false
	}
	next := step{isStart: u.Start, commit: u.Commit, at: a.table.clock.Add(1)}
	for _, text := range u.Changes {
		change, err := text.parse()
		change.applyTo(s.rows)
		next.changes, s.fault = append(next.changes, change), cmp.Or(s.fault, err)
	}
	s.steps = append(s.steps, next)

	if u.Commit != 0 && !s.isMarked && c.event != "" {
		a.hits[After(c.event)]++
		c.event = ""
	}
	s.isMarked = s.isMarked || u.Commit != 0
}
