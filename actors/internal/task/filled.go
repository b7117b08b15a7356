package task

import (
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// reportFilled asks the leader for a checkpoint if the writer of a sink has become full, once for each transaction.
func (c *checkpoints) reportFilled(step string, writer operator.Filler) {
	if !c.isFilled && !c.task.env.MicroBatches && writer.Filled() {
		c.isFilled = true
		c.task.env.Counters.Add(step, stats.Filled, 1)
		c.task.env.SendToLeader(message.Filled{Captured: c.captured})
	}
}

// reportUrgent asks the leader for a checkpoint for an [operator.Urger], once between two barriers.
func (c *checkpoints) reportUrgent() {
	if !c.isUrgent {
		c.isUrgent = true
		c.task.env.SendToLeader(message.Urged{Captured: c.captured})
	}
}
