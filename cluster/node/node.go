package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/member"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/stores"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/cluster/timeouts"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Config configures a Node.
type Config struct {
	// Link has the node's name, address and certificates. New sets AwaitsCall, Build, Log, Refused and Timeouts.
	Link link.Config
	// Cluster configures how the node finds the others, and its services for them.
	Cluster ClusterConfig
	// Dir holds the state of jobs and replicas of other nodes' state. No other process may use it.
	Dir string
	// SpillDir is where BuildFlow lets jobs spill their state, or "" for Dir. The node measures misses there.
	SpillDir string
	// Token authorizes requests that come without a certificate. If it is empty, the node answers every client that
	// reaches it in plain text.
	Token string
	// ViewToken authorizes requests for figures only: their answers have no keys, flags or texts of errors.
	ViewToken string
	// ReadToken authorizes only lookups in served tables.
	ReadToken string
	// Inspect says whether clients may tap records and read state: "on", "off", or "" for those that have credentials
	// or are on the same machine.
	Inspect string
	// ReadOnly makes the node refuse all actions of its clients.
	ReadOnly bool
	// Hosts has further names by which clients on this machine may ask a node without a token; see [access.Guard].
	Hosts []string
	// Memory limits the memory that all jobs on this node may use together, in bytes. 0 sets no limit.
	Memory int64
	// BuildFlow builds the flow of a job, with the configuration that the job's arguments ask for. The node adds
	// everything that concerns the cluster.
	BuildFlow func(job *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error)
	Log       *slog.Logger
	// OwnsProcess lets the node take the crash output of the process, to find the job that has caused a crash.
	OwnsProcess bool
	// Simulation is for simulators, and may be nil.
	Simulation *Simulation

	freeDisk    func(dir string) int64 // bytes; tests replace it to fill the disk
	retryPeriod time.Duration          // see [retryPeriod]; tests shorten it
	program     func() (string, error) // see [programHash]; tests replace it to run another build
}

// Node is a process of a cluster. Any goroutine may call its methods.
type Node struct {
	Config
	build   string // identifies the program
	started time.Time
	clock   env.Clock
	unlock  func() error // releases the directory

	timeouts     timeouts.Table // for Cluster.Network
	opening      env.Patience   // with other nodes that open a job
	stopWatching func()         // the disk

	network  *link.Network
	exchange *host.Exchange
	control  *control.Control
	members  *member.List
	stores   *stores.Manager
	server   *api.Server
	peers    peerPools
	meeting  sync.Map // when the latest attempt of meet has begun, by address, while it is under way

	follow   followState
	disk     *disk
	draining atomic.Bool
	rollout  rollout
	arranger arranger
	placer   placer
	inquest  inquest

	ctx     context.Context // ends when the node closes
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu        sync.Mutex // guards the fields below
	jobs      map[string]*job
	olderJobs map[string]*nodev1.Job // jobs of an earlier release that have not been taken over yet, by name
	contact   leaderContact
	forecast  place.Forecast // of the latest round of followCluster
	nextRound chan struct{}  // closed when forecast is replaced
}

// New starts a node. It resumes the jobs that the cluster has placed on it. The caller closes the node.
func New(c Config) (*Node, error) {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.freeDisk == nil {
		c.freeDisk = spill.FreeBytes
	}
	if c.program == nil {
		c.program = programHash
	}
	c.retryPeriod = cmp.Or(c.retryPeriod, retryPeriod)
	c.Cluster = c.Cluster.withDefaults(c.Link.Name)

	n := &Node{
		Config: c, clock: env.NewClock(), jobs: map[string]*job{}, nextRound: make(chan struct{}),
		follow: followState{met: place.Met{}, caughtUp: make(chan struct{}), wake: make(chan struct{}, 1)},
	}
	n.simulate()
	n.started = n.clock.Wall()
	n.ctx, n.cancel = context.WithCancel(context.Background())
	if err := n.start(); err != nil {
		return nil, fmt.Errorf("start node %s: %w", c.Link.Name, err)
	}
	return n, nil
}

