package file

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A sink writes records to files that become visible when checkpoints commit. See [typedSink] for
// their type.
type sink struct {
	step      string
	dir, base string // files are dir/base-….ext
	ext       string
	// formerBases are the bases of earlier files, named after aliases of the step.
	formerBases    []string
	namedAfterStep bool                      // the path is a directory, so base is the name of the step
	stdout         io.Writer                 // set if the path is "-"
	newEncoder     func(*sinkConfig) encoder // nil if files cannot be written record by record
	format         *container.Format         // of WriteFormat
	partition      func(v any) string        // returns the directory of *v below dir; nil without partitions
	levels         []string                  // the names given to PartitionBy; partition then escapes its results
	columns        []string                  // of records in partitions
	cfg            sinkConfig
	invalid        error         // error in the definition
	stateID        string        // state directory of the run, set by takeOver
	site           operator.Site // of the current attempt
	mark           highWater
	unfinished     unfinished
}

var _ interface {
	operator.Buffered
	operator.Checker
	operator.Claimer
	operator.CommitCoster
	operator.Describer
	operator.Keeper
	operator.Located
	operator.ResourceWriter
	operator.Sharded
	operator.Starter
	operator.TokenChecker
} = (*sink)(nil)

func newSink(step, path, ext string, encode func(*sinkConfig) encoder) *sink {
	s := &sink{step: step, ext: ext, newEncoder: encode}
	s.cfg.openFiles = defaultOpenFiles
	if path == standard {
		s.stdout = os.Stdout
		return s
	}

	s.dir, s.base = filepath.Split(path)
	s.dir = filepath.Clean(s.dir + ".") // without a directory, the current one
	if s.base == "" {
		s.base, s.namedAfterStep = step, true
	}

	for _, c := range []Compression{Gzip, Zstd} {
		if base, ok := strings.CutSuffix(s.base, c.suffix()); ok {
			s.base, s.cfg.compression = base, c
		}
	}

	s.base = strings.TrimSuffix(s.base, ext)
	switch {
	case path == "":
		s.invalid = errors.New("the path to write to is empty")
	case strings.Contains(path, "\x00"):
		s.invalid = fmt.Errorf("the path %q contains a NUL byte, which no file name can", path)
	case s.base == "" || strings.ContainsAny(s.base, "/\x00") || strings.HasPrefix(s.base, "."):
		s.invalid = fmt.Errorf("%q is not a prefix for the names of visible files; give a directory and "+
			"the beginning of the names", path)
	}

	return s
}

// Limits of file systems for a name and a path, in bytes.
const (
	maxName = 255
	maxPath = 4095
)

// checkLength returns an error if a name of the sink's files is too long for any file system.
func (s *sink) checkLength(name string) error {
	path := filepath.Join(paths.Absolute(s.dir), name)
	for e := range strings.SplitSeq(path, string(filepath.Separator)) {
		if len(e) > maxName {
			return fmt.Errorf("%q is too long for a file name: it has %d bytes with the sink's numbers, and may "+
				"have %d; shorten the path or, if files are named after the step, its name", e, len(e), maxName)
		}
	}

	if len(path) > maxPath {
		return fmt.Errorf("%q is too long for a path: it has %d bytes with the sink's numbers, and may have %d",
			path, len(path), maxPath)
	}
	return nil
}

// checkPendingLength is checkLength for the pending files of a writer, which have the longest names.
func (s *sink) checkPendingLength(p operator.Place) error {
	return s.checkLength(filepath.Join(s.workName(s.base, s.partition != nil), s.pendingName(p, 1)))
}

// Delivery returns Transactional, or AtLeastOnce for standard output.
func (s *sink) Delivery() operator.Delivery {
	if s.stdout != nil {
		return operator.AtLeastOnce
	}
	return operator.Transactional
}

