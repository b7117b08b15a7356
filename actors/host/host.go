package host

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/flyball-stream/flyball/actors/aside"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/connector"
	"github.com/flyball-stream/flyball/actors/internal/feed"
	"github.com/flyball-stream/flyball/actors/internal/probe"
	"github.com/flyball-stream/flyball/actors/internal/registry"
	"github.com/flyball-stream/flyball/actors/internal/task"
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Config configures a Host.
type Config struct {
	task.Settings // before they are fitted to a plan
	// Compile returns the plan and the settings of the tasks for an attempt with some parallelism, 0 for the configured
	// one, on some hosts.
	Compile     func(parallelism int, hosts []string) (*plan.Plan, task.Settings, error)
	Name        string        // "" if it is the only host of the job
	Dir         string        // the state directory
	SpillDir    string        // for the spill file; "" for Dir
	EvictAt     int64         // for tests: bytes of state at which tables evict; 0 for that of the bound
	Retain      int           // complete checkpoints to keep
	StoreBytes  int64         // memory of the state store
	HaltTimeout time.Duration // for tasks to return from user code
	Interval    time.Duration // between checkpoints; 0 if there is only the final one
	Replicas    Replicas      // nil if the host keeps no replicas
	Exchange    *Exchange     // nil if the job has no other hosts
	Job         uint64        // number of the job among the hosts
	JobName     string        // in a cluster; "" without one
	IsBalanced  bool          // the job balances itself, so its leader needs summaries of the workload

	// Bucket has the job's checkpoints under BucketURL. It may be nil.
	Bucket    blob.Store
	BucketURL string
	// Memory steers the memory of tables. It may be nil.
	Memory *memory.Controller
	// SharesProcess says that the memory of the process is not the job's alone.
	SharesProcess bool
	// CPUs has the jobs of the process, and Alias is the name of this one among them.
	CPUs  *aside.Process
	Alias string
	// DiskFailed is as in [snapshot.Config].
	DiskFailed func(error)
	// LeaderPanicked is called if the actor of StartLeader panics. The actor has stopped then.
	LeaderPanicked func(reason any)
}

// Replicas are the replicas that a node keeps of the state directories of other hosts.
type Replicas interface {
	// Stores returns the identities of the directories.
	Stores() []string
	// IsShared reports whether some replicas may be in a directory that other hosts open, too.
	IsShared() bool
	// Open opens a replica for reading. From then on the replica no longer follows the original.
	Open(store string) (*snapshot.Store, error)
}

// A Host runs the tasks that a job has on one node, one attempt after the other, and keeps their state.
type Host struct {
	Config
	Store *snapshot.Store
	Guard blob.Store // the bucket, for all writes of the attempt that this host leads; nil for none
	Clock env.Clock
	Feeds *feed.Hub
	graph *plan.Graph
	steps func() []*peek.Step
	taps  *probe.Taps

	system        *actor.ActorSystem
	onTaskPanic   actor.PropsOption
	onLeaderPanic actor.PropsOption
	connectors    *connector.Set // of the attempt whose leader is on this host
	requests      *requests
	courier       *remote.Courier
	warned        registry.Registry // messages of warnOnce

	// deploying is a semaphore, held while an attempt is deployed, started or halted.
	deploying chan struct{}
	notifying sync.Mutex // held while sources are notified of a checkpoint
	mu        sync.Mutex
	current   *deployment                // the latest, or nil
	replicas  map[string]*snapshot.Store // the open ones, by identity
}

// New opens the state directory of a host. Other hosts can reach the host from then on.
func New(g *plan.Graph, cfg Config) (*Host, error) {
	h := &Host{
		Config: cfg, graph: g, Clock: env.NewClock(), deploying: make(chan struct{}, 1),
		requests: newRequests(), replicas: map[string]*snapshot.Store{},
	}
	h.steps, h.taps = sync.OnceValue(func() []*peek.Step { return peek.Steps(g) }), probe.NewTaps(h.Clock)
	h.Feeds = feed.NewHub(watching{h}, h.Clock, cfg.Log)
	if h.Exchange == nil {
		h.Exchange = NewExchange(nil, nil)
	}

	var err error
	h.Store, err = snapshot.Open(snapshot.Config{
		Dir: cfg.Dir, Flow: g.Flow, Retain: cfg.Retain, MemoryBytes: cfg.StoreBytes, Logger: cfg.Log,
		DiskFailed: cfg.DiskFailed,
	})
	if err != nil {
		return nil, err
	}
	h.Guard = remote.NewGuard(cfg.Bucket)
	h.courier = &remote.Courier{Blobs: cfg.Bucket, URL: cfg.BucketURL, Store: h.Store, Read: h.readSegment}

	// The actor library keeps each of these strategies as long as the system. A strategy for each attempt would
	// keep the memory of all attempts.
	h.onTaskPanic = stopAndCall(h.taskPanicked)
	h.onLeaderPanic = stopAndCall(func(reason any) { h.LeaderPanicked(reason) })
	h.system = h.newActorSystem()
	h.startMaintenance()
	h.Exchange.addHost(h)
	return h, nil
}

