package draw

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/test/draw/watch"
	"github.com/flyball-stream/flyball/test/kit/threshold"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var logs = flag.Bool("draw.log", false, "print the log of the flows")

// A run is a script that is being played, with all that outlives its processes.
type run struct {
	*Script      // with the steps of one release
	releases     *Script
	t            *testing.T
	log          *slog.Logger
	models       map[string]*model // for all input
	inputs       map[string]*input
	service      service
	bucket       *blobtest.Memory
	gate         Gate
	destinations []*Destination // by output

	process     *process
	dir         string
	parallelism int
	keyGroups   int // 0 for the default
	starts      int
	mayRepeat   bool          // the bucket has been told to go on nevertheless
	calmFrom    time.Duration // before this time, results may be delayed

	history
	databases
	watchers
	release         int
	album           *album // nil in a fork
	isFromSavepoint bool   // a fork that goes back, so a sink that needs rows gets them again
	isDamaged       bool   // the directory may not have healed yet
	timing          atomic.Pointer[timing]
	safe            atomic.Pointer[snapshot.Manifest] // a checkpoint that is known to survive any crash
	from            atomic.Uint64                     // the checkpoint for the next start
	dropsState      atomic.Bool

	bucketAway, bucketRefused, checkpoints, logEntries atomic.Int64
	events, packs                                      atomic.Int64 // carried out, and uploaded
	checkpointAt                                       atomic.Int64 // of the latest one, since the start

	mu         sync.Mutex
	hits       map[string]bool
	savepoints []uint64
	fault      error // the first one that was reported
}

// A history has what decides, besides the release, which output is right.
type history struct {
	hasGoneBack       bool // to the savepoint, or after a failover
	hasLostLag        bool // a disk was lost while the bucket was behind
	hasAllowedRepeats bool // as a remedy after a failover
	newSplitters      int  // starts after a deploy at which a splitter of hot keys has had another name
}

// Play plays a script in virtual time, and fails the test with the script if a check fails. It returns the events that
// have taken effect, and the failpoints that were reached. It sets the thresholds of the process, so the test must not
// be parallel.
func Play(t *testing.T, s *Script, sinks []Sink) (hits map[string]bool) {
	t.Helper()
	restore, err := threshold.Set(s.Thresholds)
	if err != nil {
		t.Fatal(err)
	}
	defer restore()
	r, before := &run{releases: s, inputs: map[string]*input{}, hits: map[string]bool{}}, failpoint.Hits()
	defer failpoint.Handle(func(point, _ string) error {
		if timing := r.timing.Load(); timing != nil {
			timing.spend(point)
		}
		return nil
	})()

	virtual.Test(t, func(t *testing.T) {
		fail := func(err error) {
			if err != nil && !r.isRefusal(err) {
				t.Errorf("at %v: %v\n%v", sinceStart().Round(time.Millisecond), err, s)
			}
		}
		t.Cleanup(func() { fail(checkGoroutines()) }) // after the servers of sinks have closed
		r.t = t
		fail(r.playAll(append([]Sink{Memory, mirrors}, sinks...)))
	})
	for point, n := range failpoint.Hits() {
		r.hits[point] = n > before[point]
	}
	return r.hits
}

// playAll plays the script, resumes from its images, and looks for leftovers.
func (r *run) playAll(sinks []Sink) error {
	if err := r.prepare(sinks); err != nil {
		return err
	}
	r.keyGroups, r.album = r.Settings.Int("groups"), newAlbum(r.releases)
	for _, in := range r.inputs {
		in.ledger.observe = func(split, offset int) { r.judgeAcknowledgement(in, split, offset) }
	}
	defer r.halt()
	r.startAudiences(func(table string) watch.Source { return watch.OfJob(r.watched.Load, table) })
	defer r.closeAudiences()
	err := r.play()
	if err == nil {
		err = r.endWatchers()
	}
	if err = cmp.Or(r.reported(), err); err != nil {
		return err
	}
	r.timing.Store(nil)
	return cmp.Or(r.checkFiles(), r.checkImages(), checkDescriptors(filepath.Dir(r.t.TempDir())))
}

