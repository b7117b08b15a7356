// Package manifest encodes the list of files that a marker waits for.
//
// A manifest is text with a line for each file: its version, its size, the seconds and nanoseconds of its modification
// time, and its quoted path, with a space between them. Empty lines mean nothing. They pad the text so that no line
// crosses a multiple of [PartSize], and each part can be checked and filtered alone.
package manifest

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"time"
)

// PartSize is the size in bytes of each part of a manifest except the last.
const PartSize = 128 << 10

// An Entry names a version of a file.
type Entry struct {
	// Path is relative to the directory of the marker, and has slashes.
	Path     string
	Version  uint64
	Size     int64
	Modified time.Time
}

// Parts returns the number of parts of a manifest with a size. An empty manifest has one.
func Parts(size int64) int { return int(max(1, (size+PartSize-1)/PartSize)) }

// Append appends an entry to a manifest.
func Append(manifest []byte, e Entry) []byte {
	line := fmt.Appendf(nil, "%d %d %d %d %q\n", e.Version, e.Size, e.Modified.Unix(), e.Modified.Nanosecond(), e.Path)
	if room := PartSize - len(manifest)%PartSize; len(line) > room {
		manifest = append(manifest, bytes.Repeat([]byte{'\n'}, room)...)
	}
	return append(manifest, line...)
}

// Read calls a function for each entry of a manifest, or of some of its parts.
func Read(r io.Reader, each func(Entry)) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, PartSize)
	for lines.Scan() {
		if len(lines.Bytes()) == 0 {
			continue
		}
		e, ok := parse(lines.Bytes())
		if !ok {
			return fmt.Errorf("the line %.80q names no file below the marker's directory", lines.Bytes())
		}
		each(e)
	}
	return lines.Err()
}

// Filter returns a copy of a part in which empty lines replace the files that keep rejects. Invalid lines stay.
func Filter(part []byte, keep func(path string) bool) []byte {
	part = bytes.Clone(part)
	for line := range bytes.SplitSeq(part, []byte{'\n'}) {
		if e, ok := parse(line); ok && !keep(e.Path) {
			for i := range line {
				line[i] = '\n'
			}
		}
	}
	return part
}

// parse reads a line without its end.
func parse(line []byte) (e Entry, ok bool) {
	var numbers [4]int64
	for i := range numbers {
		field, rest, _ := bytes.Cut(line, []byte{' '})
		n, err := strconv.ParseInt(string(field), 10, 64)
		if err != nil {
			return e, false
		}
		numbers[i], line = n, rest
	}
	path, err := strconv.Unquote(string(line))
	e = Entry{path, uint64(numbers[0]), numbers[1], time.Unix(numbers[2], numbers[3]).UTC()}
	return e, err == nil && numbers[0] >= 0 && fs.ValidPath(path)
}
