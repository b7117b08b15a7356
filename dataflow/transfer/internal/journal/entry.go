package journal

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/transfer/internal/manifest"
)

// Kind is the meaning of an entry.
type Kind byte

// The kinds of entries, as they are written.
const (
	Send    Kind = '+' // the version is sent
	Known   Kind = '=' // the file is not sent until it changes
	GivenUp Kind = '-' // the latest version could not be sent, so the file counts as new
	Listed  Kind = '.' // the directory has been listed once; the entry has no file
	Note    Kind = '#' // the latest version of a file has this identity and digest
)

// An Entry is a line of a journal.
type Entry struct {
	Kind Kind
	// Version numbers the entries of all files. It increases from entry to entry, except that a
	// note has the version that it describes.
	Version uint64
	// Path is relative to the directory and has slashes.
	Path     string
	Size     int64
	Modified time.Time
	// ChunkSize is the size of the version's chunks in bytes.
	ChunkSize int64
	// Identity distinguishes files that have the same size and modification time, and Digest is a
	// part of the hash of the content. Each is 0 if it is not known.
	Identity, Digest uint64
}

// append appends the entry to b as a line: its kind, version, size, chunk size, seconds and
// nanoseconds of the modification time, identity and digest if one is known, and quoted path.
func (e Entry) append(b []byte) []byte {
	b = append(b, byte(e.Kind), ' ')
	b = strconv.AppendUint(b, e.Version, 10)
	for _, n := range []int64{e.Size, e.ChunkSize, e.Modified.Unix(), int64(e.Modified.Nanosecond())} {
		b = append(b, ' ')
		b = strconv.AppendInt(b, n, 10)
	}
	if e.Identity != 0 || e.Digest != 0 {
		b = fmt.Appendf(b, " %x %x", e.Identity, e.Digest)
	}
	b = append(b, ' ')
	b = strconv.AppendQuote(b, e.Path)
	return append(b, '\n')
}

var errInvalid = errors.New("not an entry")

// parse reads a line without its end.
func parse(line []byte) (e Entry, err error) {
	if len(line) < 2 || line[1] != ' ' || bytes.IndexByte([]byte("+=-.#"), line[0]) < 0 {
		return e, errInvalid
	}
	e.Kind = Kind(line[0])

	var numbers [5]int64
	rest := line[2:]
	for i := range numbers {
		field, after, ok := bytes.Cut(rest, []byte{' '})
		if numbers[i], err = strconv.ParseInt(string(field), 10, 64); err != nil || !ok {
			return e, errInvalid
		}
		rest = after
	}
	if numbers[0] < 0 || numbers[1] < 0 || numbers[4] < 0 || numbers[4] >= 1e9 ||
		numbers[2] < 1 && e.Kind == Send {
		return e, errInvalid
	}
	e.Version, e.Size, e.ChunkSize = uint64(numbers[0]), numbers[1], numbers[2]
	e.Modified = time.Unix(numbers[3], numbers[4]).UTC()

	for _, optional := range []*uint64{&e.Identity, &e.Digest} {
		if bytes.HasPrefix(rest, []byte{'"'}) {
			break
		}
		field, after, _ := bytes.Cut(rest, []byte{' '})
		if *optional, err = strconv.ParseUint(string(field), 16, 64); err != nil {
			return e, errInvalid
		}
		rest = after
	}

	if e.Path, err = strconv.Unquote(string(rest)); err != nil || rest[0] != '"' {
		return e, fmt.Errorf("%w: its path is %q", errInvalid, rest)
	}
	return e, nil
}

// A Key is a hash of a path. It identifies the file and takes less memory than the path.
type Key [2]uint64

// KeyOf returns the key of a path.
func KeyOf(path string) Key {
	second := xxhash.NewWithSeed(1)
	_, _ = second.WriteString(path)
	return Key{xxhash.Sum64String(path), second.Sum64()}
}

// lane returns the number of the lane of a file, which is less than lanes.
func (k Key) lane(lanes int) int { return int(k[0] % uint64(lanes)) }

// ManifestID returns the ID under which the manifest of a marker is stored.
func (e Entry) ManifestID() manifest.ID {
	return manifest.ID{Path: KeyOf(e.Path)[0], Version: e.Version}
}

// LaneOf returns the lane of the marker that a manifest belongs to.
func LaneOf(id manifest.ID, lanes int) int { return Key{id.Path}.lane(lanes) }

// A stamp is a hash of the size and the modification time of a file.
type stamp uint64

func stampOf(size int64, modified time.Time) stamp {
	b := make([]byte, 0, 64)
	for _, n := range []int64{size, modified.Unix(), int64(modified.Nanosecond())} {
		b = strconv.AppendInt(b, n, 16)
		b = append(b, ' ')
	}
	return stamp(xxhash.Sum64(b))
}