// isRefusal reports whether an error is one with which a sink must end the flow.
func (r *run) isRefusal(err error) bool {
	last := len(r.Outputs) - 1
	return len(r.destinations) > last && r.destinations[last].NeedsTimes && r.models[r.Outputs[last].From].lacksTimes &&
		strings.Contains(err.Error(), "the record has no event time")
}

func (r *run) hit(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hits[what] = true
}

// hitEach notes the name of each word, between a prefix and a suffix.
func (r *run) hitEach(prefix string, w Words, suffix string) {
	for _, word := range w {
		r.hit(prefix + nameOf(word) + suffix)
	}
}

// report fails the run from any goroutine, unless err is nil.
func (r *run) report(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fault = cmp.Or(r.fault, err)
}

func (r *run) reported() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fault
}

func (r *run) takeSavepoint(ctx context.Context, p *process) error {
	p.savepointsDue.Add(1)
	defer p.savepointsDue.Add(-1)
	id, err := p.Savepoint(ctx, "")
	if err == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.savepoints = append(r.savepoints, id)
	}
	return err
}

func (r *run) savepointList() []uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.savepoints)
}

func (r *run) prepare(sinks []Sink) (err error) {
	if err = r.use(0); err != nil {
		return err
	}
	if *logs {
		r.log = slog.New(slog.NewTextHandler(r.t.Output(), nil))
	}
	for _, l := range r.Sources {
		r.inputs[l.Name] = newInput(l)
	}
	r.bucket, r.served = blobtest.NewMemory(), r.releases.newServed()
	if r.hasDatabase() {
		sinks = append(sinks, r.openDatabases())
	}
	for _, o := range r.Outputs {
		i := slices.IndexFunc(sinks, func(s Sink) bool { return s.Name == o.Name })
		if i < 0 || r.models[o.From] == nil && o.isIn(0) {
			return fmt.Errorf("there is no sink %s, or no stream %s", o.Name, o.From)
		}
		r.destinations = append(r.destinations, sinks[i].Open(r.t, o.Words, &r.gate))
	}

	r.service.refusesReturns, r.service.slowRead = r.hasDatabase(), 30*time.Millisecond
	if r.Settings.Has("micro-batches") { // a longer read would end each batch
		r.service.slowRead = 3 * time.Millisecond
	}
	r.bucket.Before(func(ctx context.Context, op blobtest.Op, name string) error {
		if op == blobtest.Put && strings.HasPrefix(name, "log/") && r.bucketAway.Load() == 0 {
			r.logEntries.Add(1)
			r.hit("commit to bucket")
		}
		if r.bucketAway.Load() > 0 {
			r.bucketRefused.Add(1)
			r.hit("outage of-bucket")
			return operator.Unavailable(errors.New("connection refused"))
		}
		if op == blobtest.Put && strings.HasPrefix(name, "packs/") && r.hasSmallPacks() {
			r.packs.Add(1)
			return nil
		}
		if op == blobtest.Put && r.Settings.Has("behind") { // so that it is behind
			return sleep(ctx, interval*7/10)
		}
		return nil
	})
	r.dir, r.parallelism = filepath.Join(r.t.TempDir(), "state"), r.Settings.Int("parallelism")
	return nil
}

// play carries out the events, and checks the output at the end of each phase.
func (r *run) play() error {
	if err := r.start(); err != nil {
		return err
	}
	last := phases + 1
	if r.hasSource("lag") {
		last++
	}
	events := r.Events
	for phase := 1; phase <= last; phase++ {
		ends := time.Duration(phase)*phaseTime - time.Millisecond
		for ; len(events) > 0 && events[0].At <= ends; events = events[1:] {
			if err := cmp.Or(r.waitUntil(events[0].At), r.carryOut(events[0].Line)); err != nil {
				return err
			}
		}
		if err := r.waitUntil(ends); err != nil {
			return err
		}
		if err := cmp.Or(r.checkOutputs(sinceStart() == ends && ends >= r.calmFrom), r.checkVerdict()); err != nil {
			return err
		}
	}
	if err := r.checkCalm(); err != nil {
		return err
	}
	if err := cmp.Or(r.checkGarbage(), r.keepLastImages()); err != nil {
		return err
	}
	return r.end()
}

