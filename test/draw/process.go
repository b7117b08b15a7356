package draw

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/aside"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

const (
	interval  = time.Second // of checkpoints
	bucketURL = "mem://bucket/drawn"
)

// A process runs the flow of a script.
type process struct {
	*actors.Job
	run      *run
	stop     context.CancelFunc
	isKilled atomic.Bool
	killAt   atomic.Value   // a fault point
	requests sync.WaitGroup // for moves and savepoints
	done     chan struct{}
	err      error
	timing   *timing

	restored, durable, committed atomic.Uint64            // checkpoints
	commits                      chan stats.CheckpointRun // those that the run has yet to sample
	isIdle                       atomic.Bool              // the latest checkpoint was unchanged, and skipped
	unanswered                   atomic.Int32             // requests
	savepointsDue                atomic.Int32             // of these, for savepoints
	groupsLeft                   atomic.Int64             // of a move, at the latest commit
	movedAt                      atomic.Int64             // when groupsLeft last changed, since the start
}

// graph builds the flow.
func (r *run) graph() (*plan.Graph, error) {
	guarantee := dataflow.ExactlyOnce
	if slices.ContainsFunc(r.destinations, func(d *Destination) bool { return d.AtLeastOnce }) {
		guarantee = dataflow.AtLeastOnce
	}
	flow := dataflow.Define("drawn", guarantee, func(g *dataflow.Graph, _ struct{}) {
		nodes := map[string]node{}
		for _, l := range r.Sources {
			source{r.inputs[l.Name], &r.service}.read(&site{g, l, r.starts}, nodes)
		}
		for _, s := range r.Steps {
			var in []node
			for _, name := range s.Inputs {
				in = append(in, nodes[name])
			}
			nodes[s.Name] = verbNamed(s.Verb).build(&site{g, Line{s.Name, s.Words}, r.starts}, in)
		}
		for i, o := range r.outputs() {
			name, n := fmt.Sprint("out", i), nodes[o.From]
			if r.models[o.From].isTable {
				n.stream = dataflow.FlatMap(n.table.Updates(), name+"-rows", weighted)
			}
			if o.Has("Serve") {
				r.serve(n.table, i)
			}
			r.destinations[i].Write(n.stream, name)
		}
	})
	if r.keyGroups > 0 {
		flow = flow.WithKeyGroups(r.keyGroups)
	}
	return flow.Build(&struct{}{})
}

// weighted yields the rows of an update; see [Event.At].
func weighted(u update) iter.Seq[Event] {
	both := []Event{{u.Key, u.Before.V, -1}, {u.Key, u.After.V, 1}}
	return slices.Values(both[bit(u.Kind == dataflow.Inserted) : 2-bit(u.Kind == dataflow.Deleted)])
}

func (r *run) config(p *process) actors.Config {
	cfg := actors.Config{
		Dir: r.dir, Parallelism: r.parallelism, CheckpointInterval: interval, ControlPeriod: interval / 2,
		StoreBytes: 16 << 20, Hosts: r.Settings.Int("hosts"), Fabric: fabric.Connect, Logger: r.log,
		From: r.from.Load(), DropState: r.dropsState.Load(), SkipUnchanged: true,
		CommitGap: r.Settings.millis("commits"), Retain: retained, Events: p.events(), Faults: p.pass,
	}
	if r.Settings.Has("paced") && !r.Settings.Has("micro-batches") {
		cfg.Policy, cfg.Goals.Latency, cfg.CPUs = newPacedPolicy, interval/5, &aside.Process{HasService: true}
	}
	if r.Settings.Has("micro-batches") {
		policy := func() governor.BatchPolicy { return governor.FixedBatch(200) }
		cfg.MicroBatch = &actors.MicroBatch{Interval: interval / 2, Every: 2, Policy: policy}
	}
	if r.Settings.Has("disk") {
		cfg.Goals.Memory, cfg.Goals.Disk, cfg.EvictAt = 16<<30, 1<<30, 1
	}
	if hasBucket(r.Settings) {
		cfg.Bucket = &actors.Bucket{Store: link{r.bucket, p}, URL: bucketURL, AllowRepeats: r.mayRepeat}
	}
	if r.Settings.Has("database") {
		cfg.Bucket.Store = r.connect(p)
	}
	if cfg.From != 0 {
		cfg.Consent = r.consent
	}
	if cfg.Consent.Repeats && cfg.Bucket != nil {
		cfg.Bucket.AllowRepeats = true
	}
	if r.Settings.Has("behind") {
		cfg.Bucket.Lag = time.Minute
	}
	return cfg
}

func (p *process) events() actors.Events {
	r := p.run
	return actors.Events{
		Restored: func(checkpoint uint64, _ time.Time) { p.restored.Store(checkpoint) },
		Checkpoint: func(c stats.Checkpoint) {
			r.from.Store(0)
			r.dropsState.Store(false)
			r.checkpoints.Add(1)
			r.checkpointAt.Store(int64(sinceStart()))
			p.isIdle.Store(p.durable.Swap(c.ID) == c.ID)
		},
		CheckpointRun: func(c stats.CheckpointRun) {
			if !c.Durable || c.Err != nil {
				return
			}
			p.committed.Store(c.ID)
			r.noteCommitted(c.Savepoint)
			p.noteMove()
			p.offer(c)
		},
		Damaged: func(err error) {
			if d, ok := errors.AsType[snapshot.Damage](err); !ok || d.Checkpoint != 0 || !r.hasEvent("damage") {
				r.report(fmt.Errorf("a start has skipped damage: %w", err))
			}
		},
	}
}

