package actors

import (
	"cmp"
	"slices"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// manifestKeepers is the number of hosts besides the leader's that get each manifest whole. They are the first
// ones, from which a cluster takes the next leader.
const manifestKeepers = 2

// defaultExcerptBytes is the size of a manifest from which the other hosts get excerpts.
var defaultExcerptBytes = failpoint.NewThreshold("actors.excerpt-bytes", 16<<10)

// saveOnOthers saves the manifest of a new checkpoint, or excerpts of it, on all hosts but this one.
//
// All hosts get the whole manifest of a savepoint. Its segments move when hosts leave, so no keeper is sure to stay.
func (c *checkpoints) saveOnOthers(m *snapshot.Manifest) error {
	others := c.otherHosts()
	var excerpts map[string]*snapshot.Manifest
	if len(others) > manifestKeepers && m.Kind == snapshot.Checkpoint &&
		m.ListedBytes() >= cmp.Or(c.job.cfg.ExcerptBytes, defaultExcerptBytes.Get()) {
		excerpts = m.Excerpts(c.ownStores, append([]string{c.order.Leader}, others[:manifestKeepers]...))
	}
	c.keepers.Store(&keepers{m.ID, slices.DeleteFunc(c.otherHosts(), func(h string) bool { return excerpts[h] != nil })})
	answers, err := c.job.host.AskEach(c.ctx, others, func(host string) any {
		return message.SaveManifest{Manifest: cmp.Or(excerpts[host], m)}
	})
	return cmp.Or(err, refusalAmong(answers))
}

// keepers are the hosts besides the leader's that have got the whole manifest of a checkpoint.
type keepers struct {
	checkpoint uint64
	hosts      []string
}

// among returns the given hosts that may have the whole manifest of a checkpoint. K may be nil.
func (k *keepers) among(hosts []string, checkpoint uint64) []string {
	if k == nil || k.checkpoint != checkpoint {
		return hosts
	}
	return slices.DeleteFunc(hosts, func(h string) bool { return !slices.Contains(k.hosts, h) })
}

// giveManifest gives the next leader the whole manifest of a checkpoint, if it has an excerpt.
func (h *hold) giveManifest(to string, checkpoint uint64) error {
	if len(h.checkpoints.keepers.Load().among([]string{to}, checkpoint)) > 0 {
		return nil
	}
	m, err := h.job.host.Store.Load(checkpoint)
	if err == nil {
		_, err = h.ask([]string{to}, message.SaveManifest{Manifest: m, Replace: h.order.Generation})
	}
	return err
}