// waitUntil lets time pass. If a start is refused because of repeats, it follows the remedy.
func (r *run) waitUntil(at time.Duration) error {
	for remedies := 0; r.process.await(at - sinceStart()); remedies++ {
		if err := r.process.err; remedies > 2*len(r.Outputs)+r.failovers || !r.remedy(err) {
			return fmt.Errorf("the flow has ended: %v", err)
		}
		if err := r.start(); err != nil {
			return err
		}
	}
	return r.reported()
}

func (r *run) remedy(err error) bool {
	if r.log != nil && err != nil {
		r.log.Info("the flow has ended", "err", err)
	}
	switch {
	case err != nil && r.followFlags(err):
		return true
	case r.Settings.Has("hosts") && r.Settings.Has("commits") && !r.dropsState.Load() && r.dropOutput(err):
		return true // a plan does not see the commits in the logs of other hosts
	case err == nil || !r.hasLostLag:
		return false
	case strings.Contains(err.Error(), "-allow-repeats") && !r.mayRepeat:
		r.mayRepeat = true
		return true
	}
	return slices.ContainsFunc(r.destinations, func(d *Destination) bool { return d.Remedy != nil && d.Remedy(err) })
}

// disturb notes that the flow may need some time to get back to work.
func (r *run) disturb(d time.Duration) {
	r.calmFrom = max(r.calmFrom, sinceStart()+d+idleTime+4*interval)
}

// whenIdle ends the word for an event that has met an idle job.
const whenIdle = " when idle"

func (r *run) carryOut(e Line) error {
	p := r.process
	r.events.Add(1)
	r.noteFill(e.Name)
	r.noteForWatchers(e.Name)
	if p.isIdle.Load() {
		r.hit(e.Name + whenIdle)
	}
	switch e.Name {
	case "damage":
		return r.damage(e)
	case "healed":
		return r.noteHealed()
	case "stop", "kill", "lose", "deploy", "refuse":
		return r.restart(e)
	case "failover":
		return r.failOver(e)
	case "fail":
		r.service.mustFail.Store(true)
		r.disturb(phaseTime)
	case "savepoint":
		p.request(e.Name, func(ctx context.Context) error { return r.takeSavepoint(ctx, p) })
	case "rescale":
		r.parallelism = e.Int("parallelism")
		p.request(e.Name, func(ctx context.Context) error {
			_, err := p.Rescale(ctx, e.Int("parallelism"))
			return err
		})
	case "move":
		p.request(e.Name, func(ctx context.Context) error { return p.Move(ctx, actors.Change{Owners: scatter(e)}) })
	case "outage":
		r.beginOutage(e.Words)
	default:
		return fmt.Errorf("there is no event %q", e.Name)
	}
	r.disturb(2 * interval)
	return nil
}

// scatter gives all key groups random owners.
func scatter(e Line) func(*plan.Plan, *plan.Assignment) error {
	return func(_ *plan.Plan, a *plan.Assignment) error {
		r := rand.New(rand.NewPCG(uint64(e.Int("seed")), 3))
		for _, v := range a.Vertices {
			for g := range v.Owners {
				v.Owners[g] = uint16(r.IntN(len(v.Tasks)))
			}
		}
		return nil
	}
}

