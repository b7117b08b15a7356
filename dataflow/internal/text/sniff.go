package text

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Format tells how a file stores its text. Checkpoints contain the numbers.
type Format int

// The formats. AnyFormat leaves the decision to [Sniff].
const (
	AnyFormat Format = iota
	PlainFormat
	GzipFormat
	ZstdFormat
	UTF16Format // read as UTF-8; positions are offsets in the UTF-8 text
)

// SniffBytes is the number of bytes at the start of a file that [Sniff] needs.
const SniffBytes = 512

// An UnsupportedError is the error for a file that is neither text nor compressed in a supported way.
type UnsupportedError struct {
	Content    string // "Parquet"
	Compressed bool   // the file may contain text
}

// Error names the content and the remedy.
func (e *UnsupportedError) Error() string {
	if e.Compressed {
		return fmt.Sprintf("the file looks like %s; decompress it first, or compress it with gzip or zstd", e.Content)
	}
	return fmt.Sprintf("the file looks like %s and not like text; convert it or keep it out of the path"+
		remedy.Say(", or take its bytes as they are with file.Decompress and file.Plain"), e.Content)
}

// signatures are the first bytes of files that are not supported.
var signatures = []struct {
	bytes string
	UnsupportedError
}{
	{"BZh", UnsupportedError{"bzip2", true}},
	{"\xfd7zXZ\x00", UnsupportedError{"xz", true}},
	{"\x04\x22\x4d\x18", UnsupportedError{"lz4", true}},
	{"\x02\x21\x4c\x18", UnsupportedError{"lz4", true}},
	{"\xff\x06\x00\x00sNaPpY", UnsupportedError{"snappy", true}},
	{"\x1f\x9d", UnsupportedError{"compress", true}},
	{"\x1f\xa0", UnsupportedError{"compress", true}},
	{"LZIP\x01", UnsupportedError{"lzip", true}},
	{"\x89LZO\x00\r\n\x1a\n", UnsupportedError{"lzop", true}},
	{"PK\x03\x04", UnsupportedError{"a zip archive", true}},
	{"7z\xbc\xaf\x27\x1c", UnsupportedError{"a 7z archive", true}},
	{"Rar!\x1a\x07", UnsupportedError{"a rar archive", true}},
	{"Obj\x01", UnsupportedError{Content: "Avro"}},
	{"PAR1\x15", UnsupportedError{Content: "Parquet"}},
	{"PARE\x15", UnsupportedError{Content: "Parquet"}},
	{"ORC\x0a", UnsupportedError{Content: "ORC"}},
	{"ARROW1\x00", UnsupportedError{Content: "Arrow"}},
	{"SEQ\x06", UnsupportedError{Content: "a Hadoop sequence file"}},
	{"SQLite format 3\x00", UnsupportedError{Content: "SQLite"}},
	{"\x89HDF\r\n\x1a\n", UnsupportedError{Content: "HDF5"}},
	{"%PDF-", UnsupportedError{Content: "PDF"}},
	{"\x7fELF", UnsupportedError{Content: "a program (ELF)"}},
	{"\x89PNG\r\n\x1a\n", UnsupportedError{Content: "PNG"}},
	{"\xff\xd8\xff", UnsupportedError{Content: "JPEG"}},
	{"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", UnsupportedError{Content: "an old Office document"}},
	{"\xff\xfe\x00\x00", UnsupportedError{Content: "UTF-32"}},
	{"\x00\x00\xfe\xff", UnsupportedError{Content: "UTF-32"}},
}

var (
	gzipMagic = []byte{0x1f, 0x8b}
	zstdMagic = []byte{0x28, 0xb5, 0x2f, 0xfd}
)

// Sniff recognizes the format of a file by its first [SniffBytes] bytes. A shorter head is the
// whole file. The error is an [UnsupportedError].
func Sniff(head []byte) (Format, error) {
	switch {
	case bytes.HasPrefix(head, gzipMagic), isCutMagic(head, gzipMagic):
		return GzipFormat, nil
	case bytes.HasPrefix(head, zstdMagic), isCutMagic(head, zstdMagic), isSkippableFrame(head):
		return ZstdFormat, nil
	}

	for i := range signatures {
		s := &signatures[i]
		if bytes.HasPrefix(head, []byte(s.bytes)) && (s.Content == "PDF" || isBinary(head)) {
			return 0, &s.UnsupportedError
		}
	}

	if bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff")) {
		return UTF16Format, nil
	}
	if isUnmarkedUTF16(head) {
		return 0, &UnsupportedError{Content: "UTF-16 without a byte order mark"}
	}
	return PlainFormat, nil
}

// errTar is the error for an input that is a tar archive. A [Scanner] recognizes it, because it may be compressed.
var errTar = errors.New("the file is a tar archive; extract its files with tar -xf, and read those")

// isTar reports whether head begins with the header of a tar archive, whose magic number follows the
// name of the first file.
func isTar(head []byte) bool {
	const magicAt = 257
	return len(head) > magicAt && bytes.HasPrefix(head[magicAt:], []byte("ustar"))
}

// SniffFile recognizes the format of f.
func SniffFile(f io.ReaderAt) (Format, error) {
	var head [SniffBytes]byte
	n, err := ReadAt(f, head[:], 0)
	if err != nil {
		return 0, err
	}
	return Sniff(head[:n])
}

// isCutMagic reports whether head, which is a whole file, is the beginning of a magic number and
// not text.
func isCutMagic(head, magic []byte) bool {
	return len(head) < len(magic) && bytes.HasPrefix(magic, head) && isBinary(head)
}

// isSkippableFrame reports whether head begins with a skippable frame of zstd (RFC 8878, 3.1.2).
// The output of pzstd(1) does.
func isSkippableFrame(head []byte) bool {
	return len(head) >= 4 && head[0]&0xf0 == 0x50 && bytes.Equal(head[1:4], []byte{0x2a, 0x4d, 0x18})
}

// isBinary reports whether head has bytes that text in UTF-8 does not have.
func isBinary(head []byte) bool {
	return bytes.ContainsFunc(head, func(r rune) bool {
		return r == '\ufffd' || r < ' ' && r != '\t' && r != '\n' && r != '\r' && r != '\f' && r != '\v'
	})
}

// isUnmarkedUTF16 reports whether head is little-endian UTF-16 without a byte order mark: a first
// line that is not UTF-8, and a line end of two bytes. Such a line need not contain a NUL byte, so
// it could pass for text. Several NUL bytes after the line end are a hole in a text file, not
// UTF-16.
func isUnmarkedUTF16(head []byte) bool {
	for i := 0; i+3 < len(head); i += 2 {
		if head[i] == '\n' && head[i+1] == 0 && (head[i+2] != 0 || head[i+3] != 0) {
			return isBinary(head[:i])
		}
	}
	return false
}

// IsUndecided reports whether more bytes of a stream that begins with head could change the result
// of [Sniff].
func IsUndecided(head []byte) bool {
	isPartOf := func(magic string) bool {
		return len(head) < len(magic) && strings.HasPrefix(magic, string(head))
	}
	for i := range signatures {
		if isPartOf(signatures[i].bytes) {
			return true
		}
	}

	skippable := len(head) > 0 && len(head) < 4 && head[0]&0xf0 == 0x50 &&
		bytes.HasPrefix([]byte{0x2a, 0x4d, 0x18}, head[1:])
	byteOrderMark := len(head) == 1 && head[0] >= 0xfe
	return skippable || byteOrderMark || isPartOf(string(gzipMagic)) || isPartOf(string(zstdMagic))
}
