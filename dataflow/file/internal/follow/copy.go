package follow

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// A suspect is a file whose whole text is the beginning of another file. It may be a copy in the
// making.
type suspect struct {
	of    string // ID of the other file
	size  int64
	since time.Time
}

// classify decides whether an unknown file is a copy of a known piece. If it is, the text of the
// copy was read, or the reader of the piece reads it. The returned piece has CopyOf or From set
// accordingly. With wait the caller asks again in the next listing, because the file may still
// become a copy.
func (f *Files) classify(
	ctx context.Context, p split.Piece, id string, now time.Time, basePath string,
) (_ split.Piece, wait bool, err error) {
	if p.CopyOf = f.registry.originalOf(id); p.CopyOf != "" {
		return p, false, nil
	}
	similar := f.registry.similarPieces(p.FirstRecord, f.inspected[p.Path].prefixes, f.suspects[id].of)
	if len(similar) == 0 {
		return p, false, nil
	}
	opened, err := openPiece(p.Path, p)
	if opened == nil {
		return p, true, err // without an error the file was removed meanwhile
	}
	file := &text.File{File: opened, Format: p.Format, Context: ctx}
	defer file.Close()

	isEdited := false
	for _, e := range similar {
		relation, size, err := f.compare(ctx, e, file, basePath)
		if err != nil {
			return p, true, err
		}

		if relation == isPrefix {
			if f.mayBecomeCopy(id, suspect{e.id, size, now}, basePath) {
				return p, true, nil
			}
			if !f.hasListed && !f.registry.restored {
				return p, false, nil // both files were there before the flow
			}
			continue
		}

		wasSuspect := relation == unclear && f.suspects[id].of == e.id
		switch {
		case wasSuspect, relation == isCopy && !e.readToEnd:
			if f.registry.claimCopy(id, e.id) { // otherwise it is a piece itself
				p.CopyOf = e.id
			}
			return p, false, nil
		case relation == isCopy && e.position.Pos > 0:
			p.From = e.position.Pos // the text after it is new
			return p, false, nil
		case relation == isCopy:
			p.CopyOf = e.id
			return p, false, nil
		}
		isEdited = isEdited || relation == unclear && e.mayBeEditedTo(p, size)
	}
	if isEdited {
		f.registry.report(replacedError(p.Path))
	}
	return p, false, nil
}

// mayBecomeCopy remembers a suspect and reports whether to wait until it differs from the other
// file. A file that was rotated away from basePath may always become a copy, and others until they
// have not grown for the quiet period. In the first listing no file may, because a copy may have
// been complete for long.
func (f *Files) mayBecomeCopy(id string, s suspect, basePath string) bool {
	if !f.hasListed {
		return false
	}
	if last, ok := f.suspects[id]; !ok || last.size != s.size {
		f.suspects[id] = s
	}
	return basePath != "" || s.since.Sub(f.suspects[id].since) < f.cfg.Settle
}

// A relation is how a file relates to a piece with the same first record.
type relation int

const (
	isDifferent relation = iota // the piece's file exists and has another text
	isPrefix                    // the piece's file exists and begins with the whole text of the file
	unclear                     // the piece's file is gone, and the file may be a copy of it
	isCopy                      // the piece's file is gone, and the file has its text
)

// compare returns how a file relates to the piece of an entry, and the size of the file.
func (f *Files) compare(ctx context.Context, e entry, file *text.File, basePath string) (relation, int64, error) {
	info, err := file.Stat()
	if err != nil {
		return isDifferent, 0, err
	}
	hasText, strong, err := f.continues(e, file)
	if err != nil {
		return isDifferent, 0, err
	}
	opened, err := f.registry.open(e.piece, possiblePaths(e.piece, e.paths))
	if err != nil {
		return isDifferent, 0, err
	}

	if opened != nil {
		original := &text.File{File: opened, Format: e.piece.Format, Context: ctx}
		defer original.Close()
		exists, err := f.hasTextOf(e, original)
		if err != nil {
			return isDifferent, 0, err
		}
		if exists && file.Format == text.PlainFormat && original.Format == text.PlainFormat {
			hasText, err = beginEqually(opened, file, info.Size())
		}
		if exists && (hasText || file.Format > text.PlainFormat && !strong) {
			return isPrefix, info.Size(), err
		} else if exists {
			return isDifferent, info.Size(), err
		}
	}

	// Without strong evidence the name decides.
	if hasText || !strong && (opened != nil || file.Format > text.PlainFormat) && e.isRotatedTo(file.Name(), basePath) {
		return isCopy, info.Size(), nil
	}
	return unclear, info.Size(), nil
}

// mayBeEditedTo reports whether another file at the path of the entry may be an edited copy of its file. The new file
// after a rotation would be far shorter.
func (e entry) mayBeEditedTo(p split.Piece, size int64) bool {
	return slices.Contains(e.paths, p.Path) && p.Format == text.PlainFormat &&
		2*size > max(e.text.Size, e.position.Pos) && (p.Inode != e.piece.Inode || p.Created != e.piece.Created)
}

// isRotatedTo reports whether rotation may have renamed the file of the entry to path, or both
// files were rotated away from basePath.
func (e entry) isRotatedTo(path, basePath string) bool {
	return slices.ContainsFunc(e.paths, func(own string) bool {
		return isRotatedPath(own, path) || basePath != "" && isRotatedPath(basePath, own)
	})
}

// hasTextOf reports whether r begins with the known text of a piece.
func (f *Files) hasTextOf(e entry, r io.ReaderAt) (bool, error) {
	record, _, err := f.cfg.firstRecord(r)
	if err != nil || record != e.piece.FirstRecord {
		return false, err
	}
	if e.text.Size > 0 {
		id, err := split.Identify(r, e.text.Size)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return false, nil
		}
		return id == e.text, err
	}
	if p := fingerprintAt(e.position); !p.isEmpty() {
		_, ok, err := p.match(r)
		return ok, err
	}
	return true, nil
}

// continues reports whether r has the text of a piece. The evidence is strong if more than the
// first record of the piece is known, because other files may begin with the same record.
func (f *Files) continues(e entry, r io.ReaderAt) (ok, strong bool, err error) {
	_, end, err := f.cfg.firstRecord(r)
	if err != nil || max(e.text.Size, e.position.Pos) <= end {
		return false, false, err
	}
	ok, err = f.hasTextOf(e, r)
	return ok, true, err
}

// beginEqually reports whether both files begin with the same n bytes, as far as their identities
// tell.
func beginEqually(a, b io.ReaderAt, n int64) (bool, error) {
	first, err := split.Identify(a, n)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	second, err := split.Identify(b, n)
	return first == second, err
}
