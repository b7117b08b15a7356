package stores

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/replica"
	"github.com/flyball-stream/flyball/dataflow/remote"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// sentState is a state directory that this node sends to others.
type sentState struct {
	name     string // of the job
	identity string // of the job's state
	store    string // identity of the directory
	epoch    uint64 // the current one, or the last one of an idle job
	idle     bool   // the job does not run
	replicas int    // on other nodes

	// addReplica sends the whole directory, and returns when the replica is complete. If the job runs, the store then
	// sends its changes, too, until removeReplica is called.
	addReplica    func(context.Context, snapshot.Replica) error
	removeReplica func(snapshot.Replica)

	// Only an idle job has these; see damage.go.
	dir       string
	damage    atomic.Pointer[error]
	lost      []uint64           // checkpoints that could not be repaired
	awaited   []string           // absent nodes without which a repair has not succeeded
	stopScrub context.CancelFunc // guarded by Manager.mu; may be nil

	slots   []slot          // one for each replica on another node, then one for the shared directory, if any
	ctx     context.Context // of the goroutines that send
	stop    context.CancelFunc
	sending sync.WaitGroup
}

// A slot is the state of one replica of a [sentState]. Manager.mu guards it.
type slot struct {
	target
	err      error              // why the replica is not complete, nil if it is
	retarget context.CancelFunc // replaces a complete replica by one on a better node; nil while there is none
	keeper   string             // of the latest complete replica, which stays while its successor is sent
	sender   *replica.Sender    // of the latest attempt; nil before the first, and while the slot rests
	pace     place.ReplicaPace
}

// errBegun is the error of a slot until its first attempt has ended.
var errBegun = errors.New("it has only begun")

// A target is the process that has a replica or is getting it. It is zero for none, and for the shared directory.
type target struct {
	node    string
	started int64
}

// nodes returns the node of each slot. The caller holds Manager.mu.
func (s *sentState) nodes() (names []string) {
	for _, slot := range s.slots {
		names = append(names, slot.node)
	}
	return names
}

// errors returns an error for each replica that is not complete. The caller holds Manager.mu.
func (s *sentState) errors() (all []error) {
	for _, slot := range s.slots {
		if slot.err != nil {
			all = append(all, slot.err)
		}
	}
	return all
}

// checkReplicas returns an error unless all replicas are complete. The caller holds Manager.mu.
func (s *sentState) checkReplicas() error {
	missing := s.errors()
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("the state of job %s in %s has %d of %d replicas: %w",
		s.name, s.store, len(s.slots)-len(missing), len(s.slots), missing[0])
}

// checkZones returns an error while the complete replicas of a running job have yet to move out of this node's zone.
// The caller holds Manager.mu.
func (s *sentState) checkZones(targets place.Targets) error {
	var keepers []string
	for _, slot := range s.slots[:s.replicas] {
		keepers = append(keepers, slot.keeper)
	}
	if s.idle || !targets.IsExposed(keepers) {
		return nil
	}
	return fmt.Errorf("the state of job %s in %s has no replica outside zone %q yet", s.name, s.store, targets.Owner.Zone)
}

// Replicate sends the open state directory of a job's epoch to other nodes, until the caller calls stop. The remaining
// nodes then have all of the state when some are lost.
func (m *Manager) Replicate(store *snapshot.Store, job string, epoch uint64) (stop func()) {
	ctx, cancel := context.WithCancel(m.ctx)
	store.SetSource(ctx, m.Source(job, store.ID()))
	s := &sentState{
		name: job, identity: m.job(job).GetIdentity(), store: store.ID(), epoch: epoch,
		replicas: m.config.Replicas, removeReplica: store.RemoveReplica,
		addReplica: func(_ context.Context, r snapshot.Replica) error { return store.AddReplica(r) },
	}
	m.startSending(s)
	return func() {
		cancel()
		m.stopSending(s)
	}
}

// ReplicaNodes returns the nodes that have or get replicas of this node's state of a running job.
func (m *Manager) ReplicaNodes(job string) (nodes []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sent {
		if s.name == job && !s.idle {
			nodes = append(nodes, place.Without(s.nodes(), []string{""})...)
		}
	}
	return nodes
}

