package container

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"unsafe"
)

// The limits of a spool's buffers, in bytes. A buffer becomes a row group of Parquet, which should be large.
const (
	minLimit = 1 << 20
	maxLimit = 16 << 20
	// copies is how often the limit is in memory: buffers grow in steps, those of a checkpoint are written while the
	// next ones fill, and a piece is encoded before it is written.
	copies = 4
)

// SpoolBytes returns the least and the most memory of the spools of some writers.
func SpoolBytes(f *Format, writers int) (least, most int64) {
	n := int64(writers)
	return n * (copies*minLimit + f.WriteBytes), n * (copies*maxLimit + f.WriteBytes)
}

// SpoolLimit returns the limit for each of some writers that share bytes of memory. 0 bytes are no limit.
func SpoolLimit(f *Format, bytes int64, writers int) int {
	if bytes == 0 {
		return maxLimit
	}
	return int(max(minLimit, min(maxLimit, (bytes/int64(max(1, writers))-f.WriteBytes)/copies)))
}

// A Spool collects the records of one transaction by partition. If their buffers exceed a limit, it moves the largest
// ones to a scratch file. So it needs one open file and bounded memory for any number of partitions, and each
// partition still becomes one file. One goroutine at a time may use it.
type Spool struct {
	// PieceLimit, if not 0, is the size at which the buffer of a part becomes a piece.
	PieceLimit int

	format *Format
	limit  int
	create func() (*os.File, error)

	parts    []*Part
	buffered int      // bytes in the buffers of all parts
	scratch  *os.File // nil until it is needed
	size     int64    // of scratch
	out      *bufio.Writer
}

// A Part has the records of one partition.
type Part struct {
	buffer  Buffer // may be nil if size is 0
	size    int    // of buffer, or 0 if it has no record
	pieces  []*io.SectionReader
	Records int64
}

// NewSpool returns a spool with a limit in bytes. Create makes the scratch file, which Close removes.
func NewSpool(f *Format, limit int, create func() (*os.File, error)) *Spool {
	return &Spool{format: f, limit: limit, create: create}
}

// NewPart adds a partition.
func (s *Spool) NewPart() *Part {
	s.parts = append(s.parts, &Part{})
	return s.parts[len(s.parts)-1]
}

// Add adds a record to a part. It returns a [BadRecord] if the record cannot be encoded. After other errors, records
// are lost.
func (s *Spool) Add(p *Part, record unsafe.Pointer) error {
	if p.buffer == nil {
		p.buffer = s.format.NewBuffer()
	}
	if err := p.buffer.Add(record); err != nil {
		return Blame(err)
	}
	return s.count(p, 1)
}

// AddAll adds records as a [BatchBuffer] does. If it returns false, the caller must call Add for each.
func (s *Spool) AddAll(p *Part, first unsafe.Pointer, size uintptr, n int) (bool, error) {
	if p.buffer == nil {
		p.buffer = s.format.NewBuffer()
	}
	if b, ok := p.buffer.(BatchBuffer); !ok || !b.AddAll(first, size, n) {
		return false, nil
	}
	return true, s.count(p, n)
}

// count notes new records in the buffer of a part, and keeps the limit.
func (s *Spool) count(p *Part, records int) error {
	size := p.buffer.Size()
	s.buffered += size - p.size
	p.size = size
	p.Records += int64(records)
	if s.PieceLimit > 0 && size >= s.PieceLimit {
		return s.writePiece(p, len(s.parts) == 1)
	}
	if s.buffered > s.limit {
		return s.spill(s.limit / 2)
	}
	return nil
}

// Flush moves all records to pieces.
func (s *Spool) Flush() error { return s.spill(0) }

// spill writes the largest buffers, until the others have at most some bytes.
func (s *Spool) spill(keep int) error {
	slices.SortFunc(s.parts, func(a, b *Part) int { return cmp.Compare(b.size, a.size) })
	for _, p := range s.parts {
		if s.buffered <= keep {
			break
		}
		if err := s.writePiece(p, len(s.parts) == 1 && keep > 0); err != nil {
			return err
		}
	}
	return nil
}

// writePiece moves the buffered records of a part to a piece.
func (s *Spool) writePiece(p *Part, keepsBuffer bool) error {
	piece, err := s.Append(p.buffer.WritePiece)
	if err != nil {
		return err
	}
	p.pieces, s.buffered, p.size = append(p.pieces, piece), s.buffered-p.size, 0
	if !keepsBuffer {
		p.buffer = nil // its capacity does not count towards the limit
	}
	return nil
}

// Pieces returns the records of a flushed part. They can be read until the spool is closed.
func (p *Part) Pieces() []*io.SectionReader { return p.pieces }

// Size returns the size of the scratch file.
func (s *Spool) Size() int64 { return s.size }

// Append adds what a function writes to the scratch file, and returns it.
func (s *Spool) Append(write func(io.Writer) error) (*io.SectionReader, error) {
	if err := s.open(); err != nil {
		return nil, err
	}
	end := io.NewOffsetWriter(s.scratch, s.size)
	s.out.Reset(end)
	if err := errors.Join(write(s.out), s.out.Flush()); err != nil {
		return nil, fmt.Errorf("write the scratch file: %w", err)
	}
	size, _ := end.Seek(0, io.SeekCurrent) // it cannot fail
	s.size += size
	return io.NewSectionReader(s.scratch, s.size-size, size), nil
}

// Reserve adds space to the scratch file, and returns it for reading and writing. Any goroutine may use the results.
func (s *Spool) Reserve(size int64) (*io.SectionReader, io.WriterAt, error) {
	if err := s.open(); err != nil {
		return nil, nil, err
	}
	s.size += size
	return io.NewSectionReader(s.scratch, s.size-size, size), io.NewOffsetWriter(s.scratch, s.size-size), nil
}

func (s *Spool) open() (err error) {
	if s.scratch != nil {
		return nil
	}
	if s.scratch, err = s.create(); err != nil {
		return fmt.Errorf("create a scratch file: %w", err)
	}
	_ = os.Remove(s.scratch.Name()) // so that a crash leaves nothing; Windows refuses it
	s.out = bufio.NewWriterSize(nil, 64<<10)
	return nil
}

// Close discards all records. It may be called again.
func (s *Spool) Close() {
	if s.scratch != nil {
		_ = s.scratch.Close()
		_ = os.Remove(s.scratch.Name())
	}
	s.scratch, s.parts = nil, nil
}

// Copy writes a piece from its start, and leaves its offset alone.
func Copy(w io.Writer, piece *io.SectionReader) error {
	_, err := io.Copy(w, io.NewSectionReader(piece, 0, piece.Size()))
	return err
}
