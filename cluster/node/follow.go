package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/stores"
	"github.com/flyball-stream/flyball/cluster/link"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// followState is the state of followCluster. Only its goroutine uses the fields, unless a comment says otherwise.
type followState struct {
	uptimes     place.Uptimes
	met         place.Met
	isSettled   atomic.Bool // the process has run for so long that nodes which it has not met are lost
	catchingUp  env.Patience
	load        load
	disk        place.Disk
	epochEnding bool // an epoch that this node leads is ending, and the next one cannot begin before
	// epochsAtStart has the current epoch of each job at the time when this process had caught up with the cluster
	// state. An earlier process of this node may have run these epochs; see repeatIfBegun. The map is nil before, and
	// never changes afterwards.
	epochsAtStart map[string]uint64
	caughtUp      chan struct{} // closed when the node has caught up; any goroutine may wait for it
	wake          chan struct{} // begins the next round; any goroutine may send
}

// meet notes the peers that are both connected and members, or have ended. A process that is settled has no use for
// that.
func (f *followState) meet(peers []link.State, members []string) {
	if f.isSettled.Load() {
		return
	}
	for _, p := range peers {
		if p.Connected && slices.Contains(members, p.Name) || p.HasEnded() {
			f.met[p.Name] = true
		}
	}
}

// wakeFollower lets followCluster begin its next round at once.
func (n *Node) wakeFollower() {
	env.Notify(n.follow.wake)
}

// placement returns the forecast for the nodes that followCluster has last reached, and a channel that is closed after
// its next round.
func (n *Node) placement() (f place.Forecast, next <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.forecast, n.nextRound
}

func (n *Node) setPlacement(f place.Forecast) {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.nextRound)
	n.forecast, n.nextRound = f, make(chan struct{})
}

// followCluster makes this node do what the cluster has committed, and reacts to nodes that come and go, until the node
// closes.
//
// It is level-triggered. Each round compares the current state of Raft with what runs here, and starts whatever closes
// the gap. No round depends on having seen an earlier state. Acting on each log entry would need a second way for a
// node that gets a snapshot instead of entries, and a third for an action that has failed. Here all three are the next
// round, which comes within about a second. A round looks at all jobs, so a routine checkpoint does not begin one.
//
// Invariant: this node opens an epoch as its leader only if the epoch was the job's current one at some moment after
// this process started, and no epoch is opened twice. Opening an epoch restores a checkpoint and discards the output
// that came after it, so an outdated leader would delete the output of its successor. The races, and what stops them:
//
//   - The process starts with the state on its disk, in which it may lead an epoch that others have long replaced. So
//     it leads nothing until catchUp has passed a read barrier, and each round reads the state after catchUp. Requests
//     wait for the same barrier (awaitEpoch), and for the round that gives the jobs their records.
//   - An earlier process of this node may have opened the current epoch, and nothing on disk says so reliably. So
//     catchUp notes the epochs that it finds, and repeatIfBegun proposes a new one in place of each of them.
//   - Opening and leaving an epoch take long, so they run in the background with the job's lock, and the state may
//     change before they begin. [job.doIfDue] therefore checks its condition again with the lock. It does not queue:
//     if the lock is taken, a later round decides anew.
//   - The state may change during a round. The round takes the channels that announce changes before it reads
//     anything, so such a change ends the following wait at once.
//
// The invariant does not say that a job has one leader at a time. A node that is cut off goes on with an epoch that the
// others have replaced, until it hears of that. A lease would end it sooner, but would depend on clocks, and would stop
// every job while Raft has no leader. Instead the old epoch is fenced: Raft confirms only checkpoints of the current
// epoch, sinks commit only confirmed checkpoints, and a replica that has been opened refuses senders of earlier epochs.
// Likewise two nodes may both believe that they lead the cluster, and call moveJobs. Each proposal names the epoch that
// it replaces, so at most one next epoch is committed.
//
// A round waits for Raft in catchUp, in the steps that follow it once, and in moveJobs. Without a quorum the last may
// take Timeouts.Patience for each job, and the node follows nothing meanwhile. No round waits for a running flow.
func (n *Node) followCluster() {
	defer env.AfterFunc(n.timeouts.Loss, func() { n.follow.isSettled.Store(true) })()
	for announced := (member.Node{}); n.ctx.Err() == nil; {
		committed, members := n.control.News(), n.members.Changed()

		// Tell the others how this node is, and find out about them.
		n.checkDisk()
		if self := n.describeMember(); self != announced {
			if err := n.members.Update(self); err == nil {
				announced = self
			}
		}
		n.meetMembers()
		n.reportLoad()

		// State of an earlier process is compared with the cluster state before any job begins.
		caughtUp := n.catchUp()
		if caughtUp {
			n.deleteForgottenState()
			n.importOlderJobs()
		}
		reached, state := n.reachableNodes(), n.control.State()
		n.follow.uptimes.Update(reached, n.clock.Wall())
		n.follow.meet(n.network.Peers(), place.Names(reached))
		cluster := place.Cluster{Nodes: reached, Jobs: state.GetJobs()}
		forecast := place.NewForecast(cluster)
		n.arranger.update(cluster, n.clock.Wall())
		n.setPlacement(forecast)
		n.follow.epochEnding = false
		for _, j := range state.GetJobs() {
			n.followJob(j)
		}
		n.dropForgottenJobs()
		sweeper{n}.sweep()
		if caughtUp { // requests were waiting for the records of the jobs
			close(n.follow.caughtUp)
		}

		if _, leads := n.control.Leader(); leads {
			n.moveJobs(state, forecast)
		}
		if n.follow.epochsAtStart != nil {
			n.stores.CompareIdle(state)
		}
		n.stores.Review(state)
		n.awaitChange(committed, members)
	}
}

