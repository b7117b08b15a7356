package lead

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Move asks a Leader to change the assignment of the running attempt. A later request replaces the target of an earlier
// one.
type Move struct {
	Target *plan.Assignment
	Reply  chan<- error // has a buffer of one; receives nil when the target is reached
}

// ErrNotLive is part of the errors that say why an attempt cannot change its assignment. The next attempt can have any.
var ErrNotLive = errors.New("it must stop and start again for that")

// A NotLiveError is an [ErrNotLive] with its reason.
type NotLiveError struct{ Why error }

// NotLive returns a [NotLiveError].
func NotLive(why error) error { return &NotLiveError{why} }

// Error returns the reason and its consequence.
func (e *NotLiveError) Error() string { return fmt.Sprintf("%v: %v", e.Why, ErrNotLive) }

// Is reports whether the target is [ErrNotLive].
func (e *NotLiveError) Is(target error) bool { return target == ErrNotLive }

// A RefusedError says that the attempt goes on without the target of a [Move]. Either it wraps [ErrNotLive], or a host
// has too little memory or disk for the key groups, and would not have more in another attempt.
type RefusedError struct {
	Current *plan.Assignment // by which the attempt goes on
	Err     error
}

// Error returns the reason.
func (e *RefusedError) Error() string { return e.Err.Error() }

// Unwrap returns the reason.
func (e *RefusedError) Unwrap() error { return e.Err }

// Messages of the Leader to itself.
type (
	// loaded says that the hosts have carried out a load, or why they have not.
	loaded struct {
		target    *plan.Assignment
		err       error
		isRefusal bool
	}
	// prepareFailed says that a host could not prepare an assignment.
	prepareFailed struct{ err error }
)

// CheckMove asks a Leader whether it could reach an assignment while records flow.
type CheckMove struct {
	Target *plan.Assignment
	Reply  chan<- error // has a buffer of one; gets nil or an error that wraps [ErrNotLive]
}

func (l *Leader) handleCheckMove(m CheckMove) {
	err := l.checkLive(m.Target)
	if err != nil {
		err = NotLive(err)
	}
	m.Reply <- err
}

// handleMove sets the target of the mover.
func (l *Leader) handleMove(m Move) {
	l.replyToMove(errors.New("another request has replaced this one"))
	l.moveReply, l.mover.target = m.Reply, m.Target
	l.startMove()
}

func (l *Leader) replyToMove(err error) {
	if l.moveReply != nil {
		l.moveReply <- err
		l.moveReply = nil
	}
}

// endMove answers the request to move, and forgets its target.
func (l *Leader) endMove(err error) {
	l.mover.target = nil
	l.cfg.Moving(0)
	l.replyToMove(err)
}

// needsStep reports whether there is a target that further steps can reach. It ends the move if not.
func (l *Leader) needsStep() bool {
	if l.mover.target == nil {
		return false
	}
	if l.mover.isDone() {
		l.endMove(nil)
		return false
	}
	if err := l.checkLive(l.mover.target); err != nil {
		l.endMove(&RefusedError{l.mover.current, NotLive(err)})
		return false
	}
	l.cfg.Moving(l.mover.groupsLeft())
	return true
}

// startMove asks for the checkpoint that the next step of a move follows. Readers cannot change before they know
// whether their source has splits.
func (l *Leader) startMove() {
	c := l.coordinator
	if l.mover.stage != resting || c.isHeld || c.life != running || !l.needsStep() || !l.splits.areListed() {
		return
	}
	l.mover.stage = awaiting
	l.carryOut(c.holdAfterNext())
}

// takeStep loads key groups or prepares the next assignment. The latest checkpoint is committed, and the next one
// waits.
func (l *Leader) takeStep() {
	m := l.mover
	if !l.needsStep() || !l.coordinator.mayHold() {
		l.resumeCheckpoints(resting)
		return
	}

	r := m.route(l.runs, l.durable)
	x := m.loader.next(m.plan, r, stored{l.durable, l.runs, l.cfg.Deploy.Declared})
	switch {
	case x != nil && x.isLong:
		l.load(x)
		l.resumeCheckpoints(loading)
	case x != nil:
		m.stage = catchingUp
		l.load(x)
	default:
		l.prepareAssignment(r.next)
	}
}

// resumeCheckpoints lets checkpoints go on, with the mover in some stage.
func (l *Leader) resumeCheckpoints(stage moveStage) {
	l.mover.stage = stage
	l.carryOut(l.coordinator.release(l.tasks))
}

// load lets the hosts carry out a load.
func (l *Leader) load(x *stateLoad) {
	order, result := l.cfg.Deploy, loaded{target: l.mover.target}
	x.state.Generation = order.Generation
	l.cfg.Go(func() {
		if x.expected != nil {
			request := message.ExpectState{Generation: order.Generation, Bytes: x.expected}
			result.err = l.cfg.AskHosts(l.cfg.Context, request)
			result.isRefusal = result.err != nil
		}
		if result.err == nil {
			result.err = l.cfg.AskHosts(l.cfg.Context, x.state)
			result.isRefusal = operator.IsPermanent(result.err) // such as a full disk
		}
		l.cfg.Messenger.SendLeader(&order, result)
	})
}

