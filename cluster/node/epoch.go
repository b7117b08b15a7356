package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/crash"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow/operator"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// The order of locks and queues
//
// Two things are held for long, across calls to other nodes and to the cluster:
//
//   - job.lock, while this node's part in an epoch begins or ends;
//   - the queue of the epoch's flow, while its tasks, nodes or leader change.
//
// Invariant: on one node, no goroutine waits for one of them while it holds the other. A request takes job.lock only to
// find the epoch (awaitLedEpoch), and releases it before it enters the queue. Otherwise a stop, which needs the lock,
// would wait for every queued rescale. In the other direction, job.close holds the lock until the epoch has ended, and
// the epoch waits for the tuner's change, which therefore must not wait for the lock.
//
// A change does wait for job.lock of other nodes, in OpenJob and CloseJob. Their holders never wait for this queue, and
// the calls have timeouts.
//
// The end of an epoch does not pass the queue. It must not wait behind a change that waits for a lost node, so it
// cancels epoch.ctx instead, which ends the changes that wait and the one under way. Ending an attempt and starting the
// next do not pass it either, because a change may wait for just that; see duringHold in package actors.
//
// The mutexes come after both, and are held briefly:
//
//	job.lock or the queue → Node.mu → job.mu → those of the cluster's state, the flow and replication
//	job.lock or the queue → epoch.mu → that of the cluster's state
//
// Node.mu comes before job.mu because a reservation adds up the bounds of all jobs, and two jobs must not both be given
// the same memory. No goroutine holds job.mu and epoch.mu together; syncRecord takes one after the other.

// An epoch is one placement of a job on nodes. This node leads it, or has taken it over: it runs the attempts, and
// takes the checkpoints.
type epoch struct {
	job             *job
	flow            *actors.Job
	built           builtFlow
	fingerprint     string // of the plan
	began           time.Time
	stop            context.CancelFunc
	ctx             context.Context // ends when the flow no longer runs here, or is asked to stop
	stopReplication func()
	done            chan struct{} // closed when the epoch is over and the cluster knows
	// result is the record of the job after this epoch, nil if another epoch follows. It is set before done is closed.
	result  *nodev1.Job
	earlier *nodev1.Figures // stats of the epochs before; never changed

	recorder    *history.Recorder
	stopCopying func(isLast bool) // of the history
	resumes     bool              // it is not the first epoch after a submission
	trial       trial
	reservedFor atomic.Int64 // number of nodes for whose parts all have reserved memory

	mu          sync.Mutex
	current     *nodev1.Job               // the record with the current nodes; replaced, never changed
	next        *controlv1.StartRun       // the epoch for which this one stops, nil for none
	nextBuild   string                    // the program of that epoch, "" for this one
	changeError error                     // why the nodes do not change as they should
	how         nodev1.StopJobRequest_How // how a user has asked the job to end; HOW_UNSPECIFIED if none has
	superseded  bool                      // another epoch follows, or the job was ended without this node
	agreed      map[string]bool           // nodes that take part in the first attempt and need not be asked again
	pace        *report.Pace
	opened      time.Time // when all sources and sinks were open, zero before
	trend       report.Trend
	latest      checkpointSize // of the latest checkpoint whose size is known
	restored    uint64         // checkpoint that the epoch began from, 0 for none
}

// record returns the record of the job in this epoch.
func (e *epoch) record() *nodev1.Job {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.current
}

// syncRecord takes the record from the cluster's state, as far as this node knows that. It returns
// [actors.ErrNotRunning] if the epoch is over or about to be, or if another node leads it.
//
// Any goroutine may call it. It reads the state with the lock of each copy, so an older record never replaces a newer.
func (e *epoch) syncRecord() error {
	j, own := e.job, e.record()
	update := func(r **nodev1.Job) bool {
		now := j.node.control.State().GetJobs()[own.Name].GetJob()
		if now.GetRun() != own.Run || isOver(now) {
			return false
		}
		*r = now
		return now.Lead == j.node.Link.Name
	}

	e.mu.Lock()
	leads := update(&e.current)
	e.mu.Unlock()
	j.mu.Lock()
	if j.epoch == e {
		update(&j.record)
	}
	j.mu.Unlock()
	if !leads || e.ctx.Err() != nil {
		return actors.ErrNotRunning
	}
	return nil
}

