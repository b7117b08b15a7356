package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/errno"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A node whose disk has errors ends. It could neither keep state nor vote, and the others handle a node that is lost.
// An error of a state directory alone only fails a checkpoint or an attempt, because it may pass. The disk has failed
//
//   - if a new file cannot be written,
//   - if a write misses its deadline (stall.go),
//   - if the Raft log cannot be written or is damaged, or
//   - if a job has no restart left, and its state directory has just had an error of the device.

const (
	// probeTicks is the time between two probes of a disk without errors, in ticks of the watchdog.
	probeTicks = 8
	// suspectTime is how long an error of the device may be the cause of a job's failure.
	suspectTime = time.Minute
)

var probePoint = failpoint.New("node.probe")

// A disk tells whether the disk of a node's directory works. Any goroutine may call its methods.
type disk struct {
	dir     string // for probes
	clock   env.Clock
	endNode context.CancelFunc

	writes       watchdog
	stallChanged chan struct{} // has an element if a stall has begun or ended

	latest    atomic.Pointer[deviceError]
	due       chan struct{}   // has an element if a probe is due
	failed    context.Context // ends with the reason
	setFailed context.CancelCauseFunc
}

type deviceError struct {
	err error
	at  time.Time
}

func newDisk(dir string, deadline time.Duration, clock env.Clock, endNode context.CancelFunc) *disk {
	d := &disk{
		dir: dir, clock: clock, endNode: endNode, writes: watchdog{tick: deadline / deadlineTicks},
		stallChanged: make(chan struct{}, 1), due: make(chan struct{}, 1),
	}
	d.failed, d.setFailed = context.WithCancelCause(context.Background())
	return d
}

// fail takes the node out.
func (d *disk) fail(why error) {
	d.setFailed(why)
	d.endNode()
}

// observe takes an error of a state directory.
func (d *disk) observe(err error) {
	if !volume.FailedDevice(err) {
		return
	}
	d.latest.Store(&deviceError{err, d.clock.Wall()})
	env.Notify(d.due)
}

// probeFirst probes the disk before the node joins the others, and reports whether it works. A supervisor starts a node
// again and again on a disk that has failed, and each of these processes would get work and hold it up.
func (d *disk) probeFirst() bool {
	probing, done := context.WithCancel(d.failed)
	go func() {
		defer done()
		d.probe()
	}()
	if err := d.writes.run(probing, nil); err != nil {
		d.fail(err)
	}
	return d.failed.Err() == nil
}

// watch takes the node out when a write misses its deadline. It probes the disk from time to time and after each error,
// and also the disk of spillDir, if that is not "". Errors there only fail the jobs that use it. Stop ends all that,
// and waits for a probe that is under way.
func (d *disk) watch(spillDir string) (stop func()) {
	var probes sync.WaitGroup
	probing, stopProbes := context.WithCancel(d.failed)
	probes.Go(func() { d.repeat(probing, d.due, d.probe) })
	if spillDir != "" {
		probes.Go(func() { d.repeat(probing, nil, func() { _ = d.writeFile(spillDir) }) })
	}
	counting, stopCounting := context.WithCancel(d.failed)
	go func() {
		if err := d.writes.run(counting, d.stallChanged); err != nil {
			d.fail(err)
		}
	}()
	return func() {
		stopProbes()
		probes.Wait()
		stopCounting()
	}
}

// repeat calls probe periodically and when it is due, until ctx ends.
func (d *disk) repeat(ctx context.Context, due <-chan struct{}, probe func()) {
	for ctx.Err() == nil {
		period, cancel := context.WithTimeout(ctx, probeTicks*d.writes.tick)
		select {
		case <-due:
		case <-period.Done():
		}
		cancel()
		if ctx.Err() == nil {
			probe()
		}
	}
}

// probe takes the node out unless it can write a file. A lack of space or of other resources is no failure.
func (d *disk) probe() {
	err := d.writeFile(d.dir)
	if err != nil && !slices.ContainsFunc(shortages, func(short error) bool { return errno.Is(err, short) }) {
		d.fail(err)
	}
}

// writeFile writes a small file durably, and removes it. Each step has the whole deadline, as the disk may be slow.
func (d *disk) writeFile(dir string) error {
	step := func(do func() error) error {
		defer d.writes.watch("a write to " + dir)()
		return do()
	}
	var f *os.File
	err := step(func() (err error) {
		if err = probePoint.At(dir); err == nil {
			f, err = os.CreateTemp(dir, ".probe-")
		}
		return err
	})
	if err != nil {
		return err
	}
	remove := func() error { return os.Remove(f.Name()) }
	if step(remove) != nil { // first, so that a crash leaves nothing; Windows refuses that
		defer func() { _ = step(remove) }()
	}
	return errors.Join(step(func() error {
		_, err := f.WriteString("probe")
		return err
	}), step(f.Sync), step(f.Close))
}

var shortages = []error{
	syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EAGAIN,
}

// works reports whether the disk cannot be why a job has failed. Otherwise it takes the node out.
func (d *disk) works() bool {
	if d.failed.Err() != nil { // a probe might hang
		return false
	}
	if e := d.latest.Load(); e != nil && d.clock.Wall().Sub(e.at) < suspectTime {
		d.fail(e.err)
	} else {
		d.probe()
	}
	return d.failed.Err() == nil
}

// explainFailure returns the error with which a node ends after its disk has failed for a reason.
func explainFailure(node, dir string, why error) error {
	remedy := "repair the disk of " + dir + ", or start the node with an empty directory on another one (-data)"
	switch {
	case errors.Is(why, errReplaced), errors.Is(why, link.ErrClone):
		return fmt.Errorf("node %s is refused: %w", node, why)
	case errors.Is(why, control.ErrDamaged):
		remedy = "check the disk of " + dir + ", and start the node again: it gets the log from the others"
	case errors.Is(why, errHangs):
		remedy = "start the node again when that disk answers, or with an empty directory on another one; if the " +
			"disk is only slow, give all nodes more time (-network)"
	}
	return fmt.Errorf("the disk of node %s has failed: %w; its jobs go on without it if they can; %s", node, why,
		remedy)
}
