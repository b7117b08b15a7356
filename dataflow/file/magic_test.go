package file

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// encodeUTF encodes an input in units of 2 or 4 bytes.
func encodeUTF(text string, order binary.AppendByteOrder, bytes int, mark bool) string {
	var b []byte
	units := utf16.Encode([]rune(text))
	if mark {
		units = append([]uint16{0xfeff}, units...)
	}
	for _, u := range units {
		if bytes == 4 {
			b = order.AppendUint32(b, uint32(u))
		} else {
			b = order.AppendUint16(b, u)
		}
	}
	return string(b)
}

// TestUnsupportedFiles refuses files that are not text. The error names the path and the format.
func TestUnsupportedFiles(t *testing.T) {
	const text = "one,1\ntwo,2\nthree,3\n"
	wide := func(order binary.AppendByteOrder, bytes int, mark bool) string {
		return encodeUTF("日本,語\nтри,3\n"+text, order, bytes, mark)
	}
	files := map[string]string{
		"UTF-32 ": wide(binary.LittleEndian, 4, true), "UTF-32": wide(binary.BigEndian, 4, true),
		"UTF-16 without a byte order mark": wide(binary.LittleEndian, 2, false),
		"PDF":                              "%PDF-1.7\nstream\n",
		"Parquet":                          "PAR1\x15\x00\x01\xffgarbage\n",
		"xz":                               "\xfd7zXZ\x00\x00\x01\xffgarbage\n",
	}
	dir := t.TempDir()
	for what, content := range files {
		what = strings.TrimSpace(what)
		s := lineSource(put(t, filepath.Join(dir, "f"), content))
		_, err := s.Splits(t.Context())
		if err == nil || !strings.Contains(err.Error(), what) || !strings.Contains(err.Error(), s.path) {
			t.Errorf("got %v, want an error that %s is %s", err, s.path, what)
		}
		stdin := lineSource(standard)
		stdin.stdin = newPump(strings.NewReader(content))
		if _, err := readAll(t, stdin, 1<<30); err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("standard input: got %v, want an error with %s", err, what)
		}
		s.cfg.compression = Plain
		if got, err := readAll(t, s, 1<<30); err != nil || len(got) == 0 {
			t.Errorf("%s as it is: got %d lines, %v", what, len(got), err)
		}
	}
	// UTF-16 with the high byte first and UTF-32 have NUL bytes in all lines.
	for _, content := range []string{
		wide(binary.BigEndian, 2, false), wide(binary.LittleEndian, 4, false), wide(binary.BigEndian, 4, false),
	} {
		s := lineSource(put(t, filepath.Join(dir, "f"), content))
		good, bad := readAndRefuse(t, s)
		if len(good) > 0 || len(bad) < 5 {
			t.Errorf("%.20q: got lines %q and %d letters", content, good, len(bad))
		}
	}
}

func skippableFrame(n int) string {
	b := []byte{byte(0x50 + n%16), 0x2a, 0x4d, 0x18}
	b = binary.LittleEndian.AppendUint32(b, uint32(n))
	return string(append(b, make([]byte, n)...))
}

// TestSeveralMembers reads streams of several gzip members and zstd frames.
func TestSeveralMembers(t *testing.T) {
	dir := t.TempDir()
	want := []string{"a", "bc", "d"}
	for name, content := range map[string]string{
		"pzstd":           skippableFrame(4) + zstded("a\nb") + skippableFrame(4) + zstded("c\nd\n"),
		"skippable last":  zstded("a\nbc\nd\n") + skippableFrame(15),
		"zstd frames":     zstded("a\n") + zstded("") + zstded("bc\nd"),
		"gzip members":    gzipped("a\nb") + gzipped("") + gzipped("c\nd\n"),
		"gzip and zeros":  gzipped("a\nbc\nd\n") + strings.Repeat("\x00", 5000),
		"padded members":  gzipped("a\nb") + "\x00\x00\x00" + gzipped("c\nd\n") + "\x00",
		"skippable first": skippableFrame(0) + skippableFrame(15) + zstded("a\nbc\nd"),
	} {
		s := lineSource(put(t, filepath.Join(dir, "f"), content))
		if got, err := readAll(t, s, 1); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, want)
		}
		stdin := lineSource(standard)
		stdin.stdin = newPump(iotest.OneByteReader(strings.NewReader(content)))
		if got, err := readAll(t, stdin, 1<<30); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: standard input: got %q, %v, want %q", name, got, err, want)
		}
	}
	s := lineSource(put(t, filepath.Join(dir, "f"), skippableFrame(9)))
	if got, err := readAll(t, s, 1); err != nil || len(got) > 0 {
		t.Errorf("only a skippable frame: got %q, %v, want nothing", got, err)
	}
}

// TestTruncatedCompressed cuts compressed files at any byte. Reading them fails instead of ending
// early.
func TestTruncatedCompressed(t *testing.T) {
	dir := t.TempDir()
	content, _ := randomText(5, 30)
	for name, whole := range map[string]string{
		"gzip": gzipped(content), "zstd": zstded(content), "gzip members": gzipped("a\n") + gzipped("b\n"),
	} {
		ends := map[int]bool{len(whole): true}
		if name == "gzip members" {
			ends[len(gzipped("a\n"))] = true
		}
		for n := 1; n <= len(whole); n += 1 + n/400 {
			if name == "zstd" && n == 1 {
				continue // is text
			}
			s := lineSource(put(t, filepath.Join(dir, "f"), whole[:n]))
			_, err := readAll(t, s, 1<<30)
			if (err == nil) != ends[n] {
				t.Fatalf("%s: %d of %d bytes: got %v", name, n, len(whole), err)
			}
			if err != nil && (!errors.Is(err, text.ErrCutOff) || !strings.Contains(err.Error(), s.path)) {
				t.Errorf("%s: %d of %d bytes: got %v, want that the file is cut off", name, n, len(whole), err)
			}
		}
	}
}

// TestTrailingBytes reads compressed text that other bytes follow, such as appended lines. It
// returns the text, and then an error.
func TestTrailingBytes(t *testing.T) {
	dir := t.TempDir()
	for compression, content := range map[string]string{"gzip": gzipped("a\nb\n"), "zstd": zstded("a\nb\n")} {
		for _, more := range []string{"c\nd\n", "garbage", "\x00\x00\x00\x00c\n", strings.Repeat("more\n", 9999)} {
			path := put(t, filepath.Join(dir, "f"), content+more)
			got, err := readAll(t, lineSource(path), 1)
			if !errors.Is(err, text.ErrTrailing) || !strings.Contains(err.Error(), path) ||
				!slices.Equal(got, []string{"a", "b"}) {
				t.Errorf("%s and %.9q: got %q, %v, want both lines and an error", compression, more, got, err)
			}
		}
	}
}
