// Package loads plays randomized runs whose source loads its tables, and judges each result that a reader can see.
//
// A seed draws the log of a database with loads and bad rows, the settings and thresholds, and events such as kills,
// moves and deployments. The result of a [Query] goes to a sink, and is served and watched. Each commit, each answer
// and each copy of a watcher must be the result of plain loops for a state that the database has had, and never for an
// earlier one than before. Package watch has further rules for watchers.
package loads

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/wire/wiretest/fabric"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/test/draw/watch"
	"github.com/flyball-stream/flyball/test/kit/threshold"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// Table is the type of all tables.
type Table = dataflow.Table[int64, int64]

// A Query makes a table of two others. It has the releases 0 and 1, between which deployments alternate.
type Query struct {
	Build func(a, b Table, release int) Table
	// Answer returns the same by plain loops, or nil if the query fails.
	Answer func(a, b Rows, release int) Rows
	// Options are for the sink and the server.
	Options []dataflow.Option
}

const interval = 400 * time.Millisecond

// A run is a seed that is being played.
type run struct {
	Query
	r       *rand.Rand
	cfg     actors.Config
	source  dataflow.Source[change]
	target  *target
	lookups [Keys]observer
	release int
	events  []string
	watchers

	// The current process.
	job      *actors.Job
	stop     context.CancelFunc
	killAt   atomic.Value // a fault point
	done     chan struct{}
	err      error
	requests sync.WaitGroup
}

// Coverage lists the cases that a run has met.
type Coverage struct {
	WhileHeld  []string // the events that have come while results were held back
	HasCommits bool     // between checkpoints
	Watchers   watch.Hits
}

// Play plays the run of a seed in virtual time, and returns the first fault. It sets the thresholds of the process, so
// the test must not be parallel.
func Play(t *testing.T, seed uint64, q Query) (c Coverage, err error) {
	restore, err := threshold.Set(threshold.Draw(rand.New(rand.NewPCG(seed, 6))))
	if err != nil {
		return c, err
	}
	defer restore()
	virtual.Test(t, func(t *testing.T) {
		r := &run{Query: q, r: rand.New(rand.NewPCG(seed, 5))}
		r.drawSource()
		r.drawConfig(t.TempDir())
		r.drawCommits(rand.New(rand.NewPCG(seed, 7)))
		r.startWatchers(seed)
		defer r.audience.Close()
		if err = r.start(); err != nil {
			return
		}
		if c.WhileHeld, err = r.play(); err == nil {
			c.Watchers, err = r.judgeWatchers()
		}
		if err != nil {
			err = fmt.Errorf("%w; after %q", err, r.events)
		}
		r.job.Cancel()
		<-r.done
		c.HasCommits = r.target.hasInterim.Load()
	})
	return c, err
}

func (r *run) drawSource() {
	isTopic := r.r.IntN(3) == 0
	d := drawDatabase(r.r, isTopic)
	r.source = feed{topic{d.log}}
	if isTopic {
		r.source = topic{d.log}
	}
	o := observer{answers: make([][]Rows, 2)}
	for release := range o.answers {
		for _, s := range d.states {
			o.answers[release] = append(o.answers[release], r.Answer(s[0], s[1], release))
		}
	}
	r.target = &target{observer: o, rows: Rows{0: -1, Keys: -1}, written: map[int64]bool{}}
	for key := range r.lookups {
		r.lookups[key] = o
	}
	r.plain, r.holds = o, d.holds
}

func (r *run) drawConfig(dir string) {
	r.cfg = actors.Config{
		Dir: dir, CheckpointInterval: interval, ControlPeriod: interval, StoreBytes: 16 << 20, SkipUnchanged: true,
		Fabric: fabric.Connect,
	}
	switch r.r.IntN(6) {
	case 0, 1:
		r.cfg.Hosts = 3
	case 2:
		r.cfg.Goals.Memory, r.cfg.Goals.Disk, r.cfg.EvictAt = 16<<30, 1<<30, 1
	case 3:
		policy := func() governor.BatchPolicy { return governor.FixedBatch(3) }
		r.cfg.MicroBatch = &actors.MicroBatch{Interval: interval / 4, Every: 4, Policy: policy}
	}
}

// drawCommits lets half of the runs commit between checkpoints. It has its own numbers, so that a seed has the same
// events with and without commits.
func (r *run) drawCommits(own *rand.Rand) {
	if gap := interval / 4 >> own.IntN(4); own.IntN(2) == 0 || *allCommit {
		r.cfg.CommitGap = gap
	}
	if *allCommit {
		r.cfg.MicroBatch = nil // they rule out commits
	}
}

func (r *run) build(g *dataflow.Graph, _ struct{}) {
	one := dataflow.Parallelism(1)
	log := dataflow.Read(g, "log", r.source, dataflow.ReadParallelism[change](1))
	var tables [2]Table
	for i, name := range []string{"a", "b"} {
		own := dataflow.Filter(log, name+"-changes", func(c change) bool { return c.Table == int64(i) }, one)
		byKey := dataflow.KeyBy(own, name+"-key", func(c change) int64 { return c.Key }, one)
		rows := dataflow.Upsert(byKey, name+"-rows", func(c change) (int64, bool) { return c.Value, c.Value != 0 })
		tables[i] = dataflow.MapRows(rows, name+"-slow", func(_, value int64) (int64, bool) {
			time.Sleep(readTime * 2 / 3) // so that a fill spans checkpoints and events
			return value, true
		})
	}
	result := r.Build(tables[0], tables[1], r.release)
	dataflow.Serve(result, "served", append(r.served.Options(), r.Options...)...)
	r.served.Write(result, "history", r.Options...)
	opts := append([]dataflow.Option{func(s *plan.Step) { s.NeedsRows = true }}, r.Options...)
	dataflow.Write(dataflow.Publish(result, "target"), "target", r.target, opts...)
}

