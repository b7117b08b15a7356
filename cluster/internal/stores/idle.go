package stores

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// An idle job has state and does not run. Its state has replicas, too, so that it outlives one disk after the other.
// The flow stays closed: the files of a state directory are sent as they are. The owner of a directory sends it, or a
// node that has a replica if the owner has lost the directory. The nodes compare their directories when a job ends,
// when a process comes, drains or goes, and again until the state has all its replicas on nodes that stay.
//
// Ended jobs may be thousands. So a complete replica has neither a connection nor a goroutine, and a job whose replicas
// are complete is compared again only when the nodes change.
//
// A draining node sends one replica more, which takes the place of its own copy. It tells each node that compares that
// it drains, and compares only after that. So of two nodes that drain together, at least one does not count on the
// other.

// idleCheck is the result of the latest comparison. Manager.mu guards it.
type idleCheck struct {
	compared string // the result of idleKey at that time, or "" if another comparison is due
	err      error  // why some state may lack replicas that the nodes can make
	absent   error  // why some state needs nodes that are unreachable
	ended    time.Time
	running  bool            // the next comparison is running
	outdated bool            // state has changed since that one began, so another must follow
	lost     map[string]bool // identities of state that was reported as lost

	sent    map[string]*sentState // by the identity of the directory
	settled map[string]settledJob // by name
}

// A settledJob had all its replicas at a comparison.
type settledJob struct {
	key    string   // of the job and the nodes
	stores []string // that this node sends
}

// maxIdleCopies limits the directories of idle jobs that a node sends at the same time.
const maxIdleCopies = 8

// awaitTurn waits until a directory may be sent, or ctx ends. The caller then calls end.
func (m *Manager) awaitTurn(ctx context.Context, s *sentState) (end func()) {
	if s.idle {
		select {
		case m.idleCopies <- struct{}{}:
			return func() { <-m.idleCopies }
		case <-ctx.Done():
		}
	}
	return func() {}
}

// rest records that the replica of slot i is complete, and that its goroutine ends.
func (m *Manager) rest(s *sentState, i int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	slot := &s.slots[i]
	slot.err, slot.keeper, slot.sender = nil, slot.node, nil
	slot.retarget = func() {
		if s.stopScrub != nil {
			s.stopScrub()
		}
		slot.retarget = nil
		m.startSlot(s, i)
	}
}

// idleNodes returns the nodes that may keep the state of idle jobs.
func (m *Manager) idleNodes() []place.Node {
	nodes := m.liveNodes()
	if i := slices.Index(place.Names(nodes), m.config.Name); i >= 0 {
		nodes[i].Draining = m.config.Local.Draining()
	}
	return nodes
}

// The time between a comparison that has failed and the next one. A draining node waits for the result.
const (
	idlePause      = time.Second
	drainIdlePause = 200 * time.Millisecond
)

// CompareIdle starts a comparison of the idle jobs' state in the background, if one is due.
func (m *Manager) CompareIdle(state *controlv1.State) {
	nodes, pause := m.idleNodes(), idlePause
	if m.config.Local.Draining() {
		pause = drainIdlePause
	}
	key, now := idleKey(state, nodes), m.clock.Wall()
	m.mu.Lock()
	defer m.mu.Unlock()
	last := &m.idle
	if last.running || last.compared == key && (last.err == nil && last.absent == nil || now.Sub(last.ended) < pause) {
		return
	}

	last.running, last.outdated = true, false
	m.config.Go(func() {
		absent, err := m.sendIdleJobs(state, nodes)
		m.mu.Lock()
		defer m.mu.Unlock()
		last.running, last.compared, last.err, last.absent, last.ended = false, key, err, absent, m.clock.Wall()
		if last.outdated {
			last.compared = ""
		}
	})
}

// requestComparison makes the next comparison due, because the state of an idle job has changed.
func (m *Manager) requestComparison() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.idle.compared, m.idle.outdated = "", true
	clear(m.idle.settled)
}

// CheckIdle returns nil if the state of all idle jobs has its replicas on nodes that stay, as far as there are nodes
// for them. Both a drain and readiness wait for that.
func (m *Manager) CheckIdle() error {
	key := idleKey(m.config.Jobs.State(), m.idleNodes())
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.idle.compared != key {
		return errors.New("the state of jobs that do not run is being compared between the nodes")
	}
	return m.idle.err
}