// handleLoaded continues the move after a load. A long load may fail because later checkpoints have replaced its
// segments. Then the hosts begin again. Other failures end the attempt.
func (l *Leader) handleLoaded(x loaded) {
	m, kind := l.mover, message.KindOf(x.err, message.State)
	if x.err != nil {
		m.loader.handleFailed()
	}
	switch {
	case x.err == nil:
	case kind == message.Lost || !x.isRefusal && m.stage == catchingUp:
		l.end(Outcome{Err: x.err, Kind: kind, Retriable: true})
		return
	case !x.isRefusal:
		l.cfg.Log.Info("loading key groups again", "err", x.err)
	case x.target == m.target:
		l.endMove(&RefusedError{m.current, x.err})
	}

	if m.stage == catchingUp {
		l.takeStep()
		return
	}
	m.stage = resting
	l.startMove()
}

// prepareAssignment lets the hosts prepare the assignment of the next step.
func (l *Leader) prepareAssignment(next *plan.Assignment) {
	l.cfg.Fault(env.BeforePrepare)
	l.mover.start(next)
	order := l.cfg.Deploy
	request := message.PrepareAssignment{Generation: order.Generation, Assignment: next}
	if l.mover.changesTasks() {
		for _, t := range l.mover.tasks() {
			if _, _, ok := l.mover.current.Task(t.Number); !ok {
				l.active[t] = true
			}
		}
		l.splits.isFrozen = true
		request.Sources = l.splits.excess(l.readersOf(next), order.Hosts)
	}
	l.cfg.Go(func() {
		if err := l.cfg.AskHosts(l.cfg.Context, request); err != nil {
			l.cfg.Messenger.SendLeader(&order, prepareFailed{err})
		}
	})
}

// readersOf returns the tasks of an assignment that read sources.
func (l *Leader) readersOf(a *plan.Assignment) []message.TaskID {
	return slices.DeleteFunc(message.Tasks(a), func(t message.TaskID) bool { return l.step(t).Source == nil })
}

// switchAssignment sends the barriers that put the next assignment in force.
func (l *Leader) switchAssignment() {
	// A reader may have ended since the step began. No further one does, because all are prepared.
	if err := l.splits.checkReaders(l.readersOf(l.mover.next), l.cfg.Deploy.Hosts); err != nil {
		l.cfg.Log.Info("restarting to move tasks", "why", err)
		l.end(Outcome{Reassigns: true})
		return
	}

	l.cfg.Fault(env.BeforeSwitch)
	l.tasks = l.mover.tasks()
	l.readers = slices.DeleteFunc(slices.Clone(l.tasks), func(t message.TaskID) bool { return l.step(t).Source == nil })
	l.carryOut(l.coordinator.switchAssignment(l.tasks))
}

// continueMove is called when no checkpoint is under way.
func (l *Leader) continueMove() {
	switch {
	case l.mover.stage == switching: // its checkpoint is committed, or the attempt would have failed
		l.mover.handleCommitted()
		l.finishMove()
	case l.mover.stage == awaiting && l.coordinator.isHeld:
		l.takeStep()
	default:
		l.startMove()
	}
}

// finishMove ends a step of a move if its checkpoint is committed and all tasks have done their parts. Then it starts
// the next step.
func (l *Leader) finishMove() {
	changed := l.mover.next != nil && l.mover.changesTasks()
	left, ok := l.mover.finish()
	if !ok {
		return
	}

	l.cfg.Fault(env.AfterSwitch)
	a := l.mover.current
	l.cfg.Deploy.Assignment = a
	l.tasks, l.readers = message.Tasks(a), l.readersOf(a)
	l.endTasks(left)
	if changed {
		l.splits.setReaders(l.readers, l.cfg.Deploy.Hosts)
	}

	if len(l.active) == 0 { // only the tasks that have left had not ended
		l.carryOut(l.coordinator.endInput())
	}
	if l.drainsLater {
		l.drainsLater = false
		l.handleEnding(Drain{})
	}
	if l.mover.needsCheckpoint() {
		l.resumeCheckpoints(resting)
		return
	}
	l.takeStep()
}

// endTasks ends the tasks that have left the attempt.
func (l *Leader) endTasks(numbers []int) {
	if len(numbers) == 0 {
		return
	}
	maps.DeleteFunc(l.active, func(t message.TaskID, _ bool) bool { return slices.Contains(numbers, t.Number) })
	request := message.EndTasks{Generation: l.cfg.Deploy.Generation, Tasks: numbers}
	l.cfg.Go(func() {
		if err := l.cfg.AskHosts(l.cfg.Context, request); err != nil && l.cfg.Context.Err() == nil {
			l.cfg.Log.Warn("end tasks that have no more work", "err", err)
		}
	})
}

