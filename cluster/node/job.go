package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/internal/journal"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	"github.com/flyball-stream/flyball/dataflow/plan"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A job is this node's entry for a job of the cluster. It has the job's record, and this node's part in it: an epoch
// that it leads, or a host in an epoch that another node leads.
type job struct {
	node      *Node
	journal   *journal.Journal
	users     int         // requests that keep the entry; guarded by Node.mu
	isDropped atomic.Bool // the node no longer has the entry; set with the lock
	// lock is a semaphore: the job is locked while it has an element. Only the goroutine that holds the lock begins
	// or ends an epoch, or this node's part in one. It is a channel because that may take long, and callers give up
	// waiting.
	lock       chan struct{}
	finishedAt uint64 // the final checkpoint from which the latest epoch was opened, or 0; guarded by lock
	begunEpoch uint64 // the latest epoch that this process has led; guarded by lock
	ownStore   string // identity of the state directory that checkStore has last accepted; guarded by lock
	// applying is a semaphore for the one request that may stop the job and submit it again; see apply.go. It is
	// acquired before lock.
	applying chan struct{}
	// trialState is the state of the job's trial that was last logged; see logTrial.
	trialState controlv1.Trial_State
	damage     atomic.Pointer[knownDamage] // the latest that was found in the state; see damage.go
	liftedBars atomic.Int64                // see [place.BarTime]

	mu          sync.Mutex
	record      *nodev1.Job   // replaced, never changed; without a flow if the job is unknown
	epoch       *epoch        // nil unless this node leads one
	host        *host.Host    // nil unless this node takes part in an epoch that another node leads
	hostConfig  actors.Config // as the arguments of the job ask for it
	joinedEpoch uint64        // number of that epoch
	// stopReplication ends the replication of the host's state.
	stopReplication func()
	outline         outline
	reserved        part

	history *history.Store // nil until it is used
	usedAt  time.Time      // when the job has last run, or its history was used; zero while it rests
}

// job returns this node's entry for a job. It makes one for an unknown job, which the sweeper may drop at any time.
func (n *Node) job(name string) *job {
	j, done := n.useJob(name)
	done()
	return j
}

// useJob is job for a request that may submit the job. The entry stays at least until done is called.
func (n *Node) useJob(name string) (j *job, done func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if j = n.jobs[name]; j == nil {
		j = &job{
			node: n, journal: journal.New(n.Link.Name, n.clock.Wall()), lock: make(chan struct{}, 1),
			applying: make(chan struct{}, 1), record: &nodev1.Job{Name: name},
		}
		n.jobs[name] = j
	}
	j.users++
	return j, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		j.users--
	}
}

// isBlank reports whether the entry has neither a record nor anything open.
func (j *job) isBlank() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.record.Run == 0 && j.epoch == nil && j.host == nil && j.history == nil
}

// acquire waits for the job's lock. The caller releases it with the function that acquire returns. A node that closes
// gives no lock.
func (j *job) acquire(ctx context.Context) (release func(), err error) {
	select {
	case j.lock <- struct{}{}:
		if j.node.ctx.Err() == nil && !j.isDropped.Load() {
			return func() { <-j.lock }, nil
		}
		<-j.lock
	case <-ctx.Done():
	case <-j.node.ctx.Done():
	}
	if j.node.ctx.Err() != nil {
		return nil, fmt.Errorf("node %s is closing", j.node.Link.Name)
	}
	if j.isDropped.Load() {
		return nil, fmt.Errorf("job %s has been forgotten", j.currentRecord().Name)
	}
	return nil, fmt.Errorf("job %s is being started or ended: %w", j.currentRecord().Name, ctx.Err())
}

// doIfDue calls do in the background, with the lock, if due returns true. It calls due twice: before it tries to lock
// the job, and again with the lock, because another goroutine may have done the work meanwhile. If another goroutine
// holds the lock, doIfDue does nothing. Its callers run in each round of followCluster, so they soon try again.
func (j *job) doIfDue(due func() bool, do func()) {
	if !due() {
		return
	}
	select {
	case j.lock <- struct{}{}:
		j.node.running.Go(func() {
			defer func() { <-j.lock }()
			if due() {
				do()
			}
		})
	default:
	}
}

// log returns the logger for entries about the job. Users read them with the command logs.
func (j *job) log() *slog.Logger {
	own := j.node.Log.With("job", j.currentRecord().Name)
	return slog.New(slog.NewMultiHandler(own.Handler(), j.journal.Handler()))
}

// currentRecord returns the record of the job. It must not be changed.
func (j *job) currentRecord() *nodev1.Job {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.record
}