// whyUnchanged returns why the job does not get the nodes that it should have, nil if there is no such problem.
func (e *epoch) whyUnchanged() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.changeError
}

// newEpoch returns an epoch without its flow. An epoch resumes unless it is the first one after a submission.
func (j *job) newEpoch(record *nodev1.Job, f builtFlow, resumes bool) *epoch {
	e := &epoch{
		job: j, built: f, current: record, began: j.node.clock.Wall(), done: make(chan struct{}),
		agreed: map[string]bool{}, earlier: record.Figures, resumes: resumes,
	}
	switch {
	case e.earlier == nil && !resumes:
		e.earlier = &nodev1.Figures{Since: record.Submitted}
	case e.earlier == nil: // the stats of earlier epochs have been lost
		e.earlier = &nodev1.Figures{Since: timestamppb.New(e.began)}
	}
	if resumes {
		e.earlier = proto.CloneOf(e.earlier)
		e.earlier.Restarts++
	}
	e.reservedFor.Store(int64(len(record.Nodes)))
	e.pace, e.trial.epoch = report.NewPace(e.began), e
	return e
}

// flowConfig returns the configuration of the epoch's flow.
func (e *epoch) flowConfig(resumes bool) actors.Config {
	cfg := e.job.node.withCluster(e.record(), e.built.config)
	cfg.Resumes, cfg.PrepareHost, cfg.Cluster = resumes, e.ensureJoined, rescaler{e}
	e.trial.configure(cfg.Epoch)
	escape{e}.configure(cfg.Epoch)
	e.job.node.inquest.configure(e.record(), cfg.Epoch)
	cfg.Events.Restored = func(id uint64, _ time.Time) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.restored = id
	}
	e.recorder = history.NewRecorder(e.job.openHistory(), &cfg.Events)
	return cfg
}

// openEpoch opens an epoch of the job that this node is to lead, and reserves memory for it. The caller holds the lock,
// and runs the epoch or closes its flow.
func (j *job) openEpoch(record *nodev1.Job, f builtFlow, resumes bool) (_ *epoch, err error) {
	if record.Run > math.MaxUint32 { // a generation has 32 bits for it, and a lower one would be fenced
		return nil, errors.New("the cluster has used up the numbers of epochs; start the job over in a new cluster")
	}
	n, e := j.node, j.newEpoch(record, f, resumes)
	cfg := e.flowConfig(resumes)
	if e.flow, err = actors.New(f.graph, cfg); err != nil {
		return nil, err
	}
	e.fingerprint = e.flow.Plan().Fingerprint
	if record.Width > 0 && n.width(e.flow.Plan()) == 0 {
		err = fmt.Errorf("the flow of job %s now has files on each node, and did not when it was submitted; submit it "+
			"again", record.Name)
	} else if err = j.checkStore(e.flow.Store(), cfg); err == nil {
		err = division{len(record.Nodes), resumes}.reserve(j, f.graph, f.config)
	}
	if err != nil {
		return nil, errors.Join(err, e.flow.Close())
	}
	for _, w := range e.flow.Plan().Warnings { // a new build may bring some without a submission
		j.log().Warn(w.String())
	}
	if text := f.commitNotice(); text != "" {
		j.log().Info(text)
	}

	j.finishedAt = 0
	if all := e.flow.Store().List(); len(all) > 0 {
		if from := cmp.Or(f.config.From, all[len(all)-1].ID); isFinal(all, from) {
			j.finishedAt = from
		}
	}
	return e, nil
}

