package task

import (
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/channel"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/estimate"
)

// encodeSlice is the number of entries that a task encodes at a time. It takes some tens of microseconds.
var encodeSlice = failpoint.NewThreshold("task.encode-slice", 512)

// checkpoints make the task's part of each checkpoint. At the barrier, the task captures the state of all
// steps. It encodes the captured state in slices between the following records. A persister stores the
// encoded blocks and prepares the transactions of sinks. When the whole checkpoint is durable, the task
// commits them.
type checkpoints struct {
	task         *Task
	part         *part          // of the checkpoint under way, or nil
	transactions []*transaction // not committed yet
	persisterEnd chan struct{}  // closed when the latest persister has ended
	withheld     withheld

	captured uint64 // latest checkpoint whose barrier has passed
	durable  uint64 // latest durable checkpoint, as far as the task knows
	aborted  uint64 // this and all earlier checkpoints have ended without success, or are durable
	records  int64  // that a source had emitted at the latest barrier
	isFilled bool   // a writer has asked for a checkpoint since the latest barrier
	isUrgent bool   // a reader has

	alignBegan int64 // monotonic
	alignTime  int64 // nanoseconds from the first barrier to the last

	pace       governor.Pace      // of encoding and writing
	encodeAt   operator.Timestamp // when a delayed encoding begins; MaxTimestamp if none is delayed
	encodeDebt int64              // nanoseconds of encoding that are due for the records processed
	isEncoding bool               // a slice is being encoded, and its blocks do not wait for the disk
	buffers    buffers
}

// A part is the task's part of one checkpoint.
type part struct {
	id          uint64
	queue       *blockQueue // to the persister
	isEncoded   bool
	isStateless bool // the checkpoint contains no state
	splits      []snapshot.SplitOffset
	unsent      []message.Unsent
	publication message.Publication
	isConfirmed bool // see [message.Barrier]
	readers     []acknowledgement
	watermarks  []int64              // of the steps
	groups      []snapshot.GroupTime // key groups ahead of the watermark
	stepGroups  [][]snapshot.GroupTime
	memory      int64      // bytes that the tables would take without a disk
	result      *persisted // nil until the part is durable
	// early gets the persister's answer besides the mailbox, where it would wait behind records for a slow service. It
	// is nil once the task has the answer.
	early       chan *persisted
	capturedAt  int64 // monotonic
	copyTime    int64 // the task's total copyTime at the capture
	cost        estimate.Checkpoint
	hasRead     bool // see [message.Acked]
	hasNewInput bool // the same
}

// A transaction is the output that a sink has prepared for a checkpoint.
type transaction struct {
	step     string
	sink     operator.Sink
	prepared operator.Prepared
	token    []byte // nil until the transaction is durable

	mayStayOpen bool // its writer is an [operator.BarrierPreparer]
}

// capture takes the task's part of a checkpoint and sends the barrier to the next tasks. The operators first
// emit the records that they hold back until a barrier. They do so even if the checkpoint has been aborted,
// because other tasks may have done so before they learned of it.
func (c *checkpoints) capture(b message.Barrier, splits []snapshot.SplitOffset) error {
	if err := c.endPrevious(b.Durable); err != nil {
		return err
	}
	chain := &c.task.chain
	for _, s := range chain.stages {
		if err := s.passBarrier(); err != nil {
			return err
		}
	}

	c.captured, c.isFilled, c.isUrgent = b.Checkpoint, false, false
	c.task.fill.isOver = c.task.fill.isOver || b.Final
	if b.Checkpoint > c.aborted {
		if err := c.begin(b, splits); err != nil {
			return err
		}
	}
	return chain.sendMark(channel.Mark{Kind: channel.BarrierMark, Barrier: b})
}

// endPrevious ends the part under way if the barrier has overtaken the message about its checkpoint. The
// barrier names the latest durable checkpoint.
func (c *checkpoints) endPrevious(durable uint64) error {
	if c.part == nil {
		return nil
	}
	if c.part.id == durable {
		return c.commit(durable, 0) // it has no readers, or the leader would have waited for the task
	}
	c.abort(c.part.id)
	return nil
}

