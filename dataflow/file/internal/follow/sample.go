package follow

import (
	"bytes"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// A sample recognizes an input that was read up to pos by its first bytes and the last ones before
// pos.
type sample struct {
	pos  int64
	head []byte // at most split.SampleBytes
	last []byte // at most split.MaxChecked
}

// add extends the sample by the next bytes of the text.
func (s *sample) add(b []byte) {
	if room := split.SampleBytes - s.pos; room > 0 {
		s.head = append(s.head, b[:min(room, int64(len(b)))]...)
	}
	s.pos += int64(len(b))
	s.last = append(s.last, b[max(0, len(b)-split.MaxChecked):]...)
	s.last = append(s.last[:0], s.last[max(0, len(s.last)-split.MaxChecked):]...)
}

// matches reports whether f has the sampled bytes.
func (s *sample) matches(f io.ReaderAt) (bool, error) {
	var buf [split.SampleBytes]byte
	for at, want := range map[int64][]byte{0: s.head, s.pos - int64(len(s.last)): s.last} {
		n, err := text.ReadAt(f, buf[:len(want)], at)
		if err != nil || !bytes.Equal(buf[:n], want) {
			return false, err
		}
	}
	return true, nil
}

func (s *sample) fingerprint() fingerprint {
	return fingerprint{s.pos, xxhash.Sum64(s.head), int64(len(s.last)), xxhash.Sum64(s.last)}
}

// A fingerprint is a sample as hashes. Checkpoints contain it.
type fingerprint struct {
	pos     int64
	head    uint64 // hash of the first bytes, at most split.SampleBytes; 0 if unknown
	checked int64  // number of bytes before pos that check is the hash of
	check   uint64
}

func fingerprintAt(p split.Position) fingerprint {
	return fingerprint{p.Pos, p.Head, p.Checked, p.Check}
}

// isEmpty reports whether the fingerprint says nothing about the text.
func (p fingerprint) isEmpty() bool { return p.pos == 0 || p.head == 0 && p.checked == 0 }

// match reports whether f has the text of the fingerprint, and returns a sample of f.
func (p fingerprint) match(f io.ReaderAt) (s sample, ok bool, err error) {
	s = sample{
		pos:  p.pos,
		head: make([]byte, min(p.pos, split.SampleBytes)),
		last: make([]byte, min(p.pos, split.MaxChecked)),
	}
	// If the head differs, a compressed file need not be decompressed up to pos.
	n, err := text.ReadAt(f, s.head, 0)
	if err != nil || n < len(s.head) || p.head != 0 && p.head != xxhash.Sum64(s.head) {
		return s, false, err
	}

	n, err = text.ReadAt(f, s.last, p.pos-int64(len(s.last)))
	if err != nil || n < len(s.last) || p.checked > int64(n) {
		return s, false, err
	}
	return s, p.checked == 0 || p.check == xxhash.Sum64(s.last[int64(n)-p.checked:]), nil
}

// prefixHashes are hashes of the first 64, 256, 1024 and 4096 bytes of an input; 0 if the input is
// shorter.
type prefixHashes [4]uint64

func hashPrefixes(head []byte) (h prefixHashes) {
	for i := range h {
		if n := 64 << (2 * i); n <= len(head) {
			h[i] = max(xxhash.Sum64(head[:n]), 1)
		}
	}
	return h
}

// differ reports whether neither of two inputs can be the beginning of the other.
func (h *prefixHashes) differ(o *prefixHashes) bool {
	for i := range h {
		if h[i] != o[i] && h[i] != 0 && o[i] != 0 {
			return true
		}
	}
	return false
}
