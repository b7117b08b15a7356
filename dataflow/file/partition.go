package file

import (
	"errors"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Limits of a partition's name, in bytes after escaping. File systems allow maxElement bytes for a
// directory; maxPartition is a part of what they allow for a path.
const (
	maxElement   = 255
	maxPartition = 1024
)

var errLongPartition = errors.New("the name is too long")

// partitionDir returns the directory of a partition relative to the sink's directory, with slashes. It is always below
// that directory, or empty for the directory itself. Empty elements are left out.
func partitionDir(name string, isBinary bool) (string, error) {
	return joinElements(name, func(e string) string { return container.PlainDir(e, isBinary) })
}

// partitionOf returns the name of the partition of the record that v points to, or "" if the sink has none.
func (s *sink) partitionOf(v any) string {
	if s.partition == nil {
		return ""
	}
	return s.partition(v)
}

// dirOf is partitionDir for a result of the sink's function. With PartitionBy, it has its escapes already.
func (s *sink) dirOf(name string) (string, error) {
	if len(s.levels) > 0 {
		return joinElements(name, func(e string) string { return e })
	}
	return partitionDir(name, s.format != nil && s.format.IsBinary)
}

func joinElements(name string, escape func(string) string) (string, error) {
	var elements []string
	size := -1
	for e := range strings.SplitSeq(name, "/") {
		if e == "" {
			continue
		}
		e = escape(e)
		if size += 1 + len(e); len(e) > maxElement || size > maxPartition {
			return "", operator.Errorf("partition %.80q…: %w: a directory may have %d bytes and all of them %d",
				operator.Private(name), errLongPartition, maxElement, maxPartition)
		}
		elements = append(elements, e)
	}

	return strings.Join(elements, "/"), nil
}

// isPartitionDir reports whether partitionDir can return dir, for any format and in any release.
func isPartitionDir(dir string) bool {
	plain := strings.ReplaceAll(dir, "%", "_")
	same, err := partitionDir(plain, false)
	return err == nil && same == plain
}
