package node

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/replica"
)

const (
	// contactPeriod is how often a node checks whether it hears the leader of the cluster.
	contactPeriod = 500 * time.Millisecond
	// pauseTime is how long a process must have stood still to have missed log entries.
	pauseTime = 2 * time.Second
)

// leaderContact tells whether a node may have missed log entries. [Node.mu] guards it.
type leaderContact struct {
	lost    bool      // the node has heard no leader, and has not caught up since
	checked time.Time // the last time that the node checked
}

// check records whether the node hears a leader now, "" for none.
func (c *leaderContact) check(leader string, now time.Time) {
	c.lost = c.mayHaveMissed(now) || leader == ""
	c.checked = now
}

// mayHaveMissed reports whether the node may have missed log entries. Its process may also have stood still since the
// last check.
func (c *leaderContact) mayHaveMissed(now time.Time) bool {
	return c.lost || !c.checked.IsZero() && now.Sub(c.checked) > pauseTime
}

// watchLeader checks until the node closes whether it hears the leader of the cluster.
func (n *Node) watchLeader() {
	for reported := (complaint{}); n.ctx.Err() == nil; env.Wait(n.ctx, contactPeriod) {
		if trouble := n.checkLeader(); reported.shouldLog(trouble, n.clock.Wall()) {
			n.Log.Warn("nothing can be committed", "why", trouble)
		}

		leader, _ := n.control.Leader()
		n.mu.Lock()
		n.contact.check(leader, n.clock.Wall())
		lost := n.contact.lost
		n.mu.Unlock()
		if lost && leader != "" {
			_ = n.syncIfOutdated(n.ctx) // the next round tries again
		}
	}
}

// checkLeader returns an error if nothing can be committed, with the remedy.
func (n *Node) checkLeader() error {
	return cmp.Or(n.checkIdentity(), n.control.CheckLeader(n.members.Unreachable()))
}

// syncIfOutdated waits for log entries that this node may have missed, such as the end of a job while the node was cut
// off. It returns an error if the node cannot catch up.
func (n *Node) syncIfOutdated(ctx context.Context) error {
	n.mu.Lock()
	missed := n.contact.mayHaveMissed(n.clock.Wall())
	n.mu.Unlock()
	if !missed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.timeouts.Answer)
	defer cancel()
	if err := n.control.ReadBarrier(ctx); err != nil {
		n.Log.Debug("log entries may have been missed", "err", err)
		return fmt.Errorf("node %s does not hear from the leader of the cluster, so this may be out of date",
			n.Link.Name)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.contact = leaderContact{checked: n.clock.Wall()}
	return nil
}

// A complaint decides when a lasting problem is logged.
type complaint struct {
	since  time.Time // when the problem began
	logged replica.ErrorFilter
}

// complaintDelay is how long the cluster may have no leader before that is logged.
const complaintDelay = 5 * time.Second

// shouldLog reports whether a problem, nil for none, is to be logged now. Messages that differ only in numbers, such as
// ports, are the same problem.
func (c *complaint) shouldLog(trouble error, now time.Time) bool {
	if trouble == nil {
		*c = complaint{}
		return false
	}
	if c.since.IsZero() {
		*c = complaint{now, replica.ErrorFilter{}}
	}
	return now.Sub(c.since) >= complaintDelay && c.logged.ShouldLog(trouble, now)
}
