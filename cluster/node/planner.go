package node

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/script"
	"github.com/flyball-stream/flyball/dataflow/plan"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// All nodes must build the same plan without a look at the state. So the node that takes the submission of a script
// chooses the version of SQL's planner, and adds it to the job's arguments. It adds none for the version that a script
// has without one, so that such a job can also run on nodes of release 0.6.0, which do not know the argument.

// withPlanner gives a record the planner of the job's state, and returns its flow. F is the flow of the record without
// a planner. FromState is the directory that the job takes over, or "".
func withPlanner(ctx context.Context, j *job, record *nodev1.Job, f builtFlow, fromState string) (builtFlow, error) {
	p := f.graph.Planner
	if p == nil || p.IsSet {
		return f, nil
	}
	if fromState != "" && !filepath.IsAbs(fromState) {
		fromState = filepath.Join(record.Directory, fromState)
	}
	version := p.Newest
	if stored := storedPlanner(ctx, j.node, record.Name, f, fromState); stored != plan.NewestPlanner {
		version = p.For(stored)
	}
	if version == p.Version {
		return f, nil
	}
	record.Arguments = script.WithPlanner(record.Arguments, version)
	planned, err := j.build(record)
	planned.config = f.config
	return planned, err
}

// storedPlanner is [actors.StoredPlanner] for a job of the cluster.
func storedPlanner(ctx context.Context, n *Node, name string, f builtFlow, fromState string) int {
	ctx, cancel := n.patiently(ctx)
	defer cancel()
	j := n.control.State().GetJobs()[name]
	latest := control.LatestCheckpoint(j).GetId()
	if latest == 0 {
		f.config.Dir = fromState
		return actors.StoredPlanner(ctx, f.graph.Flow, f.config)
	}
	if m, _ := findManifest(ctx, n, name, latest, cmp.Or(f.config.From, latest)); m != nil {
		return m.Planner
	}
	return script.Split(j.GetJob().GetArguments()).Planner
}
