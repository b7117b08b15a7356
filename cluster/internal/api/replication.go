package api

import (
	"context"
	"slices"
	"strings"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Replicator is implemented by a [Process] that is a node of a cluster.
type Replicator interface {
	// Replication lists the copies of a job's state on nodes and in the shared directory.
	Replication(ctx context.Context, job string) (*nodev1.Replication, error)
}

// GetJob returns a job and, on request, the copies of its state. Any node lists these itself, so they are known while
// the job has no leader.
func (s services) GetJob(ctx context.Context, q *nodev1.GetJobRequest) (*nodev1.GetJobResponse, error) {
	a, err := s.Process.GetJob(ctx, &nodev1.GetJobRequest{Name: q.Name})
	if err != nil || !q.Replication {
		return a, err
	}

	r := &nodev1.Replication{Notes: []string{"the job runs in a single process, so no other node has a replica"}}
	node, isNode := s.Process.(Replicator)
	if isNode {
		if r, err = node.Replication(ctx, q.Name); err != nil {
			return nil, err
		}
	}

	// A flow that is embedded in a service has no arguments, so only its stats name the bucket.
	hasBucket := slices.ContainsFunc(a.Job.GetArguments(), func(s string) bool {
		return strings.HasPrefix(s, "copies-url=")
	})
	var checkpoints *nodev1.CheckpointStats
	if !isOver(a.Job) && (hasBucket || !isNode) {
		m, _ := s.Process.Status(ctx, &nodev1.GetStatusRequest{Name: q.Name}, false) // then the status is unknown
		checkpoints = m.GetStats().GetCheckpoints()
	}
	switch {
	case checkpoints.GetBucket().GetAddress() != "":
		r.Copies = append(r.Copies, bucketCopy(checkpoints))
	case hasBucket:
		r.Copies = append(r.Copies, &nodev1.StateCopy{Kind: nodev1.StateCopy_KIND_BUCKET})
		r.Notes = append(r.Notes,
			"only a running job reports on its checkpoint store; checkpoints list -copies-url reads it")
	}
	return &nodev1.GetJobResponse{Job: a.Job, Replication: r}, nil
}

// bucketCopy describes the bucket of a running job, as its leader has last seen it.
func bucketCopy(s *nodev1.CheckpointStats) *nodev1.StateCopy {
	b := s.Bucket
	c := &nodev1.StateCopy{
		Kind: nodev1.StateCopy_KIND_BUCKET, Checkpoint: b.Checkpoint, BehindNanos: b.BehindNanos, Reason: b.Failure,
	}
	switch {
	case b.Failure != "":
		c.Status = nodev1.StateCopy_STATUS_AWAY
	case b.BehindNanos > 0:
		c.Status = nodev1.StateCopy_STATUS_BEHIND
	case s.Last.GetId() == 0: // the leader compares the bucket with the job at its first checkpoint
	case b.Checkpoint > 0:
		c.Status = nodev1.StateCopy_STATUS_CURRENT
	}
	return c
}
