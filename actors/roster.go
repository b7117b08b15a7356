package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/lead"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// A host joins and leaves a running attempt without tasks, during a checkpoint pause. Tasks move there afterwards, or
// away before.

// AddHost lets another host take part in the running job. It gets no task before [Changer.Spread] or a change of
// parallelism. Admit must open the host, and let the cluster confirm it; its error leaves the job as it is.
func (ch *Changer) AddHost(ctx context.Context, name string, admit func(context.Context) error) error {
	err := ch.job.current.Load().duringHold(ctx, "", func(h *hold) error { return h.addHost(name, admit) })
	if err != nil {
		return fmt.Errorf("add host %q to flow %q: %w", name, ch.job.graph.Flow, err)
	}
	return nil
}

// Spread moves tasks so that all hosts have equal numbers. It returns a reason as [Job.Rescale] does.
func (ch *Changer) Spread(ctx context.Context) (restarted string, err error) {
	if restarted, err = ch.spread(ctx, ""); err != nil {
		return "", fmt.Errorf("spread the tasks of flow %q: %w", ch.job.graph.Flow, err)
	}
	return restarted, nil
}

// spread spreads the tasks over all hosts but the one vacated, which may be "".
func (ch *Changer) spread(ctx context.Context, vacated string) (restarted string, err error) {
	return ch.move(ctx, Change{spreads: true, vacates: vacated, mayRestart: true})
}

// RemoveHost moves the tasks of another host to the remaining ones, and ends its part in the job. Neither the latest
// checkpoint nor a savepoint needs its state directory then. It returns a reason as [Job.Rescale] does.
func (ch *Changer) RemoveHost(ctx context.Context, name string) (restarted string, err error) {
	j := ch.job
	if name == j.host.Name {
		return "", fmt.Errorf("remove host %q from flow %q: it leads the flow", name, j.graph.Flow)
	}
	if restarted, err = ch.spread(ctx, name); err == nil {
		err = j.current.Load().duringHold(ctx, name, func(h *hold) error { return h.removeHost(name) })
	}
	if err != nil {
		return restarted, fmt.Errorf("remove host %q from flow %q: %w", name, j.graph.Flow, err)
	}
	return restarted, nil
}

// CheckLeave returns nil if the tasks of a host can move to the others while records flow. If the job would have to
// stop and start again for that, the error wraps [ErrNotLive].
func (ch *Changer) CheckLeave(ctx context.Context, name string) error {
	j := ch.job
	target := *j.layout.Load()
	if _, err := j.changeLayout(&target, Change{spreads: true, vacates: name}); err != nil {
		return err
	}
	a := j.current.Load()
	if err := a.awaitLeader(ctx); err != nil {
		return err
	}
	reply := make(chan error, 1)
	a.sendLeader(lead.CheckMove{Target: target.assignment, Reply: reply})
	notLive, err := await(ctx, a, reply)
	return cmp.Or(err, notLive)
}

// Checkpoint takes a checkpoint now, and returns when it is committed.
func (ch *Changer) Checkpoint(ctx context.Context) error {
	return ch.job.current.Load().duringHold(ctx, "", func(*hold) error { return nil })
}

// A hold is a checkpoint pause: the time between two checkpoints in which the hosts or the leader of an attempt change.
type hold struct {
	*attempt
	assignment *plan.Assignment
	next       uint64 // the lowest number that a checkpoint may have
}

// duringHold calls f during a checkpoint pause. The checkpoint before it needs nothing of the host vacated, which may
// be "". The next attempt does not start before f has returned.
//
// The semaphore attempt.holding does not order changes; the job's queue has done that, so no two holds compete for it.
// It makes the end of the attempt wait for f, which changes the hosts that the end must halt. The queue cannot do this:
// a change may wait for the next attempt, and would then wait for itself.
func (a *attempt) duringHold(ctx context.Context, vacated string, f func(*hold) error) error {
	if err := a.awaitLeader(ctx); err != nil {
		return err
	}
	select {
	case a.holding <- struct{}{}:
		defer func() { <-a.holding }()
	case <-a.ctx.Done():
		return ErrNotRunning
	}

	h, reply := &hold{attempt: a}, make(chan lead.Held, 1)
	a.sendLeader(lead.Hold{Vacate: a.storeOf(vacated), Reply: reply})
	defer func() { a.sendLeader(lead.Release{Hosts: a.hosts(), Next: h.next}) }()
	held, err := await(ctx, a, reply)
	if err != nil {
		return err
	}
	if held.Err != nil {
		return fmt.Errorf("%w: %w", ErrNotRunning, held.Err)
	}
	h.assignment = held.Assignment
	return f(h)
}

// storeOf returns the identity of a host's state directory, "" if there is no such host.
func (a *attempt) storeOf(name string) string {
	for store, host := range a.checkpoints.ownStores {
		if host == name && name != "" {
			return store
		}
	}
	return ""
}

