package follow

import (
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A file can get the identity of a piece that has ended: it is written over twice, and has its earlier first record
// again, or it comes back after a rename. No reader would look at it any more. So the listing adds a successor: a piece
// with another ID, under which the file is known from then on.
//
// A copy needs a successor, too, if it outlasts the reader of its original and has more text. Editors and rsync save a
// file in this way: they rename a longer copy to its path.

// listSuccessor adds a successor if the file of a piece that has ended has unread text. P describes the file as it is
// now. It returns the ID under which the file is listed.
func (f *Files) listSuccessor(p split.Piece, ended entry) (string, operator.Unlisted) {
	p.Round = max(f.registry.nextRound(p), ended.piece.Round+1) // the file may have had another path
	if isWrittenOver := p.Round > ended.piece.Round+1; !isWrittenOver {
		from, hasUnread, err := f.findUnread(p, ended)
		if err != nil {
			return ended.id, operator.Unlisted{fmt.Errorf("read %q: %w", p.Path, err)}
		} else if !hasUnread {
			return ended.id, nil
		}
		p.From = from
	}
	return f.addSuccessor(p, ended)
}

// listGrownCopy is listSuccessor for a file that is known as a copy.
func (f *Files) listGrownCopy(p split.Piece, copied entry) (string, operator.Unlisted) {
	original := f.registry.entry(copied.piece.CopyOf)
	read, size := fingerprintAt(original.position), f.inspected[p.Path].info.Size()
	isModified := p.Modified != copied.piece.Modified
	mayBeWrittenOver := isModified && slices.Contains(original.paths, p.Path)
	switch {
	case !original.readToEnd || read.isEmpty():
		return copied.id, nil
	case !isModified && original.isRotatedTo(p.Path, ""): // the position may be in a later text of the original
		return copied.id, nil
	case size <= read.pos && !mayBeWrittenOver:
		return copied.id, nil
	}

	hasText, isThere, err := hasRead(p, read)
	switch {
	case err != nil:
		return copied.id, operator.Unlisted{fmt.Errorf("read %q: %w", p.Path, err)}
	case isThere && hasText && size > read.pos:
		p.From = read.pos
	case isThere && !hasText && mayBeWrittenOver:
		f.registry.report(replacedError(p.Path))
	default:
		return copied.id, nil
	}
	p.Round = max(f.registry.nextRound(p), copied.piece.Round+1)
	return f.addSuccessor(p, copied)
}

// replacedError says that a file is read from its start, although it may have lines of the file that it has replaced.
func replacedError(path string) error {
	return fmt.Errorf("follow %q: the file has replaced one with the same first record but other text, so it is read "+
		"from its start and lines may repeat; only append to a followed file", path)
}

func (f *Files) addSuccessor(p split.Piece, ended entry) (string, operator.Unlisted) {
	id := fmt.Sprintf("%s-%d", p.ID(), p.Round)
	p.DirInode = f.registry.dirs.of(p.Path).inode()
	if _, err := f.registry.add(id, p, f.inspected[p.Path].prefixes); err != nil {
		return ended.id, operator.Unlisted{err}
	}
	f.round.changed[p.Path] = f.inspected[p.Path].text // by which the next copy is recognized
	return id, nil
}

// findUnread returns the offset of the unread text in the file of a piece that has ended, if there is any.
func (f *Files) findUnread(p split.Piece, ended entry) (from int64, ok bool, err error) {
	read, size := fingerprintAt(ended.position), f.inspected[p.Path].info.Size()
	if p.Modified == ended.piece.Modified || read.isEmpty() {
		return 0, false, nil
	}
	hasText, isThere, err := hasRead(p, read)
	if err != nil || !hasText {
		return 0, isThere && err == nil, err
	}
	return read.pos, size > read.pos, nil
}

// hasRead reports whether the file of a piece begins with the text that was read, and whether it is still at its path.
func hasRead(p split.Piece, read fingerprint) (hasText, isThere bool, err error) {
	file, err := openPiece(p.Path, p)
	if file == nil {
		return false, false, err
	}
	_, hasText, err = read.match(file)
	return hasText, true, errors.Join(err, file.Close())
}

// nextRound returns the Round of a new piece, given the pieces that were found at its path.
func (r *registry) nextRound(p split.Piece) (round int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.byPath[p.Path] {
		if e.piece.Inode == p.Inode && e.piece.Created == p.Created {
			round = max(round, e.piece.Round+1)
		}
	}
	return round
}

// noteSuccessor makes an entry the one under which its file is known, if it is the latest successor. The caller must
// hold r.mu.
func (r *registry) noteSuccessor(e *entry) {
	id := e.piece.ID()
	if latest := r.successors[id]; e.id != id && (latest == nil || latest.piece.Round < e.piece.Round) {
		r.successors[id] = e
	}
}
