package volume

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"syscall"
)

// A span is a part of a file that has a checksum.
type span struct {
	offset, length int64
	// isEntry says that it is an entry of the value log, which ends with its own checksum. Other spans have sum.
	isEntry bool
	sum     uint32
}

// spansOf returns the one span of a file with the given contents.
func spansOf(data []byte) []span {
	return []span{{length: int64(len(data)), sum: crc32.Checksum(data, castagnoli)}}
}

// A fileBody is a [Body] that reads a part of a file, and verifies it on the way. The read that completes a damaged
// span fails, so a replica never gets a whole damaged file. That costs no extra pass, and leaves no time between
// the check and the use.
type fileBody struct {
	file           *os.File
	offset, length int64
	spans          []span  // in ascending order
	volume         *Volume // of the file; may be nil
	pass           pass
}

// A pass is the progress of one reading of a fileBody.
type pass struct {
	at          int64  // in the file
	spans       []span // that are not verified yet
	sum, stored uint32 // of the first of them, so far
}

// openBody opens a part of a file. The part grows to include all spans, so that a truncated file counts as damaged.
func openBody(path string, offset, length int64, spans []span) (*fileBody, error) {
	f, err := openFile(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	if n := len(spans); n > 0 {
		length = max(length, spans[n-1].offset+spans[n-1].length-offset)
	}
	return &fileBody{file: f, offset: offset, length: length, spans: spans}, nil
}

// ReadAt implements [Body].
func (b *fileBody) ReadAt(p []byte, off int64) (int, error) {
	if off == 0 {
		b.pass = pass{at: b.offset, spans: b.spans}
	}
	if b.offset+off != b.pass.at {
		return 0, fmt.Errorf("%s is read out of order", b.file.Name())
	}

	n, err := io.NewSectionReader(b.file, b.offset, b.length).ReadAt(p, off)
	switch {
	case errors.Is(err, syscall.EIO): // a bad sector
	case !b.pass.verify(p[:n]) || err == io.EOF && len(b.pass.spans) > 0:
		err = fmt.Errorf("%s: %w", b.file.Name(), ErrChecksum)
	default:
		return n, err
	}
	if b.volume != nil {
		b.volume.Quarantine(err)
	}
	return 0, err
}

// verify takes the next bytes of the file, and reports whether the spans that end in them are intact.
func (p *pass) verify(data []byte) bool {
	from := p.at
	p.at += int64(len(data))
	index := func(offset int64) int64 { return min(max(offset, from), p.at) - from }

	for ; len(p.spans) > 0; p.spans = p.spans[1:] {
		s := p.spans[0]
		end := s.offset + s.length
		summed := end
		if s.isEntry {
			summed -= crc32.Size
		} else {
			p.stored = s.sum
		}
		p.sum = crc32.Update(p.sum, castagnoli, data[index(s.offset):index(summed)])
		for _, c := range data[index(summed):index(end)] {
			p.stored = p.stored<<8 | uint32(c)
		}
		if end > p.at {
			break
		}
		if p.sum != p.stored {
			return false
		}
		p.sum = 0
	}
	return true
}

// Close closes the file, after removing the bytes that were read from the page cache.
func (b *fileBody) Close() error {
	dropCached(b.file.Name(), b.offset+b.length)
	return b.file.Close()
}