// ask sends a request to hosts. If one of them fails, the attempt does, because the hosts may differ now.
func (h *hold) ask(hosts []string, request any) ([]any, error) {
	ctx, cancel := h.job.awaitingHosts(h.ctx)
	defer cancel()
	answers, err := h.askHosts(ctx, hosts, request)
	if err != nil {
		h.end(lead.Outcome{Err: err, Kind: message.KindOf(err, message.Network), Retriable: true})
	}
	return answers, err
}

// roster returns the request that gives hosts the current roster.
func (h *hold) roster() message.SetRoster {
	return message.SetRoster{
		Generation: h.order.Generation, Hosts: h.hosts(), Leader: h.order.Leader,
		Stores: maps.Clone(h.checkpoints.ownStores),
	}
}

// setHosts changes the hosts of the attempt and of all later ones.
func (h *hold) setHosts(hosts []string) {
	h.current.Store(&hosts)
	_ = h.job.updateLayout(func(l *layout) error {
		l.needsSpread = l.needsSpread || len(hosts) > len(l.hosts) // a host that leaves keeps its index
		l.hosts = hosts
		return nil
	})
}

func (h *hold) addHost(name string, admit func(context.Context) error) error {
	before := h.currentHosts()
	if slices.Contains(before, name) {
		return nil
	}
	if _, err := h.ask(before, h.roster()); err != nil { // so that the new host can send its replicas
		return err
	}
	if err := admit(h.ctx); err != nil {
		return err
	}

	h.setHosts(append(slices.Clone(h.hosts()), name))
	order, own := h.order, h.job.host
	order.Hosts, order.Assignment, order.Kept = h.hosts(), h.assignment, numbersOf(own.Store)
	order.Joins, order.NextChannel = true, own.NextChannel()
	answers, err := h.ask([]string{name}, restore.OrderFor(name, order, h.plan))
	if err != nil {
		return err
	}
	deployed, err := host.As[message.Deployed](answers[0], nil)
	if err != nil {
		h.end(lead.Outcome{Err: err, Kind: message.Internal, Retriable: true})
		return err
	}

	if err := addOwner(h.checkpoints.ownStores, deployed.Store, name); err != nil {
		h.end(lead.Outcome{Err: err, Kind: message.State, Retriable: true})
		return err
	}

	h.next, h.checkpoints.savepointsShared = deployed.Next, false
	roster := h.roster()
	if _, err := h.ask(before, roster); err != nil {
		return err
	}
	_, err = h.ask([]string{name}, message.Start{Generation: order.Generation, Stores: roster.Stores})
	return err
}

func (h *hold) removeHost(name string) error {
	if !slices.Contains(h.hosts(), name) {
		return nil
	}
	if err := h.vacate(name, h.order.Leader); err != nil {
		return err
	}
	delete(h.checkpoints.ownStores, h.storeOf(name))
	h.setHosts(withoutHost(h.hosts(), name))
	if _, err := h.ask(h.currentHosts(), h.roster()); err != nil {
		return err
	}

	// The attempt no longer depends on the host, so an error costs only the stats of its last moments.
	ctx, cancel := h.job.awaitingHosts(h.ctx)
	defer cancel()
	last, err := host.As[message.Report](h.job.host.Ask(ctx, name, message.Halt{Timeout: host.LastHalt}))
	if err == nil {
		h.job.stats.Reported(last)
	}
	h.job.stats.dropHosts(h.hosts())
	return nil
}

// withoutHost returns hosts after one has left. The others keep their indexes.
func withoutHost(hosts []string, name string) []string {
	hosts = slices.Clone(hosts)
	hosts[slices.Index(hosts, name)] = ""
	return hosts
}

// vacate checks that a host has no task, and copies its parts of savepoints to the host heir.
func (h *hold) vacate(name, heir string) error {
	for _, t := range message.Tasks(h.assignment) {
		if h.hosts()[t.Host] == name {
			return errors.New("it still has tasks")
		}
	}

	own, store := h.job.host.Store, h.storeOf(name)
	for _, info := range own.List() {
		if info.Kind != snapshot.Savepoint {
			continue
		}
		m, err := own.Load(info.ID)
		if isUnreadable(h.job, info.ID, err) || err == nil && !slices.Contains(m.Stores(), store) {
			continue
		}
		if err == nil {
			err = h.copySavepoint(m, store, heir)
		}
		if err != nil {
			return fmt.Errorf("copy its part of savepoint %d: %w", info.ID, err)
		}
	}
	return nil
}

// copySavepoint copies the part of a savepoint that is in a state directory to a host, and gives all hosts the new
// manifest.
func (h *hold) copySavepoint(m *snapshot.Manifest, store, to string) error {
	request := message.FetchState{Generation: h.order.Generation, Manifest: m, Store: store}
	replace, err := host.As[message.SaveManifest](h.job.host.Ask(h.ctx, to, request))
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(h.currentHosts(), func(name string) bool { return name == to })
	_, err = h.askHosts(h.ctx, others, replace)
	return err
}
