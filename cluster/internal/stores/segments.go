package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
	"github.com/flyball-stream/flyball/proto/stores/v1/storesv1connect"
)

// A segmentReader reads the segments of one state directory in order, from any node that has them.
type segmentReader struct {
	m       *Manager
	holders []string
	except  string                        // a directory of this node that is not read, or ""
	next    *storesv1.ReadSegmentsRequest // for the segments that have not been read

	segment func() ([]byte, error) // reads from the current holder; nil without one
	end     func() error
}

// read returns the next segment. If the current holder fails, it asks each of them again. The error wraps
// [snapshot.ErrNoCopy] if all have answered that they lack the segment.
func (s *segmentReader) read(ctx context.Context, r snapshot.Ref) ([]byte, error) {
	errs := []error{fmt.Errorf("no node can read the state of step %q in directory %s", r.Step, r.Store)}
	isLost := true
	for holders := s.holders; s.segment != nil || len(holders) > 0; s.close() {
		if s.segment == nil {
			s.open(ctx, holders[0])
			holders = holders[1:]
		}
		b, err := s.segment()
		if err == nil && r.Matches(b) {
			s.next.Skip++
			return b, nil
		}
		errs = append(errs, cause(err))
		isLost = isLost && connect.CodeOf(err) == connect.CodeDataLoss
	}
	if isLost {
		errs = append(errs, snapshot.ErrNoCopy)
	}
	return nil, errors.Join(errs...)
}

func (s *segmentReader) open(ctx context.Context, node string) {
	var err error
	if node == s.m.config.Name {
		s.segment, s.end, err = s.m.openSegments(s.next, s.except)
	} else {
		s.segment, s.end, err = s.m.askSegments(ctx, node, s.next)
	}
	if err != nil {
		s.segment = func() ([]byte, error) { return nil, onNode(node, err) }
	}
}

// onNode adds the name of a node to an error, and keeps its code.
func onNode(node string, err error) error {
	return connect.NewError(connect.CodeOf(err), fmt.Errorf("node %s: %w", node, cause(err)))
}

func (s *segmentReader) close() {
	if s.end != nil {
		_ = s.end() // nothing was written
	}
	s.segment, s.end = nil, nil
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
			return nil, fmt.Errorf("node %s runs a release that cannot export; upgrade it", node)
		}
		return nil, onNode(node, cmp.Or(stream.Err(), io.ErrUnexpectedEOF))
	}
	return next, func() error { cancel(); return stream.Close() }, nil
}

// openSegments returns a function that reads the requested segments of this node one by one, and then returns io.EOF.
// It does not read the directory except. The caller calls end.
func (m *Manager) openSegments(
	q *storesv1.ReadSegmentsRequest, except string,
) (next func() ([]byte, error), end func() error, _ error) {
	if q.Log != 0 {
		next, err := m.openLog(q, except)
		return next, func() error { return nil }, err
	}
	j, manifest := m.job(q.Job), &snapshot.Manifest{}
	if err := manifest.UnmarshalBinary(q.Manifest); err != nil || j == nil {
		return nil, nil, errors.Join(fmt.Errorf("it does not know this checkpoint of job %q", q.Job), err)
	}
	s, err := m.config.Jobs.Store(q.Job), error(nil)
	end = func() error { return nil }
	if s == nil || s.ID() != q.Store || m.dir(j) == except {
		s, err = nil, connect.NewError(connect.CodeDataLoss, errors.New("it has no such state directory"))
		m.eachStateDir(j, func(d place.StateDir, dir string) {
			if d.Store == q.Store && dir != except && err != nil { // a view does not disturb the sender of a replica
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
		b, err := s.Read(*r, nil)
		if isDamage(err) {
			err = connect.NewError(connect.CodeDataLoss, err)
		}
		return b, err
	}, end, nil
}

// ReadSegments implements [storesv1connect.SegmentServiceHandler].
func (s service) ReadSegments(
	_ context.Context, q *storesv1.ReadSegmentsRequest, to *connect.ServerStream[storesv1.ReadSegmentsResponse],
) error {
	next, end, err := s.m.openSegments(q, "")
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