// startSending starts a goroutine for each replica of a state directory, and returns at once.
func (m *Manager) startSending(s *sentState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s.slots = make([]slot, s.replicas)
	if m.shared != nil {
		s.slots = append(s.slots, slot{})
	}
	s.ctx, s.stop = context.WithCancel(context.Background())

	m.sent[s] = true
	if s.idle {
		m.idle.sent[s.store] = s
	}
	for i := range s.slots {
		s.slots[i].err = errBegun
		m.startSlot(s, i)
	}
}

// startSlot starts the goroutine of slot i, unless the sending has been stopped. The caller holds mu.
func (m *Manager) startSlot(s *sentState, i int) {
	if ctx := s.ctx; ctx.Err() == nil {
		s.sending.Go(func() { m.sendReplica(ctx, s, i) })
	}
}

// stopSending stops sending a state directory. The replicas stay.
func (m *Manager) stopSending(s *sentState) {
	m.mu.Lock()
	s.stop()
	m.mu.Unlock()
	s.sending.Wait()

	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.sent, s)
	if m.idle.sent[s.store] == s {
		delete(m.idle.sent, s.store)
	}
}

// StopReplaced stops sending the state of a job's earlier epochs, and returns at once.
//
// Otherwise an old epoch could take seconds to end: a task that writes a checkpoint waits until all replicas have it,
// and the sender to a silent node may not have failed yet. When the senders are closed, the task stops waiting.
// The next epoch needs none of this data, because it restores a checkpoint that the replicas have.
func (m *Manager) StopReplaced(j *controlv1.Job) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sent {
		if s.identity == j.Identity && s.epoch < j.Job.Run {
			s.stop()
		}
	}
}

// sendReplica maintains the replica of slot i until ctx ends. If it fails, sendReplica makes a new one, on another node
// if there is one. If another node becomes the better place, the replica stays until the new one is complete, and
// thus verified. For an idle job, sendReplica returns when the replica is complete.
func (m *Manager) sendReplica(ctx context.Context, s *sentState, i int) {
	setError := func(err error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		s.slots[i].err = err
	}
	reported, failed := replica.ErrorFilter{}, ""
	backoff := remote.Backoff{First: 50 * time.Millisecond, Max: 5 * time.Second}
	var patience env.Patience // a large replica on a slow disk may take long to open or to compare
	oldNode, closeOld := "", func() {}
	defer func() { closeOld() }()
	for ended := ctx.Err(); ended == nil; ended = backoff.Pause(ctx) {
		name, open := m.chooseTarget(s, i, failed)
		if open == nil {
			closeOld()
			setError(errors.New("there is no other node"))
			continue
		}

		if name == oldNode { // a replica has one sender
			closeOld()
		}
		endTurn := m.awaitTurn(ctx, s)
		sender, closeSender := s.newSender(ctx, open, patience.Timeout(m.config.Timeouts.Patience), setError)
		m.setSender(&s.slots[i], sender.Sender)
		err := s.addReplica(ctx, sender)
		endTurn()
		if err == nil && s.idle {
			closeSender()
			m.rest(s, i)
			return
		}
		if err == nil {
			closeOld()
			m.config.Log.Debug("a replica is complete", "job", s.name, "on", name)
			err = m.keepReplica(ctx, &s.slots[i], sender)
			backoff.Reset()
		}
		if err == nil {
			close(sender.replaced)
			oldNode, closeOld, failed = name, closeSender, ""
			continue
		}

		if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
			patience.Expire()
		}
		if ctx.Err() == nil {
			setError(err)
			if reported.ShouldLog(err, m.clock.Wall()) {
				m.config.Log.Warn("a replica is replaced", "job", s.name, "on", name, "err", err)
			}
			if !isDamage(err) { // which is not the fault of that node
				failed = name
			}
		}
		closeSender()
	}
}

func (m *Manager) setSender(slot *slot, sender *replica.Sender) {
	m.mu.Lock()
	defer m.mu.Unlock()
	slot.sender = sender
}

// A replicaSender sends one replica of a state directory.
type replicaSender struct {
	*replica.Sender
	replaced chan struct{} // closed when the replica only stays until its successor is complete
	lost     func(error)   // gets the errors from then on
}

