package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// A disk may hang without an error. Its node still answers, sends Raft's heartbeats and keeps its part in jobs, so
// nobody replaces it. Therefore each write of the Raft log and each step of a probe is watched. After a third of the
// deadline the node is stalled, and says so. At the deadline its disk has failed.
//
// Time counts in ticks that this process has seen. A pause of the process or the machine is one tick, however long it
// lasts, and the disk has had no time to answer in it.

// Ticks after which a write stalls the node, and after which it ends the node.
const (
	stallTicks    = 10
	deadlineTicks = 30
)

var (
	stalledPoint = failpoint.New("node.disk-stalled")
	hungPoint    = failpoint.New("node.disk-hung")
)

// errHangs says that a write has missed its deadline.
var errHangs = errors.New("it hangs")

// A watchdog knows the writes that are under way. Any goroutine may call its methods. None of them uses a disk.
type watchdog struct {
	tick time.Duration

	mu     sync.Mutex
	now    int      // ticks so far
	writes []*write // the oldest first
}

type write struct {
	what  string
	began int // tick
}

// watch notes that a write begins. The caller calls done when it has returned.
func (w *watchdog) watch(what string) (done func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	this := &write{what, w.now}
	w.writes = append(w.writes, this)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.writes = slices.DeleteFunc(w.writes, func(other *write) bool { return other == this })
	}
}

// overdue returns an error if a write has been under way for more than some ticks.
func (w *watchdog) overdue(ticks int) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.writes) == 0 || w.now-w.writes[0].began <= ticks {
		return nil
	}
	oldest := w.writes[0]
	return fmt.Errorf("%s has not returned for %v", oldest.what, time.Duration(w.now-oldest.began-1)*w.tick)
}

// stall returns an error while a write takes too long.
func (w *watchdog) stall() error { return w.overdue(stallTicks) }

// run counts ticks until ctx ends, or returns an error when a write misses its deadline. It notifies changed when a
// stall begins or ends.
func (w *watchdog) run(ctx context.Context, changed chan<- struct{}) error {
	wasStalled := false
	for env.Wait(ctx, w.tick); ctx.Err() == nil; env.Wait(ctx, w.tick) {
		w.mu.Lock()
		w.now++
		w.mu.Unlock()
		if err := w.overdue(deadlineTicks); err != nil {
			hungPoint.Hit()
			return fmt.Errorf("%w: %w", errHangs, err)
		}
		if isStalled := w.stall() != nil; isStalled != wasStalled {
			wasStalled = isStalled
			env.Notify(changed)
		}
	}
	return nil
}

// reportStalls tells the other nodes and the log when a stall begins or ends, until the node closes. It has a goroutine
// of its own, because followCluster may wait for the disk, and the watchdog must not wait for a log on it.
func reportStalls(n *Node) {
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-n.disk.stallChanged:
		}
		why := n.disk.writes.stall()
		if self, ok := n.findMember(n.Link.Name); ok {
			self.Stalled = why != nil
			_ = n.members.Update(self) // followCluster does so, too
		}
		if why == nil {
			n.Log.Info("the disk answers again")
			continue
		}
		stalledPoint.Hit()
		n.Log.Warn("the disk does not answer; the node ends if that lasts", "why", why,
			"deadline", n.timeouts.Disk)
	}
}

// StalledNodes implements [api.Disks].
func (h health) StalledNodes(ofJob []string) (names []string) {
	leader, _ := h.node.control.Leader()
	for _, m := range h.node.members.Nodes() {
		if m.Stalled && (m.Name == leader || slices.Contains(ofJob, m.Name)) {
			names = append(names, m.Name)
		}
	}
	return names
}

// CheckDisk implements [api.Disks].
func (h health) CheckDisk() error {
	n := h.node
	if why := n.disk.writes.stall(); why != nil && n.Err() == nil {
		return fmt.Errorf("the disk of node %s does not answer: %w; the node ends after %v", n.Link.Name, why,
			n.timeouts.Disk)
	}
	return n.Err()
}