// catchUp waits for a while until this node knows every log entry from before its start. Until then it might believe
// that it leads an epoch that others have replaced, and would delete their output. It reports whether the node has
// caught up in this call.
func (n *Node) catchUp() bool {
	if leader, _ := n.control.Leader(); n.follow.epochsAtStart != nil || leader == "" {
		return false
	}
	ctx, cancel := n.follow.catchingUp.WithTimeout(n.ctx, n.timeouts.Election)
	defer cancel()
	if err := n.control.ReadBarrier(ctx); err != nil {
		return false // the next call tries again
	}

	n.follow.epochsAtStart = map[string]uint64{}
	for name, j := range n.control.State().GetJobs() {
		n.follow.epochsAtStart[name] = j.Job.Run
	}
	return true
}

// checkCaughtUp returns an error until this node knows every log entry from before its start.
func (n *Node) checkCaughtUp() error {
	select {
	case <-n.follow.caughtUp:
		return nil
	default:
		return cmp.Or(n.checkLeader(), fmt.Errorf("node %s does not know yet what has been committed", n.Link.Name))
	}
}

// awaitEpoch waits until this node has caught up with the cluster state, and knows an epoch of a job or a later one.
// With epoch 0 it only waits until the node has caught up. Requests call it first: otherwise the node might take part
// in an epoch that has been replaced, or not know which state belongs to the job.
func (n *Node) awaitEpoch(ctx context.Context, job string, epoch uint64) error {
	ctx, cancel := n.patiently(ctx)
	defer cancel()
	changed := (<-chan struct{})(n.follow.caughtUp) // and later the changes of the cluster state
	for {
		select {
		case <-changed:
		case <-ctx.Done():
			return cmp.Or(n.checkLeader(), fmt.Errorf("node %s does not know yet what has been committed: %w",
				n.Link.Name, ctx.Err()))
		}
		changed = n.control.Changed()
		if n.control.State().GetJobs()[job].GetJob().GetRun() >= epoch {
			return nil
		}
	}
}

// awaitChange waits for news about the cluster state and nodes, up to a second. The network notices first that a node
// is lost, but only membership or a refused connection tells that its process has ended. Until one of them does, this
// node looks again after a moment.
func (n *Node) awaitChange(committed, members <-chan struct{}) {
	_, connections, _ := n.exchange.Unreachable(nil)
	pause, lost := time.Second, map[string]bool{}
	for _, p := range n.network.Peers() {
		lost[p.Name] = !p.Connected && !n.hasEnded(p.Name)
	}
	isLost := func(m member.Node) bool { return lost[m.Name] }
	if n.follow.epochEnding || slices.ContainsFunc(n.members.Nodes(), isLost) { // neither wakes this goroutine
		pause = 20 * time.Millisecond
	}

	ctx, cancel := context.WithTimeout(n.ctx, pause)
	defer cancel()
	select {
	case <-committed:
	case <-members:
	case <-connections:
	case <-n.follow.wake:
	case <-ctx.Done():
	}
}