// checkLive returns why the running attempt cannot reach an assignment.
func (l *Leader) checkLive(target *plan.Assignment) error {
	if l.batcher != nil {
		return errors.New("it works in micro-batches")
	}
	if err := l.mover.current.CheckTarget(l.cfg.Plan, target); err != nil {
		return err
	}
	return l.splits.checkReaders(l.readersOf(target), l.cfg.Deploy.Hosts)
}

// areListed reports whether all sources have been listed once.
func (s *Splits) areListed() bool {
	return !slices.ContainsFunc(s.sources, func(src *source) bool { return !src.announced })
}

// readersAmong returns the tasks that can read the source.
func (src *source) readersAmong(tasks []message.TaskID, hosts []string) []message.TaskID {
	return slices.DeleteFunc(slices.Clone(tasks), func(t message.TaskID) bool {
		return t.Vertex != src.readers[0].task.Vertex || src.host != "" && hosts[t.Host] != src.host
	})
}

// hasReaders reports whether some tasks are all readers of the source.
func (src *source) hasReaders(tasks []message.TaskID) bool {
	isNew := func(t message.TaskID) bool { return src.readerOf(t) == nil }
	return len(tasks) == len(src.readers) && !slices.ContainsFunc(tasks, isNew)
}

// checkReaders returns an error if other tasks cannot continue to read the sources.
func (s *Splits) checkReaders(tasks []message.TaskID, hosts []string) error {
	for _, src := range s.sources {
		next := src.readersAmong(tasks, hosts)
		canRead := func(t message.TaskID) bool { return src.readerOf(t) == nil || !src.readerOf(t).hasEnded }
		isReading := func(r *reader) bool { return !r.hasEnded }
		switch {
		case src.hasReaders(next):
		case len(next) == 0:
			return fmt.Errorf("step %q would have no task on %s, which has input of its own", src.step.Name, src.host)
		case !operator.IsLossless(src.step.Source.Source):
			return fmt.Errorf("step %q cannot read its input again, so no other task can continue it", src.step.Name)
		case slices.ContainsFunc(src.readers, isReading) && !slices.ContainsFunc(next, canRead):
			return fmt.Errorf("the tasks of step %q that would remain have ended their input", src.step.Name)
		}
	}
	return nil
}

// excess returns for each current reader how many of its open splits it must give back, so that some other readers can
// share them. Only sources that read all splits at once share them evenly; other readers ask for the next split.
func (s *Splits) excess(tasks []message.TaskID, hosts []string) map[int]int {
	all := map[int]int{}
	for _, src := range s.sources {
		next, open := src.readersAmong(tasks, hosts), 0
		for _, r := range src.readers {
			open += r.open()
		}
		share := (open + len(next) - 1) / len(next)
		for _, r := range src.readers {
			all[r.task.Number] = 0
			if src.immediate && !src.hasReaders(next) {
				all[r.task.Number] = max(0, r.open()-share)
			}
		}
	}
	return all
}

// setReaders sets the tasks that read the sources, and assigns the splits that others have given back. CheckReaders
// must have accepted the tasks.
func (s *Splits) setReaders(tasks []message.TaskID, hosts []string) {
	s.isFrozen = false
	for _, src := range s.sources {
		for _, m := range s.returned {
			if r := src.readerOf(m.Task); r != nil {
				r.returned += len(m.Splits)
				src.assigner.add(m.Splits...)
			}
		}
		src.finished, src.gone = message.Without(src.finished, src.gone), nil

		var readers []*reader
		for _, t := range src.readersAmong(tasks, hosts) {
			r := src.readerOf(t)
			if r == nil {
				r = s.newReader(src, t)
			}
			readers = append(readers, r)
		}
		for _, r := range src.readers {
			if !slices.Contains(readers, r) && r.progress != nil {
				s.alignment.remove(r.progress)
			}
		}
		src.readers = readers
		// A request may have crossed the news that no split was left, upon which its reader has ended.
		src.requests = slices.DeleteFunc(src.requests, func(r *reader) bool {
			return r.hasEnded || !slices.Contains(readers, r)
		})

		src.announced, src.resumes = false, true
		s.assign(src)
		src.resumes = false
	}
	s.returned = nil
	s.follow()
}

// newReader returns a reader of a source for a task.
func (s *Splits) newReader(src *source, t message.TaskID) *reader {
	r := &reader{task: t, limit: operator.MinTimestamp, follower: follower{watermark: operator.MinTimestamp}}
	if src.waiting != nil {
		r.progress = s.alignment.add()
	}
	return r
}

// readerOf returns a task as a reader of the source, or nil.
func (a *assigner) readerOf(t message.TaskID) *reader {
	i := slices.IndexFunc(a.readers, func(r *reader) bool { return r.task == t })
	if i < 0 {
		return nil
	}
	return a.readers[i]
}
