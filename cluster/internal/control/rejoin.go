package control

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Others could send a damaged node its entries again, but not its vote, nor which entries it has acknowledged. Under
// its old identity it might vote twice in a term, or elect a leader that lacks a committed entry. So it sets its log
// aside, and rejoins under a new identity. To the others the old one is a voter that is lost.
//
// Invariant: a node that rejoins neither begins a cluster nor votes before it has applied an entry that a quorum of the
// others has committed. Until then it describes itself as no server. The mark is in the new store from its first
// transaction, so it outlasts a crash.

// Suffixes of a file or directory that is about to replace another one, and of the directory that was replaced.
const (
	newSuffix = ".new"
	oldSuffix = ".old"
)

var (
	setAsidePoint = failpoint.New("control.set-aside")
	replacePoint  = failpoint.New("control.replace")
	rejoinedPoint = failpoint.New("control.rejoined")
)

// replaceDamaged sets a damaged store aside, and opens an empty one. It refuses that if no other node can have the log.
func (c *Control) replaceDamaged(damage error) (*store, error) {
	r, err := salvage(c.Dir)
	if err != nil {
		return nil, errors.Join(damage, err)
	}
	if c.Alone && len(votersOf(r.servers())) <= 1 {
		return nil, fmt.Errorf("%w; no other node has a quorum without this one, so put back a backup of its "+
			"directory, or keep what can be read (nodes recover -data %s)", damage, filepath.Dir(c.Dir))
	}
	setAsidePoint.Hit()
	if err := setAside(c.Dir, r.cluster(), damage.Error()); err != nil {
		return nil, errors.Join(damage, err)
	}
	c.Log.Error("the Raft log is damaged: the node has set it aside, joins as a new member, and gets the log from the "+
		"others; check its disk", "err", damage, "kept", c.Dir+oldSuffix)
	return openStore(c.Dir)
}

// setAside replaces a store by that of a node that rejoins a cluster, "" for any, for a reason.
func setAside(dir, cluster, why string) error {
	return replaceStore(dir, false, func(next string) error {
		values := map[string][]byte{rejoinKey: []byte(why)}
		if cluster != "" {
			values[clusterKey] = []byte(cluster)
		}
		return createStore(next, values)
	})
}

// replaceStore replaces the directory of a store by one that fill makes. It keeps the store as the old one or, with
// keepOld, drops it and keeps the one before. After a crash [finishReplacement] leaves one of the two stores in place.
func replaceStore(dir string, keepOld bool, fill func(next string) error) error {
	next, old := dir+newSuffix, dir+oldSuffix
	if keepOld {
		old = dir + droppedSuffix
	}
	if err := os.RemoveAll(next); err != nil {
		return err
	}
	if err := fill(next); err != nil {
		return err
	}
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	if err := durable.Rename(dir, old); err != nil {
		return err
	}
	if err := replacePoint.At(dir); err != nil {
		return err
	}
	return finishReplacement(dir)
}

// droppedSuffix marks a directory that is about to be removed.
const droppedSuffix = ".dropped"

// finishReplacement puts the next store in place if the one before has been moved away.
func finishReplacement(dir string) error {
	if exists(dir) || !exists(dir+newSuffix) {
		return nil
	}
	if err := durable.Rename(dir+newSuffix, dir); err != nil {
		return err
	}
	return os.RemoveAll(dir + droppedSuffix)
}

// rejoins reports whether the node has set its log aside, and has not caught up yet.
func (c *Control) rejoins() bool { return c.store.value(rejoinKey) != "" }

// CheckRejoined returns an error, with a remedy, while the node waits for the log that replaces the one that it has set
// aside.
func (c *Control) CheckRejoined() error {
	why := c.store.value(rejoinKey)
	if why == "" {
		return nil
	}
	return fmt.Errorf("node %s has no vote until a leader has sent it the log, because %s; start the other servers "+
		"or, if too few of them are whole for a quorum, stop all nodes and recover the cluster (nodes recover)",
		c.Name, why)
}

// rejoin removes the mark of a node that rejoins, once it has caught up.
func (c *Control) rejoin() {
	for c.rejoins() && c.ctx.Err() == nil {
		changed := c.Changed()
		if leader, _ := c.Leader(); leader == "" {
			select {
			case <-changed:
			case <-c.ctx.Done():
			}
			continue
		}
		ctx, cancel := env.WithTimeout(c.ctx, c.Timeouts.Patience)
		if c.ReadBarrier(ctx) == nil && c.store.Set([]byte(rejoinKey), nil) == nil {
			rejoinedPoint.Hit()
			c.Log.Info("the node has the Raft log again")
			c.mu.Lock()
			c.notify()
			c.mu.Unlock()
		} else {
			env.Wait(ctx, c.Timeouts.Answer)
		}
		cancel()
	}
}