// start opens the directory, the network and the node's part in the cluster, and begins to serve. After an error
// nothing stays open.
func (n *Node) start() (err error) {
	n.rollout.node = n
	if n.timeouts, err = timeouts.For(n.Cluster.Network); err != nil {
		return err
	}
	n.disk = newDisk(n.jobsDir(), n.timeouts.Disk, n.clock, n.cancel)
	if n.build, err = n.program(); err != nil {
		return err
	}
	if err := n.lockDir(); err != nil {
		return fmt.Errorf("use directory %s (-data): %w", n.Dir, err)
	}
	if !n.disk.probeFirst() {
		return errors.Join(n.Err(), n.unlock())
	}
	n.inquest.begin(n)
	if err := n.open(); err != nil {
		n.inquest.close()
		return errors.Join(err, n.unlock())
	}

	n.inquest.start()
	n.serve()
	n.meetNodes()
	n.running.Go(n.followCluster)
	n.running.Go(retrier{n}.run)
	n.running.Go(n.keepReportingWorkload)
	n.running.Go(n.watchLeader)
	n.running.Go(func() { reportStalls(n) })
	n.stopWatching = n.disk.watch(n.SpillDir)

	if err = n.checkName(); err == nil {
		err = n.awaitIdentity()
	}
	if n.Err() != nil {
		_ = n.Close() // its errors follow from the failure
		return n.Err()
	} else if err != nil {
		return errors.Join(err, n.Close())
	}
	n.running.Go(cloneWatch{n}.run)
	if n.Cluster.Expect == 1 && len(n.Cluster.Join) == 0 { // a quorum by itself should not refuse the first requests
		ctx, cancel := context.WithTimeout(n.ctx, n.timeouts.Claim)
		defer cancel()
		if err := n.awaitEpoch(ctx, "", 0); err != nil {
			n.Log.Warn("the node has started and has no quorum yet", "err", err)
		}
	}
	return nil
}

// lockDir makes the node's directory and locks it.
func (n *Node) lockDir() error {
	if err := checkDir(n.Dir); err != nil {
		return err
	}
	if err := os.MkdirAll(n.jobsDir(), 0o777); err != nil {
		return err
	}
	lock, err := snapshot.LockDir(n.Dir)
	if err == nil {
		n.unlock = lock.Unlock
	}
	return err
}

// open opens the network and joins the cluster. The network is not served yet.
func (n *Node) open() (err error) {
	if n.olderJobs, err = n.readOlderJobs(); err != nil {
		return err
	}
	n.Link.Build, n.Link.Log, n.Link.Timeouts = n.build, n.Log, n.timeouts
	n.Link.Foreign = n.endIfReplaced
	n.Link.AwaitsCall = len(n.otherAddresses()) == 0 && n.Cluster.Expect != 1
	n.Link.Refused = func(from net.Addr, why error) { n.Log.Info("refused a connection", "from", from, "why", why) }
	if n.network, err = link.New(n.Link); err != nil {
		return err
	}
	if err := n.joinCluster(); err != nil {
		return errors.Join(err, n.network.Close())
	}
	return nil
}

// programHash returns a hash of the program that runs. All nodes of a job run the same program.
var programHash = sync.OnceValues(func() (string, error) { return hashExecutable(math.MaxInt64) })

// QuickBuild identifies the executable, or returns "". It hashes only the beginning, where the linker puts Go's build
// ID, because all of it would delay each start.
func QuickBuild() string {
	hash, _ := hashExecutable(64 << 10)
	return hash
}

// hashExecutable returns a hash of the first bytes of the executable.
func hashExecutable(bytes int64) (string, error) {
	path, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("%w; mount /proc", err)
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, io.LimitReader(f, bytes)); err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:8]), nil
}

// Build identifies the program that runs. All nodes of a job run the same program.
func Build() (string, error) { return programHash() }

// claimPause is the time between two attempts to ask the other nodes.
const claimPause = 100 * time.Millisecond

// checkName returns an error if another node has this node's name or ID. The process that had them before a restart
// may still seem to be there, so an error must last. If no other node answers, both are accepted: the others refuse a
// second holder when they hear of it.
func (n *Node) checkName() (err error) {
	ctx, cancel := context.WithTimeout(n.ctx, n.timeouts.Claim)
	defer cancel()
	for {
		if err = n.askForName(ctx, err); err == nil || ctx.Err() != nil {
			return err
		}
		env.Wait(ctx, claimPause)
	}
}

// askForName asks the other nodes whether one of them has this node's name. The first answer counts. If no node
// answers, askForName returns the result of the attempt before.
func (n *Node) askForName(ctx context.Context, before error) error {
	answers := make(chan error, len(n.Cluster.Join))
	for _, address := range n.Cluster.Join {
		n.running.Go(func() {
			_, err := n.network.Ask(ctx, address)
			answers <- err
		})
	}
	for range n.Cluster.Join {
		if err := <-answers; err == nil || errors.Is(err, link.ErrTaken) || errors.Is(err, link.ErrClone) {
			return err
		}
	}
	return before
}

