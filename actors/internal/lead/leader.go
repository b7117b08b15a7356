package lead

import (
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A Leader leads one attempt. It receives messages from tasks and hosts, asks its deciders for the next step, and
// carries that out. Only one goroutine at a time may use it.
type Leader struct {
	cfg     Config
	phase   phase
	tasks   []message.TaskID
	readers []message.TaskID        // the tasks that read sources
	active  map[message.TaskID]bool // the tasks whose input has not ended
	reports map[int]message.Report  // the latest, by host

	coordinator *coordinator
	ticked      time.Duration // when its time was last set, monotonic
	planner     planner
	batcher     *batcher // nil unless the job works in micro-batches
	splits      *Splits
	mover       *mover
	moveReply   chan<- error // for the latest [Move], until it is answered
	drainsLater bool         // a request to drain waits for the end of a move

	hold       *hold // nil unless one has been requested
	background int   // goroutines that have not returned

	pending       *checkpoint      // the checkpoint under way, nil for none
	durable       uint64           // the latest durable checkpoint
	runs          snapshot.Runs    // the state in the latest durable checkpoint
	slowestCommit stats.PartTime   // the longest commit of the latest durable checkpoint, so far
	schedule      message.Schedule // the latest that the hosts have received
	knobs         message.Knobs    // of the latest [Tune]

	mustRewrite bool // see damage.go
	baseline    baseline
	groups      groupCommits
	filling     filling
	publication publication
	outgrown    *message.StateOverLimit // see [Outcome]

	notifying      int   // notifications of sources under way
	notifyDeadline int64 // for the notifications, monotonic; set when the final checkpoint is committed
}

// phase is a stage in the life of a Leader.
type phase int

const (
	leading phase = iota // checkpoints are taken, until the final one is committed
	closing              // sources are being notified of the final checkpoint
	ended                // the outcome has been reported
)

// A checkpoint collects the parts of the checkpoint under way.
type checkpoint struct {
	inject
	started    time.Time
	parts      map[message.TaskID]snapshot.TaskSnapshot
	unassigned map[*source][]snapshot.SplitOffset // splits that no task had when the barriers were sent
	outcome    restore.Outcome
	badRows    []stats.Hold
	manifest   *snapshot.Manifest // nil until it has all parts
	runs       snapshot.Runs      // the state with this checkpoint's changes, once it has all parts
	alignment  time.Duration      // the longest of a task
	paused     time.Duration      // the same
	disk       stats.PartTime     // the longest wait
	reply      chan<- Saved       // for a savepoint, until it is answered

	isFull      bool   // it contains all state
	isPreloaded bool   // its barriers follow all that the preloaded sources had at first
	isConfirmed bool   // see [message.Barrier]
	isAwaited   bool   // see [message.Acked]
	hasRead     bool   // the same
	uncopied    uint64 // see [message.Durable]

	isChanged bool // see unchanged.go
	outline   outline
	timeline  timeline
}

// answer answers the request for the savepoint, if the checkpoint is one.
func (c *checkpoint) answer(err error) {
	if c.reply != nil {
		c.reply <- Saved{c.Checkpoint, err}
		c.reply = nil
	}
}

// Messages of the Leader to itself.
type (
	// saved says that a checkpoint is durable, or why it cannot be.
	saved struct {
		checkpoint stats.Checkpoint
		uncopied   uint64
		err        error
	}
	// notified says that a notification of the sources has ended.
	notified struct{}
)

// New returns the Leader of an attempt.
func New(cfg Config) *Leader {
	l := &Leader{
		cfg: cfg, tasks: message.Tasks(cfg.Deploy.Assignment), active: map[message.TaskID]bool{},
		reports: map[int]message.Report{}, runs: snapshot.RunsOf(cfg.Deploy.Restored),
		planner: planner{schedule: cfg.Schedule, interval: cfg.Checkpoints.Interval, period: cfg.ControlPeriod},
	}
	l.countBackground()
	l.groups.previous = restore.OutputsUpTo(cfg.Plan.Graph, cfg.Deploy.Restored)
	l.splits = NewSplits(l.sendTask)
	for _, t := range l.tasks {
		l.active[t] = true
	}
	l.readers = l.readersOf(cfg.Deploy.Assignment)
	for _, v := range cfg.Plan.Vertices {
		if step := cfg.Plan.Graph.Steps[v.Steps[0]]; step.Source != nil {
			l.addSource(v, step)
		}
	}
	l.splits.startPreloading(cfg.Deploy.Restored)

	cfg.Checkpoints.Resumes = cfg.Deploy.Restored != nil
	l.coordinator = newCoordinator(cfg.Checkpoints, l.tasks)
	l.startPublication()
	l.mover = newMover(cfg.Plan, cfg.Deploy.Assignment)
	if cfg.Batches != nil {
		l.batcher = newBatcher(*cfg.Batches, len(l.tasks))
	}
	l.sendSchedule()
	return l
}

// step returns the first step of a task.
func (l *Leader) step(t message.TaskID) *plan.Step {
	return l.cfg.Plan.Graph.Steps[l.cfg.Plan.Vertices[t.Vertex].Steps[0]]
}

// addSource makes the tasks of a vertex the readers of its source. If each host has its own input, each host's tasks
// read only that.
func (l *Leader) addSource(v *plan.Vertex, step *plan.Step) {
	tasks := slices.DeleteFunc(slices.Clone(l.tasks), func(t message.TaskID) bool { return t.Vertex != v.ID })
	l.splits.routes[step.Name] = l.cfg.Plan.Routes(v)
	restored := l.cfg.Deploy.Restored.SplitsOf(step.Name)
	if !l.cfg.Deploy.IsPerHost(step.Source.Source) {
		l.splits.Add(step, "", tasks, restored)
		return
	}

	for i, host := range l.cfg.Deploy.Hosts {
		onHost := slices.DeleteFunc(slices.Clone(tasks), func(t message.TaskID) bool { return t.Host != i })
		l.splits.Add(step, host, onHost, l.cfg.Deploy.SplitsOn(host, restored))
	}
}

// Receive handles one message.
func (l *Leader) Receive(msg any) {
	if l.phase == ended {
		return
	}
	l.catchUp()

	switch m := msg.(type) {
	case Tick:
		l.tick(m.Now)
	case message.Failed:
		l.handleFailed(m)
	case message.Report:
		l.handleReport(m)
	case Tune:
		l.handleTune(m)
	case notified:
		l.notifying--
	case message.Ended, message.StateOverLimit, Stop, Drain:
		l.handleEnding(msg)
	case message.SplitsFound, message.SplitsGone, message.SplitsRequested, message.EventTimeReached, message.CaughtUp,
		message.WatermarkReached:
		l.splits.Receive(msg)
	case message.RowsSent:
		l.handleRowsSent(m)
	case message.BatchRead:
		l.release(l.batcher.handleRead(l.mono(), m.Batch, m.Records))
	case message.BatchPassed:
		l.release(l.batcher.handlePassed(l.mono(), m.Batch))

	// of a checkpoint
	case Savepoint:
		l.carryOut(l.coordinator.requestSavepoint(m))
	case message.Acked:
		l.handleAcked(m)
	case message.Declined:
		l.noteDeclined(m)
		l.carryOut(l.coordinator.handleDeclined(m.Checkpoint, message.OnHost(m.Err, m.Host)))
	case saved:
		l.handleSaved(m)
	case verified:
		l.handleVerified(m)
	case message.Damaged:
		l.handleDamaged(m)
	case scrubbed:
		l.handleScrubbed(m)
	case message.Committed:
		l.handleCommitted(m)
	case groupCommitted:
		l.handleGroupCommitted(m)
	case message.Filled:
		l.handleFilled(m)
	case message.Urged:
		l.handleUrged(m)
	case message.Loaded:
		l.handleLoadEnded(m)
	case message.Publishing:
		l.coordinator.handlePublishing()

	// of a move
	case Move:
		l.handleMove(m)
	case CheckMove:
		l.handleCheckMove(m)
	case loaded:
		l.handleLoaded(m)
	case prepareFailed:
		l.end(Outcome{Err: m.err, Kind: message.KindOf(m.err, message.Network), Retriable: true})
	case message.AssignmentPrepared:
		if l.mover.handlePrepared(m.Task, m.Version) {
			l.switchAssignment()
		}
	case message.SplitsReturned:
		l.splits.returned = append(l.splits.returned, m)
	case message.AssignmentAdopted:
		l.mover.handleAdopted(m)
		l.finishMove()

	// of a hold
	case backgroundEnded:
		l.background--
	case Hold:
		l.hold = &hold{Hold: m}
	case Release:
		l.endHold(m)
	case Resign:
		l.resign(m)
	}

	l.continueLoads()
	l.continuePreload()
	l.continueHold()
	if l.phase == closing && (l.notifying == 0 || l.cfg.Clock.Mono() >= l.notifyDeadline) {
		l.end(Outcome{})
	}
}

// handleReport records the stats of a host, unless that is just joining or has left.
func (l *Leader) handleReport(r message.Report) {
	order := &l.cfg.Deploy
	if r.Host >= len(order.Hosts) || !slices.Contains(order.CurrentHosts(), order.Hosts[r.Host]) {
		return
	}
	l.reports[r.Host] = r
	l.handleDamaged(r.Damage)
	if order.Hosts[r.Host] != order.Leader { // the job reads its own host's report when it needs one
		l.cfg.Reported(r)
	}
}

func (l *Leader) mono() time.Duration { return time.Duration(l.cfg.Clock.Mono()) }

// catchUp advances the time of the coordinator between ticks, which are rare while the host rests. A checkpoint that a
// message starts would otherwise lose up to a second of its timeout.
func (l *Leader) catchUp() {
	if c, passed := l.coordinator, l.mono()-l.ticked; !c.now.IsZero() && passed > maxTickAge {
		c.now, l.ticked = c.now.Add(passed), l.ticked+passed
	}
}

const maxTickAge = 100 * time.Millisecond

// tick lets the deciders see the time.
func (l *Leader) tick(now time.Time) {
	l.ticked = l.mono()
	load := loadOf(l.reports)
	l.planner.recordRestore(load, len(l.tasks))
	l.adaptInterval(now, load)
	if l.batcher != nil {
		l.release(l.batcher.tick(l.mono(), load.dirty, load.state))
	}
	l.coordinator.isDeferred = l.cfg.Defers != nil && !l.cfg.Deploy.Restored.IsFilling() && l.cfg.Defers()
	l.carryOut(l.coordinator.tick(now))
}

// adaptInterval changes the checkpoint interval if the planner decides so.
func (l *Leader) adaptInterval(now time.Time, load load) {
	before := l.planner.interval
	proposal, decided := l.planner.decide(now, time.Duration(l.cfg.Clock.MonoAt(now)), load)
	if !decided {
		return
	}
	l.cfg.Observer.Scheduled(proposal)
	if proposal.Interval != before {
		l.carryOut(l.coordinator.setInterval(proposal.Interval))
	}
}

// release lets the sources read a micro-batch, in equal parts. It does nothing for nil.
//
// If there are fewer records than readers, another reader gets one each time. Otherwise the others might wait in
// event time for a reader that never gets any, and the job would read nothing more.
func (l *Leader) release(r *release) {
	if r == nil {
		return
	}
	n := int64(len(l.readers))
	for i, t := range l.readers {
		i := (int64(i) + int64(r.Batch)) % n
		part := r.Records*(i+1)/n - r.Records*i/n
		l.sendTask(t, message.Release{Batch: r.Batch, Records: part, Checkpoint: r.Checkpoint})
	}
	if r.Checkpoint {
		l.carryOut(l.coordinator.requestCheckpoint())
	}
}

// carryOut executes the commands of the coordinator, and reports its progress.
func (l *Leader) carryOut(cmds []command) {
	for _, cmd := range cmds {
		switch c := cmd.(type) {
		case inject:
			l.injectBarriers(c)
		case save:
			l.pending.manifest = l.manifest()
			l.noteSizes(l.pending.manifest)
			l.saveOrSkip()
		case commit:
			l.slowestCommit = stats.PartTime{}
			l.commitGroups(l.pending.manifest, l.pending.uncopied)
			l.sendTasks(message.Durable{Checkpoint: c.Checkpoint, Uncopied: l.pending.uncopied})
		case abort:
			l.cfg.Log.Warn("checkpoint failed", "checkpoint", c.Checkpoint, "err", c.Err)
			l.cfg.Observer.Failed(c.Checkpoint, c.Err)
			l.reportCourse(c.Err)
			l.pending.answer(c.Err)
			l.baseline = baseline{}
			l.sendTasks(message.Aborted{Checkpoint: c.Checkpoint})
		case finish:
			l.phase, l.notifyDeadline = closing, l.cfg.Clock.Mono()+int64(NotifyTimeout)
		case fail:
			l.end(Outcome{Err: c.Err, Kind: message.State, Retriable: true})
		}
	}

	if l.pending != nil && l.coordinator.current() == 0 {
		l.reportCourse(nil)
		l.pending = nil
		if l.batcher != nil {
			l.release(l.batcher.handleCheckpointed(l.mono()))
		}
	}
	var started time.Time
	if l.pending != nil {
		started = l.pending.started
	}
	l.cfg.Observer.Pending(l.coordinator.current(), started, l.coordinator.missing())
	l.sendSchedule()
	if l.phase == leading && l.coordinator.stage == idle {
		l.continueMove()
	}
}

func (l *Leader) sendTask(t message.TaskID, msg any) { l.cfg.Messenger.SendTask(&l.cfg.Deploy, t, msg) }

func (l *Leader) sendTasks(msg any) {
	for _, t := range l.tasks {
		l.sendTask(t, msg)
	}
}

// sendSchedule tells the hosts when the next checkpoint is due, if that has changed.
func (l *Leader) sendSchedule() {
	s := message.Schedule{
		Injected: l.schedule.Injected, Interval: max(0, l.planner.interval), Next: l.coordinator.nextDue(),
		Knobs: l.knobs, Haste: l.urgency(),
	}
	if l.pending != nil {
		s.Injected = l.pending.Checkpoint
	}
	// If a sink is full, sources and fills wait for the next barrier.
	if c := l.coordinator; c.requested && l.batcher == nil {
		s.Injected, s.Full = c.cfg.Next, true
	}
	if b := l.cfg.Batches; b != nil {
		s.Interval = time.Duration(b.Every) * b.Interval
	}
	if s != l.schedule {
		l.schedule = s
		for _, host := range l.cfg.Deploy.CurrentHosts() {
			l.cfg.Messenger.SendHost(host, s)
		}
	}
}

// injectBarriers starts a checkpoint.
func (l *Leader) injectBarriers(c inject) {
	l.reportCourse(nil) // of the checkpoint before, if this one follows it at once
	l.cfg.Fault(env.BeforeInject)
	l.pending = &checkpoint{
		inject: c, started: l.cfg.Clock.Wall(), parts: map[message.TaskID]snapshot.TaskSnapshot{},
		unassigned: l.splits.unassigned(), isPreloaded: l.splits.haveCaughtUp(), isConfirmed: l.publication.owesRows(),
		outcome: restore.Outcome{Unsent: map[string][]int{}, EndsFill: c.Final && l.filling.isDone},
	}
	extent := message.Changed
	switch {
	case c.Savepoint != nil:
		l.pending.reply = c.Savepoint.Reply
		extent = message.All
	case l.mustRewrite && (!c.Final || len(l.active) > 0):
		extent = message.All
	case l.cfg.CaptureAll && l.durable == 0: // the first of the attempt, so no key group has moved
		extent = message.Fetched
	case l.cfg.CaptureAll:
		extent = message.All
	case c.Final && len(l.active) == 0:
		extent = message.Nothing
	}
	l.pending.isFull = extent == message.All

	l.sendSchedule()                          // first, so that sources stop emitting until the barrier arrives
	l.cfg.Observer.Committed(l.slowestCommit) // the checkpoint before is committed, or this one could not start
	for _, t := range l.readers {
		l.sendTask(t, message.Inject{
			Barrier: message.Barrier{
				Checkpoint: c.Checkpoint, Durable: l.durable, Extent: extent, Assignment: l.mover.version(),
				Final: c.Final, Savepoint: c.Savepoint != nil, Completeness: l.splits.completenessOf(t),
				EndsFill: l.pending.outcome.EndsFill, IsConfirmed: l.pending.isConfirmed,
			},
		})
	}
}

// handleAcked records a task's part of a checkpoint.
func (l *Leader) handleAcked(m message.Acked) {
	if l.failTrial(&m) {
		return
	}
	if p := l.pending; p != nil && p.Checkpoint == m.Checkpoint {
		// This needs no common clock: the task tells how long ago the barriers had reached it.
		p.timeline.last, p.timeline.align = m.Task, max(0, l.cfg.Clock.Wall().Sub(p.started)-m.Persist)
		p.parts[m.Task], p.isAwaited = m.Part, p.isAwaited || m.IsAwaited
		p.disk, p.hasRead = stats.Slower(p.disk, m.Disk), p.hasRead || m.HasRead
		p.isChanged = p.isChanged || hasChanges(&m)
		for _, u := range m.Unsent {
			p.outcome.Unsent[u.Step] = append(p.outcome.Unsent[u.Step], u.Groups...)
		}
		p.addPublication(m.Publication)
		p.alignment, p.paused = max(p.alignment, m.Alignment), max(p.paused, m.Paused)
		if l.batcher != nil {
			l.release(l.batcher.handleAcked(l.mono(), m.Dirty, m.State))
		}
	}
	l.carryOut(l.coordinator.handleAcked(m.Task, m.Checkpoint, len(m.Part.Commits) > 0 || m.Acknowledges))
}

// manifest puts the parts of the checkpoint under way together.
func (l *Leader) manifest() *snapshot.Manifest {
	p, g := l.pending, l.cfg.Plan.Graph
	l.splits.addUnassigned(p.parts, p.unassigned)
	m := &snapshot.Manifest{
		Info: snapshot.Info{
			ID: p.Checkpoint, Generation: l.cfg.Deploy.Generation, Created: l.cfg.Clock.Wall(),
			Final: p.Final && len(l.active) == 0,
		},
		Flow: g.Flow, Fingerprint: l.cfg.Plan.Fingerprint, Attempt: l.cfg.Deploy.Attempt, KeyGroups: g.Groups,
		PreviousOutputs: l.groups.previous, Steps: restore.NextSteps(g, l.publication.steps, p.outcome),
	}
	if p.Savepoint != nil {
		m.Kind, m.Label = snapshot.Savepoint, p.Savepoint.Label
	}
	for _, t := range l.tasks {
		m.Tasks = append(m.Tasks, p.parts[t])
	}
	if p.isPreloaded {
		markPreloaded(m, g)
	}
	markReserved(m, g)
	l.listSegments(m)
	return m
}

// listSegments lists in each part of a manifest all segments of its state. The tasks have reported only the segments
// that they have written for this checkpoint.
func (l *Leader) listSegments(m *snapshot.Manifest) {
	var written []snapshot.Ref
	for _, part := range m.Tasks {
		for _, s := range part.States {
			written = append(written, s.Segments...)
		}
	}
	l.pending.runs = l.runs.With(written)

	for i, t := range l.tasks {
		part := &m.Tasks[i]
		members := &l.cfg.Deploy.Assignment.Vertices[t.Vertex]
		index := members.Index(t.Number)
		owned := func(group int) bool { return members.Owns(index, group) }
		for j := range part.States {
			s := &part.States[j]
			s.Segments = nil
			_ = l.pending.runs.Each(s.Step, s.State, owned, func(ref snapshot.Ref, _ int) error {
				s.Segments = append(s.Segments, ref)
				return nil
			})
		}
	}
}

// save makes a checkpoint durable. It runs in its own goroutine, because it waits for disks and for other hosts.
func (l *Leader) save(m *snapshot.Manifest, isAwaited bool) {
	began := l.cfg.Clock.Mono()
	l.cfg.Fault(env.BeforePublish)
	uncopied, err := l.cfg.Store.Save(m, isAwaited)
	l.cfg.Fault(env.AfterPublish)

	c := stats.Checkpoint{ID: m.ID, Disk: stats.PartTime{Took: time.Duration(l.cfg.Clock.Mono() - began)}}
	for ref := range m.Refs() {
		if ref.Checkpoint == m.ID {
			c.Bytes += int64(ref.Bytes)
			c.Entries += int64(ref.Entries)
		}
	}
	l.cfg.Messenger.SendLeader(&l.cfg.Deploy, saved{c, uncopied, err})
}

// handleSaved lets the sinks commit a durable checkpoint, and notifies the sources of it.
func (l *Leader) handleSaved(m saved) {
	if l.retryDamaged(m.err) {
		return
	}
	if m.err == nil {
		p, c := l.pending, m.checkpoint
		l.durable, l.runs, l.cfg.CaptureAll = c.ID, p.runs, false
		l.mustRewrite = l.mustRewrite && !p.isFull
		l.mover.loader.recordMemory(p.parts)
		c.At, c.Alignment, c.Disk = l.cfg.Clock.Wall(), p.alignment, stats.Slower(p.disk, c.Disk)
		c.Duration, c.IsProgress = c.At.Sub(p.started), l.isProgress(p)
		l.setPublication(p.manifest.Steps, p.badRows)
		l.cfg.Observer.Durable(c)
		p.timeline.durable, p.uncopied = c, m.uncopied
		l.baseline = baseline{c, p.outline, !p.isChanged && m.uncopied == 0}
		if p.Savepoint == nil { // a savepoint takes longer than the checkpoints to come
			// To save the manifest is to wait for the other hosts, the bucket and the quorum.
			l.planner.recordCheckpoint(c.Duration, p.paused+m.checkpoint.Disk.Took)
			l.adaptInterval(c.At, loadOf(l.reports))
		}
		p.answer(nil)
		if p.isPreloaded && l.splits.isPreloading {
			l.cfg.Log.Info("preloaded; the other sources start", "checkpoint", c.ID)
			l.splits.endPreloading()
		}
		l.logFill(p.manifest)
		l.notifySources(c.ID)
		l.cfg.Go(l.collect)
	}
	l.carryOut(l.coordinator.handleSaved(m.checkpoint.ID, m.err))
}

// healthyTime is how long an attempt without input must run to count as healthy.
const healthyTime = 10 * time.Minute

// isProgress reports whether a checkpoint shows that the attempt gets on. An offset that moves without records does
// not: it also does while the same read fails again and again.
func (l *Leader) isProgress(p *checkpoint) bool {
	return p.hasRead || p.manifest.Unsent() < l.cfg.Deploy.Restored.Unsent() ||
		p.started.Sub(l.cfg.Began) >= healthyTime
}

// notifySources tells the sources that a checkpoint is durable. The attempt does not end before they know of the
// final one.
func (l *Leader) notifySources(checkpoint uint64) {
	listening := slices.ContainsFunc(l.readers, func(t message.TaskID) bool {
		_, ok := operator.As[operator.Committer](l.step(t).Source.Source)
		return ok
	})
	if !listening {
		return
	}
	l.notifying++
	l.cfg.Go(func() {
		err := l.cfg.Store.NotifySources(l.cfg.Context, checkpoint)
		if err != nil && l.cfg.Context.Err() == nil {
			l.cfg.Log.Warn("sources do not hear of a complete checkpoint; the next one covers it",
				"checkpoint", checkpoint, "err", err)
		}
		l.cfg.Messenger.SendLeader(&l.cfg.Deploy, notified{})
	})
}

// collect frees the disk space of old checkpoints. A failure costs only space, and the next checkpoint tries again.
func (l *Leader) collect() {
	l.cfg.Fault(env.BeforeCollect)
	defer l.cfg.Fault(env.AfterCollect)
	if err := l.cfg.Store.Collect(l.cfg.Context); err != nil && l.cfg.Context.Err() == nil {
		l.cfg.Log.Warn("collect old checkpoints", "err", err)
	}
}

// handleEnding handles the messages that lead to the final checkpoint.
func (l *Leader) handleEnding(msg any) {
	switch m := msg.(type) {
	case message.Ended:
		delete(l.active, m.Task)
		if _, r := l.splits.reader(m.Task); r != nil {
			r.hasEnded = true
		}
		if len(l.active) == 0 {
			l.carryOut(l.coordinator.endInput())
		}
	case message.StateOverLimit:
		l.outgrown = &m
		l.stop()
	case Stop:
		if !l.drainsLater { // a drain is final
			l.stop()
		}
	case Drain:
		if l.mover.stage >= preparing { // the sources give splits back, and cannot end before they have others
			l.drainsLater = true
			return
		}
		l.carryOut(l.coordinator.drain())
		for _, t := range l.readers {
			l.sendTask(t, message.Drain{Completeness: l.splits.completenessOf(t)})
		}
	}
}

// handleFailed ends the attempt. After the final commit a failure no longer matters.
func (l *Leader) handleFailed(m message.Failed) {
	if l.phase == closing {
		return
	}
	// A task that cannot open its state or its sink will usually fail again, because of a wrong path for example. But
	// a service that does not answer did answer before the restored checkpoint, and will probably do so again.
	retriable := !m.Opening || m.Err.Kind == message.Unavailable && l.cfg.Deploy.Restored != nil
	l.end(Outcome{Err: m.Err, Kind: m.Err.Kind, Retriable: retriable})
}

// end reports the outcome and answers all requests for savepoints.
func (l *Leader) end(o Outcome) {
	l.phase = ended
	if len(l.active) > 0 { // otherwise the flow has processed all its input, whatever the size of its state
		o.Outgrown = l.outgrown
	}
	if l.filling.isDone && o.Err == nil && o.Outgrown == nil {
		o.Reassigns, o.IsSaved, o.IsFilled = true, true, true
	}

	err := o.Err
	if err == nil {
		err = fmt.Errorf("flow %q has ended", l.cfg.Plan.Graph.Flow)
	}
	if l.pending != nil {
		l.pending.answer(err)
	}
	l.reportCourse(err)
	for _, s := range l.coordinator.savepoints {
		s.Reply <- Saved{Err: err}
	}
	l.cfg.End(o)
}
