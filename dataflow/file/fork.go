package file

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A fork is the record of a run that has gone back, and has finished the files that were open at its checkpoint. The
// checkpoints that it has abandoned have the same records in longer files. Names do not show that conflict, so the run
// lists its files in the work directory before it publishes them. The list stays while such a checkpoint is kept.
type fork struct {
	path             string // of the list, in which a zero byte ends each path below the sink's directory
	restored, latest uint64
}

// forkName has both checkpoints, and a checksum of the list, so that a retry with fewer files does not replace it.
const forkName = ".fork-%d-%d-%x"

func parseFork(dir, name string) (f fork, ok bool) {
	f.path = filepath.Join(dir, name)
	_, err := fmt.Sscanf(name, forkName, &f.restored, &f.latest, new(uint32))
	return f, err == nil
}

func (f fork) abandons(checkpoint uint64) bool {
	return f.restored < checkpoint && checkpoint <= f.latest
}

// writeFork lists the open files that a run is about to publish, if it goes back.
func (s *sink) writeFork(r operator.Recovery, open []token) error {
	if r.Rewound() == 0 {
		return nil
	}
	var list []byte
	for _, t := range open {
		if isMissing(s.finalPath(t)) {
			list = fmt.Appendf(list, "%s/%s\x00", t.Dir, t.Final)
		}
	}
	if len(list) == 0 {
		return nil
	}
	path := filepath.Join(s.workDir(), fmt.Sprintf(forkName, r.Restored, r.Rewound(), crc32.ChecksumIEEE(list)))
	if err := writeDurably(path, list); err != nil {
		return s.pathError("write", path, err)
	}
	return s.syncDirectory("recover", s.workDir())
}

// checkForks returns an error if a fork has abandoned the restored checkpoint, and its files are visible. Files that
// the checkpoint's tokens name may stay: they have got no records in between.
func (s *sink) checkForks(restored uint64, tokens []token) error {
	w, err := s.readWork()
	if err != nil {
		return err
	}
	isNamed := map[string]bool{}
	for _, t := range tokens {
		isNamed[s.finalPath(t)] = true
	}
	for _, f := range w.forks {
		if !f.abandons(restored) {
			continue
		}
		paths, err := s.readFork(f)
		if err != nil {
			return err
		}
		paths = slices.DeleteFunc(paths, func(path string) bool { return isNamed[path] || isMissing(path) })
		if len(paths) > 0 {
			return operator.Permanent(fmt.Errorf("an earlier start has rolled back to checkpoint %d, and has published "+
				"records that checkpoint %d has in other files; roll back to checkpoint %[1]d again, or put back the "+
				"files that you moved away for it, and move away these:%[3]s", f.restored, restored, listLines(paths)))
		}
	}
	return nil
}

// readFork returns the paths of a fork's files.
func (s *sink) readFork(f fork) (paths []string, _ error) {
	list, err := os.ReadFile(f.path)
	if err != nil {
		return nil, s.pathError("read", f.path, err)
	}
	names := strings.Split(string(list), "\x00")
	for _, name := range names[:len(names)-1] { // the last one is empty, or torn
		paths = append(paths, filepath.Join(s.dir, filepath.FromSlash(name)))
	}
	return paths, nil
}

// removeForks removes the forks whose abandoned checkpoints are gone.
func (s *sink) removeForks(r operator.Recovery, w work) error {
	for _, f := range w.forks {
		if slices.ContainsFunc(r.Kept, f.abandons) {
			continue
		}
		if err := s.removeFile(f.path); err != nil {
			return err
		}
	}
	return nil
}
