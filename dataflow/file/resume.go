package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Omitted returns an error for each file that has appeared or changed since the source was listed.
func (s *source) Omitted(held []operator.Committed) operator.Unlisted {
	if s.path == standard || s.cfg.follow {
		return nil
	}
	listed := map[string]split.Piece{}
	for _, h := range held {
		if p, err := split.Parse(h.Split); err == nil {
			listed[paths.Absolute(p.Path)] = p
		}
	}

	l, err := paths.ListCommitted(s.path)
	if err != nil {
		return operator.Unlisted{err}
	}
	compare := func(i int, path string) (struct{}, error) {
		if p, ok := listed[paths.Absolute(path)]; ok {
			return struct{}{}, checkUnchanged(path, l.Infos[i], p)
		}
		return struct{}{}, fmt.Errorf("read %q: skipped: the file was not there when the flow listed its input, "+
			"which it does once; read it with another state directory, or read what appears with "+
			remedy.Say("file.Follow"), path)
	}
	for _, r := range paths.Each(context.Background(), l.Files, compare) {
		if r.Err != nil {
			l.Unlisted = append(l.Unlisted, r.Err)
		}
	}
	return l.Unlisted
}

// checkUnchanged returns an error with a remedy if a file differs from the one that was listed as p.
func checkUnchanged(path string, info fs.FileInfo, p split.Piece) error {
	change, err := describeChange(path, info, p)
	if errors.Is(err, fs.ErrNotExist) || err == nil && change == "" {
		return nil
	} else if err != nil {
		return fmt.Errorf("read %q: cannot tell whether the file has changed since the flow listed it: %w", path, err)
	}
	return fmt.Errorf("read %q: the file %s since the flow listed its input, which it does once, and the flow does "+
		"not read the change; to read the file as it is now, start over with another state directory, and with "+
		remedy.Say("file.Follow")+" if it will grow again", path, change)
}

// describeChange says how a file differs from the one that was listed as p, or returns "".
func describeChange(path string, info fs.FileInfo, p split.Piece) (string, error) {
	const rewritten = "was rewritten or replaced"
	grown, isTouched := info.Size()-p.Identity.Size, info.ModTime().UnixNano() != p.Modified
	if grown < 0 {
		return rewritten, nil
	}
	if grown == 0 && !isTouched && p.Sum == 0 {
		return "", nil // there may be millions of such files
	}

	switch same, err := beginsAsListed(path, p); {
	case err != nil:
		return "", err
	case !same:
		return rewritten, nil
	case grown > 0:
		return fmt.Sprintf("has grown from %d to %d bytes", p.Identity.Size, info.Size()), nil
	case p.Sum == 0 && p.Modified != 0 && p.Identity.Size > 2*split.SampleBytes:
		return "has got another modification time, so it may have been rewritten", nil
	}
	return "", nil
}

// beginsAsListed reports whether the beginning of a file has the hashes of p.
func beginsAsListed(path string, p split.Piece) (bool, error) {
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer f.Close()

	if p.Sum != 0 {
		sum, err := split.Sum(f, p.Identity.Size)
		return sum == p.Sum, err
	}
	id, err := split.Identify(f, p.Identity.Size)
	return id == p.Identity, err
}

// Check returns an error if a bounded source has no files, or cannot open those of the checkpoint. A source that
// follows its files waits for them.
func (s *source) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated || s.path == standard || s.cfg.follow || s.cfg.local && (t.Host != "" || t.Dir == nil) {
		return nil
	}
	var err error
	if len(t.Positions) == 0 {
		_, err = s.list()
	}
	for _, p := range container.ToCheck(t) {
		if err = s.tryOpen(ctx, p); err != nil {
			break
		}
	}
	if err = markPermanent(err); operator.IsPermanent(err) { // the attempt waits for others to pass
		return err
	}
	return nil
}

// tryOpen opens a piece and closes it. A compressed one is opened at its start, because its offset would take long.
func (s *source) tryOpen(ctx context.Context, at operator.Committed) error {
	if p, err := split.Parse(at.Split); err == nil && p.Format != text.PlainFormat {
		at.Offset = nil
	}
	r, err := s.open(ctx, at.Split, at.Offset)
	if err != nil {
		return err
	}
	return r.Close()
}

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
			return fmt.Errorf("the checkpoint is from a run that followed %q, but the source does not follow its "+
				"files now; add "+remedy.Say("file.Follow")+" again", p.Path)
		case !followed && s.cfg.follow:
			return fmt.Errorf("the checkpoint is from a run that did not follow %q, so the source would read it "+
				"from its start; leave out "+remedy.Say("file.Follow"), p.Path)
		case !followed && !paths.Covers(s.path, p.Path):
			return fmt.Errorf("the checkpoint is from a run that reads %q, but the path is now %q, "+
				"so the rest would not be read; restore the path", p.Path, s.path)
		}
	}
	return nil
}
