package stores

import (
	"context"
	"errors"
	"fmt"
	"io"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
)

// Log implements [snapshot.Source].
func (s source) Log(ctx context.Context, checkpoint uint64, isIntact func([]byte) bool) ([]byte, error) {
	copies, failure := s.copies(ctx)
	q := &storesv1.ReadSegmentsRequest{Job: s.job, Store: s.store, Log: checkpoint}
	for _, d := range copies {
		r := &segmentReader{m: s.m, except: s.dir, next: q}
		r.open(ctx, d.Node)
		b, err := r.segment()
		r.close()
		if err != nil && connect.CodeOf(err) != connect.CodeDataLoss {
			failure = err
		}
		if isIntact(b) {
			return b, nil
		}
	}
	return nil, failure
}

// openLog is openSegments for a file of a commit log, which counts as one segment.
func (m *Manager) openLog(q *storesv1.ReadSegmentsRequest, except string) (next func() ([]byte, error), _ error) {
	var found []byte
	if j := m.job(q.Job); j != nil {
		m.eachStateDir(j, func(d place.StateDir, dir string) {
			if d.Store == q.Store && dir != except && found == nil {
				found, _ = snapshot.ReadLogFile(dir, q.Log) // another directory may have it
			}
		})
	}
	if found == nil {
		return nil, connect.NewError(connect.CodeDataLoss, errors.New("it has no intact copy of the commit log"))
	}
	return func() (b []byte, _ error) {
		if found == nil {
			return nil, io.EOF
		}
		b, found = found, nil
		return b, nil
	}, nil
}

// checkWithoutLog returns an error if a release without commit logs must not resume from a checkpoint. It cannot open a
// directory with a log, but a flow without state needs only the manifest.
func checkWithoutLog(j *controlv1.Job, m *snapshot.Manifest) error {
	if m.Log == nil || m.ID < control.LatestCheckpoint(j).GetId() {
		return nil
	}
	return fmt.Errorf("commits follow checkpoint %d, and the release of the asking node cannot read their log; run the "+
		"job on nodes with the newer release, and stop it cleanly", m.ID)
}