// withCluster adds everything that concerns the cluster to the configuration of an epoch's flow.
func (n *Node) withCluster(r *nodev1.Job, cfg actors.Config) actors.Config {
	n.stores.StopIdle(r.Name) // the state directory is about to be opened
	n.stores.Quarantine(r.Name)
	from, j := cfg.From, n.control.State().GetJobs()[r.Name]
	cfg.Name, cfg.Dir = n.Link.Name, n.stateDir(r.Name, j.GetIdentity())
	cfg.Exchange, cfg.Job, cfg.Since = n.exchange, hostID(r.Name, r.Run), r.Since
	if back := place.WayBack(j); back != 0 && j.Trial.Build != n.build {
		cfg.From, cfg.Since, cfg.Consent = back, j.Trial.Undoable, operator.Consent{} // that was for another return
	}
	cfg.Others = place.Without(r.Nodes, []string{cfg.Name})
	cfg.Gossip, cfg.RereadLabel = n.members.Summary, rereadLabel(r)
	cfg.Replicas = n.stores.Reader(j.GetIdentity())
	cfg.SkipUnchanged = true
	cfg.Epoch = &actors.Epoch{
		Job: r.Name, StateID: j.GetIdentity(), Number: uint32(r.Run), Durable: control.LatestCheckpoint(j).GetId(),
		ConfirmDurable: func(ctx context.Context, checkpoint uint64, holders []string) error {
			return n.completeCheckpoint(ctx, &controlv1.CompleteCheckpoint{
				Name: r.Name, Run: r.Run, Checkpoint: checkpoint, Holders: holders,
				Figures: n.job(r.Name).figuresAt(checkpoint),
			})
		},
		IsCurrent: func() bool {
			leader, _ := n.control.Leader()
			now := n.control.State().GetJobs()[r.Name]
			return leader != "" && now.GetJob().GetRun() == r.Run && !isOver(now.Job) && place.IsSaved(now)
		},
		CommitObstacle: commitObstacle(n, r),
		ChangeLeader:   func() error { return n.changeLeader(r, from) },
		DiskFailed:     n.disk.observe,
		Patience:       n.timeouts.Patience,
	}
	return cfg
}

// completeCheckpoint proposes to the cluster that a checkpoint is complete. If the node closes and too few servers
// are left for a quorum, the job ends here without a final checkpoint.
func (n *Node) completeCheckpoint(ctx context.Context, c *controlv1.CompleteCheckpoint) error {
	proposing, cancel := context.WithCancel(ctx)
	defer cancel()
	stopWatching := context.AfterFunc(n.ctx, func() {
		env.Wait(proposing, 5*n.timeouts.Election) // an election takes less
		cancel()
	})
	defer stopWatching()

	err := n.control.Apply(proposing, &controlv1.Command{
		Decision: &controlv1.Command_CompleteCheckpoint{CompleteCheckpoint: c},
	})
	if !errors.Is(err, control.ErrNoLeader) || n.ctx.Err() == nil || ctx.Err() != nil {
		return err
	}

	j := n.job(c.Name)
	j.log().Warn("too few servers are left to commit the final checkpoint, so the job ends without it: "+
		"nothing is lost, and the job resumes from the checkpoint before when they are back",
		"checkpoint", control.LatestCheckpoint(n.control.State().GetJobs()[c.Name]).GetId())
	if e := j.ledEpoch(); e != nil {
		e.flow.Cancel()
	}
	return err
}

// resume begins an epoch that the cluster has committed, under this node's lead. The caller holds the lock.
func (j *job) resume(record *nodev1.Job) {
	n := j.node
	if record.HandedOver == record.Run {
		err := j.takeOver(record)
		if err == nil {
			return
		}
		j.log().Info("this node cannot take over the running job", "err", err)
	}
	record, err := j.repeatIfBegun(record)
	if err != nil {
		j.log().Info("another epoch is to follow", "err", err)
		return
	}
	err = j.tryResume(record)
	if err == nil || !n.disk.works() || n.continueWithout(record, n.Link.Name, err) == nil {
		return
	}
	j.log().Error("the job cannot be resumed", "err", err)
	j.finish(outcome(record, nodev1.StopJobRequest_HOW_UNSPECIFIED, err))
}