// moveJobs proposes other nodes for jobs that have lost some, or that can use new ones, and verdicts on trials.
// Only the leader of the cluster calls it.
func (n *Node) moveJobs(state *controlv1.State, forecast place.Forecast) {
	for name, j := range state.GetJobs() {
		reached, needed := forecast.For(name), j.Job.Nodes
		if place.IsOnTrial(j) {
			needed = slices.Concat(needed, j.Trial.OldNodes)
		}
		if !n.follow.isSettled.Load() && !n.follow.met.Knows(place.Without(needed, place.Names(reached))) {
			continue
		}
		if verdict := place.NextVerdict(j, reached); verdict != nil {
			if err := n.propose(verdict); err != nil {
				n.Log.Info("the trial of a job stays as it is", "job", j.Job.Name, "err", err)
			}
			continue
		}
		next := place.NextEpoch(j, reached)
		if next == nil {
			continue
		}
		onlyJoins := len(place.Without(j.Job.Nodes, next.Nodes)) == 0
		if onlyJoins && j.Job.Width > 0 && n.checkChanges() == nil {
			continue // the leader of the job adds the nodes while it runs
		}
		n.Log.Info("moving a job", "job", next.Name, "why", next.Reason, "nodes", next.Nodes)
		if err := n.propose(&controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}}); err != nil {
			n.Log.Warn("the job is not moved", "job", next.Name, "err", err)
		}
	}
}

// changeLeader begins the next epoch of a job under another leader, because this node cannot restore the latest
// checkpoint, or the one that the user asked for, 0 for none. It returns an error if no node can. If the state is lost,
// the job fails.
func (n *Node) changeLeader(r *nodev1.Job, from uint64) error {
	j := n.control.State().GetJobs()[r.Name]
	if j.GetJob().GetRun() != r.Run || isOver(j.GetJob()) {
		return nil // another epoch follows, or none
	}
	if control.LatestCheckpoint(j).GetId() > r.Since {
		from = 0 // the job has gone on from there
	}

	led := n.job(r.Name)
	led.noteDamage(led.currentStore())
	all, silent := n.stores.StateDirs(n.ctx, r.Name)
	why := n.stores.CheckRestorable(j, from, all)
	switch {
	case len(silent) > 0: // a node that has not answered may have the state
	case errors.Is(why, stores.ErrLost):
		failed := outcome(r, nodev1.StopJobRequest_HOW_UNSPECIFIED, why)
		failed.Ended, failed.Summary = timestamppb.New(n.clock.Wall()), fmt.Sprintf("job %s failed", r.Name)
		failed.Build = n.build
		return n.propose(n.rollout.failTrial(failed, endCommand(failed)))
	case errors.Is(why, stores.ErrOtherProgram):
		next := place.StrandedEpoch(j, n.reachableNodes(), all)
		if next == nil {
			return why
		}
		strandedPoint.Hit()
		return n.propose(&controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}})
	case why != nil:
		return why
	}
	next := place.ChangeLeader(j.Job, place.Names(place.Accepting(j, n.usableNodes())))
	return n.propose(&controlv1.Command{Decision: &controlv1.Command_StartRun{StartRun: next}})
}

// followJob carries out this node's part of a committed change of a job.
func (n *Node) followJob(committed *controlv1.Job) {
	j, record := n.job(committed.Job.Name), committed.Job
	n.stores.StopReplaced(committed)
	n.leaveOldEpoch(j, record)
	j.logTrial(committed)

	e, led := j.ledEpoch(), uint64(0)
	if e != nil {
		led = e.record().Run
	}
	action := place.ActionOf(n.Link.Name, record, led, j.currentRecord().Run)
	switch action {
	case place.None:
		return
	case place.EndEpoch:
		// The end of the epoch would wait for lost nodes that the next one does without.
		left := place.Without(e.record().Nodes, record.Nodes)
		for _, lost := range place.Without(left, place.Names(n.reachableNodes())) {
			n.network.Lose(lost, errors.New("the cluster goes on without it"))
		}
		e.supersede()
		n.follow.epochEnding = true
		return
	}

	j.setRecord(record)
	if action == place.LeadEpoch && n.follow.epochsAtStart != nil && n.inquest.checkLead(record) == nil {
		j.doIfDue(func() bool { return j.ledEpoch() == nil && n.mustLead(record) }, func() { j.resume(record) })
	}
}

// mustLead reports whether an epoch of a job is still the current one, and this node leads it.
func (n *Node) mustLead(record *nodev1.Job) bool {
	now := n.control.State().GetJobs()[record.Name].GetJob()
	return n.ctx.Err() == nil && now.GetRun() == record.Run && now.State == nodev1.Job_STATE_RUNNING &&
		now.Lead == n.Link.Name
}

// leaveOldEpoch ends the node's part in an epoch that is over.
func (n *Node) leaveOldEpoch(j *job, committed *nodev1.Job) {
	j.doIfDue(func() bool {
		j.mu.Lock()
		defer j.mu.Unlock()
		return place.MustLeave(n.Link.Name, committed, j.joinedEpoch)
	}, func() {
		if err := j.leaveEpoch(); err != nil {
			j.log().Warn("leave an epoch that is over", "err", err)
		}
	})
}
