//go:build system

package stack

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// repairTime is how long a calm cluster may take to replace a damaged copy that it has found.
const repairTime = 20 * time.Second

// strikeRot damages one copy of the state of a job while its node runs. Nothing tells the node.
func (w *world) strikeRot(f words) bool {
	j := w.jobOf(f)
	w.calm()
	w.awaitOutput(j)
	if f.has("saved") { // which makes state that is no longer in memory
		w.strikeSavepoint(f)
		w.awaitRequests()
	}
	if f.has("sealed") { // as the volumes of an old job are
		w.strikeResubmit(f)
		w.calm()
	}
	if f.has("stopped") {
		w.judge.suspect("")
		w.request(func() { w.stop(j, nodev1.StopJobRequest_HOW_STOP) })
		w.calm()
		defer w.changeJob(j, func() {
			time.Sleep(f.duration("stopped"))
			w.submit(j, int(j.parallelism.Load()))
		})
	} else {
		w.checkPlacement()
	}

	c, _ := w.takeCensus(j) // any checkpoint will do
	copies := slices.DeleteFunc(slices.Clone(c.copies), func(c stateCopy) bool {
		return len(c.segments) == 0 || c.isReplica != (f.text("in") == "replica")
	})
	if len(copies) == 0 {
		return false
	}
	victim := pick(w.random, copies)
	path, err := victim.spoil(f.text("how"), w.random)
	w.must("damage the state", err)
	w.say("damage %s", path)
	w.setRotten(victim.machine)
	for _, other := range c.copies {
		if other.store == victim.store && other.machine != victim.machine && len(other.segments) > 0 {
			w.intact = other.machine
		}
	}
	// Check now and with a short limit, so that only the scrub can have found the damage. A later fault copies the
	// replicas again, and other reads find the damage eventually.
	if period := w.scrubPeriod(f.text("in")); period > 0 && f.has("waits") && !f.has("stopped") {
		w.awaitCopies("damage heals", 2*period+repairTime, nil)
	}
	return path != ""
}

// spoil damages a copy, and returns the path that it has changed. It flips any bit of that part of the disk, flips one
// in the oldest segment, or deletes the volume of that segment.
func (c stateCopy) spoil(how string, r stream) (path string, err error) {
	d := c.machine.disk
	if how == "bit" {
		return d.flip(partOf(strings.TrimPrefix(c.dir, d.dir+"/")+"/"), r)
	}
	oldest := slices.MinFunc(slices.Collect(maps.Keys(c.segments)), func(a, b snapshot.Ref) int {
		const distinct = 6 // fewer bytes may be found anywhere
		return cmp.Or(cmp.Compare(min(b.Bytes, distinct), min(a.Bytes, distinct)),
			cmp.Compare(a.Checkpoint, b.Checkpoint), cmp.Compare(a.Sequence, b.Sequence))
	})
	spots, err := findBytes(c.dir, c.segments[oldest])
	if err != nil || len(spots) == 0 {
		return "", cmp.Or(err, fmt.Errorf("no file in %s has the segment %+v", c.dir, oldest))
	}
	for _, s := range spots { // equal segments cannot be told apart
		if how == "volume" {
			name, _, _ := strings.Cut(strings.TrimPrefix(s.path, c.dir+"/"), "/")
			path = filepath.Join(c.dir, name)
			err = errors.Join(err, os.RemoveAll(path))
		} else {
			path = s.path
			err = errors.Join(err, d.flipAt(spot{path, s.at + r.Int64N(int64(oldest.Bytes))}, r))
		}
	}
	return path, err
}

// findBytes returns where the volumes in a directory have some bytes.
func findBytes(dir string, wanted []byte) (spots []spot, err error) {
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || !strings.Contains(path, "/volume-") {
			return err
		}
		c, err := readContents(path)
		for b, from := c.head(), 0; ; {
			i := bytes.Index(b[from:], wanted)
			if i < 0 {
				return err
			}
			spots, from = append(spots, spot{path, int64(from + i)}), from+i+len(wanted)
		}
	})
	return spots, err
}

// setRotten notes damage of the state on a machine. It may be found at any later time, and restart a job then.
func (w *world) setRotten(m *machine) {
	w.rotten = m
	w.judge.excuseAll()
}

// scrubPeriod returns how often nodes verify a part of their disks, or 0 if not within the time of a story.
func (w *world) scrubPeriod(part string) time.Duration {
	name := map[string]string{"state": "snapshot.scrub-period", "replica": "replica.scrub-period"}[part]
	return time.Duration(w.thresholds.number(name))
}

// checkSpread checks that no other machine has got the damage of the rotten one, and that each segment has a good copy.
func (w *world) checkSpread() {
	if w.rotten == nil {
		return
	}
	for _, j := range w.jobs {
		if latestCheckpoint(w.judge.job(j.name)) == nil { // its state may be on the way from its bucket
			continue
		}
		c, _ := w.takeCensus(j) // the damage may be in a manifest
		for _, x := range c.copies {
			w.judge.demand(x.damage == nil || x.machine == w.rotten, "no spread",
				"the damage on %s has spread to %s: %v", w.rotten.name, x.dir, x.damage)
		}
		err := c.checkCopies(1, 1, nil)
		w.judge.demand(err == nil, "good copy", "job %s after damage on %s: %v", j.name, w.rotten.name, err)
	}
}