// tryResume opens and starts an epoch that continues a job. An error means that this node cannot lead the job as it is.
func (j *job) tryResume(record *nodev1.Job) error {
	if err := j.leaveEpoch(); err != nil { // the epoch before, which another node may have led
		return err
	}
	if why := j.node.stores.FetchManifests(j.node.ctx, record.Name); why != nil { // another node may lead
		j.log().Info("this node does not know the latest checkpoint", "err", why)
	}
	f, err := j.build(record)
	if err != nil {
		return err
	}
	e, err := j.openEpoch(record, f, true)
	if err != nil {
		return err
	}
	e.start()
	return nil
}

// repeatIfBegun returns the record of the epoch that this node is to begin. An epoch cannot begin twice. If this
// process, an earlier one or another node may have begun the current one, repeatIfBegun proposes
// another epoch on the same nodes. The caller holds the lock.
func (j *job) repeatIfBegun(r *nodev1.Job) (*nodev1.Job, error) {
	n := j.node
	if r.Run > max(n.follow.epochsAtStart[r.Name], j.begunEpoch, r.HandedOver) {
		return r, nil
	}
	next := place.RepeatEpoch(r)
	err := n.propose(&controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}})
	r = proto.CloneOf(r)
	r.Reason, r.RestartReason = next.Reason, ""
	r.Run++
	return r, err
}

// start runs the epoch in the background. The caller holds the job's lock.
func (e *epoch) start() {
	j, record := e.job, e.record()
	if e.stopReplication == nil {
		e.stopReplication = j.node.stores.Replicate(e.flow.Store(), record.Name, record.Run)
	}
	e.ctx, e.stop = context.WithCancel(context.Background())
	j.begunEpoch = record.Run
	j.mu.Lock()
	j.record, j.epoch = record, e
	j.outline = outlineOf(e.built.graph, record.Run)
	j.mu.Unlock()
	j.node.running.Go(e.run)
}

// run runs the flow to its end, and tells the cluster the outcome.
func (e *epoch) run() {
	defer close(e.done)
	j, n := e.job, e.job.node
	j.log().Info("running", "nodes", e.record().Nodes)
	if bars := place.DescribeBars(e.committed(), n.usableNodes()); bars != "" {
		j.log().Warn("the job has " + bars) // the leader that has logged the move may have left
	}
	watched := make(chan struct{})
	n.running.Go(func() {
		defer close(watched)
		e.watch(e.ctx)
	})
	n.running.Go(func() { e.retryRefusals(e.ctx) })
	n.running.Go(func() { e.followNodes(e.ctx) })
	n.running.Go(func() { e.trial.examine(e.ctx) })

	e.startRecording()
	var err error
	crash.Do(e.record().Name, func() { err = e.flow.Run(e.ctx) })
	if why := e.trial.failure.Load(); why != nil && err != nil {
		err = *why
	}
	e.stopRecording(err)
	e.stop()
	<-watched // it reads the store, which is about to be closed
	last, remark := e.measure(), e.remark()
	last.figures.RecordsReadPerSecond = 0
	e.stopReplication()
	err = errors.Join(err, e.flow.Close())
	nodeFault := e.findNodeFault(err)

	e.mu.Lock()
	how, superseded, next := e.how, e.superseded, e.next
	e.mu.Unlock()
	switch {
	case superseded || errors.Is(err, actors.ErrHandedOver):
		j.forgetEpoch()
		return
	case next != nil && how == nodev1.StopJobRequest_HOW_UNSPECIFIED:
		if err == nil {
			next = proto.CloneOf(next)
			next.Figures = last.figures // the final checkpoint's stats may lack the last reports of other nodes
		}
		if err := e.proposeNext(next, err); err != nil {
			j.log().Warn("the job goes on on its current nodes", "err", err)
		}
		j.forgetEpoch()
		return
	case how == nodev1.StopJobRequest_HOW_UNSPECIFIED && n.ctx.Err() != nil:
		if err != nil && !errors.Is(err, actors.ErrCanceled) { // completeCheckpoint logs why it cancels
			j.log().Warn("the job ends on this node without a final checkpoint: nothing is lost, and the job resumes "+
				"from its last commit", "err", err)
		}
		return // the node closes, and the job goes on elsewhere or when the node is back
	case how == nodev1.StopJobRequest_HOW_UNSPECIFIED && nodeFault != nil:
		j.log().Warn("the job has failed together with a node, and goes on", "node", nodeFault, "err", err)
		j.forgetEpoch()
		return
	}
	record := outcome(j.currentRecord(), how, err)
	if record.State == nodev1.Job_STATE_ENDED {
		record.Reason = remark
	}
	record.Figures = last.figures
	record.Summary = report.Summary(last.stats, report.StateOf(record), n.clock.Wall().Sub(e.began))
	j.logOutcome(record)
	if j.finish(record) {
		e.result = record
	}
}

