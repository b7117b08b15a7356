package command

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/journal"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// jobLogger returns the logger of the job. With -http it also keeps the latest entries for clients.
func (r *runner) jobLogger() *slog.Logger {
	if r.settings.HTTP == "" {
		return r.logger()
	}
	r.journal = journal.New("", r.now())
	return slog.New(slog.NewMultiHandler(r.logger().Handler(), r.journal.Handler()))
}

// ReadLogs returns the log entries of the job, the oldest first.
func (s service) ReadLogs(_ context.Context, q *nodev1.ReadLogsRequest) (*nodev1.ReadLogsResponse, error) {
	entries, last := s.journal.Since(q.Read[""])
	return &nodev1.ReadLogsResponse{Entries: entries, Read: map[string]uint64{"": last}}, nil
}

// ListCheckpoints lists the checkpoints and savepoints of the job, the latest first.
func (s service) ListCheckpoints(
	context.Context, *nodev1.ListCheckpointsRequest,
) (*nodev1.ListCheckpointsResponse, error) {
	a := &nodev1.ListCheckpointsResponse{}
	j, ok := s.job.(interface{ Store() *snapshot.Store })
	if !ok {
		return a, nil
	}
	last := s.job.Stats().Checkpoints.Last
	for _, info := range slices.Backward(j.Store().List()) {
		m, err := j.Store().Load(info.ID)
		if err != nil {
			if !errors.Is(err, snapshot.ErrNotFound) { // otherwise a later one has just replaced it
				a.Warnings = append(a.Warnings, err.Error())
			}
			continue
		}
		c := &nodev1.Checkpoint{
			Id: m.ID, Completed: timestamppb.New(m.Created), Savepoint: m.Kind == snapshot.Savepoint, Label: m.Label,
			Final: m.Final,
		}
		for ref := range m.Refs() {
			c.Bytes += uint64(ref.Bytes)
		}
		if m.ID == last.ID {
			c.DurationNanos = int64(last.Duration)
		}
		a.Checkpoints = append(a.Checkpoints, c)
	}
	return a, nil
}
