package actors

import (
	"bytes"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// A setting has the facts that a save records besides the parts of the tasks.
type setting struct {
	hosts      []string
	savepoints []uint64 // a bucket learns with a save that one is deleted
	tuning     []byte
}

func (c *checkpoints) setting() setting {
	s := setting{hosts: c.hosts(), tuning: c.job.tuning.Stored()}
	for _, info := range c.job.host.Store.List() {
		if info.Kind == snapshot.Savepoint {
			s.savepoints = append(s.savepoints, info.ID)
		}
	}
	return s
}

func (s setting) equal(o setting) bool {
	return slices.Equal(s.hosts, o.hosts) && slices.Equal(s.savepoints, o.savepoints) && bytes.Equal(s.tuning, o.tuning)
}

// verify reports whether the latest checkpoint can stand for an unchanged one. If not, the save that follows fixes the
// cause or reports it.
func (c *checkpoints) verify(latest uint64) bool {
	if e := c.job.cfg.Epoch; e != nil && (e.IsCurrent == nil || !e.IsCurrent()) {
		return false
	}
	return c.setting().equal(c.saved) &&
		c.askAll(c.ctx, message.Probe{Generation: c.order.Generation, Checkpoint: latest}) == nil
}