func (r *run) beginOutage(w Words) {
	d := w.Seconds("for")
	switch {
	case w.Has("of-source"):
		r.service.awayUntil.Store(int64(sinceStart() + d))
		r.hit("outage of-source")
	case w.Has("of-sink"):
		r.gate.closed.Add(1)
		before := r.gate.refused.Load()
		time.AfterFunc(d, func() {
			r.gate.closed.Add(-1)
			r.gate.firstRefused.Store(0)
			if r.gate.refused.Load() > before {
				r.hit("outage of-sink")
			}
		})
	default:
		r.bucketAway.Add(1)
		time.AfterFunc(d, func() { r.bucketAway.Add(-1) })
	}
	r.disturb(3 * d) // clients wait longer and longer
}

// restart ends the process and starts another one.
func (r *run) restart(e Line) error {
	points := append(env.Points(), env.MovePoints()...)
	p, isClean := r.process, e.Name == "stop" || e.Has("stopped")
	if isClean {
		if err := r.stop(p.stop); err != nil {
			return err
		}
	} else if e.Has("point") {
		p.killAt.Store(points[e.Int("point")%len(points)])
		if p.await(2 * interval) {
			r.hit(e.Name + " point")
		}
	}
	r.halt()
	r.hit(e.Name)
	r.gate.firstRefused.Store(0)

	if e.Name == "lose" {
		r.dir = filepath.Join(r.t.TempDir(), "state")
		r.hasLostLag = r.hasLostLag || r.Settings.Has("behind") && !(isClean && r.process.hasWorked())
	}
	r.parallelism = cmp.Or(e.Int("parallelism"), r.parallelism)
	time.Sleep(e.Seconds("down"))
	r.disturb(3 * interval)
	var err error
	switch e.Name {
	case "deploy":
		err = r.deploy(e.Words)
	case "refuse":
		err = r.refuse()
	}
	if err != nil {
		return err
	}
	return r.start()
}

// isStoppedInRestart reports whether an error is that of a stop between an injected failure and the next checkpoint.
// Such a flow has no final checkpoint, and must say so.
func (r *run) isStoppedInRestart(err error) bool {
	failedAt := time.Duration(r.service.failedAt.Swap(0))
	hasRecovered := time.Duration(r.checkpointAt.Load()) > failedAt+interval // one may have been under way
	return failedAt > 0 && !hasRecovered && (errors.Is(err, errInjected) || errors.Is(err, actors.ErrUnfinished))
}

// stop ends the process cleanly. A loader then takes the output.
func (r *run) stop(ask func()) error {
	hasEnded := r.expectCalmEnd()
	ask()
	if !r.process.await(time.Minute) {
		return errors.New("the flow does not end")
	}
	if err := r.process.err; r.remedy(err) || r.isStoppedInRestart(err) || r.isStoppedInFailover(err) {
		if err := r.start(); err != nil {
			return err
		}
		return r.stop(r.process.stop)
	} else if err != nil {
		return fmt.Errorf("the flow has not ended well: %w", err)
	}
	hasEnded()
	if err := r.checkLogs(0); err != nil && r.process.hasWorked() {
		return err
	}
	for _, d := range r.destinations {
		// Hosts in one process share a sink, and mix up the files in which it notes its commits.
		if d.Take != nil && r.process.hasWorked() && !r.Settings.Has("hosts") {
			if err := d.Take(); err != nil {
				return err
			}
		}
	}
	return nil
}

// end ends the run. With the word "again", one more process must find nothing to do.
func (r *run) end() error {
	if r.process.isMoving() { // the end interrupts the move like any other event
		r.events.Add(1)
	}
	if r.End.Has("drain") {
		if err := r.stop(r.process.Drain); err != nil {
			return err
		}
		return r.compare(r.models, func(*model) int64 { return endOfTime })
	}
	if r.End.Has("again") {
		e := Line{Name: "stop"}
		if hasBucket(r.Settings) {
			e = Line{"lose", Words{"stopped"}}
		}
		if err := cmp.Or(r.restart(e), r.waitUntil(sinceStart()+phaseTime/2)); err != nil {
			return err
		}
	}
	return cmp.Or(r.stop(r.process.stop), r.checkOutputs(false))
}
