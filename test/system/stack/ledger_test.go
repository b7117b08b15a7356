//go:build system

package stack

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/flyball-stream/flyball/actors/snapshot"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	"github.com/flyball-stream/flyball/test/draw"
)

// A ledger has what the judge knows of the checkpoints of a job. Any goroutine may call its methods.
type ledger struct {
	mu         sync.Mutex
	latest     *confirmation            // nil before the first one
	confirmed  map[uint64]*confirmation // by checkpoint
	uploaded   uint64                   // the highest checkpoint that the bucket has got
	savepoints []uint64                 // that the user has been promised
}

// A confirmation describes a checkpoint that Raft has confirmed.
type confirmation struct {
	id, generation uint64
	release        int
	offsets        map[split]int // nil if the manifest was lost before the judge could read it
	// output is what sinks showed when the next checkpoint was confirmed. They had then committed this one and no more.
	output *draw.Mark
}

// noteCheckpoint enters a checkpoint into the ledger of its job, before any node acts on its confirmation.
func (w *world) noteCheckpoint(record *controlv1.Job) {
	j := w.jobNamed(record.Job.Name)
	c := &confirmation{id: latestCheckpoint(record).Id, release: releaseOf(record.Job)}
	if m := w.readManifest(record, c.id); m != nil {
		c.offsets, c.generation = map[split]int{}, uint64(m.Generation)
		for _, s := range m.Splits() {
			c.offsets[newSplit(s.Step, s.ID)] = positionOf(s.Offset)
		}
		j.isFilling.Store(m.Unsent() > 0)
	}
	var output *draw.Mark
	if !w.cluster.has("scale") { // it would count as the nodes' memory
		mark, err := j.flow.Mark()
		w.must("read the output", err)
		output = &mark
	}

	l := &j.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.latest != nil && l.latest.id != c.id {
		l.latest.output = output
	}
	l.latest, l.confirmed[c.id] = c, c
}

// readManifest returns the whole manifest of a checkpoint from the first node of a job that has it, or nil.
func (w *world) readManifest(record *controlv1.Job, id uint64) *snapshot.Manifest {
	for _, name := range record.Job.Nodes {
		dir, m := stateDir(w.processAt(name).disk, record), &snapshot.Manifest{}
		b, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("checkpoint-%08d", id)))
		if err == nil && m.UnmarshalBinary(b) == nil && m.Excerpt == nil {
			return m
		}
	}
	return nil
}

// stateDir returns the directory in which a node has its own part of the state of a job.
func stateDir(d *disk, record *controlv1.Job) string {
	return filepath.Join(d.dir, "jobs", record.Job.Name, "state-"+record.Identity)
}

// noteUpload notes the name of an object that the bucket has got.
func (l *ledger) noteUpload(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.HasPrefix(name, "checkpoints/") {
		id, _ := strconv.ParseUint(strings.Split(name, "-")[1], 10, 64)
		l.uploaded = max(l.uploaded, id)
	}
}

func (l *ledger) addSavepoint(id uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.savepoints = append(l.savepoints, id)
}

// promised returns the checkpoints from which the job must be able to resume: its savepoints and the latest one.
func (l *ledger) promised() []uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	ids := slices.Clone(l.savepoints)
	if l.latest != nil && !slices.Contains(ids, l.latest.id) {
		ids = append(ids, l.latest.id)
	}
	return ids
}

// find returns the confirmation of a checkpoint, which is zero if there has been none.
func (l *ledger) find(id uint64) confirmation {
	l.mu.Lock()
	defer l.mu.Unlock()
	return *cmp.Or(l.confirmed[id], &confirmation{})
}

// durable returns the number of the latest checkpoint that survives all faults: Raft has confirmed it, and the job's
// bucket has it, if there is one.
func (j *job) durable() uint64 {
	l := &j.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.latest == nil:
		return 0
	case j.has("bucket"):
		return min(l.latest.id, l.uploaded)
	}
	return l.latest.id
}