func (j *job) setRecord(r *nodev1.Job) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.record = r
}

// ledEpoch returns the epoch that this node leads, nil if there is none.
func (j *job) ledEpoch() *epoch {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.epoch
}

// An outline is a node's summary of a flow. The graph belongs to the epoch, because its functions may hold any
// amount of memory.
type outline struct {
	epoch  uint64   // in which the node has run the flow, 0 for none
	tables []string // that it serves
	// Steps that use files of their own on each node, or "".
	locatedSource, locatedSink string
}

func outlineOf(g *plan.Graph, epoch uint64) outline {
	return outline{epoch, g.ServedTables(), place.LocatedSource(g), place.LocatedSink(g)}
}

// lastOutline returns the outline of the flow as this node has last run it.
func (j *job) lastOutline() outline {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.outline
}

// currentStore returns the state directory that the job has open on this node. It returns nil if the job does not run
// here.
func (j *job) currentStore() *snapshot.Store {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.epoch != nil:
		return j.epoch.flow.Store()
	case j.host != nil:
		return j.host.Store
	}
	return nil
}

// report returns the record of the job with its current progress, if this node leads it.
func (j *job) report() *nodev1.Job {
	j.mu.Lock()
	record, e := j.record, j.epoch
	j.mu.Unlock()
	if e == nil {
		return j.node.inquest.describe(record)
	}
	return e.withProgress(record, e.measure())
}

// withProgress returns a copy of the job's record with a measurement of the epoch.
func (e *epoch) withProgress(record *nodev1.Job, now measurement) *nodev1.Job {
	j := e.job
	record = proto.CloneOf(record)
	record.Absences = j.node.absences(record.Name)
	record.Progress, record.Figures, record.Build = now.progress, now.figures, j.node.build
	record.Moving = uint32(now.stats.Moving)
	if !now.opened.IsZero() {
		record.Opened = timestamppb.New(now.opened)
	}
	if now.stats.Phase == stats.Waiting {
		record.State, record.Reason = nodev1.Job_STATE_WAITING, now.stats.Failure
	} else if now.stats.Trouble != "" {
		status.SetTrouble(record, &now.stats)
	} else if text := place.DescribeTrial(e.committed(), j.node.reachableNodes()); text != "" {
		record.Reason = text
	} else if why := e.whyUnchanged(); why != nil {
		record.Reason = why.Error()
	} else if text := place.DescribeBars(e.committed(), j.node.usableNodes()); text != "" {
		record.Reason = text
	}
	return record
}

// checkReady returns an error if this node leads the job, and it waits or has had trouble since its latest checkpoint.
func (j *job) checkReady() error {
	if r := j.report(); r.State == nodev1.Job_STATE_WAITING {
		return fmt.Errorf("job %s is %s", r.Name, r.Reason)
	}
	if e := j.ledEpoch(); e != nil && !place.IsQuiet(e.committed()) { // a quiet trial takes no checkpoint
		if trouble := e.flow.Stats().Trouble; trouble != "" {
			return fmt.Errorf("job %s: %s", j.currentRecord().Name, trouble)
		}
	}
	return nil
}

// memoryUse returns the memory that the job may use here. It reports false if the job does not run here.
func (j *job) memoryUse() (memory.Use, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	u := memory.Use{Bound: j.reserved.bound}
	switch {
	case j.epoch != nil:
		u.State = j.epoch.flow.LocalStateBytes()
	case j.host != nil:
		u.State = j.host.StateBytes()
	default:
		return u, false
	}
	return u, true
}

// leaveEpoch ends this node's part in an epoch of another node, if it has one. The caller holds the lock.
func (j *job) leaveEpoch() error {
	j.mu.Lock()
	h, stopReplication := j.host, j.stopReplication
	j.host, j.stopReplication, j.joinedEpoch, j.reserved = nil, nil, 0, part{}
	j.hostConfig = actors.Config{}
	j.mu.Unlock()
	if h == nil {
		return nil
	}
	stopReplication()
	if j.node.ctx.Err() == nil { // or no epoch follows, and the disk may hang
		j.noteDamage(h.Store)
	}
	return h.Close()
}

// close ends everything that runs here for the job, because the node closes. It keeps the lock, so nothing begins after
// that.
func (j *job) close() {
	j.lock <- struct{}{}
	if e := j.ledEpoch(); e != nil {
		if j.node.Err() != nil { // the disk cannot take a final checkpoint
			e.flow.Cancel()
		}
		e.stop()
		<-e.done
	}
	if err := j.leaveEpoch(); err != nil {
		j.log().Error("leaving the job", "err", err)
	}
	j.closeHistory()
}
