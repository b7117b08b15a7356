package node

import (
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A placer chooses the nodes of submitted jobs, one job at a time. It remembers each choice until the submission is
// over, so that jobs which are submitted together do not all take the same nodes. The zero value is ready.
type placer struct {
	mu     sync.Mutex
	chosen map[*nodev1.Job][]string // the leader first, by the record of the submission
}

// choose returns the result of pick, which gets the usable nodes with all earlier choices counted. The caller must call
// forget.
func (p *placer) choose(
	r *nodev1.Job, usable []place.Node, state func() *controlv1.State, pick func([]place.Node) []string,
) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	jobs := state().GetJobs()
	usable = place.CountJobs(usable, jobs)
	for other, nodes := range p.chosen {
		if jobs[other.Name].GetJob().GetState() != nodev1.Job_STATE_RUNNING {
			usable = place.Assume(usable, nodes, nodes[0])
		}
	}
	nodes := pick(usable)
	if p.chosen == nil {
		p.chosen = map[*nodev1.Job][]string{}
	}
	p.chosen[r] = slices.Clone(nodes)
	return nodes
}

// forget drops the choice of a submission that is over.
func (p *placer) forget(r *nodev1.Job) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.chosen, r)
}