// CommitCost returns KeptOpen unless commits would leave a trace in the files, such as short row groups or compressed
// blocks.
func (s *sink) CommitCost() operator.CommitCost {
	switch {
	case s.stdout != nil:
		return operator.Cheap
	case s.newEncoder == nil || s.cfg.compression > Plain:
		return operator.Costly
	}
	return operator.KeptOpen
}

// Sharded reports whether each writer has its own files.
func (s *sink) Sharded() bool { return s.stdout == nil }

// Resource returns the common part of the names of the sink's files. Two sinks with the same
// resource would mistake each other's files for their own.
func (s *sink) Resource() string {
	if s.stdout != nil {
		return ""
	}
	dir, err := paths.Resolve(s.dir)
	if err != nil {
		return ""
	}
	return filepath.Join(dir, s.base) + s.ext
}

// Start stores the site for the outputs of an attempt.
func (s *sink) Start(ctx context.Context, site operator.Site) error {
	s.site = site
	s.mark.reset()
	s.unfinished.take()
	if s.format != nil && s.format.Start != nil {
		return s.format.Start(ctx, site)
	}
	return nil
}

// open returns the output of a subtask.
func (s *sink) open(p operator.Place) (output, error) {
	if s.stdout != nil {
		return newPrinter(s), nil
	}
	p.State = cmp.Or(p.State, s.stateID)

	if err := s.checkVisible(p.State); err != nil {
		return nil, err
	}
	if err := s.checkPendingLength(p); err != nil {
		return nil, operator.Permanent(err) // the numbers may have more digits than at build time
	}

	if err := s.makeWorkDir(); err != nil {
		return nil, err
	}
	// A packer would need a scratch file and a piece for each commit.
	packs := s.format != nil && (!p.Interim || s.CommitCost() == operator.Costly)
	switch rolls := s.cfg.rolling != nil; {
	case rolls && packs:
		return newRollPacker(s, p), nil
	case rolls:
		return newRollWriter(s, p), nil
	case packs:
		return newPacker(s, p), nil
	}
	return newWriter(s, p), nil
}

// pathError adds the action, the file and a remedy to an error. The engine adds the name of the
// step. It returns nil if err is nil.
func (s *sink) pathError(what, path string, err error) error {
	if err == nil {
		return nil
	}
	remedy := remedyFor(err)
	mayGoAway := errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
	if of, ok := errors.AsType[*fs.PathError](err); ok && of.Path == path {
		err = of.Err // without the path, which the new error has already
	}

	err = fmt.Errorf("%s %q: %w%s", what, path, err, remedy)
	if mayGoAway {
		return err // a user may create the directory or change its permissions
	}
	return markPermanent(err)
}

func remedyFor(err error) string {
	switch {
	case errors.Is(err, syscall.ENOSPC):
		return "; free space on the volume"
	case errors.Is(err, syscall.EDQUOT):
		return "; free space in the quota"
	case errors.Is(err, fs.ErrPermission):
		return "; let the process write to the directory"
	case errors.Is(err, syscall.EROFS):
		return "; write to a volume that is not read-only"
	case errors.Is(err, fs.ErrExist):
		return "; another step or flow may be writing to the same path"
	}
	return ""
}

// A fileName is the parsed name of a sink's file.
type fileName struct {
	path       string
	generation uint64
	number     uint64 // of the writer's transaction while the file is pending, and then of the checkpoint
	part       uint64 // the subtask, followed by the digits of the index with [Roll]
	index      uint64 // those digits, or 0
	isPending  bool
	isDir      bool // it is a directory
}

const pendingSuffix = ".pending"

func (s *sink) suffix() string { return s.ext + s.cfg.compression.suffix() }

func (s *sink) pendingName(p operator.Place, n uint64) string {
	return "." + s.finalName(p, n) + pendingSuffix
}

func (s *sink) finalName(p operator.Place, checkpoint uint64) string {
	return s.stem(p, checkpoint) + s.suffix()
}

