package follow

import (
	"errors"
	"fmt"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A file can get the identity of a piece that has ended: it is written over twice, and has its earlier first record
// again, or it comes back after a rename. No reader would look at it any more. So the listing adds a successor: a piece
// with another ID, under which the file is known from then on.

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

	id := fmt.Sprintf("%s-%d", p.ID(), p.Round)
	p.DirInode = f.registry.dirs.of(p.Path).inode()
	if _, err := f.registry.add(id, p, f.inspected[p.Path].prefixes); err != nil {
		return ended.id, operator.Unlisted{err}
	}
	return id, nil
}

// findUnread returns the offset of the unread text in the file of a piece that has ended, if there is any.
func (f *Files) findUnread(p split.Piece, ended entry) (from int64, ok bool, err error) {
	read, size := fingerprintAt(ended.position), f.inspected[p.Path].info.Size()
	if p.Modified == ended.piece.Modified || read.isEmpty() {
		return 0, false, nil
	}
	file, err := openPiece(p.Path, p)
	if file == nil {
		return 0, false, err
	}
	_, hasText, err := read.match(file)
	if err = errors.Join(err, file.Close()); err != nil || !hasText {
		return 0, err == nil, err
	}
	return read.pos, size > read.pos, nil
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