// begin captures the state of all steps and starts a persister.
func (c *checkpoints) begin(b message.Barrier, splits []snapshot.SplitOffset) error {
	t := c.task
	began := t.env.Clock.Mono()
	t.recordState()
	p := &part{
		id: b.Checkpoint, queue: newBlockQueue(), splits: splits, isStateless: b.Extent == message.Nothing,
		capturedAt: began, memory: t.withoutDisk, copyTime: t.chain.copyTime(), early: make(chan *persisted, 1),
		cost: estimate.Checkpoint{Align: time.Duration(c.alignTime)},
	}
	p.readers, p.unsent = t.source.acknowledgements(), t.unsentGroups()
	p.publication, p.isConfirmed = t.chain.publication(), b.IsConfirmed
	p.hasRead = t.source != nil && t.source.hasRead
	p.hasNewInput = t.source != nil && update(&c.records, t.Meter.RecordsIn.Load()) > 0 ||
		slices.ContainsFunc(p.readers, acknowledgement.isOwed)
	p.cost.Dirty, p.cost.State = t.chain.stateBytes()
	if slices.ContainsFunc(t.chain.stages, func(s *stage) bool { return s.capturesAll(b) }) {
		p.cost.Dirty = p.cost.State
	}
	if !t.env.Memory.IsLimited() {
		c.buffers.resize(p.cost.Dirty)
	}
	t.regulator.revise(&p.cost)
	c.part, c.encodeDebt = p, 0
	defer func() {
		p.cost.Capture = time.Duration(t.env.Clock.Mono() - began)
		t.Meter.Capture.Add(int64(p.cost.Capture))
	}()

	t.env.Fault(env.BeforeCapture)
	if err := c.captureSteps(p, b); err != nil {
		return err
	}
	persister := c.newPersister(p)
	if next := t.move.next; next != nil && next.Version == b.Assignment {
		persister.successors = t.successors(next.Assignment)
	}
	t.env.Fault(env.AfterCapture)
	t.env.Go(persister.run)

	if c.pace.Delay > 0 && !t.fill.isOn {
		c.encodeAt = t.env.Clock.Now().Add(c.pace.Delay)
	} else {
		t.Send(encode{p.id})
	}
	return nil
}

// captureSteps captures the state and the transaction of each step.
func (c *checkpoints) captureSteps(p *part, b message.Barrier) error {
	p.groups, p.stepGroups = c.task.groupTimes(), c.task.stepGroupTimes()
	for _, s := range c.task.chain.stages {
		p.watermarks = append(p.watermarks, int64(s.watermark))
		if s.state != nil && !p.isStateless {
			if err := s.state.Capture(c.blockSink(s.step.Name), s.capturesAll(b)); err != nil {
				return message.AtStep(err, s.step.Name, message.State)
			}
		}
		if err := c.prepareSink(s, b); err != nil {
			return message.AtStep(err, s.step.Name, s.kind)
		}
	}
	return nil
}

// capturesAll reports whether the step captures its unchanged state, too, at a barrier.
func (s *stage) capturesAll(b message.Barrier) bool {
	return b.Extent == message.All || b.Extent == message.Fetched && s.env.Restored.IsElsewhere(s.step.Name, s.task.groups)
}

// groupTimes lists key groups of the task with their watermarks, for a restore that assigns the groups to other tasks.
// Unless told otherwise, the restore assumes that each subtask had an even range of the groups, all at the watermark of
// the first step. So a task with its even range lists only the groups that are ahead of that watermark. A task with
// other groups lists them all, and so do all tasks once groups have moved.
func (t *Task) groupTimes() []snapshot.GroupTime {
	even := plan.Members{Owners: plan.EvenOwners(t.parallelism(), t.env.KeyGroups)}
	scattered := t.assignment.Version > 1 || len(t.groups) > 0 && !slices.Equal(t.groups, even.Groups(t.subtask))
	return t.chain.head().listTimes(t.groups, scattered)
}

// stepGroupTimes lists the watermarks of all key groups in each step, if some are ahead of their step. Behind a step
// that holds records back, these need not be the groups that are ahead in the first step.
func (t *Task) stepGroupTimes() (times [][]snapshot.GroupTime) {
	if !slices.ContainsFunc(t.chain.stages, func(s *stage) bool { return s.groups != nil }) {
		return nil
	}
	for _, s := range t.chain.stages {
		times = append(times, s.listTimes(t.groups, true))
	}
	return times
}

