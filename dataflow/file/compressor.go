package file

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// A compressor writes one member of gzip or one frame of zstd.
type compressor interface {
	io.WriteCloser
	Flush() error
}

// newCompressor returns nil for plain files.
func newCompressor(w io.Writer, c Compression) (compressor, error) {
	switch c {
	case Gzip:
		return gzip.NewWriter(w), nil
	case Zstd:
		return zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
	}
	return nil, nil
}

// compressionOf returns the compression that the name of a file shows.
func compressionOf(name string) Compression {
	for _, c := range []Compression{Gzip, Zstd} {
		if strings.HasSuffix(name, c.suffix()) {
			return c
		}
	}
	return Plain
}

// A rollCompressor is a compressor whose output another process can end wherever it was flushed. A member for each
// checkpoint would allow that, too, but a few records alone hardly compress.
type rollCompressor struct {
	compressor
	out       io.Writer
	isFlushed bool
	crc, size uint32         // of the text, for gzip
	hash      *xxhash.Digest // of the text, for zstd; nil for gzip
}

func newRollCompressor(z compressor, out io.Writer, c Compression) *rollCompressor {
	r := &rollCompressor{compressor: z, out: out}
	if c == Zstd {
		r.hash = xxhash.New()
	}
	return r
}

func (r *rollCompressor) Write(b []byte) (int, error) {
	if r.hash != nil {
		r.hash.Write(b)
	} else {
		r.crc, r.size = crc32.Update(r.crc, crc32.IEEETable, b), r.size+uint32(len(b))
	}
	r.isFlushed = false
	return r.compressor.Write(b)
}

// Flush ends the current block. It writes nothing if there is no new text, so that an idle file does not grow.
func (r *rollCompressor) Flush() error {
	if r.isFlushed {
		return nil
	}
	r.isFlushed = true
	return r.compressor.Flush()
}

// trailer returns the bytes that end flushed output: an empty last block, and the checksum.
func (r *rollCompressor) trailer() []byte {
	le := binary.LittleEndian
	if r.hash != nil {
		return le.AppendUint32([]byte{1, 0, 0}, uint32(r.hash.Sum64())) // RFC 8878
	}
	return le.AppendUint32(le.AppendUint32([]byte{1, 0, 0, 0xff, 0xff}, r.crc), r.size) // RFC 1951 and 1952
}

// Close ends the output with the same bytes as another process would. There must be some text.
func (r *rollCompressor) Close() error {
	if err := r.Flush(); err != nil {
		return err
	}
	_, err := r.out.Write(r.trailer())
	return err
}