// stopAndCall returns the option to stop an actor that panics, and to call f with the reason.
func stopAndCall(f func(reason any)) actor.PropsOption {
	return actor.WithGuardian(actor.NewOneForOneStrategy(0, 0, func(reason any) actor.Directive {
		f(reason)
		return actor.StopDirective
	}))
}

// taskPanicked ends the attempt of a task whose actor has panicked outside user code.
func (h *Host) taskPanicked(reason any) {
	if d := h.deployment(); d != nil {
		d.env.SendToLeader(message.Failed{Err: &message.TaskError{
			Flow: d.env.Flow, Attempt: d.order().Attempt, Kind: message.Internal,
			Err: fmt.Errorf("an actor panicked: %v", reason),
		}})
	}
}

// Graph returns the flow of the host.
func (h *Host) Graph() *plan.Graph { return h.graph }

// deployment returns the host's part of the latest attempt, or nil.
func (h *Host) deployment() *deployment {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.current
}

// Report returns the current stats of the latest attempt. It reports false if there has been none.
func (h *Host) Report() (r message.Report, ok bool) {
	d := h.deployment()
	if d == nil {
		return r, false
	}
	return d.report(), true
}

// Total returns the sum of the stats of the host's tasks.
func (h *Host) Total() stats.Total {
	var j stats.Job
	r, _ := h.Report()
	for _, t := range r.Tasks {
		j.Tasks = append(j.Tasks, t.Task)
	}
	return j.Total()
}

// StateBytes returns that field of Total, for much less.
func (h *Host) StateBytes() (sum int64) {
	if d := h.deployment(); d != nil {
		for _, t := range d.topology.Load().tasks {
			sum += t.Meter.State.Load()
		}
	}
	return sum
}

// SendLeader sends a message to the leader of an attempt.
func (h *Host) SendLeader(order *message.Deploy, msg any) {
	h.system.Root.Send(pidOf(order.Leader, leaderName(order.Generation)), msg)
}

// SendTask sends a message to a task of an attempt.
func (h *Host) SendTask(order *message.Deploy, task message.TaskID, msg any) {
	h.system.Root.Send(pidOf(order.Hosts[task.Host], taskName(order.Generation, task)), msg)
}

// SendHost sends a message to a host of the job itself.
func (h *Host) SendHost(name string, msg any) {
	if name == h.Name {
		h.receive(msg)
		return
	}
	h.Exchange.Post(name, message.Letter{Job: h.Job, Body: msg})
}

// Ask sends a request of package message to any host of the job, and returns the answer.
func (h *Host) Ask(ctx context.Context, host string, request any) (answer any, err error) {
	if host != h.Name {
		return h.Exchange.Ask(ctx, h.Job, host, request)
	}
	return h.handle(ctx, request)
}

// AskEach sends a request to each of some hosts at the same time, and returns their answers in order. It returns at the
// first error.
func (h *Host) AskEach(ctx context.Context, hosts []string, request func(host string) any) ([]any, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	answers := make([]any, len(hosts))
	env.ForEach(hosts, func(i int, name string) {
		var err error
		if answers[i], err = h.Ask(ctx, name, request(name)); err != nil {
			cancel(message.OnHost(err, name))
		}
	})
	return answers, context.Cause(ctx)
}

