package file

import (
	"context"
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// CheckRewind returns an error if a file of the checkpoint is gone, has shrunk or has been rotated, or if the source
// has forgotten one. A file may have been rewritten, as when it gets a column.
func (s *source) CheckRewind(_ context.Context, positions []operator.Committed) error {
	if s.path == standard {
		return errors.New("standard input cannot be read again")
	}
	l, err := paths.List(s.path)
	if err != nil {
		return err
	}
	sizes := map[string]int64{}
	for i, path := range l.Files {
		sizes[paths.Absolute(path)] = l.Infos[i].Size()
	}

	isFollowed := map[string]bool{}
	for _, c := range positions {
		p, err := split.Parse(c.Split)
		if err != nil {
			return err
		}
		if p.IsTrace() {
			return fmt.Errorf("file %q is gone or has been replaced, and so may be others", p.Path)
		}
		if p.CopyOf != "" {
			continue
		}
		path, had := paths.Absolute(p.Path), p.Identity.Size
		if at, err := split.ParsePosition(c.Offset); err == nil && p.IsFollowed() {
			had = at.Pos
		}
		switch size, exists := sizes[path]; {
		case !exists:
			return fmt.Errorf("file %q is gone", p.Path)
		case size < had:
			return fmt.Errorf("file %q has shrunk from %d to %d bytes", p.Path, had, size)
		case isFollowed[path]:
			return fmt.Errorf("file %q has been rotated or replaced", p.Path)
		}
		isFollowed[path] = p.IsFollowed()
	}
	return nil
}
