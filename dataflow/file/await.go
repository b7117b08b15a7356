package file

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Start stores the site of an attempt.
func (s *source) Start(ctx context.Context, site operator.Site) error {
	s.awaited, s.emptyRows = awaited{site: site}, &container.EmptyRowWarning{Log: site.Log}
	if s.cfg.watch != nil {
		s.cfg.watch.Start(site)
	}
	if s.startCodec != nil {
		return s.startCodec(ctx, site)
	}
	return nil
}

// listFollowed lists the splits of a source that follows its files, and reports what it waits for if there are none.
func (s *source) listFollowed(ctx context.Context) ([]operator.Split, error) {
	splits, err := s.followed().Splits(ctx)
	if _, isPartial := err.(operator.Unlisted); err != nil && !isPartial {
		return nil, err
	}

	switch path := paths.Absolute(s.path); {
	case s.followed().Listed() > 0:
		s.awaited.set("", false)
	case s.followed().Matched() > 0:
		s.awaited.set(fmt.Sprintf("a first record with a line end in %q", path), false)
	case paths.IsPattern(s.path):
		s.awaited.set(fmt.Sprintf("a file that matches %q", path), true)
	default:
		s.awaited.set(fmt.Sprintf("a file at %q", path), true)
	}
	return splits, err
}

// An awaited is the input that a source waits for in one attempt. Waiting is normal, as in an empty inbox, so the flow
// stays ready.
type awaited struct {
	site      operator.Site
	what      string // empty if the source has splits
	done      func() // ends the report of what
	hasListed bool
}

// set reports the result of a listing. If the first one finds no file, the path may be wrong, so that is logged as
// well. Later, files are missing for a moment whenever they are rotated.
func (a *awaited) set(what string, isMissing bool) {
	isFirst := !a.hasListed
	a.hasListed = true
	if a.site.Idle == nil || what == a.what {
		return
	}

	if a.what != "" {
		a.done()
	}
	a.what = what
	if what != "" {
		a.done = a.site.Idle(what)
	}
	if isFirst && isMissing {
		a.site.Log.Warn("waits", "for", what+"; there is none yet, so check the path if there should be. "+
			container.EmptyMeanwhile)
	}
}
