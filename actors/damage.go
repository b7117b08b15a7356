package actors

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
)

// scrub verifies the stored state on all hosts, for at most a quarter of the time that a stop has. A host that does not
// answer counts as undamaged, and the final checkpoint will miss it, too.
func (c *checkpoints) scrub() []message.Damaged {
	request := message.Scrub{Within: c.job.cfg.StopTimeout / 4}
	ctx, cancel := context.WithTimeout(c.ctx, 2*request.Within)
	defer cancel()
	hosts := c.currentHosts()
	found := make([]message.Damaged, len(hosts))
	env.ForEach(hosts, func(i int, name string) {
		found[i], _ = host.As[message.Damaged](c.job.host.Ask(ctx, name, request))
	})
	return found
}

// refusalAmong returns an error if a host has answered a manifest with its damage.
func refusalAmong(answers []any) error {
	for _, answer := range answers {
		if d, ok := answer.(message.Damaged); ok {
			return fmt.Errorf("save the checkpoint on node %s: %w", d.Host, snapshot.ErrDamagedSegment)
		}
	}
	return nil
}

// checkFinal returns an error if damage has shown since the final checkpoint was published, and there is no other copy.
func (c *checkpoints) checkFinal() error {
	j := c.job
	id := j.host.Store.Health().Latest
	if id == 0 || j.cfg.Replicas != nil || j.bucket != nil {
		return nil
	}
	return fmt.Errorf("stop flow %q: its final checkpoint %d is damaged; check the disk, and look for an intact one "+
		"with the command checkpoints verify", j.graph.Flow, id)
}

// describeDamage returns the trouble of a job whose hosts report damage, or "".
func describeDamage(reports map[int]message.Report, hasBucket bool) string {
	for _, index := range slices.Sorted(maps.Keys(reports)) {
		d, where := reports[index].Damage, ""
		remedy := "take a new savepoint, stop the flow, and delete this one (checkpoints delete -force)"
		switch {
		case d.Host != "":
			where, remedy = " on node "+d.Host, "take a new savepoint, and delete this one (checkpoints delete -force)"
		case hasBucket: // from which a deletion would remove the good copy
			remedy = "stop the flow, move its state directory away, and start it again with the same -copies-url"
		}
		if lost := d.Health.Savepoints; len(lost) > 0 {
			return fmt.Sprintf("savepoint %d is damaged%s, and no replica has repaired it; %s", lost[0], where, remedy)
		}
		if id := d.Health.Latest; id != 0 {
			return fmt.Sprintf("checkpoint %d is damaged%s; keep the job running until it has completed the next one",
				id, where)
		}
	}
	return ""
}
