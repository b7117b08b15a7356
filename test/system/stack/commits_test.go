//go:build system

package stack

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/draw"
)

// A job with the word commits=20 commits between its checkpoints, at least 20 ms apart. Raft knows nothing of these
// commits, so the judge compares the calls of sinks and sources with the points at which later attempts resume.

// published has the visible effects of the attempts of such a job. Any goroutine may call its methods.
type published struct {
	mu           sync.Mutex
	commits      map[uint64]uint64 // the highest that a sink has got, by generation
	resumed      map[uint64]uint64 // the checkpoint by which sinks have recovered, by generation
	acknowledged map[split]int
	barriers     []barrier // in the order of time
}

// A barrier has the output at the moment when it first reached a sink: of all before it, and of nothing else.
type barrier struct {
	generation, id uint64
	output         *draw.Mark
}

func newPublished() *published {
	return &published{commits: map[uint64]uint64{}, resumed: map[uint64]uint64{}, acknowledged: map[split]int{}}
}

// drawCommits returns the words of a job, perhaps with that one.
func drawCommits(r stream, w words) words {
	alternatives := []string{"commits=5", "commits=50", "commits=200", "", ""}
	if draw.AllCommit() {
		alternatives = alternatives[:3]
		w = slices.DeleteFunc(w, func(word string) bool { return word == "bucket" })
	}
	if w.has("bucket") {
		return w
	}
	return append(w, r.choose(choices{alternatives})...)
}

func (sink) CommitCost() operator.CommitCost { return operator.Cheap }

// checkPublished is called when a sink commits output of an attempt.
func (s sink) checkPublished(generation, commit uint64) {
	p := s.job.published
	p.mu.Lock()
	defer p.mu.Unlock()
	p.commits[generation] = max(p.commits[generation], commit)
	for later, from := range p.resumed {
		s.judge.demand(later <= generation || commit <= from, "deposed commit",
			"generation %#x of job %s publishes commit %d, after generation %#x has resumed from %d",
			generation, s.job.name, commit, later, from)
	}
}

// checkRecovered is called when an attempt is about to discard the output after a checkpoint.
func (s sink) checkRecovered(r operator.Recovery) {
	p, from := s.job.published, s.job.ledger.find(r.Restored)
	s.judge.demand(from.id == r.Restored, "confirmed fold", "job %s resumes from %d, which Raft has not confirmed",
		s.job.name, r.Restored)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resumed[r.Generation] = r.Restored
	if r.Generation < slices.Max(slices.Collect(maps.Keys(p.resumed))) { // it is deposed already
		return
	}
	for earlier, commit := range p.commits {
		s.judge.demand(commit <= r.Restored, "found commit", "job %s resumes from %d, but generation %#x has published %d",
			s.job.name, r.Restored, earlier, commit)
	}
	for x, at := range p.acknowledged {
		s.judge.demand(from.offsets == nil || at <= from.offsets[x], "found acknowledgement",
			"job %s resumes split %v at %d, but has acknowledged %d", s.job.name, x, from.offsets[x], at)
	}
}

func (p *published) acknowledge(x split, at int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.acknowledged[x] = max(p.acknowledged[x], at)
}

// noteBarrier is called when a barrier reaches a sink.
func (j *job) noteBarrier(generation, id uint64) error {
	p := j.published
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.ContainsFunc(p.barriers, func(b barrier) bool { return b.generation == generation && b.id >= id }) {
		return nil
	}
	output, err := j.flow.Mark()
	p.barriers = append(p.barriers, barrier{generation, id, &output})
	return err
}

// confirmation is ledger.find with the output of a checkpoint, even if commits have followed it.
func (j *job) confirmation(id uint64) confirmation {
	c, p := j.ledger.find(id), j.published
	p.mu.Lock()
	defer p.mu.Unlock()
	isLater := func(b barrier) bool { return b.generation >= c.generation && b.id > id }
	if i := slices.IndexFunc(p.barriers, isLater); i >= 0 {
		c.output = p.barriers[i].output
	}
	return c
}

// spoilCommitLog kills all nodes, so that none goes on without the machine. Then it flips a bit in that machine's
// commit log, or appends the torn beginning of a record. No seed draws this.
func (w *world) spoilCommitLog(m *machine, tears bool) bool {
	w.restart(crash{}, 0, w.machines...)
	paths, _ := filepath.Glob(filepath.Join(m.disk.dir, "jobs", "*", "state-*", "log-*"))
	if len(paths) == 0 {
		return false
	}
	path := slices.Max(paths)
	b, err := os.ReadFile(path)
	w.must("read the commit log", err)
	if tears {
		b = append(b, "the head of a record"...)
	} else {
		b[len(b)-1] ^= 1
		w.isWounded = true
		w.setRotten(m)
	}
	w.must("damage the commit log", os.WriteFile(path, b, 0o600))
	w.must("damage the commit log", m.disk.synced(path))
	w.say("damage %s", path)
	return true
}

// TestDamagedCommitLog checks that a cluster cuts a torn end off, and repairs a damaged commit from a replica.
func TestDamagedCommitLog(t *testing.T) {
	t.Parallel()
	hits := map[string]string{"who=member tear": "commitlog.torn-end", "who=lead": "snapshot.repair-log"}
	for words, hit := range hits {
		t.Run(hit, func(t *testing.T) {
			t.Parallel()
			s, err := parseStory("cluster nodes=3 servers=3 copies=1\njob x parallelism=3 interval=3000 commits=50\n" +
				"after 1000 flip in=commits " + words + "\nend who=lead how=dead\n")
			if err != nil {
				t.Fatal(err)
			}
			x := &search{hits: map[string]int64{}}
			x.play(t, s)
			x.conclude(t, []string{hit})
		})
	}
}
