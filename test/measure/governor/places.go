package main

import (
	"fmt"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// places are the sections that repeat section saturated with tasks or state in other places.
var places = []section{spilled, nodes, nodesSpilled}

func (s section) spills() bool { return s == spilled || s == nodesSpilled }

// place puts the tasks and the state of a trial where its section wants them.
func (t trial) place(g *plan.Graph, c *actors.Config) error {
	switch {
	case t.Policy == farPolicy:
		c.Hosts, c.Fabric = 2, overTCP
	case t.Section == nodes || t.Section == nodesSpilled:
		c.Hosts, c.Fabric, c.Parallelism = 3, overTCP, 3
	}
	if !t.Section.spills() {
		return nil
	}

	// Find the least goal that leaves the memory. Each host has that goal.
	const step, most = 4 << 20, 64 << 30
	c.Goals.Disk = most
	for c.Goals.Memory = step; c.Goals.Memory < most; c.Goals.Memory += step {
		job, err := actors.New(g, *c)
		if err != nil {
			continue
		}
		left := job.Bound().State * int64(max(1, c.Hosts))
		if err := job.Close(); err != nil || left >= t.StateMemory {
			return err
		}
	}
	return fmt.Errorf("set up a trial: no memory goal leaves %d bytes for state", t.StateMemory)
}
