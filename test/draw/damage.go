package draw

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// The event damage flips a bit of the latest checkpoint, or deletes one of its volumes, while the process runs. The
// process still has the state, so it must heal the directory: by a stop that comes at once (the word stopped), or by
// the event healed, which follows after healTime. A crash in between may lose the state, so no other event is there.
const (
	scrubPeriod = 2 * time.Second
	healTime    = 2*scrubPeriod + 4*interval
)

var damageOptions = [][]string{{"flip", "delete"}, {"", "", "stopped"}, {"seed=*"}}

// drawDamage adds damage to the events, and clears the time around it.
func (d *drawing) drawDamage() {
	e := Occurrence{max(d.drawTime(), 4*time.Second), Line{"damage", d.choose(damageOptions)}}
	d.Events = slices.DeleteFunc(d.Events, func(o Occurrence) bool {
		return o.At > e.At-healTime && o.At <= e.At+healTime
	})
	d.Events = append(d.Events, e)
	if d.r.IntN(3) > 0 { // the active volume can heal from its memtable, but a sealed one needs a full checkpoint
		d.Thresholds["snapshot.volume-batches"] = 8
	}
	if e.Has("stopped") {
		delete(d.Thresholds, "snapshot.scrub-period")
		return
	}
	d.Events = append(d.Events, Occurrence{e.At + healTime, Line{Name: "healed"}})
	d.Thresholds["snapshot.scrub-period"] = int64(scrubPeriod)
}

// damage carries out that event, unless there is no stored state or an earlier fault is not over.
func (r *run) damage(e Line) error {
	if sinceStart() < r.calmFrom || r.service.mustFail.Load() {
		return nil
	}
	if err := r.awaitRest(); err != nil {
		return err
	}
	store, random := r.process.Store(), rand.New(rand.NewPCG(uint64(e.Int("seed")), 6))
	m, err := store.Load(r.process.committed.Load())
	if err != nil {
		return err
	}
	refs := slices.Collect(m.Refs(store.ID()))
	if len(refs) == 0 {
		return nil
	}
	// Old segments are the least likely to be replaced by chance.
	slices.SortStableFunc(refs, func(a, b *snapshot.Ref) int { return cmp.Compare(a.Checkpoint, b.Checkpoint) })
	segment, err := store.Read(*pick(random, refs[:1+len(refs)/3]), nil)
	if err != nil {
		return err
	}
	if err := damageSegment(r.dir, segment, e.Has("delete"), random.IntN(8*len(segment))); err != nil {
		return fmt.Errorf("damage a segment: %w", err)
	}
	r.isDamaged = true
	r.hit(e.Name)
	r.hitEach("damage ", e.Words, "")
	if !e.Has("stopped") {
		r.disturb(healTime)
		return nil
	}
	defer func() { r.isDamaged = false }()
	return r.restart(Line{Name: "stop"})
}

// noteHealed keeps an image of a directory that has had its time to heal.
func (r *run) noteHealed() (err error) {
	if r.isDamaged {
		_, err = r.keepImage(ofHealed)
		r.isDamaged = false
	}
	return err
}

// damageSegment deletes the volumes that have the bytes of a segment, or flips one of these bits in them.
func damageSegment(dir string, segment []byte, deletes bool, bit int) error {
	found := false
	for _, volume := range volumesIn(dir) {
		files, err := readVolume(volume)
		if err != nil {
			return err
		}
		for path, content := range files {
			at := bytes.LastIndex(content, segment)
			switch {
			case at < 0:
				continue
			case deletes:
				err = os.RemoveAll(volume)
			default:
				err = writeByte(path, at+bit/8, segment[bit/8]^1<<(bit%8))
			}
			if err != nil {
				return err
			}
			found = true
		}
	}
	if !found {
		return errors.New("no volume has its bytes")
	}
	return nil
}

func writeByte(path string, at int, b byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte{b}, int64(at))
	return errors.Join(err, f.Close())
}

// volumesIn returns the volumes of a state directory, oldest first.
func volumesIn(dir string) []string {
	paths, _ := filepath.Glob(filepath.Join(dir, "volume-*")) // the pattern is valid
	return paths
}

// readVolume returns the files of a volume, by path.
func readVolume(dir string) (map[string][]byte, error) {
	files := map[string][]byte{}
	return files, filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			files[path], _, err = readWritten(path)
		}
		return err
	})
}
