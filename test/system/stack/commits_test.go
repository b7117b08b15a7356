//go:build system

package stack

import (
	"maps"
	"slices"
	"sync"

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
