//go:build system

package stack

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	"github.com/flyball-stream/flyball/test/draw"
)

// A split names one of a source, in all builds.
type split struct{ source, id string }

func newSplit(step, id string) split { return split{strings.TrimSuffix(step, "-renamed"), id} }

// positionOf returns the number of records before an offset.
func positionOf(offset []byte) int {
	n, _ := strconv.Atoi(string(offset)) // nil is the beginning
	return n
}

// A broker has what the sources of a job have read and acknowledged. A real one may discard acknowledged input.
type broker struct {
	mu        sync.Mutex
	readers   map[*reader]bool // that are open
	committed map[split]int
}

// watchSources lets the sources of a flow acknowledge their input in both ways: by their readers, and as a whole.
func (w *world) watchSources(g *plan.Graph, j *job, p *process) {
	for _, step := range g.Steps {
		name := newSplit(step.Name, "").source
		if slices.ContainsFunc(j.jobLines.flow.Sources, func(l draw.Line) bool { return l.Name == name }) {
			step.Source.Source = &source{step.Source.Source, name, w, j, p}
		}
	}
}

// A source shows the judge what a process acknowledges.
type source struct {
	operator.Source
	name string
	w    *world
	job  *job
	p    *process
}

func (s *source) Unwrap() any { return s.Source }

func (s *source) Open(ctx context.Context, x operator.Split, offset []byte) (operator.Reader, error) {
	in, err := s.Source.Open(ctx, x, offset)
	if err != nil {
		return nil, err
	}
	at, b := positionOf(offset), &s.job.broker
	r := &reader{Reader: in, source: s, split: split{s.name, x.ID}, read: at, acknowledged: at}
	b.change(func() { b.readers[r] = true })
	return r, nil
}

// Committed implements [operator.Committer].
func (s *source) Committed(_ context.Context, _ uint64, positions []operator.Committed) error {
	if s.p.isDead() {
		return errDead
	}
	for _, c := range positions {
		x, at, b := split{s.name, c.Split.ID}, positionOf(c.Offset), &s.job.broker
		s.checkDurable(x, at)
		b.change(func() { b.committed[x] = max(b.committed[x], at) })
	}
	return nil
}

// checkDurable checks that no fault can make the job need the input before a position again.
func (s *source) checkDurable(x split, at int) {
	id := s.job.durable()
	if offsets := s.job.ledger.find(id).offsets; offsets != nil || id == 0 {
		s.w.judge.demand(at <= offsets[x], "durable acknowledgement",
			"%s acknowledges %d records of split %v of job %s, and the durable checkpoint %d has %d",
			s.p.name, at, x, s.job.name, id, offsets[x])
	}
}

func (b *broker) change(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

type reader struct {
	operator.Reader
	source             *source
	split              split
	read, acknowledged int // positions; guarded by the mutex of the broker
}

func (r *reader) Unwrap() any { return r.Reader }

func (r *reader) Read(ctx context.Context, f *operator.Fetch) error {
	err := r.Reader.Read(ctx, f)
	r.source.job.broker.change(func() { r.read = positionOf(r.Offset()) })
	return err
}

// Acknowledge implements [operator.Acknowledger].
func (r *reader) Acknowledge(_ context.Context, offset []byte) error {
	if r.source.p.isDead() {
		return errDead
	}
	if j := r.source.job; j.has("commits") {
		j.published.acknowledge(r.split, positionOf(offset))
	} else {
		r.source.checkDurable(r.split, positionOf(offset))
	}
	r.source.job.broker.change(func() { r.acknowledged = positionOf(offset) })
	return nil
}

func (r *reader) Close() error {
	b := &r.source.job.broker
	b.change(func() { delete(b.readers, r) })
	return r.Reader.Close()
}

// awaitAcknowledgements waits until the jobs of a calm world without new input have acknowledged all that they have read.
func (w *world) awaitAcknowledgements() {
	for _, j := range w.jobs {
		if j.has("acks") && !w.isOnTrial(j) {
			w.demand("all acknowledged", "job "+j.name+" has acknowledged its input", j.broker.checkAcknowledged)
		}
	}
}

// isOnTrial reports whether a job tries a new build, and so may take no checkpoints.
func (w *world) isOnTrial(j *job) bool {
	state := w.judge.job(j.name).GetTrial().GetState()
	return state == controlv1.Trial_STATE_TRYING || state == controlv1.Trial_STATE_QUIET
}

func (b *broker) checkAcknowledged() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for r := range b.readers {
		if p := r.source.p; !p.isDead() && min(r.acknowledged, b.committed[r.split]) < r.read {
			return fmt.Errorf("%s has read %d records of split %v; its reader was told of %d, and the source of %d",
				p.name, r.read, r.split, r.acknowledged, b.committed[r.split])
		}
	}
	return nil
}