// start starts a process.
func (r *run) start() error {
	g, err := dataflow.Define("loads", dataflow.ExactlyOnce, r.build).WithKeyGroups(12).Build(&struct{}{})
	if err != nil {
		return err
	}
	r.killAt.Store("")
	r.cfg.Parallelism = 1 + r.r.IntN(3)
	r.cfg.Faults = func(point string) {
		if r.killAt.Load() == point {
			r.job.Cancel()
		}
	}
	job, err := actors.New(g, r.cfg)
	if err != nil {
		return err
	}
	var ctx context.Context
	ctx, r.stop = context.WithCancel(context.Background())
	r.job, r.done = job, make(chan struct{})
	r.watched.Store(job)
	go func() {
		defer close(r.done)
		r.err = job.Run(ctx)
		r.requests.Wait()
		r.err = errors.Join(r.err, job.Close())
	}()
	return nil
}

// Events are the things that happen to a job.
var Events = []string{"kill", "stop", "deploy", "refill", "rescale", "move", "decline"}

func (r *run) play() (whileHeld []string, err error) {
	for range 8 {
		if err := r.observe(time.Duration(r.r.Int64N(int64(interval) << r.r.IntN(5)))); err != nil {
			return nil, err
		}
		event := Events[r.r.IntN(len(Events))]
		if s := r.job.Stats(); len(s.Holds) > 0 || s.Filling {
			whileHeld = append(whileHeld, event)
		}
		r.events = append(r.events, event)
		r.audience.Note(event)
		if err := r.carryOut(event); err != nil {
			return nil, err
		}
	}
	answers := r.target.answers[r.release]
	want := answers[len(answers)-1]
	for range 120 {
		if err := r.observe(time.Second); err != nil {
			return nil, err
		}
		if got, _ := r.target.look(); maps.Equal(got, want) && r.serves(want) {
			return whileHeld, nil
		}
	}
	got, _ := r.target.look()
	return nil, fmt.Errorf("the last result %v has not come; the target has %v, and the job holds %v", want, got,
		r.job.Stats().Holds)
}

func (r *run) carryOut(event string) error {
	job, own := r.job, rand.New(rand.NewPCG(r.r.Uint64(), 0))
	switch event { // a request fails if the process ends first
	case "rescale":
		r.requests.Go(func() { _, _ = job.Rescale(context.Background(), 1+own.IntN(3)) })
		return nil
	case "move":
		r.requests.Go(func() { _ = job.Move(context.Background(), actors.Change{Owners: scatter(own)}) })
		return nil
	case "decline":
		r.target.declines.Store(true)
		return nil
	case "stop":
		r.stop()
	default:
		points := env.Points()
		r.killAt.Store(points[own.IntN(len(points))])
		defer time.AfterFunc(interval, job.Cancel).Stop()
	}
	<-r.done
	if event == "deploy" {
		r.release = 1 - r.release
	}
	if event == "refill" {
		r.target.differs.Store(true)
	}
	return r.start()
}

// scatter gives all key groups random owners.
func scatter(r *rand.Rand) func(*plan.Plan, *plan.Assignment) error {
	return func(_ *plan.Plan, a *plan.Assignment) error {
		for _, v := range a.Vertices {
			for g := range v.Owners {
				v.Owners[g] = uint16(r.IntN(len(v.Tasks)))
			}
		}
		return nil
	}
}

// observe judges the target and the answers for some time.
func (r *run) observe(d time.Duration) error {
	for key, until := int64(0), time.Now().Add(d); time.Now().Before(until); key = (key + 1) % Keys {
		select {
		case <-r.done:
			return fmt.Errorf("the flow has ended: %w", r.err)
		case <-time.After(interval / 8):
		}
		got, ok := r.lookUp(key)
		if o := &r.lookups[key]; ok && !o.see(func(answer Rows) bool { return textOf(answer, key) == got }) {
			return fmt.Errorf("key %d is served as %q, which no state from %d on gives", key, got, o.state)
		}
	}
	_, err := r.target.look()
	return err
}

// lookUp returns the served row of a key, or "" for none, and whether there is an answer.
func (r *run) lookUp(key int64) (row string, ok bool) {
	ctx, cancel := context.WithTimeout(context.Background(), interval/4)
	defer cancel()
	got, err := r.job.ReadRow(ctx, "served", strconv.FormatInt(key, 10))
	return string(got.JSON), err == nil
}

func (r *run) serves(want Rows) bool {
	for key := range int64(Keys) {
		if got, ok := r.lookUp(key); !ok || got != textOf(want, key) {
			return false
		}
	}
	return true
}

func textOf(rows Rows, key int64) string {
	if value, ok := rows[key]; ok {
		return strconv.FormatInt(value, 10)
	}
	return ""
}
