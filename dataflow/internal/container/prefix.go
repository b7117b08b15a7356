package container

import (
	"errors"
	"io"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// A Prefix identifies the first records of a file, however their pieces are joined. The zero value has no records.
// Checkpoints contain it.
type Prefix struct {
	Length int64  // in a unit of the format, such as bytes or rows
	Sum    uint64 // checksum of the records
}

// ErrPrefix is returned for a file that does not begin with the records of a [Prefix].
var ErrPrefix = errors.New("the file begins with other records")

// A Cutter gets the records of the first pieces back from a joined file.
type Cutter interface {
	// Extend returns p with the records of a piece appended.
	Extend(p Prefix, piece *io.SectionReader) (Prefix, error)
	// Cut writes a file with only the prefix of another, which may be compressed as a whole. The result is not
	// compressed in that way. After an error, the caller must discard it.
	Cut(w io.Writer, file *io.SectionReader, compression text.Format, p Prefix) error
}
