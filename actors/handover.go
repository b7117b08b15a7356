package actors

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// The change of leader
//
// The leadership of a running attempt goes to another host in these steps, while records flow:
//
//  1. The tasks move away from the leader's host, which stops listing splits and takes a last checkpoint. A hold
//     begins: that checkpoint is committed, no other starts, and the leader has no request to a host under way.
//  2. All hosts keep their messages to the leader. The leader handles the earlier ones, and resigns.
//  3. The hosts learn of the next leader, which gets the state of the old one and does not use it yet.
//  4. The cluster confirms the next leader, and the run on the old leader's host ends.
//  5. The next leader calls [TakeOver], and the hosts send it the messages that they have kept.
//
// Invariant: at most one leader of an attempt handles messages, and each message of a task is handled once, by one of
// them. Only reports and ticks are dropped meanwhile, because later ones replace them.
//
// Tasks go on asking for splits during the change. A request that reached the old leader after it had exported its
// state would be lost, and its task would wait for ever. So a host answers step 2 only when it has posted all earlier
// messages. They travel in order with the answer, and are in the leader's mailbox before the request to resign. For
// the same reason the listing stops before the last checkpoint, from which the successor continues it: a split that was
// found later would be in the leader's state and be found again.
//
// A host ends its tasks when it loses the leader's host. Step 3 therefore comes before the old leader may go away.
//
// The proposal of step 4 may be committed although its answer is lost, so the old leader cannot know whether the
// attempt is still its own. It gives the attempt up before it proposes (attempt.isHandedOver), and halts no other host
// from then on. The successor starts only when it sees the committed entry. So there may be no leader, but never two.
// A failure before step 4 ends the attempt as any other does. After it, the node that the cluster's record names starts
// another epoch if it has no attempt to go on with, and that fences this one.
//
// An election among the hosts would need a second consensus beside the cluster's. A new epoch for each change is
// simpler, and is the fallback, but it pauses all tasks while they restore their state.

// ErrHandedOver is the error of a run that has ended because another host leads the job now.
var ErrHandedOver = errors.New("another host leads it now")

// A Successor is the host that is to lead a job next.
type Successor struct {
	Name string
	Note []byte // for the caller of [TakeOver]
	// Confirm lets the cluster confirm the successor, and that this host has left the job.
	// Restarted is a reason as [Job.Rescale] returns it.
	Confirm func(ctx context.Context, restarted string) error
}

// HandOver moves the tasks of this host to the others, and makes one of them the leader of the running attempt. Then
// [Job.Run] returns [ErrHandedOver].
//
// If the error wraps [ErrNotLive], this host has no tasks and no state, and the job must stop to get another leader.
func (ch *Changer) HandOver(ctx context.Context, to Successor) error {
	j := ch.job
	restarted, err := ch.spread(ctx, j.host.Name)
	if err == nil {
		err = j.current.Load().handOver(ctx, to, restarted)
	}
	if err != nil {
		return fmt.Errorf("hand flow %q to host %q: %w", j.graph.Flow, to.Name, err)
	}
	return nil
}

func (a *attempt) handOver(ctx context.Context, to Successor, restarted string) error {
	// Whatever may fail without harm to the attempt comes first.
	self := a.order.Leader
	if to.Name == self || !slices.Contains(a.currentHosts(), to.Name) {
		return errors.New("it is not one of the flow's other hosts")
	}
	if err := a.duringHold(ctx, self, func(h *hold) error { return h.vacate(self, to.Name) }); err != nil {
		return err
	}
	if a.job.cfg.MicroBatch != nil {
		return lead.NotLive(errors.New("it works in micro-batches"))
	}

	a.job.host.StopListing(a.order.Generation)
	err := a.duringHold(ctx, self, func(h *hold) error { return h.handOver(to, restarted) })
	if err != nil && !errors.Is(err, lead.ErrEnding) { // no host lists splits any more
		a.requestRestart()
	}
	return err
}

