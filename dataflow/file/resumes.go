package file

import (
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Resumes returns an error if the source would not continue the splits in a checkpoint. A bounded
// source is listed only once, so it would ignore a new path. A source that follows its files has
// other splits than one that does not, so it would read each file again.
func (s *source) Resumes(held []operator.Committed) error {
	for _, h := range held {
		if (h.Split.ID == standard) != (s.path == standard) {
			return fmt.Errorf("the checkpoint has a position in %q, but the path is now %q; "+
				"restore the path", h.Split.ID, s.path)
		}
		if s.path == standard {
			continue
		}

		p, err := split.Parse(h.Split)
		if err != nil {
			return err
		}
		switch followed := p.IsFollowed(); {
		case followed && !s.cfg.follow:
			return fmt.Errorf("the checkpoint is from a run that followed %q, but the source does not "+
				"follow its files now; add file.Follow again", p.Path)
		case !followed && s.cfg.follow:
			return fmt.Errorf("the checkpoint is from a run that did not follow %q, so the source "+
				"would read it from its start; leave out file.Follow", p.Path)
		case !followed && !paths.Covers(s.path, p.Path):
			return fmt.Errorf("the checkpoint is from a run that reads %q, but the path is now %q, "+
				"so the rest would not be read; restore the path", p.Path, s.path)
		}
	}
	return nil
}
