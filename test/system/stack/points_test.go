//go:build system

package stack

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/test/kit/writers"
)

// Points of package failpoint that the simulator acts on. TestPointsExist checks the names.
const (
	logWrite          = "control.write"
	logSynced         = "control.synced"
	proposeCheckpoint = "control.propose-checkpoint"
	proposeEpoch      = "control.propose-epoch"
	diskProbe         = "node.probe"
	volumeWrite       = "volume.write"
	volumeSync        = "volume.sync"
	volumeSynced      = "volume.synced"
	volumeRename      = "volume.rename"
	volumeRemove      = "volume.remove"
	volumeCall        = "volume.call"
	taskEncode        = "task.encode"
	taskFill          = "task.fill"
)

// Points of the simulator itself.
const (
	bucketRead  = "download" // before a pack of segments is read from a bucket
	bucketWrite = "upload"
	midFill     = "filling" // after a checkpoint in the middle of a backfill
)

// Points by when they are passed, and by what can happen there.
var (
	startPoints = []string{
		env.BeforeBegin, env.AfterBegin, env.BeforeRecommit, env.BeforeRecover, env.AfterRecover, proposeEpoch,
	}
	checkpointPoints = append(env.Points()[slices.Index(env.Points(), env.BeforeInject):], taskEncode)
	// confirmPoints surround the confirmation of a checkpoint.
	confirmPoints = []string{env.BeforePublish, proposeCheckpoint, env.AfterPublish, env.BeforeCommit, env.AfterCommit}
	diskPoints    = []string{logWrite, logSynced, volumeWrite, volumeSync, volumeSynced, volumeRename, volumeRemove}

	// failingPoints have the errors of a disk, and roomPoints also those of one that is full.
	roomPoints    = []string{logWrite, diskProbe, volumeWrite, volumeSync}
	failingPoints = append([]string{volumeRename, volumeRemove, volumeCall}, roomPoints...)
	// waitingPoints wait for a disk that is slow or hangs. Those of package volume cannot: their callers hold mutexes,
	// and virtual time stands still while a goroutine waits for one. The engine's points before them stand in.
	waitingPoints = []string{logWrite, diskProbe, env.BeforeBegin, env.BeforePut, env.BeforeFlush, env.BeforePublish}
)

// An ailment is a fault of a machine that lasts for some time.
type ailment struct {
	err      error         // of its disk
	delay    time.Duration // of each use of its disk
	hangs    bool          // its disk does not answer
	isPaused bool          // its process stands still
}

// ail gives a machine an ailment for some time.
func (w *world) ail(m *machine, a ailment, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m.ailments = append(m.ailments, &a)
	w.later(d, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		m.ailments = slices.DeleteFunc(m.ailments, func(other *ailment) bool { return other == &a })
	})
}

// ailmentOf returns the sum of the ailments of a machine.
func (w *world) ailmentOf(m *machine) (sum ailment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, a := range m.ailments {
		sum = ailment{cmp.Or(a.err, sum.err), max(a.delay, sum.delay), a.hangs || sum.hangs, a.isPaused || sum.isPaused}
	}
	return sum
}

// plainMachine has a file system that Badger cannot use, so its volumes have the plain writer.
const plainMachine = "n2"

// passPoint is the handler of package failpoint.
func (w *world) passPoint(point, where string) error {
	p := w.processAt(where)
	if p == nil {
		return nil
	}
	switch point { // work takes no virtual time by itself, so nothing would happen during it
	case taskEncode:
		time.Sleep(time.Duration(w.cluster.number("encode")) * time.Microsecond)
	case taskFill:
		time.Sleep(w.cluster.duration("fill"))
	}
	if p.name == plainMachine && !p.isDead() {
		if err := writers.RefuseBadger(point, where); err != nil {
			return err
		}
	}
	return w.pass(p, point, where)
}