// Addr returns the address where the node listens.
func (n *Node) Addr() net.Addr { return n.network.Addr() }

// Ready returns nil if the cluster can lose another node, and all jobs that this node leads run and complete
// checkpoints.
func (n *Node) Ready() error {
	if err := (health{n}).CheckDisk(); err != nil {
		return err
	}
	if err := n.network.CheckCertificate(); errors.Is(err, link.ErrTLS) {
		return err // other problems follow from this one
	}
	if n.draining.Load() {
		return fmt.Errorf("node %s is drained; undo that (drain -undo), or start it again", n.Link.Name)
	}
	if err := cmp.Or(n.checkSilence(n.peerNames()...), n.checkLeader()); err != nil {
		return err
	}
	if err := n.checkCluster(); err != nil {
		return err
	}
	for _, j := range n.allJobs() {
		if err := j.checkReady(); err != nil {
			return err
		}
	}
	return nil
}

// checkCluster returns nil if the cluster has a leader, all jobs run where they should and have saved their state
// there, and the state on this node has its replicas, whether its job runs or not.
func (n *Node) checkCluster() error {
	if err := n.control.Ready(); err != nil {
		return err
	}
	if err := n.checkCaughtUp(); err != nil {
		return err
	}
	known := n.knownNodes()
	for _, node := range known {
		if node.Full && node.Lost == "" {
			return fmt.Errorf("the disk of node %s is full; make %s of room for its directory (-data)",
				node.Name, report.Bytes(place.FreeSpace))
		}
	}
	for _, j := range n.control.State().GetJobs() {
		if err := place.CheckJob(j, known); err != nil {
			return err
		}
		r := j.Job
		if r.State == nodev1.Job_STATE_RUNNING && slices.Contains(r.Nodes, n.Link.Name) && !place.IsQuiet(j) &&
			!stores.HasCheckpoint(n.job(r.Name).currentStore(), control.LatestCheckpoint(j)) {
			return fmt.Errorf("job %s has completed no checkpoint yet since it last started or moved", r.Name)
		}
	}
	return n.stores.Ready()
}

// Failed returns a channel that is closed when the node's disk has failed. The caller then closes the node, so that
// jobs go on without it.
func (n *Node) Failed() <-chan struct{} { return n.disk.failed.Done() }

// Err returns why the node has failed, or nil.
func (n *Node) Err() error {
	if n.disk.failed.Err() == nil {
		return nil
	}
	return explainFailure(n.Link.Name, n.Dir, context.Cause(n.disk.failed))
}

// Uses returns the memory use of all jobs that run here.
func (n *Node) Uses() (all []memory.Use) {
	for _, j := range n.allJobs() {
		if u, ok := j.memoryUse(); ok {
			all = append(all, u)
		}
	}
	return all
}

// allJobs returns all jobs that this node knows, whether they run or not.
func (n *Node) allJobs() []*job {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Collect(maps.Values(n.jobs))
}

// Close stops the jobs that this node leads, with a final checkpoint. They go on when other nodes take over or when the
// node is started again.
//
// If the disk has failed, or does so meanwhile, Close closes the network at once, so that the others go on. It
// then waits only for [closeTimeout], and may leave goroutines behind that wait for the disk.
func (n *Node) Close() error {
	n.cancel()
	defer context.AfterFunc(n.disk.failed, func() {
		n.control.Disconnect()
		_ = n.network.Close() // closeParts has the error
	})()
	closed := make(chan error, 1)
	go func() { closed <- n.closeParts() }()
	select {
	case err := <-closed:
		return err
	case <-n.Failed():
	}

	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	select {
	case err := <-closed:
		return err
	case <-ctx.Done():
		return n.Err()
	}
}

// closeTimeout is how long a node whose disk has failed may take to close.
const closeTimeout = 10 * time.Second

func (n *Node) closeParts() error {
	var closing sync.WaitGroup
	for _, j := range n.allJobs() {
		closing.Go(j.close)
	}
	closing.Wait()
	err := errors.Join(n.leaveCluster(), n.server.Close(), n.network.Close())
	n.running.Wait()
	n.inquest.close()
	n.stopWatching()
	return errors.Join(err, n.unlock())
}