// handle carries out a request.
func (h *Host) handle(ctx context.Context, request any) (answer any, err error) {
	switch m := request.(type) {
	case message.Deploy:
		return h.deploy(ctx, m)
	case message.Start:
		return message.Done{}, h.start(m)
	case message.ExpectState:
		return message.Done{}, h.expectState(m)
	case message.LoadState:
		return message.Done{}, h.loadState(ctx, m)
	case message.PrepareAssignment:
		h.reportMissingFiles()
		return message.Done{}, h.prepareAssignment(m)
	case message.EndTasks:
		return message.Done{}, h.endTasks(m)
	case message.Summarize:
		return h.summarize(), nil
	case message.Propose:
		return h.propose(m), nil
	case message.SetRoster:
		return message.Done{}, h.setRoster(ctx, m)
	case message.FetchState:
		return h.fetchState(ctx, m)
	case message.Leadership:
		return message.Done{}, h.keepLeadership(m)
	case message.Halt:
		return h.halt(m.Timeout)
	case message.CheckState:
		return h.checkState(m)
	case message.ReadSegment:
		data, err := h.readSegment(m.Ref)
		return message.Segment{Data: data}, err
	case message.SaveManifest:
		if m.Replace != 0 {
			return message.Done{}, h.Store.Replace(m.Replace, m.Manifest)
		}
		return h.publish(m.Manifest)
	case message.Scrub:
		return h.scrub(ctx, m), nil
	case message.Probe:
		return message.Done{}, h.Store.Probe(m.Generation, m.Checkpoint)
	case message.Retain:
		return message.Done{}, h.Store.Retain(ctx, m.Checkpoints)
	case message.NotifySources:
		if d := h.deployment(); d != nil {
			return message.Done{}, d.notifySources(ctx, m.Checkpoint)
		}
		return message.Done{}, nil
	case message.AppendLog:
		return message.Done{}, h.Store.Append(m.Entry)
	case message.CutLog:
		return message.Done{}, h.Store.CutLog(m.Checkpoint)
	case message.SealLog:
		return h.sealLog(ctx, m)
	case message.FoldLog:
		return h.foldLog(m)
	case message.AdoptSegments:
		return h.adoptSegments(ctx, m)

	case message.PutPack, message.BeginDownload, message.GetRange:
		return h.courier.Handle(ctx, m)
	case message.Reread:
		return h.reread(ctx, m)

	// These come from outside the job, and change nothing of it.
	case message.ReadRow:
		return h.readRow(ctx, m)
	case message.Subscribe:
		return watching{h}.subscribe(m), nil
	case message.ReadCommits:
		return watching{h}.readCommits(ctx, m), nil
	case message.ReadPage:
		return watching{h}.readPage(ctx, m)
	case message.ReadTap:
		return h.readTap(m)
	case message.ListDropped:
		return h.listDropped(m), nil
	case message.ReadState:
		return h.readState(ctx, m)
	}
	return nil, fmt.Errorf("%T is not a request to a host", request)
}

// receive handles a [message.Schedule] from the leader. It ignores other messages.
func (h *Host) receive(msg any) {
	d := h.deployment()
	m, ok := msg.(message.Schedule)
	if d == nil || !ok {
		return
	}
	next := int64(-1)
	if !m.Next.IsZero() {
		next = h.Clock.MonoAt(m.Next)
	}
	c := d.env.Conditions
	c.Next.Store(next)
	c.Interval.Store(int64(m.Interval))
	c.Deadline.Store(int64(m.Deadline))
	c.Awaited.Store(m.IsAwaited || m.Haste >= message.Hurrying)
	c.Full.Store(m.Full)
	if m.Live == "" {
		c.Live.Store(nil)
	} else {
		c.Live.Store(&m.Live)
	}
	c.Injected.Store(m.Injected)
	c.Hurries.Store(m.Haste >= message.Hurrying)
	c.Stops.Store(m.Haste == message.Stopping)
	c.Knobs.Set(m.Knobs.Linger)
	d.pulse.stir()
}

// LastHalt limits the time for tasks to return from user code if no other attempt follows.
const LastHalt = 5 * time.Second

// closeTimeout limits the time to end the tasks and to close the state directory.
const closeTimeout = LastHalt + 15*time.Second

// Close ends the host's tasks and releases its state directory. If a task does not return or the disk does not
// respond, Close leaves them to the end of the process and returns an error.
func (h *Host) Close() error {
	h.Exchange.removeHost(h)
	err, ended := env.Within(closeTimeout, func() error {
		h.requests.end()
		_, _ = h.halt(LastHalt) // a task that does not return keeps the store from closing
		h.system.Shutdown()
		if err := h.Store.FoldLocalLog(); err != nil { // after a failure, an earlier release may run next
			h.Log.Warn("the commit log stays until the next start", "err", err)
		}
		err := h.Store.Close()
		for _, s := range h.replicas {
			err = errors.Join(err, s.Close())
		}
		return err
	})
	if !ended {
		err = fmt.Errorf("close state directory %s: not done after %v: the disk does not respond, or "+
			"a task of the flow is still writing; the last checkpoint is intact", h.Dir, closeTimeout)
	}
	return err
}
