package split

import (
	"fmt"
	"io"
	"os"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// SampleBytes is the number of bytes at the start and at the end of a file that its Identity
// contains.
const SampleBytes = 4 << 10

// An Identity distinguishes a file that has grown from one that was replaced.
type Identity struct {
	Size       int64  // when the splits were listed
	Head, Tail uint64 // hashes of the first and last SampleBytes of the Size bytes
}

// Identify returns the identity of the first size bytes of f. If f is shorter, the error is
// [io.ErrUnexpectedEOF].
func Identify(f io.ReaderAt, size int64) (Identity, error) {
	sample := make([]byte, min(size, SampleBytes))
	head, err := hashAt(f, sample, 0)
	if err != nil || size == int64(len(sample)) {
		return Identity{size, head, head}, err
	}
	tail, err := hashAt(f, sample, size-int64(len(sample)))
	return Identity{size, head, tail}, err
}

// Sum returns a hash of the first size bytes of f, which is not 0.
func Sum(f io.ReaderAt, size int64) (uint64, error) {
	sum := xxhash.New()
	n, err := io.Copy(sum, io.NewSectionReader(f, 0, size))
	if err == nil && n < size {
		err = io.ErrUnexpectedEOF
	}
	return max(sum.Sum64(), 1), err
}

// hashAt fills b from an offset in f and hashes it.
func hashAt(f io.ReaderAt, b []byte, at int64) (uint64, error) {
	n, err := text.ReadAt(f, b, at)
	if err == nil && n < len(b) {
		err = io.ErrUnexpectedEOF
	}
	return xxhash.Sum64(b[:n]), err
}

// Verify returns an error unless f, the file at path, still begins with the identified text.
func (id Identity) Verify(f *os.File, path string) error {
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("read %q: %w", path, err)
	}
	if info.Size() < id.Size {
		return fmt.Errorf("read %q: the file has shrunk from %d to %d bytes since it was "+
			"listed; restore it, or start over with another state directory",
			path, id.Size, info.Size())
	}

	got, err := Identify(f, id.Size)
	if err != nil {
		return fmt.Errorf("read %q: %w", path, err)
	}
	if got != id {
		return fmt.Errorf("read %q: the file was replaced since it was "+
			"listed; restore it, or start over with another state directory", path)
	}
	return nil
}

// A HeadFile is a file whose first bytes are in memory, so that a small file is inspected with one
// read.
type HeadFile struct {
	*os.File
	Head []byte // the first SampleBytes bytes, or the whole file if it is shorter
}

// ReadHead reads the first bytes of f.
func ReadHead(f *os.File) (*HeadFile, error) {
	h := &HeadFile{f, make([]byte, SampleBytes)}
	n, err := text.ReadAt(f, h.Head, 0)
	h.Head = h.Head[:n]
	return h, err
}

// ReadAt reads the file. A short file is read as it was when ReadHead read it.
func (h *HeadFile) ReadAt(b []byte, at int64) (n int, err error) {
	if len(h.Head) == SampleBytes && at+int64(len(b)) > SampleBytes {
		return h.File.ReadAt(b, at)
	}
	if at < int64(len(h.Head)) {
		n = copy(b, h.Head[at:])
	}
	if n < len(b) {
		err = io.EOF
	}
	return n, err
}
