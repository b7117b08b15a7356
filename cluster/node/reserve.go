package node

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/dataflow/plan"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A node reserves the memory bound of its own part of a job. A submission, a rescale and a node that joins are refused
// if the part does not fit.
//
// The parts grow when the job loses a node. If a survivor then refused, they would grow again, until no node was left.
// So a node refuses a job that was admitted only if no number of nodes would help. Otherwise it reserves more than it
// has, warns, and admits nothing else.

// A division says how a job is divided among nodes.
type division struct {
	nodes      int
	isAdmitted bool // the job has run at this parallelism
}

func divisionOf(q *nodev1.OpenJobRequest) division { return division{int(q.Shares), q.Admitted} }

// A part is the memory of one node's part of a job.
type part struct {
	bound actors.Bound
	least int64 // the total on any number of nodes
}

// part returns the part of a flow that each node has.
func (d division) part(g *plan.Graph, cfg actors.Config) (part, error) {
	_, bound, err := actors.BoundOn(g, cfg, d.nodes)
	if err != nil && !d.isAdmitted {
		return part{}, err
	}
	_, least, leastErr := actors.BoundOn(g, cfg, g.Groups) // no step has more tasks
	if err != nil {                                        // the goal is too low for so few nodes
		bound = least
	}
	return part{bound, least.Total}, leastErr
}

// reserve reserves a node's part of a flow for a job, unless it does not fit next to the other jobs.
func (d division) reserve(j *job, g *plan.Graph, cfg actors.Config) error {
	p, err := d.part(g, cfg)
	if err != nil {
		return err
	}
	n := j.node
	n.mu.Lock()
	defer n.mu.Unlock()
	sum, err := d.fit(j, p)
	if err != nil {
		return err
	}
	if n.Memory > 0 && sum > n.Memory {
		j.log().Warn(overcommitted, "nodes", d.nodes, "reserved", report.Bytes(sum), "memory", report.Bytes(n.Memory))
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.reserved = p
	return nil
}

const overcommitted = "the job has too few nodes, and may use more memory than this one has; start another node"

// check returns the error that reserve would return.
func (d division) check(j *job, g *plan.Graph, cfg actors.Config) error {
	p, err := d.part(g, cfg)
	if err != nil {
		return err
	}
	j.node.mu.Lock()
	defer j.node.mu.Unlock()
	_, err = d.fit(j, p)
	return err
}

// isShort reports whether the parts would be too large for this node. The job then needs each node that would join,
// even one for which they are too large as well.
func (d division) isShort(j *job, g *plan.Graph, cfg actors.Config) bool {
	p, err := d.part(g, cfg)
	j.node.mu.Lock()
	defer j.node.mu.Unlock()
	sum, _ := d.fit(j, p)
	return err != nil || j.node.Memory > 0 && sum > j.node.Memory
}

// fit returns the bytes that all jobs on the node would have reserved with a part of one, and an error if the node
// refuses that. A job may keep what it has. The caller holds Node.mu.
func (d division) fit(j *job, p part) (sum int64, err error) {
	n, sum, needed := j.node, p.bound.Total, p.least
	for _, other := range n.jobs {
		if other != j {
			r := other.reservedPart()
			sum, needed = sum+r.bound.Total, needed+r.least
		}
	}
	if !d.isAdmitted {
		needed = sum
	}
	if n.Memory > 0 && needed > n.Memory && p.bound.Total > j.reservedPart().bound.Total {
		err = fmt.Errorf("node %s has %s for jobs, and with job %s they may use %s; set a goal (-memory) for each, "+
			"or stop another job", n.Link.Name, report.Bytes(n.Memory), j.currentRecord().Name, report.Bytes(sum))
		if p.least < p.bound.Total && !d.isAdmitted {
			err = fmt.Errorf("%w, or start more nodes than %d", err, d.nodes)
		}
	}
	return sum, err
}

func (j *job) reservedPart() part {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.reserved
}

// expectedNodes returns the number of nodes that a job will have once it has taken all that it can use.
func expectedNodes(j *controlv1.Job, width uint32, all []place.Node) int {
	has := j.GetJob().GetNodes()
	nodes := len(has)
	for _, n := range place.Accepting(j, place.SameProgram(j, all)) {
		if !n.Draining && !slices.Contains(has, n.Name) {
			nodes++
		}
	}
	if width == 0 { // nodes join only with an epoch
		return len(has)
	}
	return min(nodes, int(width))
}
