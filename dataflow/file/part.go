package file

import (
	"bufio"
	"errors"
	"hash"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
)

// writeBytes is the size of a part's buffer.
const writeBytes = 64 << 10

// A part is a file that is not yet visible. Lines pass through the buffer, the
// compressor and the checksum to the file. A part may be closed and opened again; a compressed file
// then has several members.
type part struct {
	sink        *sink
	partition   string // directory of the visible file, below the sink's directory
	name        string
	file        *os.File // nil while it is closed
	checksum    hash.Hash32
	size        int64
	prepared    int64  // size at the latest barrier that has left it open
	grownAt     uint64 // the first barrier at which it had that size; only a [writer] sets it
	compression Compression
	compressor  compressor // nil for plain files
	buf         *bufio.Writer
	created     bool
	lastUse     uint64 // value of openParts.uses when the part was last chosen
	failure     error  // set if written records are missing in the file, which can then not be used
}

func newPart(s *sink, dir, pending string) *part {
	return &part{
		sink: s, partition: dir, name: pending, checksum: crc32.New(castagnoli), compression: s.cfg.compression,
	}
}

func (p *part) path() string { return filepath.Join(p.sink.workDir(), p.name) }

// token returns the token of a part that is complete.
func (p *part) token(final string) token {
	return token{Dir: p.partition, Pending: p.name, Final: final, Size: p.size, CRC: p.checksum.Sum32()}
}

// openToken returns the token of a part that is flushed, and may get more records.
func (p *part) openToken(final string) token {
	t := token{Dir: p.partition, Open: p.name, Final: final, Size: p.size, CRC: p.checksum.Sum32()}
	if z, ok := p.compressor.(*rollCompressor); ok {
		t.Trailer = z.trailer()
	}
	return t
}

// open creates the file with a header, or opens it again. It reuses buf unless that is nil.
func (p *part) open(buf *bufio.Writer, header []byte) (err error) {
	flags := os.O_WRONLY | os.O_APPEND
	if !p.created {
		flags |= os.O_CREATE | os.O_EXCL
	}
	if p.file, err = paths.OpenOwn(p.path(), flags); err != nil {
		return p.sink.pathError("create", p.path(), err)
	}

	out, err := p.beginMember()
	if err != nil {
		return p.sink.pathError("write", p.path(), err)
	}
	p.buf = buf
	if buf == nil {
		p.buf = bufio.NewWriterSize(out, writeBytes)
	}

	p.buf.Reset(out)
	if !p.created {
		_, err = p.buf.Write(header)
	}

	p.created = true
	return p.sink.pathError("write", p.path(), err)
}

// beginMember returns the writer between the buffer and the file.
func (p *part) beginMember() (_ io.Writer, err error) {
	out := (*fileBytes)(p)
	if p.compressor, err = newCompressor(out, p.compression); err != nil || p.compressor == nil {
		return out, err
	}
	if p.sink.cfg.rolling != nil && p.sink.format == nil {
		p.compressor = newRollCompressor(p.compressor, out, p.compression)
	}
	return p.compressor, nil
}

// fileBytes is a part as the writer of its file's bytes.
type fileBytes part

func (c *fileBytes) Write(b []byte) (int, error) {
	n, err := c.file.Write(b)
	c.checksum.Write(b[:n])
	c.size += int64(n)
	return n, err
}

func (p *part) write(line []byte) error {
	if _, err := p.buf.Write(line); err != nil {
		return p.sink.pathError("write", p.path(), err)
	}
	return nil
}

// fill appends the output of a function to a closed part, and syncs it.
func (p *part) fill(write func(io.Writer) error) error {
	defer p.closeUnfinished()
	if err := p.open(nil, nil); err != nil {
		return err
	}
	if err := write(p.buf); err != nil {
		return p.sink.pathError("write", p.path(), err)
	}
	return p.persist()
}

// flush writes buffered records to the file, and keeps the state of the compressor.
func (p *part) flush() error {
	if p.file == nil {
		return p.failure
	}
	err := p.buf.Flush()
	if err == nil && p.compressor != nil {
		err = p.compressor.Flush()
	}
	return p.sink.pathError("write", p.path(), err)
}

// endMember writes buffered records to the file, and closes the compressor.
func (p *part) endMember() error {
	if err := p.buf.Flush(); err != nil {
		return err
	}
	if p.compressor != nil {
		return p.compressor.Close()
	}
	return nil
}

// close closes the file until further records are written, and returns the buffer for another part.
func (p *part) close() (*bufio.Writer, error) {
	err := p.endMember()
	err = p.sink.pathError("write", p.path(), errors.Join(err, p.file.Close()))
	buf := p.buf
	p.file, p.compressor, p.buf, p.failure = nil, nil, nil, err
	return buf, err
}

// persist syncs the file and closes it. It must not be called again after an error: the content of
// the buffer is lost, and after a failed sync the operating system may have dropped unwritten
// pages.
func (p *part) persist() (err error) {
	if p.failure != nil {
		return p.failure
	}
	// The file is closed if there are many partitions, or if an earlier call has synced it.
	if p.file != nil {
		err = p.endMember()
	} else if p.file, err = paths.OpenOwn(p.path(), os.O_WRONLY); err != nil {
		return p.sink.pathError("write", p.path(), err)
	}

	if err == nil {
		err = p.file.Sync()
	}
	err = errors.Join(err, p.file.Close())
	p.file, p.compressor, p.buf = nil, nil, nil
	return p.sink.pathError("write", p.path(), err)
}

// closeUnfinished closes the file without flushing the buffer.
func (p *part) closeUnfinished() error {
	if p.file == nil {
		return nil
	}
	f := p.file
	p.file = nil
	return p.sink.pathError("close", p.path(), f.Close())
}

// remove removes the file.
func (p *part) remove() error {
	err := p.closeUnfinished()
	if p.created {
		removed := os.Remove(p.path())
		if errors.Is(removed, fs.ErrNotExist) {
			removed = nil // the next attempt has removed it
		}
		err = errors.Join(err, p.sink.pathError("discard", p.path(), removed))
	}
	return err
}

// openParts has the parts that have a descriptor and a buffer.
type openParts struct {
	parts []*part
	uses  uint64 // counts changes from one part to another; see part.lastUse
}

// use opens a part if it is closed. If the writer has too many open, it closes the one that was not used for longest.
func (o *openParts) use(p *part, w *writer) error {
	o.uses++
	p.lastUse = o.uses
	if p.file != nil {
		return nil
	}

	if len(o.parts) < w.openFiles {
		o.parts = append(o.parts, p)
		return p.open(nil, w.header)
	}
	oldest := 0
	for i, other := range o.parts {
		if other.lastUse < o.parts[oldest].lastUse {
			oldest = i
		}
	}

	buf, err := o.parts[oldest].close()
	o.parts[oldest] = p
	if err != nil {
		return err
	}
	return p.open(buf, w.header)
}

// close closes a part if it is open.
func (o *openParts) close(p *part) error {
	if p.file == nil {
		return p.failure
	}
	o.parts = slices.DeleteFunc(o.parts, func(other *part) bool { return other == p })
	_, err := p.close()
	return err
}
