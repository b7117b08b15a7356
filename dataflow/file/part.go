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

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// writeBytes is the size of a part's buffer.
const writeBytes = 64 << 10

// A part is a file that is not yet visible. Lines pass through the buffer, the
// compressor and the checksum to the file. A part may be closed and opened again; a compressed file
// then has several members.
type part struct {
	sink       *sink
	partition  string // directory of the visible file, below the sink's directory
	name       string
	file       *os.File // nil while it is closed
	checksum   hash.Hash32
	size       int64
	compressor io.Closer // nil for plain files
	buf        *bufio.Writer
	created    bool
	lastUse    uint64 // value of transaction.uses when the part was last chosen
	failure    error  // set if written records are missing in the file, which can then not be used
}

func newPart(s *sink, dir, pending string) *part {
	return &part{sink: s, partition: dir, name: pending, checksum: crc32.New(castagnoli)}
}

func (p *part) path() string { return filepath.Join(p.sink.dir, p.name) }

// open creates the file with a header, or opens it again. It reuses buf unless that is nil.
func (p *part) open(buf *bufio.Writer, header []byte) (err error) {
	flags := os.O_WRONLY | os.O_APPEND
	if !p.created {
		flags |= os.O_CREATE | os.O_EXCL
	}
	if p.file, err = os.OpenFile(p.path(), flags, 0o666); err != nil {
		return p.sink.pathError("create", p.path(), err)
	}

	out, err := p.newCompressor(p.sink.cfg.compression)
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

// newCompressor returns the writer between the buffer and the file.
func (p *part) newCompressor(c Compression) (io.Writer, error) {
	switch c {
	case Gzip:
		z := gzip.NewWriter((*fileBytes)(p))
		p.compressor = z
		return z, nil
	case Zstd:
		z, err := zstd.NewWriter((*fileBytes)(p), zstd.WithEncoderConcurrency(1),
			zstd.WithLowerEncoderMem(true))
		p.compressor = z
		return z, err
	}
	return (*fileBytes)(p), nil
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

// flush writes buffered records to the file.
func (p *part) flush() error {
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
	err := p.flush()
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
		err = p.flush()
	} else if p.file, err = os.OpenFile(p.path(), os.O_WRONLY, 0); err != nil {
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
