package stores

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	storesv1 "github.com/flyball-stream/flyball/proto/stores/v1"
)

// A source reads the other copies of a damaged state directory of this node. It implements [snapshot.Source].
type source struct {
	m          *Manager
	job, store string
	dir        string // the damaged copy
}

// Source returns the source from which this node's own state directory of a job is repaired.
func (m *Manager) Source(job, store string) snapshot.Source {
	return source{m, job, store, m.config.Jobs.Dir(job, m.job(job).GetIdentity())}
}

// copies returns the copies of the directory, and the error for the case that none of them helps.
func (s source) copies(ctx context.Context) (all []place.StateDir, otherwise error) {
	all, silent := s.m.StateDirs(ctx, s.job)
	all = slices.DeleteFunc(all, func(d place.StateDir) bool { return d.Store != s.store })
	if len(silent) > 0 {
		return all, errors.Join(slices.Collect(maps.Values(silent))...)
	}
	return all, snapshot.ErrNoCopy
}

// Manifest implements [snapshot.Source].
func (s source) Manifest(ctx context.Context, id uint64) (*snapshot.Manifest, error) {
	copies, failure := s.copies(ctx)
	for _, d := range copies {
		if !d.Has(id) {
			continue
		}
		m, err := s.m.Manifest(ctx, d.Node, s.job, id)
		if err == nil {
			return m, nil
		}
		failure = err
	}
	return nil, failure
}

// Segments implements [snapshot.Source]. It also asks outdated replicas, because old segments are the usual victims.
func (s source) Segments(ctx context.Context, m *snapshot.Manifest) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		wanted := *m
		wanted.Flow = s.m.job(s.job).GetJob().GetFlow() // an excerpt names another
		encoded, err := wanted.MarshalBinary()
		if err != nil {
			yield(nil, err)
			return
		}
		r := &segmentReader{
			m: s.m, except: s.dir, next: &storesv1.ReadSegmentsRequest{Job: s.job, Store: s.store, Manifest: encoded},
		}
		defer r.close()
		copies, otherwise := s.copies(ctx)
		for _, d := range copies {
			r.holders = append(r.holders, d.Node)
		}

		for ref := range m.Refs() {
			b, err := r.read(ctx, *ref)
			if err != nil { // the files of a replica may have changed while its node opened them
				b, err = r.read(ctx, *ref)
			}
			if errors.Is(err, snapshot.ErrNoCopy) {
				err = otherwise
			}
			if !yield(b, err) || err != nil {
				return
			}
		}
	}
}