// sendIdleJobs compares the state directories of idle jobs on all nodes. It begins to send those that this node must
// send, and stops sending all others. The results are those of [idleCheck].
func (m *Manager) sendIdleJobs(state *controlv1.State, nodes []place.Node) (absent, err error) {
	processes := nodesKey(nodes)
	idle, settled := m.unsettledJobs(state, processes)
	complete := m.completeTargets()
	c := comparison{self: m.config.Name, build: m.config.Build, nodes: nodes}
	if len(idle) > 0 {
		c.dirs, c.silent = m.stateDirsOfJobs(m.ctx, idle, m.hasLostDir.Load())
	}
	if len(c.silent) == 0 {
		m.hasLostDir.Store(false)
	}
	err = c.checkAnswers()

	senders := map[string][]*sentState{}
	for _, s := range m.idleSenders("") {
		senders[s.name] = append(senders[s.name], s)
		if !IsIdle(state.GetJobs()[s.name]) {
			m.stopSending(s)
		}
	}
	for _, name := range idle {
		j := state.Jobs[name]
		send, why := c.judge(j)
		why = errors.Join(why, m.sendIdleJob(j, c, send, senders[name], complete))
		err = errors.Join(err, why)
		if len(c.silent) > 0 {
			continue
		}
		needsNodes := m.reportLostState(j, c.dirs[name])
		absent = errors.Join(absent, needsNodes)
		if why == nil && needsNodes == nil {
			settled[name] = settledJob{jobKey(j) + processes, send}
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.idle.outdated {
		m.idle.settled = settled
	}
	return absent, err
}

// unsettledJobs partitions the idle jobs by whether they need a comparison. Processes is the result of
// nodesKey.
func (m *Manager) unsettledJobs(
	state *controlv1.State, processes string,
) (due []string, settled map[string]settledJob) {
	m.mu.Lock()
	defer m.mu.Unlock()
	settled, lost := map[string]settledJob{}, map[string]bool{}
	isUnsent := func(store string) bool { return m.idle.sent[store] == nil }
	for _, name := range idleJobs(state) {
		j, was := state.Jobs[name], m.idle.settled[name]
		if was.key == jobKey(j)+processes && !slices.ContainsFunc(was.stores, isUnsent) {
			settled[name] = was
		} else {
			due = append(due, name)
		}
		lost[j.Identity] = m.idle.lost[j.Identity]
	}
	m.idle.lost = lost // without forgotten jobs
	return due, settled
}

// sendIdleJob makes this node send the wanted directories of a job, and no others. Current has the senders so
// far, and complete is the result of completeTargets from before the comparison.
func (m *Manager) sendIdleJob(
	j *controlv1.Job, c comparison, wanted []string, current []*sentState, complete map[*sentState][]string,
) (err error) {
	for _, s := range current {
		isOutdated := s.replicas != m.idleReplicas() || c.hasLostReplica(s.name, s.store, complete[s], m.targets(s))
		if slices.Contains(wanted, s.store) && !isOutdated {
			err = errors.Join(err, m.handleDamage(s, j, c))
		} else {
			m.stopSending(s)
		}
	}
	for _, store := range wanted {
		err = errors.Join(err, m.sendIdleState(j, store))
	}
	return err
}

// completeTargets returns the nodes that have got a complete replica of each state directory that this node sends.
func (m *Manager) completeTargets() map[*sentState][]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[*sentState][]string{}
	for s := range m.sent {
		for _, slot := range s.slots {
			if slot.node != "" && slot.retarget != nil {
				all[s] = append(all[s], slot.node)
			}
		}
	}
	return all
}

// targets returns the target of each replica of a state directory.
func (m *Manager) targets(s *sentState) (all []target) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, slot := range s.slots {
		all = append(all, slot.target)
	}
	return all
}

// idleReplicas returns the number of other nodes to which this one sends the state of an idle job.
func (m *Manager) idleReplicas() int {
	if m.config.Local.Draining() {
		return m.config.Replicas + 1
	}
	return m.config.Replicas
}

// sendIdleState begins to send one state directory of an idle job, unless this node sends it already or the job has
// started.
func (m *Manager) sendIdleState(j *controlv1.Job, store string) error {
	name := j.Job.Name
	ctx, cancel := context.WithTimeout(m.ctx, m.config.Timeouts.Claim)
	defer cancel()
	unlock, err := m.config.Jobs.Lock(ctx, name)
	if err != nil {
		return err
	}
	defer unlock()
	if now := m.job(name); !IsIdle(now) || now.Job.Run != j.Job.Run || m.sendsIdle(store) {
		return nil
	}
	if m.config.Jobs.Store(name) != nil {
		return fmt.Errorf("node %s has not left job %s yet", m.config.Name, name)
	}

	dir := m.dir(j)
	if of, err := snapshot.Owner(dir); err != nil || of.ID != store {
		if dir, err = m.local.StateDir(j.Identity, store); err == nil {
			_, err = snapshot.Owner(dir)
		}
		if err != nil {
			return err
		}
	}
	s := &sentState{
		name: name, identity: j.Identity, store: store, epoch: j.Job.Run, idle: true, replicas: m.idleReplicas(),
		dir: dir, removeReplica: func(snapshot.Replica) {},
	}
	s.addReplica = func(ctx context.Context, r snapshot.Replica) error {
		if err := m.verifyIdle(ctx, s, snapshot.FullSpeed); err != nil {
			return err
		}
		return snapshot.ReplicateDir(dir, r)
	}
	m.startSending(s)
	return nil
}

// idleSenders returns the state directories that this node sends for one idle job, or for all if the name is empty.
func (m *Manager) idleSenders(job string) (all []*sentState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sent {
		if s.idle && (job == "" || s.name == job) {
			all = append(all, s)
		}
	}
	return all
}

// sendsIdle reports whether this node sends a state directory of an idle job.
func (m *Manager) sendsIdle(store string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.idle.sent[store] != nil
}

// StopIdle stops sending the state of an idle job, or of all if the name is empty. The replicas stay. It must be called
// before that state changes, with the job's lock.
func (m *Manager) StopIdle(job string) {
	for _, s := range m.idleSenders(job) {
		m.stopSending(s)
	}
}

// reportLostState logs once that the state of an idle job is lost. While unreachable nodes may have it, it returns an
// error.
func (m *Manager) reportLostState(j *controlv1.Job, all []place.StateDir) error {
	why := m.CheckRestorable(j, 0, all)
	if errors.Is(why, ErrAbsent) && m.config.Replicas > 0 {
		return why
	}
	m.mu.Lock()
	reported := m.idle.lost[j.Identity]
	m.idle.lost[j.Identity] = errors.Is(why, ErrLost)
	m.mu.Unlock()
	if errors.Is(why, ErrLost) && !reported {
		m.config.Log.Error(why.Error(), "job", j.Job.Name)
	}
	return nil
}