// stem returns the name of a file up to its subtask. The names of an attempt sort by their checkpoints: 13 digits last
// for 300 years at 1,000 commits a second.
func (s *sink) stem(p operator.Place, checkpoint uint64) string {
	digits := 8
	if p.Interim {
		digits = 13
	}
	return fmt.Sprintf("%s-%04d-%0*d-%03d", s.base, p.Generation, digits, checkpoint, p.Subtask)
}

// parseName parses the name of a file. It returns false unless the name has the form that this sink
// gives to its files.
func (s *sink) parseName(name string) (n fileName, ok bool) {
	rest, pending := strings.CutSuffix(name, pendingSuffix)
	n.isPending = pending
	if pending {
		if rest, ok = strings.CutPrefix(rest, "."); !ok {
			return n, false
		}
	}

	ok = false
	for _, base := range s.allBases() {
		ok = ok || s.parseNumbers(&n, rest, base)
	}
	return n, ok
}

// allBases returns the current and the former beginnings of the names of the sink's files.
func (s *sink) allBases() []string { return append([]string{s.base}, s.formerBases...) }

// parseNumbers parses the part of a name after the base.
func (s *sink) parseNumbers(n *fileName, name, base string) bool {
	rest, ok := strings.CutPrefix(name, base+"-")
	if !ok {
		return false
	}
	for _, c := range []Compression{Gzip, Zstd} { // earlier runs may have had another compression
		rest = strings.TrimSuffix(rest, c.suffix())
	}

	rest, ok = strings.CutSuffix(rest, s.ext)
	generation, rest, _ := strings.Cut(rest, "-")
	number, subtask, _ := strings.Cut(rest, "-")
	parse := func(digits string, least int) uint64 {
		v, err := strconv.ParseUint(digits, 10, 64)
		ok = ok && err == nil && len(digits) >= least
		return v
	}
	n.generation, n.number, n.part = parse(generation, 4), parse(number, 8), parse(subtask, 3)
	if len(subtask) >= 3+4 {
		n.index = n.part % indexesPerSubtask
	}
	return ok
}

// setAliases stores former names of the step, so that the sink recognizes files that an earlier
// version of the flow has written.
func (s *sink) setAliases(aliases []string) {
	if s.namedAfterStep {
		s.formerBases = aliases
	}
}

// eachFile calls f with the sink's files in a directory and, with deep, in the visible directories below it.
func (s *sink) eachFile(dir string, deep bool, f func(fileName)) error {
	return s.eachEntry(dir, func(e fs.DirEntry) error {
		if deep && e.IsDir() && !strings.HasPrefix(e.Name(), ".") {
			return s.eachFile(filepath.Join(dir, e.Name()), true, f)
		}
		if n, ok := s.parseName(e.Name()); ok && (e.Type().IsRegular() || e.IsDir() && !deep) {
			n.path, n.isDir = filepath.Join(dir, e.Name()), e.IsDir()
			f(n)
		}
		return nil
	})
}

// eachEntry calls f with the entries of a directory, if that exists. It does not sort them, because millions of names
// may not fit in memory.
func (s *sink) eachEntry(dir string, f func(fs.DirEntry) error) error {
	d, err := os.Open(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return s.pathError("list", dir, err)
	}
	defer d.Close()

	for {
		entries, err := d.ReadDir(1024)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return s.pathError("list", dir, err)
		}
		for _, e := range entries {
			if err := f(e); err != nil {
				return err
			}
		}
	}
}

// Keeps implements [operator.Keeper]. Checkpoints have only the names of the latest files; see [sink.CheckToken].
func (s *sink) Keeps() []operator.Kept {
	if s.stdout != nil {
		return nil
	}
	return []operator.Kept{{
		What:   fmt.Sprintf("pending and committed files, in %q", s.dir),
		IfLost: "they are not written again, and a checkpoint that has just added files does not resume",
		Path:   s.ownerPath(s.base),
	}}
}
