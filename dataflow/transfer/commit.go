package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Suffixes of marks, which are empty files in the hidden directory. They keep what a commit has found
// out, because the state of the assembler is older than the commit.
const (
	// droppedMark follows the name of a hidden file that was refused. A repeated commit knows by it
	// that the file is gone but has not been stored.
	droppedMark = ".dropped"
	// refusedMark also follows the name of a refused file. It keeps a version of OpenMSIStream pending, until a later
	// one is stored or a user removes the mark.
	refusedMark = ".refused"
	// guardMark follows the hash of a path whose first version was refused. A file at that path is not
	// the sink's, so later versions must not replace it either.
	guardMark = ".guarded"
)

// Commit is CommitAll for one token.
func (s *store) Commit(ctx context.Context, token []byte) error {
	return s.CommitAll(ctx, 0, []operator.Output{{Tokens: [][]byte{token}}})
}

// CommitAll moves the files of a checkpoint to their paths, or removes them if they were only for the
// following steps. If it is called again, the hidden files are gone, and it moves nothing.
func (s *store) CommitAll(ctx context.Context, _ uint64, outputs []operator.Output) error {
	var all token
	for _, b := range outputs[0].Tokens {
		var t token
		if err := json.Unmarshal(b, &t); err != nil {
			return fmt.Errorf("commit: token: %w", err)
		}
		all.join(t)
	}
	switch {
	case exists(s.hidden):
		return s.commit(ctx, all)
	case s.shows:
		return s.checkStored(all) // if that passes, the flow has ended, and all was committed
	}
	return nil
}

// commit stores the files of a token, and then the markers that wait for nothing else.
func (s *store) commit(ctx context.Context, t token) (err error) {
	b, err := s.loadBacklog()
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			s.backlog = nil // it may be ahead of the directory
		}
	}()
	for _, hash := range t.Guarded {
		if err := setMark(s.hiddenPath(hash + guardMark)); err != nil {
			return s.describeError("note a refused file", "", err)
		}
	}
	s.track(b, t)
	if err := s.takeReceipts(ctx, b); err != nil {
		return err
	}

	var files []wholeFile
	for _, w := range t.Whole {
		if w.IsMarker {
			s.hold(b, w)
		} else {
			files = append(files, w)
		}
	}
	if err := s.showAll(ctx, b, files); err != nil {
		return err
	}
	if err := s.release(ctx, b); err != nil {
		return err
	}
	if err := s.expectReceipts(ctx, b, files); err != nil {
		return err
	}

	for _, w := range files {
		b.obsolete = append(b.obsolete, w.Name)
	}
	for _, name := range t.Discarded {
		b.obsolete = append(b.obsolete, name, name+manifestSuffix)
	}
	if err := s.save(ctx, b); err != nil {
		return err
	}
	return s.report(ctx, b)
}

// showAll moves whole files to their paths, and records and reports the stored files. For [Files] it only records
// them.
func (s *store) showAll(ctx context.Context, b *backlog, files []wholeFile) error {
	if len(files) == 0 {
		return nil
	}
	var stored []File
	dirs, spellings := map[string]bool{}, spellings{}
	for _, w := range files {
		f := File{Path: string(w.Path), Version: w.Version, Size: w.Size, Modified: w.Modified, Hash: w.Hash}
		if !s.shows {
			stored = append(stored, f)
			continue
		}
		f.Location = s.pathOf(f.Path)
		isStored, err := s.show(ctx, w, f, spellings)
		if err != nil {
			return err
		}
		if isStored {
			dirs[filepath.Dir(f.Location)] = true
		} else {
			s.trackRefused(b, hiddenFile{w.Name, w.Path, w.Version, w.Size})
		}
		if isStored && f.Hash != nil {
			stored = append(stored, f)
		}
	}
	for dir := range dirs {
		if err := durable.SyncDir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return s.describeError("sync", dir, err)
		}
	}

	// Hidden files also seem to be gone if the volume has vanished meanwhile.
	if err := s.checkMounted(); err != nil {
		return err
	}
	if err := s.noteStored(ctx, b, stored); err != nil || s.whenStored == nil || len(stored) == 0 {
		return err
	}
	return s.whenStored(ctx, stored)
}

func (s *store) pathOf(path string) string { return filepath.Join(s.dir, filepath.FromSlash(path)) }

// show moves a hidden file to its path, or hands it to the policy for refused records. It reports
// whether the file has been stored, now or by an earlier commit.
func (s *store) show(ctx context.Context, w wholeFile, f File, known spellings) (isStored bool, err error) {
	hidden, guard := filepath.Join(s.hidden, w.Name), filepath.Join(s.hidden, hashPath(f.Path)+guardMark)
	if exists(hidden + droppedMark) {
		return false, nil
	}
	if _, err := os.Lstat(hidden); errors.Is(err, fs.ErrNotExist) {
		return true, removeFile(guard) // since the earlier commit, users may have moved the file
	}

	// A path that was free may have been taken since: by another program, or by a file of this
	// transaction whose path the volume does not distinguish from this one.
	isGuarded := w.WasFree || exists(guard)
	reason := known.check(f.Location)
	if reason == nil && isGuarded && !s.replaces {
		reason, err = s.checkExisting(f)
	}
	if reason == nil && err == nil {
		reason, err = s.place(ctx, hidden, f)
	}
	if err != nil {
		return false, err
	}
	if reason == nil {
		known.add(f.Location)
		return true, removeFile(guard)
	}

	if err := s.site.Refuse(f, reason); err != nil {
		return false, err
	}
	if isGuarded {
		err = setMark(guard)
	}
	return false, errors.Join(err, s.markRefused(w.Name), setMark(hidden+droppedMark))
}

// place moves a hidden file to its path, where it replaces an earlier version. It returns a reason if
// the file cannot be there.
func (s *store) place(ctx context.Context, hidden string, f File) (reason, err error) {
	put := func() error {
		if err := durable.MakeDir(filepath.Dir(f.Location)); err != nil {
			return err
		}
		return move(hidden, f.Location, f.Modified)
	}
	err = s.waitForSpace(ctx, f.Path, put)
	if isInTheWay(err) && s.replaces && s.moveAside(f) {
		err = s.waitForSpace(ctx, f.Path, put)
	}
	if _, gone := os.Lstat(hidden); err == nil || errors.Is(gone, fs.ErrNotExist) {
		return nil, nil // or the answer of a network file system was lost
	}
	if reason := reasonFor(err); reason != nil {
		return reason, nil
	}
	return nil, s.describeError("show", f.Path, err)
}
