package file

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// Describe identifies the files that the source finds on this machine. It leaves out their sizes,
// because files may grow before another machine looks at them; the sizes in the leader's listing
// are used.
func (s *source) Describe() (string, error) {
	path := paths.Absolute(s.path)
	switch {
	case s.path == standard:
		return "", errors.New(`read "-": standard input belongs to one process; read files, or run the ` +
			"flow on one host")
	case s.cfg.local:
		return path + ", of each host its own", nil
	case s.cfg.follow:
		return path + ", followed", nil
	}

	l, err := paths.ListCommitted(s.path)
	if err != nil {
		return "", err
	}
	if len(l.Unlisted) > 0 {
		return "", l.Unlisted[0]
	}

	names, lines := xxhash.New(), xxhash.New()
	for i, path := range l.Files {
		fmt.Fprintf(names, "%q", path)
		if i%(len(l.Files)/sampledFiles+1) > 0 {
			continue
		}
		line, err := firstLine(path)
		if err != nil {
			return "", fmt.Errorf("read: %w", err)
		}
		fmt.Fprintf(lines, "%q", line)
	}

	return fmt.Sprintf("%s: %d files, with the checksums %08x of their names and %08x of first lines",
		path, len(l.Files), uint32(names.Sum64()), uint32(lines.Sum64())), nil
}

// sampledFiles is the approximate number of files whose first lines are compared.
const sampledFiles = 100

// firstLine returns the first line of a file, at most [split.SampleBytes] bytes of it. It returns
// nothing if the line is shorter and has no end yet.
func firstLine(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	b := make([]byte, split.SampleBytes)
	n, err := text.ReadAt(f, b, 0)
	if i := bytes.IndexByte(b[:n], '\n'); i >= 0 {
		return b[:i], err
	}

	if n < len(b) {
		return nil, err // the line may still grow
	}
	return b, err
}

// Describe returns the pattern of the files that the sink writes.
func (s *sink) Describe() (string, error) {
	if s.stdout != nil {
		return "", errors.New(`write "-": standard output belongs to one process; write files, or run the ` +
			"flow on one host")
	}
	path := filepath.Join(paths.Absolute(s.dir), s.base+"-*"+s.suffix())
	if s.cfg.local {
		path += ", of each host its own"
	}
	return path, nil
}

// Located reports whether each machine reads its own files.
func (s *source) Located() bool { return s.cfg.local }

// Located reports whether each machine writes its own files.
func (s *sink) Located() bool { return s.cfg.local }
