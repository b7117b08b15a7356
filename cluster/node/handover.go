package node

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// This file has the cluster's part in the change of a job's leader. Package actors has the protocol, in handover.go.
// The entry that names the successor also sets Job.HandedOver, so that the successor takes the running attempt over
// (job.resume), and never begins the same epoch a second time (repeatIfBegun).

var takeOverPoint = failpoint.New("node.take-over")

// handOver makes another node the leader of the running job, and ends the epoch on this one.
func (e *epoch) handOver(ctx context.Context, ch *actors.Changer, successor string) error {
	self := e.job.node.Link.Name
	nodes := append([]string{successor}, place.Without(e.flow.Hosts(), []string{self, successor})...)
	// The successor needs the counts from before this epoch, and its start.
	note, err := proto.Marshal(&nodev1.Job{Figures: e.earlier, Opened: timestamppb.New(e.began)})
	if err != nil {
		return err
	}

	err = ch.HandOver(ctx, actors.Successor{
		Name: successor, Note: note,
		Confirm: func(ctx context.Context, restarted string) error {
			return e.proposeChange(ctx, func(c *controlv1.ChangeJob) {
				c.Nodes = nodes
				setReason(c, hasLeft(self), restarted)
			})
		},
	})
	if !errors.Is(err, actors.ErrNotLive) {
		return err
	}
	e.stopFor(&controlv1.StartRun{
		Name: e.record().Name, ExpectRun: e.record().Run, Lead: successor, Nodes: nodes,
		Reason: withRestart(hasLeft(self), actors.WhyNotLive(err)),
	})
	return nil
}

// stopFor ends the epoch with a final checkpoint. Then the cluster commits the next epoch.
func (e *epoch) stopFor(next *controlv1.StartRun) {
	e.job.log().Info("stopping at a checkpoint for the next epoch", "why", next.Reason, "nodes", next.Nodes)
	e.mu.Lock()
	e.next = next
	e.mu.Unlock()
	e.stop()
}

// takeOver goes on with the running epoch that another node has handed to this one. The caller holds the lock.
func (j *job) takeOver(record *nodev1.Job) error {
	if j.host == nil || j.joinedEpoch != record.Run {
		return errors.New("this process has not taken part in the epoch")
	}
	f, err := j.build(record)
	if err != nil {
		return err
	}
	e := j.newEpoch(record, f, true)
	var note []byte
	if e.flow, note, err = actors.TakeOver(j.host, f.graph, e.flowConfig(true)); err != nil {
		return err
	}

	takeOverPoint.Hit()
	before := &nodev1.Job{}
	if err := proto.Unmarshal(note, before); err != nil {
		j.log().Warn("the stats of earlier epochs are lost", "err", err)
		before = &nodev1.Job{Figures: &nodev1.Figures{}, Opened: timestamppb.New(e.began)}
	}
	e.earlier, e.began = before.Figures, before.Opened.AsTime()
	e.opened, e.pace = e.began, report.NewPace(e.began)
	e.fingerprint, e.stopReplication = e.flow.Plan().Fingerprint, j.stopReplication
	e.start()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.host, j.stopReplication, j.joinedEpoch, j.hostConfig = nil, nil, 0, actors.Config{}
	return nil
}
