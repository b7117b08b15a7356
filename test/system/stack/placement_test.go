//go:build system

package stack

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// The judge does not believe what nodes say about their replicas. It reads all copies of the state from the disks.

// A stateCopy is a state directory of a job or a replica of one.
type stateCopy struct {
	machine   *machine
	dir       string
	store     string // the identity of the state directory
	isReplica bool
	segments  map[snapshot.Ref][]byte // those of the promised checkpoints that can be read
	damage    error                   // of a promised checkpoint that the copy lists
}

// A census has the copies of the state of a job at one instant.
type census struct {
	manifests []*snapshot.Manifest // of the promised checkpoints
	copies    []stateCopy
}

// takeCensus returns an error if the job's nodes lack the manifest of a promised checkpoint.
func (w *world) takeCensus(j *job) (c census, err error) {
	synctest.Wait() // nobody writes
	defer w.pauseHits()()
	record := w.judge.job(j.name)
	for _, id := range j.ledger.promised() {
		if m := w.readManifest(record, id); m != nil {
			c.manifests = append(c.manifests, m)
		} else {
			err = fmt.Errorf("none of the nodes %v has the manifest of checkpoint %d", record.Job.Nodes, id)
		}
	}
	for _, m := range w.machines {
		replicas, _ := filepath.Glob(filepath.Join(m.disk.dir, "copies", record.Identity, "*", "state")) // it is valid
		for i, dir := range append(replicas, stateDir(m.disk, record)) {
			found := stateCopy{machine: m, dir: dir, isReplica: i < len(replicas), segments: map[snapshot.Ref][]byte{}}
			if found.read(c.manifests, w.t.TempDir()) == nil {
				c.copies = append(c.copies, found)
			}
		}
	}
	return c, err
}

// read reads the copy's part of some checkpoints. Its node may have locked it, so it works on links in an empty
// directory.
func (c *stateCopy) read(manifests []*snapshot.Manifest, links string) error {
	if err := linkFiles(c.dir, links); err != nil {
		return err
	}
	owner, err := snapshot.Owner(links)
	c.store = owner.ID
	isNeeded := func(m *snapshot.Manifest) bool { return slices.Contains(m.Stores(), owner.ID) }
	if err != nil || !slices.ContainsFunc(manifests, isNeeded) {
		return err
	}
	s, err := snapshot.View(snapshot.Config{Dir: links, Flow: owner.Flow})
	if err != nil {
		return err
	}
	for _, m := range manifests {
		if !slices.ContainsFunc(s.List(), func(i snapshot.Info) bool { return i.ID == m.ID }) {
			continue
		}
		if damage := s.Verify(m.ID); len(damage) > 0 {
			c.damage = damage[0]
		}
		for r := range m.Refs(s.ID()) {
			if b, err := s.Read(*r, nil); err == nil {
				c.segments[*r] = b
			}
		}
	}
	return s.Close()
}

// linkFiles fills a directory with links to the files of another, without its locks.
func linkFiles(from, to string) error {
	return filepath.WalkDir(from, func(path string, e fs.DirEntry, err error) error {
		switch name := to + strings.TrimPrefix(path, from); {
		case err != nil || e.Name() == "LOCK":
			return err
		case e.IsDir():
			return os.MkdirAll(name, 0o700)
		default:
			return os.Symlink(path, name)
		}
	})
}

// checkCopies returns an error unless each segment can be read on some number of machines, and in some number of zones.
// The excused machine, which may be nil, counts as one of them.
func (c census) checkCopies(machines, zones int, excused *machine) error {
	for _, m := range c.manifests {
		for r := range m.Refs() {
			var holders []*machine
			for _, x := range c.copies {
				if _, ok := x.segments[*r]; ok && !slices.Contains(holders, x.machine) {
					holders = append(holders, x.machine)
				}
			}
			counted := holders
			if excused != nil && !slices.Contains(holders, excused) {
				counted = append(counted, excused)
			}
			if len(counted) < machines || len(countByZone(counted)) < zones {
				return fmt.Errorf("%v %d has the segment %+v on %v, want %d nodes in %d zones",
					m.Kind, m.ID, *r, names(holders), machines, zones)
			}
		}
	}
	return nil
}

func countByZone(some []*machine) map[string]int {
	counts := map[string]int{}
	for _, m := range some {
		counts[m.zone]++
	}
	return counts
}

// checkPlacement waits until a calm cluster has its votes and the copies of its state where the manual says.
func (w *world) checkPlacement() {
	w.demand("voters", "the right servers vote", w.checkVoters)
	if w.rotten != nil && w.scrubPeriod("state") > 0 && w.scrubPeriod("replica") > 0 {
		w.awaitCopies("damage heals", patience, nil)
	} else {
		w.awaitCopies("replicas", patience, w.rotten)
	}
}

// awaitCopies waits until the state of all jobs has its copies, except on a machine that may be nil.
func (w *world) awaitCopies(rule string, limit time.Duration, excused *machine) {
	machines, zones := min(1+w.cluster.number("copies"), len(w.machines)), min(2, len(countByZone(w.machines)))
	for _, j := range w.jobs {
		err := w.within(limit, func() error {
			c, err := w.takeCensus(j)
			if excused != nil { // the damage may be in a manifest
				err = nil
			}
			if err = cmp.Or(err, c.checkCopies(machines, zones, excused)); err != nil {
				w.say("%v", err)
				w.sleep(3 * time.Second)
			}
			return err
		})
		if err != nil {
			w.fail(rule, "the state of job %s lacks copies after %v: %v", j.name, limit, err)
		}
		w.count("rule " + rule)
	}
}

// checkVoters returns an error unless as many servers vote as have founded the cluster, spread evenly over the zones.
func (w *world) checkVoters() error {
	want := min(w.founders(), maxVoters)
	zones := len(countByZone(w.machines[:w.cluster.number("servers")]))
	for _, m := range w.machines {
		if m.node() == nil {
			return fmt.Errorf("%s does not run", m.name)
		}
		listed := m.node().Voters()
		voters := slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool {
			return !m.isServer || !slices.Contains(listed, m.name)
		})
		if len(listed) != want || len(voters) != want {
			return fmt.Errorf("%s knows of the voters %v, want %d servers", m.name, listed, want)
		}
		for zone, n := range countByZone(voters) {
			if n > (want+zones-1)/zones {
				return fmt.Errorf("zone %s has %d of the voters %v", zone, n, listed)
			}
		}
	}
	return nil
}
