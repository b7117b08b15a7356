package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/replica"
	"github.com/flyball-stream/flyball/cluster/timeouts"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// Jobs is a manager's view of the jobs of its node.
type Jobs interface {
	// State returns what the cluster has committed, as far as this node knows it.
	State() *controlv1.State
	// Dir returns the path of this node's state directory of a job. The directory need not exist.
	Dir(name, identity string) string
	// Store returns that directory while the job has it open, and nil otherwise.
	Store(name string) *snapshot.Store
	// HasTrouble reports whether this node leads the job, and it has had trouble since its latest checkpoint.
	HasTrouble(name string) bool
	// Lock waits until nothing else may open or close the job's state directory.
	Lock(ctx context.Context, name string) (unlock func(), err error)
}

// Peers is a manager's view of the nodes of the cluster. Lists of nodes include this one, and belong to the caller.
type Peers interface {
	// Members returns the nodes that gossip takes for alive, by name. Lost is set if a node's process has ended.
	Members() []place.Node
	// Reachable returns the nodes that this one reaches, whatever program they run.
	Reachable() []place.Node
	// Met returns the names of the other nodes that this one has met, whether they are still there or not.
	Met() []string
	// Dial connects with the [Config.Listener] of another node. The connection ends when that node is lost.
	Dial(ctx context.Context, node string) (net.Conn, error)
	// Transport carries requests to the [Manager.Handler] of another node.
	Transport(node string) http.RoundTripper
}

// Local is a manager's view of its own node.
type Local interface {
	// Draining reports whether the node hands its work to others. Gossip knows that later.
	Draining() bool
	// ObserveDisk takes an error of reading a state directory.
	ObserveDisk(error)
	// CheckDisk returns an error if the node's disk has failed.
	CheckDisk() error
	// CheckResume returns an error if the node's program cannot resume a job from a checkpoint.
	CheckResume(ctx context.Context, j *controlv1.Job, checkpoint uint64) error
}

// Config configures a Manager.
type Config struct {
	Name, Build string       // of the node and its program
	Dir         string       // holds the replicas that other nodes send
	Listener    net.Listener // accepts their connections
	Replicas    int          // number of other nodes that get a replica of each state directory
	SharedDir   string       // holds one more replica, and is the same on all nodes; "" for none
	// Timeouts must be the same on all nodes. The zero value stands for [timeouts.Default].
	Timeouts timeouts.Table

	Jobs  Jobs
	Peers Peers
	Local Local

	Go  func(func()) // runs a function in a goroutine, which the caller awaits after the context of [New] has ended
	Log *slog.Logger
}

// A Manager is a node's part in the replication of state. Any goroutine may call its methods, except [Manager.Review].
type Manager struct {
	config Config
	ctx    context.Context // ends when the node begins to close
	clock  env.Clock
	local  *replica.Receiver // replicas of other nodes' state
	shared *replica.Receiver // replicas in the shared directory, nil without one
	calls  env.Patience      // with requests to nodes

	idleCopies  chan struct{} // a semaphore; see awaitTurn
	startScrubs sync.Once
	hasLostDir  atomic.Bool // some nodes have yet to hear that a directory of an idle job is damaged on this one

	lastCleaning   time.Time       // when Review last looked for replicas that no checkpoint needs
	cleaningFailed map[string]bool // jobs for which that failed

	mu   sync.Mutex          // guards the fields below, and the slots of each sentState
	sent map[*sentState]bool // a set
	idle idleCheck
}

// New returns a manager that accepts replicas at once. Comparisons in the background end with ctx. Senders do not,
// because the final checkpoint of a job needs them. The caller closes the manager.
func New(ctx context.Context, c Config) (*Manager, error) {
	c.Timeouts = cmp.Or(c.Timeouts, timeouts.Default())
	m := &Manager{
		config: c, ctx: ctx, clock: env.NewClock(), cleaningFailed: map[string]bool{}, sent: map[*sentState]bool{},
		idle: idleCheck{sent: map[string]*sentState{}}, idleCopies: make(chan struct{}, maxIdleCopies),
	}
	var err error
	if m.local, err = replica.NewReceiver(c.Dir, c.Listener, c.Log); err != nil {
		return nil, err
	}
	if c.SharedDir == "" {
		return m, nil
	}
	if err = os.WriteFile(m.sharedDirMark(c.Name), nil, 0o600); err == nil {
		m.shared, err = replica.NewReceiver(c.SharedDir, nil, c.Log)
	}
	if err != nil {
		err = fmt.Errorf("use the directory that all nodes share (-copies-dir): %w", err)
		return nil, errors.Join(err, m.local.Close())
	}
	return m, nil
}

// Close stops sending the state of idle jobs, and accepting replicas. The caller has stopped the other senders.
func (m *Manager) Close() (err error) {
	m.StopIdle("")
	for _, receiver := range m.receivers() {
		err = errors.Join(err, receiver.Close())
	}
	return err
}

// Review moves replicas for which there is a better node, and from time to time deletes those that no checkpoint
// needs. One goroutine calls it, whenever jobs or nodes have changed.
func (m *Manager) Review(state *controlv1.State) {
	m.startScrubs.Do(func() { m.config.Go(m.scrubIdleJobs) })
	m.retargetReplicas()
	m.deleteOldReplicas(state)
}

// Ready returns nil if all nodes share the shared directory, and all state has its replicas, whether its job runs or
// not.
func (m *Manager) Ready() error {
	if err := m.checkSharedDir(); err != nil {
		return err
	}
	if err := m.CheckIdle(); err != nil {
		return err
	}
	m.mu.Lock()
	all, absent := slices.Collect(maps.Keys(m.sent)), m.idle.absent
	m.mu.Unlock()
	for _, s := range all {
		targets := m.targetsOf(s)
		m.mu.Lock()
		err := cmp.Or(s.checkReplicas(), s.checkZones(targets))
		m.mu.Unlock()
		if err != nil {
			return err
		}
	}
	return absent
}

// Stats counts the replicas of a node.
type Stats struct {
	Wanted   int // replicas that the state directories which this node sends should have
	Missing  int // those of them that are not complete
	Idle     int // state directories of idle jobs that this node sends
	Received int // replicas that other nodes are sending to this one
}

// Stats returns the current counts.
func (m *Manager) Stats() Stats {
	all := Stats{Received: m.local.Senders()}
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sent {
		all.Wanted += len(s.slots)
		all.Missing += len(s.errors())
		if s.idle {
			all.Idle++
		}
	}
	return all
}

// job returns what the cluster has committed of a job, nil if it has no job of the name.
func (m *Manager) job(name string) *controlv1.Job { return m.config.Jobs.State().GetJobs()[name] }

// dir returns the path of this node's state directory of a job.
func (m *Manager) dir(j *controlv1.Job) string { return m.config.Jobs.Dir(j.Job.Name, j.Identity) }

// liveNodes returns the members whose processes are not known to have ended.
func (m *Manager) liveNodes() []place.Node {
	return slices.DeleteFunc(m.config.Peers.Members(), func(n place.Node) bool { return n.Lost != "" })
}
