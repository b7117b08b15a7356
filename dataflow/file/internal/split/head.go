package split

import (
	"io"
	"os"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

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
