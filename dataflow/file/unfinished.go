package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Files stay open across interim barriers, which count as checkpoints here, and with [Roll] across all others.
//
// Invariant: each record before a durable checkpoint is in a finished file of that checkpoint or an earlier one, or in
// the part of an open file that the writer's last token names. Writers only append, and only to files of their own
// attempt. The attempt that resumes from the checkpoint finishes the open files. It copies them instead of truncating
// them, because a node that was given up may still be appending.
//
// An open file is named after the checkpoint of its last record. So all attempts that finish it under one name give it
// the same records, and a run that goes back finds by the names alone which files it would repeat.

// unfinished has the files that committed tokens have left open. Commit cannot finish them: after an aborted checkpoint
// a writer has several tokens, and Commit does not know which is the last.
type unfinished struct {
	mu     sync.Mutex
	byName map[string]token
}

// update applies the next transaction of a writer, unless its attempt has ended.
func (u *unfinished) update(ctx context.Context, tokens []token) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byName == nil {
		u.byName = map[string]token{}
	}
	for _, t := range tokens {
		switch {
		case !t.isOpen():
			delete(u.byName, t.Pending)
			delete(u.byName, t.Joined)
		case ctx.Err() != nil:
			return ctx.Err() // the next attempt in this process may have applied a later token
		default:
			u.byName[t.Open] = t
		}
	}
	return nil
}

// take returns the open files, and forgets them.
func (u *unfinished) take() []token {
	u.mu.Lock()
	defer u.mu.Unlock()
	defer clear(u.byName)
	return slices.SortedFunc(maps.Values(u.byName), func(a, b token) int { return strings.Compare(a.Open, b.Open) })
}

// finishOpen makes open files visible with the records that their tokens name, unless an attempt has done so.
func (s *sink) finishOpen(ctx context.Context, open []token) error {
	if len(open) == 0 {
		return nil
	}
	for _, t := range open {
		if err := ctx.Err(); err != nil {
			return err
		}
		there, err := os.Lstat(s.finalPath(t))
		if err != nil {
			err = s.finishCopy(t)
		} else if !there.Mode().IsRegular() || !t.mayBeFinishedAs(there.Size()) {
			err = s.pathError("commit", s.finalPath(t), errNameTaken)
		}
		if err != nil {
			return err
		}
	}
	return s.syncFinalNames(open)
}

// mayBeFinishedAs reports whether a visible file of some size stands for an open one. With an empty file, the user
// accepts the loss of its records.
func (t token) mayBeFinishedAs(size int64) bool {
	return t.IsLog || size == 0 || size == t.Size+int64(len(t.Trailer))
}

// lossRemedy says how to give up an open file. Readers of Parquet fail on an empty file, so it should not stay.
func (s *sink) lossRemedy(t token) string {
	return fmt.Sprintf("To go on without its records, create the empty file %q, and delete it after the next "+
		"checkpoint", s.finalPath(t))
}

// checkSize returns an error if a file has lost bytes that its token names, so that no checkpoint builds on it.
func (t token) checkSize(f *os.File) error {
	info, err := f.Stat()
	if err == nil && info.Size() < t.Size {
		err = fmt.Errorf("the file has been truncated to %d of %d bytes", info.Size(), t.Size)
	}
	return err
}

// finishCopy makes a copy of an open file visible.
func (s *sink) finishCopy(t token) (err error) {
	p := newPart(s, t.Dir, s.pendingName(operator.Place{Generation: s.site.Generation}, 0)) // writers count from 1
	if err := s.removeFile(p.path()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.remove()) }()

	if t.IsLog {
		p.compression = compressionOf(t.Final)
		err = p.fill(func(w io.Writer) error { return s.finishLog(w, t) })
	} else {
		p.compression = Plain // the bytes are compressed already
		err = p.fill(func(w io.Writer) error { return s.copyLines(w, t) })
	}
	if errors.Is(err, errChanged) {
		return fmt.Errorf("%w. %s", err, s.lossRemedy(t))
	}
	if err != nil {
		return err
	}
	return s.commitFile(p.token(t.Final))
}

// copyLines writes a complete file with the lines that the token of an open file names.
func (s *sink) copyLines(w io.Writer, t token) error {
	f, err := paths.OpenShared(s.pendingPath(t.Open))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := t.copyOpen(w, f); err != nil {
		return err
	}
	_, err = w.Write(t.Trailer)
	return err
}

// copyOpen copies and verifies the bytes of an open file that its token names.
func (t token) copyOpen(w io.Writer, f *os.File) error {
	if err := t.verifyContent(io.TeeReader(io.LimitReader(f, t.Size), w)); err != nil {
		return fmt.Errorf("copy %q: %w", f.Name(), err)
	}
	return nil
}