func (h *hold) handOver(to Successor, restarted string) error {
	j, self := h.job, h.order.Leader
	if err := h.vacate(self, to.Name); err != nil { // there may be a new savepoint
		return err
	}
	if err := h.giveManifest(to.Name, newestOf(numbersOf(j.host.Store))); err != nil {
		return err
	}
	h.checkpoints.uploads.Pause()
	state, err := h.resign()
	if err != nil {
		return err
	}

	roster := h.roster()
	roster.Hosts, roster.Leader, roster.Pause = withoutHost(roster.Hosts, self), to.Name, true
	delete(roster.Stores, h.storeOf(self))
	if _, err := h.ask(h.otherHosts(), roster); err != nil {
		return err
	}
	if last, ok := j.host.Report(); ok {
		j.stats.Reported(last)
	}
	if _, err := h.ask([]string{to.Name}, message.Leadership{
		Generation: h.order.Generation, Assignment: h.assignment, Parallelism: j.Parallelism(), Leader: state,
		Counts: j.stats.export(roster.Hosts), Note: to.Note,
	}); err != nil {
		return err
	}

	h.isHandedOver.Store(true)
	defer h.end(lead.Outcome{Err: ErrHandedOver})
	return to.Confirm(h.ctx, restarted)
}

// resign ends the leader when it has handled all messages of the hosts, and returns its state.
func (h *hold) resign() (message.LeaderState, error) {
	roster := h.roster()
	roster.Pause = true
	if _, err := h.ask(h.currentHosts(), roster); err != nil {
		return message.LeaderState{}, err
	}

	reply := make(chan lead.Resigned, 1)
	h.sendLeader(lead.Resign{Reply: reply})
	r, err := await(context.Background(), h.attempt, reply)
	if err == nil && r.Err != nil { // the final checkpoint needs the messages
		_, err = h.ask(h.currentHosts(), h.roster())
		err = errors.Join(fmt.Errorf("%w: %w", ErrNotRunning, r.Err), err)
	}
	return r.State, err
}

// TakeOver returns the job that goes on with the attempt that [Changer.HandOver] has given to a host, and the note of
// the successor. The job owns the host from then on. The configuration must equal the host's. The graph must be a
// further build of the flow, whose sources the job uses to list splits until the attempt ends.
func TakeOver(h *host.Host, g *plan.Graph, cfg Config) (j *Job, note []byte, err error) {
	j = emptyJob(h.Graph(), cfg)
	offer, err := h.TakeLeadership(j.leaderPanicked)
	if err == nil {
		cfg.Parallelism = offer.Parallelism
		err = j.compile(cfg)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("take over flow %q: %w", g.Flow, err)
	}

	j.host, j.isChecked, j.started = h, true, true
	j.bucket = newTier(j)
	j.taken = &takenAttempt{offer, g}
	j.durable.Store(offer.Leader.Durable)
	j.stats.restore(offer.Counts, slices.Index(offer.Order.Hosts, h.Name))
	_ = j.updateLayout(func(l *layout) error {
		l.hosts, l.assignment, l.isMoved = offer.Order.Hosts, offer.Assignment, true
		return nil
	})
	return j, offer.Note, nil
}

// A takenAttempt is a running attempt that a job has taken over.
type takenAttempt struct {
	host.Offer
	listed *plan.Graph // see [TakeOver]
}

// continueAttempt leads the attempt that the job has taken over.
func (j *Job) continueAttempt(stop context.Context, t *takenAttempt) lead.Outcome {
	order := t.Order
	order.Assignment = t.Assignment
	a := newAttempt(j, order, j.Plan())
	a.checkpoints.ownStores = t.Stores
	return j.runTasks(stop, a, func() lead.Outcome {
		if err := a.continueLeader(t); err != nil {
			return lead.Outcome{Err: err, Kind: message.KindOf(err, message.Network), Retriable: true}
		}
		return a.awaitOutcome(stop)
	})
}

// continueLeader starts the leader from the state of the one before, and lets the hosts send it their messages.
func (a *attempt) continueLeader(t *takenAttempt) (err error) {
	own := a.job.host
	latest, err := own.Store.Load(t.Leader.Durable)
	if err != nil {
		return err
	}
	a.job.tuning.load(latest, true)
	a.checkpoints.past = latest.Past
	a.checkpoints.uploads.ContinueFrom(latest)
	cfg := a.leaderConfig(0, false)
	cfg.Deploy.Restored = latest
	if a.stopLeader, err = own.StartLeader(&a.order, lead.Continue(cfg, t.Leader).Receive); err != nil {
		return err
	}

	h := hold{attempt: a}
	if _, err := h.ask(a.currentHosts(), h.roster()); err != nil {
		return err
	}
	isCopied := a.job.cfg.Bucket == nil || a.job.cfg.Bucket.Lag == 0
	if err := own.ContinueListing(a.ctx, t.listed, latest, isCopied); err != nil {
		return err
	}
	close(a.started)
	return nil
}
