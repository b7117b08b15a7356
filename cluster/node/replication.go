package node

import (
	"context"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// replication implements [api.Replicator].
type replication struct{ n *Node }

func (r replication) Replication(ctx context.Context, job string) (*nodev1.Replication, error) {
	syncing, cancel := context.WithTimeout(ctx, r.n.timeouts.Answer)
	isConfirmed := r.n.control.ReadBarrier(syncing) == nil
	cancel()
	j := r.n.control.State().GetJobs()[job]
	if j == nil {
		return nil, r.n.errUnknownJob(job)
	}
	return r.n.stores.Replication(ctx, j, isConfirmed), nil
}
