package stores

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/snapshot"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
	"github.com/flyball-stream/flyball/proto/stores/v1/storesv1connect"
)

// api has the methods of a node, which may be this one.
type api = storesv1connect.StoreServiceClient

// baseURL is the same for all nodes: the transport knows the node, whose name may be invalid in a URL.
const baseURL = "http://node" + root

// call calls a method of a node, which may be this one. Its error has no code, because the callers' own clients would
// take that for the code of their request.
func call[Q, A any](
	ctx context.Context, m *Manager, node string, method func(api, context.Context, *Q) (*A, error), q *Q,
) (*A, error) {
	ctx, cancel := m.calls.WithTimeout(ctx, m.config.Timeouts.Patience)
	defer cancel()
	if node == m.config.Name {
		a, err := method(service{m}, ctx, q)
		return a, cause(err)
	}

	client := &http.Client{Transport: m.config.Peers.Transport(node)}
	a, err := method(storesv1connect.NewStoreServiceClient(client, baseURL), ctx, q)
	if needsLegacy(err) {
		a, err = method(legacyClient{client}, ctx, q)
	}
	switch {
	case err == nil:
		return a, nil
	case connect.IsWireError(err):
		return nil, fmt.Errorf("node %s: %w", node, cause(err))
	}
	return nil, fmt.Errorf("ask node %s: %w", node, cause(err))
}

// cause returns the error of a call without its code and URL.
func cause(err error) error {
	if e, ok := err.(*connect.Error); ok && e.Unwrap() != nil {
		err = e.Unwrap()
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// askManifest returns the manifest of a checkpoint that a node has, which may be an excerpt.
func (m *Manager) askManifest(ctx context.Context, node, job string, id uint64) (*snapshot.Manifest, error) {
	q := &storesv1.GetManifestRequest{Job: job, Checkpoint: id, ReadsLogs: true}
	a, err := call(ctx, m, node, api.GetManifest, q)
	if err != nil {
		return nil, err
	}
	manifest := &snapshot.Manifest{}
	if err := manifest.UnmarshalBinary(a.Manifest); err != nil {
		return nil, fmt.Errorf("read the manifest of checkpoint %d of job %s from node %s: %w", id, job, node, err)
	}
	return manifest, nil
}

// DeleteCheckpoint deletes a checkpoint from all directories of a node.
func (m *Manager) DeleteCheckpoint(ctx context.Context, node, job string, id uint64) error {
	_, err := call(ctx, m, node, api.DeleteCheckpoint, &storesv1.DeleteCheckpointRequest{Job: job, Checkpoint: id})
	return err
}

// CheckResume returns an error if the program of a node cannot resume a job from a checkpoint.
func (m *Manager) CheckResume(ctx context.Context, node, job string, id uint64) error {
	_, err := call(ctx, m, node, api.CheckResume, &storesv1.CheckResumeRequest{Job: job, Checkpoint: id})
	return err
}

// CheckDisks returns an error if one of some nodes may be why a job has failed: its disk has failed, or it does not
// answer, as after it has ended for that reason.
func (m *Manager) CheckDisks(ctx context.Context, nodes []string) (err error) {
	for _, node := range nodes {
		_, why := call(ctx, m, node, api.CheckDisk, &storesv1.CheckDiskRequest{})
		err = errors.Join(err, why)
	}
	return err
}