// findNodeFault returns the fault of a node that may be why the flow has failed with err, or nil.
func (e *epoch) findNodeFault(err error) error {
	n := e.job.node
	e.mu.Lock()
	wasEnded := e.how != nodev1.StopJobRequest_HOW_UNSPECIFIED || e.superseded || e.next != nil
	e.mu.Unlock()
	if err == nil || wasEnded || errors.Is(err, actors.ErrHandedOver) || n.ctx.Err() != nil {
		return nil
	}
	return n.stores.CheckDisks(n.ctx, e.record().Nodes)
}

func (j *job) logOutcome(r *nodev1.Job) {
	switch {
	case r.Reason == "":
		j.log().Info(r.Summary)
	case r.State == nodev1.Job_STATE_ENDED:
		j.log().Warn(r.Summary, "why", r.Reason)
	default:
		j.log().Error(r.Summary, "why", r.Reason)
	}
}

// remark returns a remark on an epoch that has ended without an error: it had nothing to do, or it was drained and has
// left input. The store must be open.
func (e *epoch) remark() string {
	all := e.flow.Store().List()
	e.mu.Lock()
	restored, drained := e.restored, e.how == nodev1.StopJobRequest_HOW_DRAIN
	e.mu.Unlock()
	switch {
	case len(all) == 0:
		return ""
	case isFinal(all, restored):
		return report.Finished(restored, e.flow.Stats())
	case !drained:
		return ""
	}
	m, err := e.flow.Store().Load(all[len(all)-1].ID)
	if err != nil {
		e.job.log().Warn("it is not known whether the drain has left input", "err", err)
		return ""
	}
	return report.UnreadInput(m)
}

// isFinal reports whether an epoch that begins from a checkpoint has nothing to do.
func isFinal(all []snapshot.Info, checkpoint uint64) bool {
	return slices.ContainsFunc(all, func(c snapshot.Info) bool { return c.ID == checkpoint && c.Final })
}

// outcome returns the record of a job whose epoch has ended with err, after a request to end it, if there was one.
func outcome(record *nodev1.Job, how nodev1.StopJobRequest_How, err error) *nodev1.Job {
	record = proto.CloneOf(record)
	record.Reason, record.RestartReason = "", ""
	unfinished := errors.Is(err, actors.ErrUnfinished)
	switch {
	case how >= nodev1.StopJobRequest_HOW_CANCEL:
		record.State = nodev1.Job_STATE_CANCELED
		return record
	case err == nil && how != nodev1.StopJobRequest_HOW_STOP:
		record.State = nodev1.Job_STATE_ENDED
	case err == nil || unfinished && how != nodev1.StopJobRequest_HOW_UNSPECIFIED:
		record.State = nodev1.Job_STATE_STOPPED
	default:
		record.State = nodev1.Job_STATE_FAILED
	}
	if err != nil {
		status.SetFailure(record, err)
		record.Failure.Stopping = how != nodev1.StopJobRequest_HOW_UNSPECIFIED
	}
	return record
}

