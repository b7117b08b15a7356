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
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
)

const interval = time.Second // of checkpoints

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
				dataflow.Serve(n.table, name+"-served")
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
		Events: actors.Events{Checkpoint: func(stats.Checkpoint) {
			r.from.Store(0)
			r.dropsState.Store(false)
			r.checkpoints.Add(1)
			r.checkpointAt.Store(int64(sinceStart()))
		}},
		Faults: func(point string) {
			if p.killAt.Load() == point {
				p.kill()
			}
		},
	}
	if r.Settings.Has("micro-batches") {
		policy := func() governor.BatchPolicy { return governor.FixedBatch(200) }
		cfg.MicroBatch = &actors.MicroBatch{Interval: interval / 2, Every: 2, Policy: policy}
	}
	if r.Settings.Has("disk") {
		cfg.Goals.Memory, cfg.Goals.Disk, cfg.EvictAt = 16<<30, 1<<30, 1
	}
	if hasBucket(r.Settings) {
		cfg.Bucket = &actors.Bucket{Store: link{r.bucket, p}, URL: "mem://bucket/drawn", AllowRepeats: r.mayRepeat}
	}
	if r.Settings.Has("behind") {
		cfg.Bucket.Lag = time.Minute
	}
	return cfg
}

// start starts a process.
func (r *run) start() error {
	g, err := r.graph()
	if err != nil {
		return err
	}
	p := &process{run: r, done: make(chan struct{})}
	if p.Job, err = actors.New(g, r.config(p)); err != nil {
		return err
	}
	r.process, r.starts = p, r.starts+1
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

// await reports whether the process ends within some time.
func (p *process) await(d time.Duration) bool {
	select {
	case <-p.done:
		return true
	default:
	}
	select {
	case <-p.done:
		return true
	case <-time.After(d):
		return false
	}
}

// request asks the job for something in the background. The request counts as a hit if it succeeds.
func (p *process) request(hit string, f func(context.Context) error) {
	p.requests.Go(func() {
		if err := f(context.Background()); err == nil {
			p.run.hit(hit)
		} else {
			cmp.Or(p.run.log, slog.New(slog.DiscardHandler)).Info(hit, "err", err)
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
