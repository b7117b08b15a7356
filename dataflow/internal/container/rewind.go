package container

import (
	"context"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// CheckRewind returns an error if the store no longer lists a file of the checkpoint, in any version.
//
// TODO: A source that follows its store forgets files that have left it, so these go unnoticed.
func (s *Source) CheckRewind(ctx context.Context, positions []operator.Committed) error {
	if err := s.Store.Start(ctx, operator.Trial{}.Site()); err != nil {
		return err
	}
	l, err := s.Store.List(ctx)
	if err != nil {
		return err
	}
	isListed := map[string]bool{}
	for _, f := range l.Files {
		isListed[f.Name] = true
	}
	for _, c := range positions {
		p, err := parsePayload(c.Split)
		if err != nil {
			return err
		}
		if p.Note == nil && !isListed[p.Name] {
			return fmt.Errorf("file %q is gone", p.Name)
		}
	}
	return nil
}