// finish proposes to the cluster that the job is over. It returns false if the job goes on elsewhere, or was ended
// without this epoch.
func (j *job) finish(record *nodev1.Job) bool {
	record.Ended, record.Build = timestamppb.New(j.node.clock.Wall()), j.node.build
	if err := j.node.proposeEnd(record); err != nil {
		j.log().Info("the job goes on, or was ended without this epoch", "err", err)
		j.forgetEpoch()
		return false
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.record, j.epoch, j.reserved = record, nil, part{}
	return true
}

// forgetEpoch drops an epoch that has been superseded. The record becomes the one that has been committed meanwhile.
func (j *job) forgetEpoch() {
	committed := j.node.control.State().GetJobs()[j.currentRecord().Name].GetJob()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.epoch, j.reserved = nil, part{}
	if committed != nil && committed.Run >= j.record.Run {
		j.record = committed
	}
	j.node.wakeFollower()
}

// supersede ends an epoch that another one follows. There is no final checkpoint, because the cluster would refuse it.
func (e *epoch) supersede() {
	e.mu.Lock()
	e.superseded = true
	e.mu.Unlock()
	e.flow.Cancel()
}

// isReplaced reports whether the cluster has committed a later epoch.
func (e *epoch) isReplaced(ctx context.Context) bool {
	return e.committedRecord(ctx).GetRun() > e.record().Run
}

// committedRecord returns the cluster's record of the job, nil if there is none. Other nodes may have learnt of a
// commit first and acted on it, so committedRecord waits a moment for the latest log entries.
func (e *epoch) committedRecord(ctx context.Context) *nodev1.Job {
	n := e.job.node
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.Answer)
	defer cancel()
	_ = n.control.ReadBarrier(ctx) // without a leader there is no later log entry
	return n.control.State().GetJobs()[e.record().Name].GetJob()
}

// requestEnd asks the epoch to end, waits for that, and returns the record of the job. The first request counts,
// unless a later one cancels the job. If another epoch follows, the error tells the caller to ask that one.
func (e *epoch) requestEnd(ctx context.Context, how nodev1.StopJobRequest_How) (*nodev1.Job, error) {
	e.mu.Lock()
	if e.how == nodev1.StopJobRequest_HOW_UNSPECIFIED || how >= nodev1.StopJobRequest_HOW_CANCEL {
		e.how = how
	}
	e.mu.Unlock()
	switch how {
	case nodev1.StopJobRequest_HOW_DRAIN:
		e.flow.Drain()
	case nodev1.StopJobRequest_HOW_CANCEL, nodev1.StopJobRequest_HOW_FORGET:
		e.flow.Cancel()
	default:
		e.stop()
	}

	select {
	case <-e.done:
		if e.result == nil {
			return nil, e.job.errMoving(errors.New("another epoch follows the one that was asked to end"))
		}
		return e.result, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("job %s has not ended yet: %w", e.job.currentRecord().Name, ctx.Err())
	}
}

// awaitLedEpoch returns the epoch that this node leads. If the epoch is just being started, awaitLedEpoch waits for
// that.
func (j *job) awaitLedEpoch(ctx context.Context) (*epoch, error) {
	release, err := j.acquire(ctx)
	if err != nil {
		return nil, connect.NewError(connect.CodeUnavailable, err)
	}
	defer release()
	if e := j.ledEpoch(); e != nil {
		return e, nil
	}
	if r := j.currentRecord(); isOver(r) {
		return nil, errNotRunning(r)
	} else if s := j.node.inquest.suspicion(r); s.Deaths > 0 {
		return nil, j.errMoving(errors.New(s.Cause()))
	}
	return nil, j.errMoving(errors.New("its next epoch has not begun"))
}

// errNotRunning refuses a request that only a running job can fulfill.
func errNotRunning(r *nodev1.Job) error {
	err := fmt.Errorf("job %s does not run: its state is %s", r.Name, report.StateOf(r))
	if r.State == nodev1.Job_STATE_FAILED && r.Reason != "" {
		err = fmt.Errorf("%w: %s", err, r.Reason)
	}
	return connect.NewError(connect.CodeFailedPrecondition, err)
}
