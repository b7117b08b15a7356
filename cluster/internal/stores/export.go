package stores

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/control"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
	"github.com/flyball-stream/flyball/proto/stores/v1/storesv1connect"
)

// Export writes a checkpoint of a job as an archive, with the parts of all nodes. It takes no lock, so the job may run
// meanwhile. It fails if the checkpoint is removed before it has been read.
func (m *Manager) Export(ctx context.Context, j *controlv1.Job, id uint64, to io.Writer) error {
	dirs, _ := m.StateDirs(ctx, j.Job.Name) // a replica may stand in for a silent node
	listing := place.NewestStateDir(control.LatestCheckpoint(j).GetId(), dirs)
	if listing == nil {
		return errors.New("no node has it")
	}
	manifest, err := m.Manifest(ctx, listing.Node, j.Job.Name, id)
	if err != nil {
		return err
	}

	parts := map[string]*exportedPart{}
	for store, own := range manifest.ByStore() {
		encoded, err := own.MarshalBinary()
		if err != nil {
			return err
		}
		p := &exportedPart{m: m, next: &storesv1.ReadSegmentsRequest{Job: j.Job.Name, Store: store, Manifest: encoded}}
		for _, d := range dirs {
			if d.Store == store && d.Has(id) && d.Own {
				p.holders = slices.Insert(p.holders, 0, d.Node)
			} else if d.Store == store && d.Has(id) {
				p.holders = append(p.holders, d.Node)
			}
		}
		parts[store] = p
		defer p.close()
	}
	return snapshot.WriteArchive(ctx, to, j.Identity, manifest, func(r snapshot.Ref) ([]byte, error) {
		return parts[r.Store].read(ctx, r)
	})
}

// An exportedPart reads the segments of one state directory in order, from any node that has them.
type exportedPart struct {
	m       *Manager
	holders []string
	next    *storesv1.ReadSegmentsRequest // for the segments that have not been read

	segment func() ([]byte, error) // reads from the current holder; nil without one
	end     func() error
}

// read returns the next segment. If the current holder fails, it asks each of them anew.
func (p *exportedPart) read(ctx context.Context, r snapshot.Ref) ([]byte, error) {
	errs := []error{fmt.Errorf("no node can read the state of step %q in directory %s", r.Step, r.Store)}
	for holders := p.holders; p.segment != nil || len(holders) > 0; p.close() {
		if p.segment == nil {
			p.open(ctx, holders[0])
			holders = holders[1:]
		}
		b, err := p.segment()
		if err == nil && r.Matches(b) {
			p.next.Skip++
			return b, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

func (p *exportedPart) open(ctx context.Context, node string) {
	var err error
	if node == p.m.config.Name {
		p.segment, p.end, err = p.m.openSegments(p.next)
	} else {
		p.segment, p.end, err = p.m.askSegments(ctx, node, p.next)
	}
	if err != nil {
		p.segment = func() ([]byte, error) { return nil, fmt.Errorf("node %s: %w", node, cause(err)) }
	}
}

func (p *exportedPart) close() {
	if p.end != nil {
		_ = p.end() // nothing was written
	}
	p.segment, p.end = nil, nil
}

// askSegments is openSegments for another node.
func (m *Manager) askSegments(
	ctx context.Context, node string, q *storesv1.ReadSegmentsRequest,
) (next func() ([]byte, error), end func() error, err error) {
	client := storesv1connect.NewSegmentServiceClient(&http.Client{Transport: m.config.Peers.Transport(node)}, baseURL,
		connect.WithAcceptCompression("gzip", nil, nil))
	ctx, cancel := context.WithCancel(ctx)
	stream, err := client.ReadSegments(ctx, q)
	if err != nil {
		cancel()
		return nil, nil, err
	}
	next = func() ([]byte, error) {
		switch {
		case stream.Receive():
			return stream.Msg().Segment, nil
		case needsLegacy(stream.Err()):
			return nil, fmt.Errorf("node %s runs a release that cannot export; update it", node)
		}
		return nil, fmt.Errorf("node %s: %v", node, cause(stream.Err()))
	}
	return next, func() error { cancel(); return stream.Close() }, nil
}

// openSegments returns a function that reads the requested segments of this node one by one, and then returns io.EOF.
// The caller calls end.
func (m *Manager) openSegments(
	q *storesv1.ReadSegmentsRequest,
) (next func() ([]byte, error), end func() error, _ error) {
	j, manifest := m.job(q.Job), &snapshot.Manifest{}
	if err := manifest.UnmarshalBinary(q.Manifest); err != nil || j == nil {
		return nil, nil, errors.Join(fmt.Errorf("it does not know this checkpoint of job %q", q.Job), err)
	}
	s, err := m.config.Jobs.Store(q.Job), error(nil)
	end = func() error { return nil }
	if s == nil || s.ID() != q.Store {
		s, err = nil, errors.New("it has no such state directory")
		m.eachStateDir(j, func(d place.StateDir, dir string) {
			if d.Store == q.Store && err != nil { // a view does not disturb the sender of a replica
				s, err = snapshot.View(snapshot.Config{Dir: dir, Flow: manifest.Flow, Logger: m.config.Log})
			}
		})
		end = s.Close
		if err != nil {
			return nil, nil, err
		}
	}
	refs := slices.Collect(manifest.Refs(q.Store))
	refs = refs[min(q.Skip, uint64(len(refs))):]
	return func() ([]byte, error) {
		if len(refs) == 0 {
			return nil, io.EOF
		}
		r := refs[0]
		refs = refs[1:]
		return s.Read(*r, nil)
	}, end, nil
}

// ReadSegments implements [storesv1connect.SegmentServiceHandler].
func (s service) ReadSegments(
	_ context.Context, q *storesv1.ReadSegmentsRequest, to *connect.ServerStream[storesv1.ReadSegmentsResponse],
) error {
	next, end, err := s.m.openSegments(q)
	if err != nil {
		return err
	}
	for err == nil {
		var b []byte
		if b, err = next(); err == nil {
			err = to.Send(&storesv1.ReadSegmentsResponse{Segment: b})
		}
	}
	if err == io.EOF {
		err = nil
	}
	return errors.Join(err, end())
}
