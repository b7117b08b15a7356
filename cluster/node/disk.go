package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A node whose disk has errors ends. It could neither keep state nor vote, and the others handle a node that is lost.
// An error of a state directory alone only fails a checkpoint or an attempt, because it may pass. The disk has failed
//
//   - if a new file cannot be written,
//   - if the Raft log cannot be written or is damaged, or
//   - if a job has no restart left, and its state directory has just had an error of the device.

const (
	// probePeriod is the time between two probes of a disk without errors.
	probePeriod = 30 * time.Second
	// suspectTime is how long an error of the device may be the cause of a job's failure.
	suspectTime = time.Minute
)

var probePoint = failpoint.New("node.probe")

// A disk tells whether the disk of a node's directory works. Any goroutine may call its methods.
type disk struct {
	dir     string // for probes
	clock   env.Clock
	endNode context.CancelFunc

	latest    atomic.Pointer[deviceError]
	due       chan struct{}   // has an element if a probe is due
	failed    context.Context // ends with the reason
	setFailed context.CancelCauseFunc
}

type deviceError struct {
	err error
	at  time.Time
}

func newDisk(dir string, clock env.Clock, endNode context.CancelFunc) *disk {
	d := &disk{dir: dir, clock: clock, endNode: endNode, due: make(chan struct{}, 1)}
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

// watch probes the disk from time to time and after each error, until ctx ends.
func (d *disk) watch(ctx context.Context) {
	for ctx.Err() == nil {
		period, cancel := context.WithTimeout(ctx, probePeriod)
		select {
		case <-d.due:
		case <-period.Done():
		}
		cancel()
		if ctx.Err() == nil {
			d.probe()
		}
	}
}

// probe takes the node out unless it can write a file. A lack of space or of other resources is no failure.
func (d *disk) probe() {
	var f *os.File
	err := probePoint.At(d.dir)
	if err == nil {
		f, err = os.CreateTemp(d.dir, ".probe-")
	}
	if err == nil {
		_ = os.Remove(f.Name()) // so that a crash leaves nothing; Windows refuses that
		_, err = f.WriteString("probe")
		err = errors.Join(err, f.Sync(), f.Close())
		_ = os.Remove(f.Name())
	}
	if err != nil && !slices.ContainsFunc(shortages, func(short error) bool { return errors.Is(err, short) }) {
		d.fail(err)
	}
}

var shortages = []error{
	syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EAGAIN,
}

// works reports whether the disk cannot be why a job has failed. Otherwise it takes the node out.
func (d *disk) works() bool {
	if e := d.latest.Load(); e != nil && d.clock.Wall().Sub(e.at) < suspectTime {
		d.fail(e.err)
	} else {
		d.probe()
	}
	return d.failed.Err() == nil
}

// explainFailure returns the error with which a node ends after its disk has failed for a reason.
func explainFailure(node, dir string, why error) error {
	remedy := fmt.Sprintf("repair the disk of %s, or start the node with an empty directory on another one (-data)", dir)
	if errors.Is(why, control.ErrDamaged) {
		remedy = fmt.Sprintf("check the disk of %s, and start the node again: it gets the log from the others", dir)
	}
	return fmt.Errorf("the disk of node %s has failed: %w; its jobs go on without it if they can; %s", node, why, remedy)
}
