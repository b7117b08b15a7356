package draw

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

// retained is the number of checkpoints that a flow keeps.
const retained = 3

// checkGarbage checks that a flow with nothing more to do stores only what its checkpoints need. Garbage may wait for
// the end of the checkpoint under way, so it counts only if there always is some.
func (r *run) checkGarbage() (garbage error) {
	for range 10 {
		if err := r.awaitRest(); err != nil {
			return err
		}
		if garbage = cmp.Or(r.checkManifests(), r.checkLogs(1), r.checkVolumes(), r.checkObjects()); garbage == nil {
			break
		}
		if err := r.waitUntil(sinceStart() + interval*3/10); err != nil {
			return err
		}
	}
	return garbage
}

func (r *run) checkManifests() error {
	most := retained + int(bit(r.Settings.Has("behind"))) // the one that is being uploaded
	most += max(0, len(r.past().Spans)-1)
	for _, c := range r.process.Store().List() {
		most += int(bit(c.Kind == snapshot.Savepoint))
	}
	for _, host := range []string{"", "host-2"} {
		if paths, _ := filepath.Glob(filepath.Join(r.dir, host, "checkpoint-*")); len(paths) > most {
			return fmt.Errorf("the manifests %v are left, want at most %d", paths, most)
		}
	}
	return nil
}

// checkVolumes checks that each volume but the newest has a segment of a checkpoint.
func (r *run) checkVolumes() error {
	volumes, store := volumesIn(r.dir), r.process.Store()
	if len(volumes) < 2 || r.hasEvent("damage") {
		return nil
	}
	manifests, err := store.Manifests()
	if err != nil {
		return err
	}
	needed := map[[3]uint64]bool{}
	for _, m := range manifests {
		for ref := range m.Refs(store.ID()) {
			needed[[3]uint64{ref.Generation, ref.Checkpoint, ref.Sequence}] = true
		}
	}
	for _, dir := range volumes[:len(volumes)-1] {
		if err := checkVolume(dir, needed); err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(dir), err)
		}
	}
	return nil
}

// checkVolume checks that a volume is sealed, and has one of some segments. Their three numbers begin their keys.
func checkVolume(dir string, needed map[[3]uint64]bool) error {
	if _, err := os.Stat(filepath.Join(dir, "SEAL")); err != nil { // Open would seal it
		return err
	}
	v, err := volume.Open(volume.Disk{}, dir, slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	unneeded, number := errors.New("it is left, although no checkpoint needs it"), binary.BigEndian.Uint64
	err = v.EachKey(func(key []byte) {
		if needed[[3]uint64{number(key), number(key[8:]), number(key[16:])}] {
			unneeded = nil
		}
	})
	return cmp.Or(err, v.Close(), unneeded)
}

// checkObjects checks that the bucket has few records, and no pack that none of them names.
func (r *run) checkObjects() error {
	var packs, checkpoints []string
	var records []byte
	past := r.past()
	for name, content := range r.bucket.Objects() {
		if pack, ok := strings.CutPrefix(name, "packs/"); ok {
			packs = append(packs, pack)
			continue
		}
		if strings.HasPrefix(name, "log/") && !past.HasRecord(numberIn(name, 10)) {
			return fmt.Errorf("the commit %s is left", name)
		}
		content, _ = volume.CutChecksum(content) // owners are empty
		content, _ = s2.Decode(nil, content)
		records = append(records, content...)
		if strings.HasPrefix(name, "checkpoints/") {
			checkpoints = append(checkpoints, name)
		}
	}
	if most := retained + max(1, len(past.Spans)); len(checkpoints) > most {
		return fmt.Errorf("the bucket keeps %v, want at most %d", checkpoints, most)
	}
	for _, pack := range packs {
		if !bytes.Contains(records, []byte(pack)) {
			return fmt.Errorf("the pack %s is left, although no checkpoint needs it", pack)
		}
	}
	return nil
}

var scratchFile = regexp.MustCompile(`pending|\.part$|\.tmp$|spill-`)

// checkFiles checks that a flow that has ended well has left no pending output and no scratch file.
func (r *run) checkFiles() error {
	dirs := []string{r.dir}
	for _, d := range r.destinations {
		if d.directory != nil {
			dirs = append(dirs, d.directory.Path)
		}
	}
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
			if err == nil && !e.IsDir() && scratchFile.MatchString(strings.TrimPrefix(path, dir)) {
				return fmt.Errorf("the file %s is left", path)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// checkDescriptors checks that no file below a directory is open or mapped. It finds nothing without /proc.
func checkDescriptors(dir string) error {
	mappings, _ := os.ReadFile("/proc/self/maps")
	paths := strings.Fields(string(mappings))
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		path, _ := os.Readlink(link) // that of the listing is closed
		paths = append(paths, path)
	}
	for _, path := range paths {
		if strings.HasPrefix(path, dir+"/") {
			return fmt.Errorf("the file %s is still open", path)
		}
	}
	return nil
}

var bubbleOf = regexp.MustCompile(`synctest bubble \d+\b`)

// checkGoroutines checks that the caller's bubble has only the goroutines of the test itself.
func checkGoroutines() error {
	time.Sleep(2 * time.Second) // see package virtual
	buf := make([]byte, 256<<10)
	stacks := strings.Split(string(buf[:runtime.Stack(buf, true)]), "\n\n")
	for _, stack := range stacks[1:] {
		isHere := bubbleOf.FindString(stack) == bubbleOf.FindString(stacks[0])
		if isHere && !strings.Contains(stack, "testing/synctest.") {
			return fmt.Errorf("a goroutine is left:\n%s", stack)
		}
	}
	return nil
}
