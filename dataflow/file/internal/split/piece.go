// Package split defines what checkpoints store of a file source: a [Piece] is the part of a file
// that one reader reads, and a [Position] says how far it came.
//
// An [Identity] recognizes a file by its content, so that it may be copied and restored.
package split

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Piece is the part of a file that is one split: the lines that begin in [From, To). Checkpoints
// contain it as JSON in the payload of the split.
type Piece struct {
	Path    string `json:",omitempty"`
	RawPath []byte `json:"Raw,omitempty"` // instead of Path if that is not UTF-8
	// Number is the file's number in the order of names, from 1. It is 0 for followed files, which
	// have no fixed order.
	Number   int `json:",omitempty"`
	From, To int64
	Identity Identity

	// A followed file is identified by the number of its inode, the time when it was created in
	// nanoseconds since 1970 (0 if unknown), and the hash of its first record.
	Inode       uint64 `json:",omitempty"`
	Created     int64  `json:"Born,omitempty"`
	FirstRecord uint64 `json:"First,omitempty"`

	// Sum is the result of [Sum] for a file that is not followed; 0 if unknown.
	Sum uint64 `json:",omitempty"`
	// Modified is the modification time of the file when it was found, in nanoseconds since 1970; 0
	// if unknown.
	Modified int64  `json:"Changed,omitempty"`
	RealPath []byte `json:"Real,omitempty"` // without symbolic links, if it differs from Path
	// CopyOf is the ID of another piece that has the whole text of this one.
	CopyOf string      `json:"Of,omitempty"`
	Format text.Format `json:"Packing"` // files that are not plain are one piece

	// DirInode is the inode of the directory in which a followed file was found; 0 if unknown.
	DirInode uint64 `json:"Dir,omitempty"`
	// Round counts the earlier pieces of a followed file, which has been written over.
	Round int `json:",omitempty"`
	// Missing belongs to a piece that is a note and no file. It has the IDs of other pieces, by the time since which
	// their files have been missing, in seconds since 1970.
	Missing map[int64][]string `json:",omitempty"`
}

// CopyOfNothing is the CopyOf of a note.
const CopyOfNothing = "nothing"

// CopyOfForgotten is the CopyOf of a trace.
const CopyOfForgotten = "forgotten"

// IsTrace reports whether the piece says that the file at its path has been forgotten, and perhaps others.
func (p Piece) IsTrace() bool { return p.CopyOf == CopyOfForgotten }

// IsNote reports whether the piece is a note on missing files.
func (p Piece) IsNote() bool { return p.CopyOf == CopyOfNothing }

// IsFollowed reports whether the piece is from a source that follows its files.
func (p Piece) IsFollowed() bool { return p.FirstRecord != 0 }

// Cut divides a piece into ranges of n bytes and a rest. Where they begin does not depend on the
// size of the file. So a file that has grown has the same splits when it is listed again, and new
// ones for new lines only.
func (p Piece) Cut(n int64) (pieces []Piece) {
	for from := p.From; p.To-from > n; from += n {
		part := p
		part.From, part.To = from, from+n
		pieces = append(pieces, part)
		p.From = part.To
	}
	return append(pieces, p)
}

// ID returns the ID of the piece as a split.
func (p Piece) ID() string {
	switch {
	case p.IsFollowed():
		return fmt.Sprintf("%x-%x-%016x", p.Inode, p.Created, p.FirstRecord)
	case !utf8.ValidString(p.Path) || strings.HasPrefix(p.Path, `"`):
		return fmt.Sprintf("%+q#%d", p.Path, p.From)
	}
	return fmt.Sprintf("%s#%d", p.Path, p.From)
}

// Split returns the piece as a split. The ID of the split does not depend on the size of the file.
func (p Piece) Split() (operator.Split, error) {
	id, path := p.ID(), p.Path
	if !utf8.ValidString(path) { // JSON would replace bytes in it
		p.Path, p.RawPath = "", []byte(path)
	}
	payload, err := json.Marshal(p)
	if err != nil {
		return operator.Split{}, fmt.Errorf("list %q: %w", path, err)
	}
	return operator.Split{ID: id, Payload: payload}, nil
}

// Parse returns the piece in the payload of a split.
func Parse(s operator.Split) (p Piece, err error) {
	if err := json.Unmarshal(s.Payload, &p); err != nil {
		return p, fmt.Errorf("open split %q: payload: %w", s.ID, err)
	}
	if p.RawPath != nil {
		p.Path, p.RawPath = string(p.RawPath), nil
	}

	ok := p.From >= 0 && p.From <= p.To && p.Identity.Size >= 0 && p.Path != "" &&
		p.Number >= 0 && p.Format >= text.AnyFormat && p.Format <= text.UTF16Format
	if !ok {
		return p, fmt.Errorf("open split %q: the payload is corrupt", s.ID)
	}
	return p, nil
}