// listTimes lists the watermarks of the key groups. Unless all is set, it lists only groups that are ahead of the step.
func (s *stage) listTimes(groups []int, all bool) (times []snapshot.GroupTime) {
	for _, g := range groups {
		at := int64(s.groups.GroupWatermark(g, s.watermark))
		if !all && at == int64(s.watermark) {
			continue
		}
		if n := len(times); n > 0 && times[n-1].To == g && times[n-1].Watermark == at {
			times[n-1].To++
			continue
		}
		times = append(times, snapshot.GroupTime{From: g, To: g + 1, Watermark: at})
	}
	return times
}

// prepareSink ends the transaction of a sink at the barrier.
func (c *checkpoints) prepareSink(s *stage, b message.Barrier) error {
	if s.sink == nil {
		return nil
	}
	p, err := c.task.prepareWriter(s, b)
	if err != nil || p == nil {
		return err
	}
	s.checkTransaction.Do(func() { warnOfNearMisses(c.task.env, s.step, operator.RoleTransaction, p) })
	x := &transaction{step: s.step.Name, sink: s.step.Sink, prepared: p}
	_, x.mayStayOpen = operator.As[operator.BarrierPreparer](s.sink)
	c.transactions = append(c.transactions, x)
	return nil
}

func (c *checkpoints) newPersister(p *part) *persister {
	t := c.task
	w := &persister{
		env: t.env, subtask: t.subtask, mailbox: t.mailbox, meter: t.Meter, taskName: t.String(), checkpoint: p.id,
		queue: p.queue, buffers: &c.buffers, transactions: slices.Clone(c.transactions),
		previous: c.persisterEnd, end: make(chan struct{}), early: p.early,
		bytesPerSecond: c.pace.BytesPerSecond, pacedUntil: p.capturedAt + int64(c.pace.Within),
	}
	c.persisterEnd = w.end
	return w
}

// acknowledge tells the leader that the persister has made the part durable, or has failed.
func (c *checkpoints) acknowledge(result *persisted) {
	p, t := c.part, c.task
	if p == nil || p.id != result.checkpoint || p.early == nil {
		return
	}
	p.early = nil
	if result.err != nil {
		t.env.SendToLeader(message.Declined{Task: t.ID, Checkpoint: p.id, Err: result.err})
		return
	}

	p.result = result
	p.cost.Persist = time.Duration(result.endedAt - p.capturedAt)
	p.cost.Encode += time.Duration(t.chain.copyTime() - p.copyTime)
	work := p.cost
	work.Persist -= result.sinkTime
	t.regulator.recordCheckpoint(p.id, work)

	disk := stats.Slower(stats.PartTime{Took: time.Duration(result.storeTime)}, result.slowestSink)
	disk.Vertex, disk.Subtask = t.Vertex.Name, t.subtask
	t.env.SendToLeader(message.Acked{
		Task: t.ID, Checkpoint: p.id, Part: c.describe(p), Dirty: p.cost.Dirty, State: p.cost.State,
		Alignment: p.cost.Align, Persist: p.cost.Persist, Paused: result.paused + result.sinkTime,
		Disk: disk, HasRead: p.hasRead, HasNewInput: p.hasNewInput,
		Acknowledges: len(p.readers) > 0 || p.isConfirmed, Unsent: p.unsent, Publication: p.publication,
		IsAwaited: slices.ContainsFunc(p.readers, acknowledgement.isAwaited),
	})
}