// processAt returns the process that has a path, or the latest one with a name.
func (w *world) processAt(where string) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range slices.Backward(w.processes) {
		if rest, ok := strings.CutPrefix(where, p.disk.dir); ok && (rest == "" || rest[0] == '/') || where == p.name {
			return p
		}
	}
	return nil
}

// pass is called at each point that a process passes, with the path if it is one of a disk.
func (w *world) pass(p *process, point, path string) error {
	w.springTrap(p, point) // before a sync counts, so that a crash there finds the disk at work
	if point == logSynced || point == volumeSynced {
		w.hasSynced.Store(true)
		if err := p.disk.synced(path); err != nil {
			w.fail("simulator", "keep what is durable: %v", err)
		}
	}

	a, waits := w.ailmentOf(p.machine), slices.Contains(waitingPoints, point)
	if waits && a.delay > 0 {
		w.count("disk is slow")
		time.Sleep(a.delay)
	}
	mayPause := waits || !strings.Contains(point, ".")
	for ; !p.isDead() && (waits && a.hangs || mayPause && a.isPaused); a = w.ailmentOf(p.machine) {
		if a.hangs {
			w.count("disk hangs")
		}
		time.Sleep(step / 2)
	}

	switch {
	case !slices.Contains(failingPoints, point):
	case p.isDead():
		return syscall.EIO
	case a.err == syscall.EIO:
		w.count("disk fails")
		return a.err
	case a.err != nil && slices.Contains(roomPoints, point):
		w.count("disk is full")
		return a.err
	}
	return nil
}

// A trap catches the first process that comes to a point.
type trap struct {
	point  string
	spares *machine // may be nil
	caught chan *process
	opened chan struct{} // closed when the process may go on
}

func (w *world) springTrap(p *process, point string) {
	w.mu.Lock()
	t := w.trap
	springs := t != nil && t.point == point && t.spares != p.machine && !p.isDead()
	if springs {
		w.trap = nil
	}
	w.mu.Unlock()
	if springs {
		t.caught <- p
		<-t.opened
	}
}

// trapTime is how long a trap waits for a point that is passed in the normal course.
const trapTime = 4 * time.Second

// catch waits until a process comes to a point, where it stays until time passes or w.release is called. It returns nil
// if none comes within a limit. Provoke is called when the trap is set.
func (w *world) catch(point string, spares *machine, limit time.Duration, provoke func()) *process {
	t := &trap{point, spares, make(chan *process, 1), make(chan struct{})}
	open := sync.OnceFunc(func() { close(t.opened) })
	w.mu.Lock()
	w.trap = t
	w.mu.Unlock()
	provoke()

	w.feed(trapTime)
	p := w.wait(limit, t.caught)
	w.feed(2 * time.Second)
	if p == nil {
		w.say("no node comes to %s", point)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.trap = nil
		open()
		return nil
	}
	w.say("%s is at %s", p.name, point)
	w.count("trap " + point)
	w.release = open
	return p
}

// aim waits for the point that the word at names, and then for as many microseconds as the word then says. It brings
// about the restart, move, backfill or download that the point belongs to. It returns the process that was there, or
// nil.
func (w *world) aim(f words) *process {
	point := f.text("at")
	if point == "" {
		return nil
	}
	p := w.catch(point, nil, trapTime, func() {
		switch {
		case slices.Contains(startPoints, point):
			w.restart(crash{}, time.Second, w.choose("lead", f, nil)...)
		case slices.Contains(env.MovePoints(), point):
			j := w.jobOf(f)
			w.rescale(j, int(j.parallelism.Load())%4+1)
		case point == taskFill || point == midFill:
			w.strikeDeploy(words{"job=" + f.text("job")})
		case point == bucketRead:
			w.strikeDownload(words{"job=" + f.text("job")})
		}
	})
	if f.has("then") {
		w.sleep(time.Duration(f.number("then")) * time.Microsecond)
	}
	return p
}
