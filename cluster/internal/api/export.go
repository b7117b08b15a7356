package api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/internal/access"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
)

// Exporter is implemented by a [Process] that is a node of a cluster.
type Exporter interface {
	// Export writes a checkpoint of a job as an archive.
	Export(ctx context.Context, job string, checkpoint uint64, to io.Writer) error
}

// exportBytes is the most that one message has of an archive.
const exportBytes = 256 << 10

// ExportCheckpoint sends an archive. That has all state, even secret fields, so the caller must be allowed both to see
// records and to act.
func (s services) ExportCheckpoint(
	ctx context.Context, q *nodev1alpha.ExportCheckpointRequest,
	to *connect.ServerStream[nodev1alpha.ExportCheckpointResponse],
) error {
	if err := access.Of(ctx).Check(access.Operate); err != nil {
		return err
	}
	e, ok := s.Process.(Exporter)
	if !ok {
		return s.server.convertError(ctx, connect.NewError(connect.CodeUnimplemented, errors.ErrUnsupported))
	}
	w := bufio.NewWriterSize(archiveSender{to}, exportBytes)
	if err := e.Export(ctx, q.Name, q.Checkpoint, w); err != nil {
		return s.server.convertError(ctx, err)
	}
	s.server.Record(ctx, q.Name, &nodev1.JobEvent{
		Kind: nodev1.JobEvent_KIND_STATE_READ, Action: "ExportCheckpoint", Caller: access.Of(ctx).Who,
		Summary: fmt.Sprintf("checkpoint %d was exported", q.Checkpoint),
	})
	return w.Flush()
}

type archiveSender struct {
	to *connect.ServerStream[nodev1alpha.ExportCheckpointResponse]
}

// Write implements [io.Writer].
func (s archiveSender) Write(b []byte) (int, error) {
	for part := range slices.Chunk(b, exportBytes) {
		if err := s.to.Send(&nodev1alpha.ExportCheckpointResponse{Data: part}); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}
