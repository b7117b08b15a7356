package journal

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// minCompacted is the number of entries up to which a journal is never compacted.
const minCompacted = 10_000

// IsLarge reports whether [Journal.Compact] should be called, given the number of files in the
// directory.
func (j *Journal) IsLarge(files int) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	// If few entries could be removed, the next compaction waits until the journal has grown by
	// half.
	return files > 0 && j.entries > max(minCompacted, 3*files) && 2*j.entries > 3*j.compacted
}

// Compact writes a new file without the entries that have been replaced by later ones. If present
// is not nil, it also forgets the files that are not in it. Should they come back, they count as
// new.
func (j *Journal) Compact(present map[Key]bool) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := j.commit(); err != nil {
		return err
	}
	if present != nil {
		maps.DeleteFunc(j.latest, func(k Key, _ state) bool { return !present[k] })
	}

	if err := j.lease.write(j, j.rewrite); err != nil {
		return j.fail(fmt.Errorf("compact %q: %w", j.path, err))
	}
	j.rewrites++
	j.notify()
	return nil
}

// rewrite replaces the file by one that has only the latest entries.
func (j *Journal) rewrite() error {
	temporary := j.path + ".new"
	kept, err := j.copyLatest(temporary)
	if err != nil {
		return errors.Join(err, os.Remove(temporary))
	}
	// Windows does not replace an open file.
	if err := errors.Join(j.file.Close(), durable.Rename(temporary, j.path)); err != nil {
		return err
	}

	if j.file, err = openAppending(j.path); err != nil {
		return err
	}
	info, err := j.file.Stat()
	if err != nil {
		return err
	}
	j.size, j.entries, j.compacted = info.Size(), kept, kept
	return nil
}

// copyLatest writes the latest entry of each file, and entries of the kind Listed, to a new file.
// It merges notes into their entries, and returns the number of entries.
func (j *Journal) copyLatest(path string) (kept int, err error) {
	out, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, out.Close()) }()

	in := bufio.NewReaderSize(io.NewSectionReader(j.file, 0, j.size), 64<<10)
	w := bufio.NewWriterSize(out, 64<<10)
	for {
		line, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return 0, err
		}
		e, err := parse(trimNewline(line))
		if err != nil {
			return 0, err
		}
		if s := j.latest[KeyOf(e.Path)]; e.Kind == Listed || e.Kind != Note && s.version == e.Version {
			kept++
			e.Identity, e.Digest = s.identity, s.digest
			_, _ = w.Write(e.append(line[:0])) // Flush returns the error
		}
	}
	return kept, errors.Join(w.Flush(), out.Sync())
}
