package stores

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
	"github.com/flyball-stream/flyball/proto/stores/v1/storesv1connect"
)

// root begins the path of each request for [Manager.Handler].
const root = "/state"

// minCompressed is the size from which an answer is compressed, in bytes.
var minCompressed = failpoint.NewThreshold("stores.min-compressed", 64<<10)

// Handler returns the handler for the requests of other managers. It checks no credentials, so clients must not reach
// it.
func (m *Manager) Handler() http.Handler {
	mux := http.NewServeMux()
	path, h := storesv1connect.NewStoreServiceHandler(service{m}, connect.WithCompressMinBytes(minCompressed.Get()))
	mux.Handle(root+path, http.StripPrefix(root, h))
	path, h = storesv1connect.NewSegmentServiceHandler(service{m})
	mux.Handle(root+path, http.StripPrefix(root, h))
	handleLegacy(mux, service{m})
	return mux
}

// service answers for the node of a manager.
type service struct{ m *Manager }

// withJob calls f with the job of a name, and gives its error a code.
func (s service) withJob(name string, f func(*controlv1.Job) error) error {
	j := s.m.job(name)
	if j == nil {
		return connect.NewError(connect.CodeNotFound, fmt.Errorf("it does not know job %q yet", name))
	}
	if err := f(j); err != nil {
		return connect.NewError(connect.CodeFailedPrecondition, err)
	}
	return nil
}

// ListStateDirs implements [storesv1connect.StoreServiceHandler].
func (s service) ListStateDirs(
	_ context.Context, q *storesv1.ListStateDirsRequest,
) (*storesv1.ListStateDirsResponse, error) {
	if q.Compare {
		s.m.requestComparison()
	}
	a := &storesv1.ListStateDirsResponse{Surveyed: q.Surveyor != ""}
	for _, name := range q.Jobs {
		err := s.withJob(name, func(j *controlv1.Job) error {
			if a.Surveyed {
				a.Dirs = append(a.Dirs, s.m.surveyDirs(j, q.Surveyor == s.m.config.Name)...)
				return nil
			}
			dirs, err := s.m.LocalStateDirs(j)
			for _, d := range dirs {
				a.Dirs = append(a.Dirs, encodeStateDir(name, d))
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return a, nil
}

// GetManifest implements [storesv1connect.StoreServiceHandler].
func (s service) GetManifest(_ context.Context, q *storesv1.GetManifestRequest) (*storesv1.GetManifestResponse, error) {
	a := &storesv1.GetManifestResponse{}
	return a, s.withJob(q.Job, func(j *controlv1.Job) error {
		manifest, err := s.m.findManifest(j, q.Checkpoint)
		if err == nil && !q.ReadsLogs {
			err = checkWithoutLog(j, manifest)
		}
		if err == nil {
			a.Manifest, err = manifest.MarshalBinary()
		}
		return err
	})
}

// DeleteCheckpoint implements [storesv1connect.StoreServiceHandler].
func (s service) DeleteCheckpoint(
	ctx context.Context, q *storesv1.DeleteCheckpointRequest,
) (*storesv1.DeleteCheckpointResponse, error) {
	return &storesv1.DeleteCheckpointResponse{}, s.withJob(q.Job, func(j *controlv1.Job) error {
		return s.m.deleteHere(ctx, j, q.Checkpoint)
	})
}

// CheckResume implements [storesv1connect.StoreServiceHandler].
func (s service) CheckResume(
	ctx context.Context, q *storesv1.CheckResumeRequest,
) (*storesv1.CheckResumeResponse, error) {
	return &storesv1.CheckResumeResponse{}, s.withJob(q.Job, func(j *controlv1.Job) error {
		return s.m.config.Local.CheckResume(ctx, j, q.Checkpoint)
	})
}

// CheckDisk implements [storesv1connect.StoreServiceHandler].
func (s service) CheckDisk(context.Context, *storesv1.CheckDiskRequest) (*storesv1.CheckDiskResponse, error) {
	if err := s.m.config.Local.CheckDisk(); err != nil {
		return nil, connect.NewError(connect.CodeFailedPrecondition, err)
	}
	return &storesv1.CheckDiskResponse{}, nil
}

func encodeStateDir(job string, d place.StateDir) *storesv1.StateDir {
	to := &storesv1.StateDir{
		Job: job, Node: d.Node, Store: d.Store, Own: d.Own, Shared: d.Shared, Sends: d.Sends, Draining: d.Draining,
		Replicas: uint32(d.Replicas),
	}
	for _, c := range d.Checkpoints {
		to.Checkpoints = append(to.Checkpoints, &storesv1.Checkpoint{
			Id: c.ID, Stores: c.Stores, Completed: timestamppb.New(c.Completed), Bytes: c.Bytes, Savepoint: c.Savepoint,
			Label: strings.ToValidUTF8(c.Label, "\uFFFD"), // a flow that ran alone may have stored any bytes
			Final: c.Final,
		})
	}
	return to
}

func decodeStateDir(d *storesv1.StateDir) place.StateDir {
	to := place.StateDir{
		Node: d.Node, Store: d.Store, Own: d.Own, Shared: d.Shared, Sends: d.Sends, Draining: d.Draining,
		Replicas: int(d.Replicas),
	}
	for _, c := range d.Checkpoints {
		to.Checkpoints = append(to.Checkpoints, place.Checkpoint{
			ID: c.Id, Stores: c.Stores, Completed: c.Completed.AsTime(), Bytes: c.Bytes, Savepoint: c.Savepoint,
			Label: c.Label, Final: c.Final,
		})
	}
	return to
}
