package task

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/actors/internal/probe"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Reads of state
//
// State has no lock, so its task reads it. People look when a job is slow, and the mailbox is then long, or the task
// waits for credit in the middle of a batch. So questions have a channel of their own, at which the task looks before
// each message, before each call of a step, and wherever it waits for credit or for a service.
//
// Invariant: a read changes nothing; see [state.Table.Scan]. That is why it may interrupt a step. It then sees the
// state in the middle of a batch. A task answers only for the key groups that its backend has, which no other task has
// at the same time.

// A question is a read of state that waits for its task.
type question struct {
	message.ReadState
	ctx    context.Context
	keys   *peek.Keys
	answer chan answer // has a buffer
}

type answer struct {
	message.KeyState
	err error
}

// asked is a message to a task that has a question, in case it is idle.
type asked struct{}

// questions has what a task needs to answer questions.
type questions struct {
	waiting chan *question
	groups  atomic.Pointer[[]int] // that the task owns, for those who ask
	time    probe.Allowance
}

const (
	maxQuestions = 4
	// readFactor lets reads take a tenth of the time of a task.
	readFactor = 10
	// maxReadPause limits the pause after a read, so that the next one is answered before its request gives up.
	maxReadPause = 3 * time.Second
)

// Owns reports whether the task runs and owns a key group. Any goroutine may call it.
func (t *Task) Owns(group int) bool {
	_, owns := slices.BinarySearch(*t.questions.groups.Load(), group)
	return owns && t.Meter.Opened.Load()
}

// ReadState has the task answer a request. Keys are those of its step. It returns an empty answer if the task does not
// have the key group now, and says what the task does if ctx ends first. Any goroutine may call it, after Owns.
func (t *Task) ReadState(ctx context.Context, m message.ReadState, keys *peek.Keys) (message.KeyState, error) {
	if !t.questions.time.Permits(t.env.Clock.Mono()) {
		return message.KeyState{Busy: fmt.Sprintf("task %v has used its time for reads of state", t)}, nil
	}
	q := &question{m, ctx, keys, make(chan answer, 1)}
	select {
	case t.questions.waiting <- q:
		t.Send(asked{})
	case <-ctx.Done():
	}

	select {
	case a := <-q.answer:
		return a.KeyState, a.err
	case <-ctx.Done():
		step := t.env.Plan.Graph.Steps[t.Vertex.Steps[t.Meter.Step.Load()]]
		busy := fmt.Sprintf("task %v is in a call of step %q that has not returned", t, step.Name)
		return message.KeyState{Busy: busy}, nil
	}
}

// answerWaiting answers the questions that wait now.
func (t *Task) answerWaiting() {
	for range len(t.questions.waiting) {
		t.answer(<-t.questions.waiting)
	}
}

func (t *Task) answer(q *question) {
	var a answer
	defer func() { q.answer <- a }()
	i := slices.IndexFunc(t.chain.stages, func(s *stage) bool { return s.step.Name == q.Step })
	s, group := t.chain.stages[i], state.GroupOf(q.Hash, uint64(t.env.KeyGroups))
	if q.ctx.Err() != nil || !t.isOpen || t.hasFailed || s.state == nil || !s.state.Owns(group) {
		return
	}

	began := t.env.Clock.Mono()
	a.IsAnswered, a.Subtask, a.Host = true, t.subtask, t.env.Host
	a.Watermark = s.groups.GroupWatermark(group, s.watermark)
	a.err = operator.Call(func() (err error) { return q.Read(s.state, q.keys, &a.KeyState) })
	t.questions.time.Use(began, min(time.Duration(t.env.Clock.Mono()-began)*readFactor, maxReadPause))
}