// offer lets the run sample a checkpoint or, for the zero value, a commit.
func (p *process) offer(c stats.CheckpointRun) {
	select {
	case p.commits <- c:
	default:
	}
}

// noteMove records the progress of a move.
func (p *process) noteMove() {
	if p.unanswered.Load() == 0 {
		return
	}
	if left := int64(p.Stats().Moving); p.groupsLeft.Swap(left) != left {
		p.movedAt.Store(int64(sinceStart()))
	}
}

// isMoving reports whether key groups have just moved. With a low threshold, each of them takes a checkpoint.
func (p *process) isMoving() bool { return sinceStart()-time.Duration(p.movedAt.Load()) < 2*interval }

// pass is called at each fault point.
func (p *process) pass(point string) {
	if point == env.BeforeInject {
		p.timing.injectedAt.Store(int64(sinceStart()))
	}
	if point == env.AfterCommit && len(p.commits) == 0 && p.run.Settings.Has("commits") {
		p.offer(stats.CheckpointRun{})
	}
	if p.killAt.Load() == point {
		p.kill()
	}
}

// start starts a process.
func (r *run) start() error {
	g, err := r.graph()
	if err != nil {
		return err
	}
	p := &process{run: r, done: make(chan struct{}), timing: r.newTiming()}
	r.timing.Store(p.timing)
	if r.album != nil {
		p.commits = make(chan stats.CheckpointRun, 16)
	}
	if r.from.Load() != 0 {
		for _, in := range r.inputs {
			in.ledger.rewind()
		}
	}
	r.safe.Store(nil)
	if p.Job, err = actors.New(g, r.config(p)); err != nil {
		return err
	}
	r.process, r.starts = p, r.starts+1
	if r.release > 0 && r.renamesSplitter() {
		r.newSplitters++
	}
	r.watched.Store(p.Job)
	var ctx context.Context
	ctx, p.stop = context.WithCancel(context.Background())
	go func() {
		defer close(p.done)
		p.err = p.Run(ctx)
		p.requests.Wait()
		p.err = errors.Join(p.err, p.Close())
		if p.isKilled.Swap(true) {
			r.gate.closed.Add(-1)
		}
	}()
	return nil
}

// halt kills the process, if there is one, and waits for its end.
func (r *run) halt() {
	if r.process != nil {
		r.process.kill()
		<-r.process.done
	}
}

// kill cuts the process off from the bucket and from the servers of sinks, and ends it.
func (p *process) kill() {
	if !p.isKilled.Swap(true) {
		p.run.gate.closed.Add(1)
		p.Cancel()
	}
}

// hasWorked reports whether the process has taken a checkpoint. One that is stopped before it has started leaves all as
// the one before has left it.
func (p *process) hasWorked() bool { return p.Stats().Checkpoints.Completed > 0 }

// await reports whether the process ends within some time. Meanwhile it samples the checkpoints.
func (p *process) await(d time.Duration) bool {
	select {
	case <-p.done:
		return true
	default:
	}
	for timeout := time.After(d); ; {
		select {
		case <-p.done:
			return true
		case <-timeout:
			return false
		case c := <-p.commits:
			p.run.report(p.run.sample(c))
		}
	}
}

// request asks the job for something in the background. The request counts as a hit if it succeeds. It must succeed
// if the job is calm and no other event comes before the answer.
func (p *process) request(hit string, f func(context.Context) error) {
	r := p.run
	startTime := interval
	if r.Settings.Has("behind") { // the first attempt waits for two slow writes
		startTime = 2 * interval
	}
	isCalm, events := sinceStart() >= max(r.calmFrom, startTime) && !r.hasEvent("fail"), r.events.Load()
	mayRefuse := hit != "savepoint" && r.Settings.Has("micro-batches")
	p.unanswered.Add(1)
	p.requests.Go(func() {
		defer p.unanswered.Add(-1)
		if err := f(context.Background()); err == nil {
			r.hit(hit)
		} else if isCalm && !mayRefuse && r.events.Load() == events {
			r.report(fmt.Errorf("a calm job has refused the request %q: %w", hit, err))
		} else {
			cmp.Or(r.log, slog.New(slog.DiscardHandler)).Info(hit, "err", err)
		}
	})
}

// A link is the connection of a process to the bucket.
type link struct {
	blob.Store
	p *process
}

var errKilled = errors.New("the process is gone")

func (l link) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if l.p.isKilled.Load() {
		return errKilled
	}
	return l.Store.Put(ctx, name, body, size)
}

func (l link) Delete(ctx context.Context, names []string) error {
	if l.p.isKilled.Load() {
		return errKilled
	}
	return l.Store.Delete(ctx, names)
}