// describe returns the entry of the task in the checkpoint's manifest. For each state it has the segments
// that this checkpoint adds.
func (c *checkpoints) describe(p *part) snapshot.TaskSnapshot {
	t := c.task
	snap := snapshot.TaskSnapshot{
		Vertex: t.Vertex.Name, Subtask: t.subtask, Watermark: slices.Min(p.watermarks),
		Watermarks: p.watermarks, Groups: p.groups, StepGroups: p.stepGroups, Splits: p.splits,
		Commits: p.result.commits, Memory: p.memory, Costs: t.chain.slowCosts(),
	}
	for _, s := range t.chain.stages {
		snap.Steps = append(snap.Steps, s.step.Name)
		if s.state == nil || p.isStateless {
			continue
		}
		for _, sc := range s.state.Schemas() {
			st := snapshot.StateSnapshot{
				Step: s.step.Name, State: sc.State, KeySchema: sc.Key, ValueSchema: sc.Value, Meaning: sc.Meaning,
			}
			for _, ref := range p.result.segments {
				if ref.Step == st.Step && ref.State == st.State {
					st.Segments = append(st.Segments, ref)
				}
			}
			snap.States = append(snap.States, st)
		}
	}
	return snap
}

// commit ends a checkpoint that is durable on all hosts, and commits the transactions of the sinks. Uncopied is as
// in [message.Durable].
func (c *checkpoints) commit(checkpoint, uncopied uint64) error {
	p, t := c.part, c.task
	t.serveCheckpoint(checkpoint) // also in a task that has joined at its barrier
	if checkpoint <= c.durable {
		return nil
	}
	if p == nil || p.id != checkpoint || p.result == nil {
		return fmt.Errorf("checkpoint %d was published without this task's part", checkpoint)
	}
	c.part, c.durable = nil, checkpoint
	for _, s := range t.chain.stages {
		if s.state != nil && !p.isStateless {
			s.state.Complete()
		}
	}
	t.recordState()

	transactions := c.transactions
	c.transactions = nil
	acknowledge := t.source.acknowledge(c.withheld.pass(checkpoint, p.readers, uncopied))
	if len(transactions) > 0 || len(p.readers) > 0 || p.isConfirmed {
		t.env.Go(func() {
			acknowledge()
			t.commitTransactions(checkpoint, transactions)
		})
	}
	return nil
}

// commitTransactions runs in its own goroutine. The leader begins no other checkpoint before it has the
// answer. An error fails the attempt, and the next one commits the tokens in the manifest again.
func (t *Task) commitTransactions(checkpoint uint64, transactions []*transaction) {
	slowest := stats.PartTime{Vertex: t.Vertex.Name, Subtask: t.subtask}
	for _, x := range transactions {
		if x.token == nil || restore.IsGrouped(x.sink) { // the leader commits groups
			continue
		}
		began := t.env.Clock.Mono()
		t.Meter.PendingCall.Store(&stats.PendingCall{Step: x.step, Call: "Commit"})
		t.env.Fault(env.BeforeCommit)
		err := operator.Call(func() error { return x.sink.Commit(t.env.Ctx, x.token) })
		t.Meter.PendingCall.Store(nil)
		if err != nil {
			t.env.SendToLeader(message.Failed{Err: &message.TaskError{
				Flow: t.env.Flow, Step: x.step, Subtask: t.subtask,
				Attempt: t.env.Attempt, Kind: message.KindOf(err, message.Sink),
				Err: fmt.Errorf("commit checkpoint %d: %w", checkpoint, t.env.Plan.Graph.Step(x.step).Conceal(err)),
			}})
			return
		}
		if took := time.Duration(t.env.Clock.Mono() - began); took > slowest.Took {
			slowest.Took, slowest.Step = took, x.step
		}
	}
	t.env.Fault(env.AfterCommit)
	t.env.SendToLeader(message.Committed{Task: t.ID, Checkpoint: checkpoint, Took: slowest})
}

// abort ends a checkpoint without success. The next checkpoint commits the transactions that the sinks have
// prepared for it, because their records are not processed again.
func (c *checkpoints) abort(checkpoint uint64) {
	c.aborted = max(c.aborted, checkpoint)
	if c.part == nil || c.part.id > checkpoint {
		return
	}
	p := c.part
	c.part = nil
	p.queue.abort()
	for _, s := range c.task.chain.stages {
		switch {
		case s.state == nil || p.isStateless:
		case p.result != nil && len(p.result.segments) == 0:
			s.state.Complete() // this state is durable already, and Abort would mark evicted entries as changed
		default:
			s.state.Abort()
		}
	}
}

func (c *checkpoints) close() {
	if c.part != nil {
		c.part.queue.abort()
	}
}