// Sync implements [snapshot.Replica]. A replica that is being replaced fails no checkpoint. Nothing would end it before
// its successor is complete, so it would fail all of them, and with them the attempt.
func (r *replicaSender) Sync() error {
	err := r.Sender.Sync()
	select {
	case <-r.replaced:
		if err != nil && !errors.Is(err, replica.ErrClosed) {
			r.lost(err)
			return fmt.Errorf("%w: %w", volume.ErrRetired, err)
		}
	default:
	}
	return err
}

// newSender returns a sender of the state directory, and a function that ends it and may be called again.
func (s *sentState) newSender(
	ctx context.Context, open func(context.Context) (net.Conn, error), timeout time.Duration, lost func(error),
) (sender *replicaSender, end func()) {
	sender = &replicaSender{
		Sender: replica.NewSender(replica.Config{
			Job: s.identity, Store: s.store, Epoch: s.epoch, Open: open, Timeout: timeout,
		}),
		replaced: make(chan struct{}), lost: lost,
	}
	// Sending does not know ctx, and may take long. It fails when the sender is closed.
	stopWatching := context.AfterFunc(ctx, func() { _ = sender.Close() })
	return sender, func() {
		s.removeReplica(sender) // waits for checkpoints that wait for the sender, unless ctx ends
		stopWatching()
		_ = sender.Close()
	}
}

// keepReplica waits until a complete replica fails or ctx ends. It returns nil if the replica should move.
func (m *Manager) keepReplica(ctx context.Context, slot *slot, sender *replicaSender) error {
	kept, retarget := context.WithCancel(ctx)
	defer retarget()
	m.mu.Lock()
	slot.err, slot.retarget, slot.keeper = nil, retarget, slot.node
	m.mu.Unlock()

	err := sender.Wait(kept)
	m.mu.Lock()
	slot.retarget = nil
	m.mu.Unlock()
	if kept.Err() != nil && ctx.Err() == nil {
		return nil
	}
	return err
}

// chooseTarget chooses the node for the replica of slot i, and returns its name and a function that connects with it.
// The function is nil if there is no such node. The last attempt has failed on the node failed, "" for none.
func (m *Manager) chooseTarget(
	s *sentState, i int, failed string,
) (name string, open func(context.Context) (net.Conn, error)) {
	if i == s.replicas {
		return m.config.SharedDir, m.shared.Dial
	}
	targets := m.targetsOf(s)

	m.mu.Lock()
	defer m.mu.Unlock()
	s.slots[i].target = target{}
	to, ok := targets.Next(s.nodes(), failed)
	if !ok {
		return "", nil
	}
	s.slots[i].target = target{to.Name, to.Started}
	s.slots[i].pace.Chosen(failed != "", m.clock.Wall())
	return to.Name, m.dialer(to.Name)
}

// dialer returns a function that connects with the receiver of a node or, for "", of the shared directory.
func (m *Manager) dialer(node string) func(context.Context) (net.Conn, error) {
	if node == "" {
		return m.shared.Dial
	}
	return func(ctx context.Context) (net.Conn, error) { return m.config.Peers.Dial(ctx, node) }
}

func (m *Manager) targetsOf(s *sentState) place.Targets {
	nodes := m.liveNodes()
	slices.SortFunc(nodes, func(a, b place.Node) int { return strings.Compare(a.Name, b.Name) })
	return place.TargetsOf(m.config.Name, m.job(s.name), nodes, s.replicas, s.idle)
}

// retargetReplicas moves complete replicas for which there is a better node.
func (m *Manager) retargetReplicas() {
	m.mu.Lock()
	all := slices.Collect(maps.Keys(m.sent))
	m.mu.Unlock()

	for _, s := range all {
		targets, now := m.targetsOf(s), m.clock.Wall()
		m.mu.Lock()
		for i := range s.replicas {
			slot, taken := &s.slots[i], s.nodes()
			isMisplaced := func() bool { return !s.idle && targets.ShouldMove(taken, i) }
			isExposed := func() bool { return targets.IsExposed(taken) }
			if slot.retarget != nil && (targets.MustMove(taken, i) || slot.pace.IsDue(isMisplaced, isExposed, now)) {
				slot.retarget()
			}
		}
		m.mu.Unlock()
	}
}
