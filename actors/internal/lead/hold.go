package lead

import (
	"errors"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The hosts and the leader of an attempt change during a checkpoint pause (a hold): directly after a committed
// checkpoint, while no other one starts and the Leader has no request to a host under way. Records flow meanwhile.
type (
	// Hold asks a Leader for a checkpoint and then for a hold, once the current move has ended. A Release or a Resign
	// must follow, whatever the reply.
	Hold struct {
		// Vacate is the identity of a state directory that the checkpoint must not need, or "".
		Vacate string
		Reply  chan<- Held // has a buffer of one
	}
	// Held answers a Hold.
	Held struct {
		Assignment *plan.Assignment
		Err        error // [ErrEnding] or nil
	}
	// Release ends a hold, or withdraws the request for one.
	Release struct {
		Hosts []string // from now on, as in [message.Deploy]; nil for the same as before
		Next  uint64   // the lowest number that a checkpoint may have on a new host
	}
	// Resign ends a Leader in a hold without an outcome, so that another one can [Continue] from its state. All
	// messages of tasks and hosts must have arrived.
	Resign struct {
		Reply chan<- Resigned // has a buffer of one
	}
	// Resigned answers a Resign.
	Resigned struct {
		State message.LeaderState
		Err   error // [ErrEnding] or nil
	}
)

// ErrEnding says that the attempt is about to end, so that its hosts and its leader stay as they are.
var ErrEnding = errors.New("the flow is about to end")

// A hold is the progress of a [Hold].
type hold struct {
	Hold
	isAsked   bool // the coordinator takes a checkpoint for it, or has done so
	isGranted bool
}

// backgroundEnded says that a goroutine of the Leader has returned.
type backgroundEnded struct{}

// countBackground makes the Leader count its goroutines.
func (l *Leader) countBackground() {
	start, messenger, order := l.cfg.Go, l.cfg.Messenger, l.cfg.Deploy
	l.cfg.Go = func(f func()) {
		l.background++
		start(func() {
			f()
			messenger.SendLeader(&order, backgroundEnded{})
		})
	}
}

// continueHold takes the next step towards the hold that has been requested, if there is one.
func (l *Leader) continueHold() {
	h, c := l.hold, l.coordinator
	if h == nil || h.isGranted {
		return
	}
	switch {
	case c.life != running || l.drainsLater:
		h.Reply <- Held{Err: ErrEnding}
		l.endHold(Release{})
	case l.mover.target != nil || l.mover.stage != resting || !l.splits.areListed():
	case !h.isAsked:
		h.isAsked = true
		l.carryOut(c.holdAfterNext())
	case !c.isHeld || l.background > 0:
	case h.Vacate != "" && l.needsStore(h.Vacate): // state that was restored from there and has not changed since
		h.isAsked, l.cfg.CaptureAll = true, true
		c.isHeld = false
		l.carryOut(c.holdAfterNext())
	default:
		h.isGranted = true
		h.Reply <- Held{Assignment: l.mover.current}
	}
}

// needsStore reports whether the latest checkpoint has a segment in a state directory.
func (l *Leader) needsStore(store string) bool {
	for ref := range l.runs.All() {
		if ref.Store == store {
			return true
		}
	}
	return false
}

// endHold lets checkpoints start again.
func (l *Leader) endHold(r Release) {
	h, c := l.hold, l.coordinator
	if h == nil {
		return
	}
	l.hold = nil
	if r.Hosts != nil {
		l.cfg.Deploy.Hosts, l.schedule = r.Hosts, message.Schedule{Injected: l.schedule.Injected}
		c.cfg.Next = max(c.cfg.Next, r.Next)
		for i, name := range r.Hosts {
			if name == "" {
				delete(l.reports, i)
			}
		}
	}
	if h.isAsked {
		c.holdsFrom = 0
		l.carryOut(c.release(l.tasks))
	}
}

// resign ends the Leader and replies with its state. Requests for savepoints fail, and go to the next Leader.
func (l *Leader) resign(r Resign) {
	c := l.coordinator
	if c.life != running {
		r.Reply <- Resigned{Err: ErrEnding}
		return
	}
	l.phase = ended
	for _, s := range c.savepoints {
		s.Reply <- Saved{Err: message.ErrAbsent}
	}

	state := message.LeaderState{
		Durable: l.durable, Next: c.cfg.Next, Sources: l.splits.export(), Interval: l.planner.interval,
		RestoreTime: l.planner.restoreTime, RestoredBytes: l.planner.restoredBytes,
		Preloading: l.splits.isPreloading,
	}
	state.Active = slices.DeleteFunc(slices.Clone(l.tasks), func(t message.TaskID) bool { return !l.active[t] })
	r.Reply <- Resigned{State: state}
}

// Continue returns the Leader that follows one that has resigned. The configuration has the current assignment, and the
// latest checkpoint as the restored one.
func Continue(cfg Config, state message.LeaderState) *Leader {
	cfg.Checkpoints.Next, cfg.Checkpoints.Interval = state.Next, state.Interval
	l := New(cfg)
	l.durable = state.Durable
	l.pace.isWaiting = true // a task asks only once, and may have asked the Leader before
	l.planner.restoreTime, l.planner.restoredBytes = state.RestoreTime, state.RestoredBytes
	clear(l.active)
	for _, t := range state.Active {
		l.active[t] = true
	}
	l.splits.restore(state.Sources)
	l.splits.isPreloading = state.Preloading
	return l
}

// export returns the state of all sources. Their readers must not be changing.
func (s *Splits) export() (all []message.SourceState) {
	for _, src := range s.sources {
		x := message.SourceState{
			Unassigned: src.unassigned, Finished: src.finished, LastFinished: src.lastFinished,
			Start: src.announcedStart, Loading: slices.Sorted(maps.Keys(src.loading)),
		}
		if src.waiting != nil {
			x.Waiting = src.waiting.at
		}
		for _, r := range src.readers {
			state := message.ReaderState{
				Task: r.task, Splits: r.splits, Returned: r.returned, HasEnded: r.hasEnded, Paused: r.paused,
				Limit: r.limit, Idle: r.isIdle, Watermark: r.watermark,
			}
			if r.progress != nil {
				state.At = r.progress.at
			}
			x.Readers = append(x.Readers, state)
		}
		for _, r := range src.requests {
			x.Requests = append(x.Requests, r.task)
		}
		all = append(all, x)
	}
	return all
}

// restore is the reverse of export, for Splits with the same sources and readers.
func (s *Splits) restore(all []message.SourceState) {
	for i, src := range s.sources {
		x := all[i]
		src.unassigned, src.finished, src.lastFinished = x.Unassigned, x.Finished, x.LastFinished
		src.announced, src.announcedStart = true, x.Start
		clear(src.loading)
		for _, id := range x.Loading {
			src.loading[id] = true
		}
		if src.waiting != nil {
			src.waiting.at = x.Waiting
		}
		for _, state := range x.Readers {
			r := src.readerOf(state.Task)
			r.splits, r.returned, r.hasEnded = state.Splits, state.Returned, state.HasEnded
			r.paused, r.limit, r.isIdle, r.watermark = state.Paused, state.Limit, state.Idle, state.Watermark
			if r.progress != nil {
				r.progress.at = state.At
			}
		}
		for _, t := range x.Requests {
			src.request(src.readerOf(t))
		}
	}
}
