package task

import (
	"slices"

	"github.com/flyball-stream/flyball/actors/internal/outlet"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// ReadRow is a message to a task that asks for a row of an [operator.Server].
type ReadRow struct {
	message.ReadRow
	Answer chan<- message.Row // has a buffer
}

// ReadPage is a message to a task that asks for rows of an [operator.Server], for a watcher.
type ReadPage struct {
	message.ReadPage
	Answer chan<- message.Page // has a buffer
}

// served answers for the servers of a task, from its latest durable checkpoint.
//
// Invariant: a task answers for a key group only if it has owned the group since that checkpoint. A group that moves
// arrives with its state at the barrier and without the earlier rows, so its new owner answers once the checkpoint of
// the move is durable. Its old owner stops at the barrier, so the answers for a key never go back.
type served struct {
	task       *Task
	checkpoint uint64
	owned      []bool // by key group, behind the barrier of the checkpoint; nil in a task that has just joined
}

// stageServer says whether a server has rows to show. While results are held back, it answers with the earlier values
// that it keeps. These are no state, so it cannot if it was restored, or has got key groups, with partial rows.
type stageServer struct {
	outlet        *outlet.Outlet // nil unless the step is served
	isUnavailable bool
	isSealed      bool // a complete barrier has passed since it became unavailable
}

// newOutlets returns the [Task.Outlets] of a vertex.
func newOutlets(e *Environment, v *plan.Vertex) map[string]*outlet.Outlet {
	all := map[string]*outlet.Outlet{}
	for _, i := range v.Steps {
		if step := e.Plan.Graph.Steps[i]; step.Served != nil {
			all[step.Name] = outlet.New(e.Clock)
		}
	}
	return all
}

// advance lets the servers answer from a checkpoint that is durable. It does nothing if a later barrier has
// passed, because they cannot tell the two apart.
func (v *served) advance(checkpoint uint64) error {
	t := v.task
	if checkpoint != t.checkpoints.captured {
		return nil
	}
	v.checkpoint, v.owned = checkpoint, t.owned
	for _, s := range t.chain.stages {
		server, ok := s.op.(operator.Server)
		if !ok {
			continue
		}
		if err := s.call(func() error { return s.outlet.Commit(checkpoint, server) }); err != nil {
			return message.AtStep(err, s.step.Name, message.State)
		}
		server.Committed()
		s.isUnavailable = s.isUnavailable && !s.isSealed
	}
	v.offer()
	return nil
}

// offer tells the outlets whether the task has the committed rows of all its key groups. It is called whenever that
// may have changed, so a subscription never outlasts the key groups with which it began.
func (v *served) offer() {
	t := v.task
	for _, s := range t.chain.stages {
		if s.outlet != nil {
			isOpen := t.isRunning() && !s.isUnavailable && slices.Equal(v.owned, t.owned)
			s.outlet.Offer(outlet.Offer{
				IsOpen: isOpen, IsPartial: s.isUnavailable, Checkpoint: v.checkpoint, Groups: t.groups,
			})
		}
	}
}

// isWatched reports whether a feed reads the changes of some server.
func (v *served) isWatched() bool {
	return slices.ContainsFunc(v.task.chain.stages, func(s *stage) bool {
		return s.outlet != nil && s.outlet.IsWatched()
	})
}

// flush gives feeds a moment to read the latest commit. Any goroutine may call it.
func (v *served) flush() {
	for _, o := range v.task.Outlets {
		o.Flush(v.task.env.Ctx)
	}
}

// server returns a served step of the task with its operator, or nil.
func (v *served) server(step string) (*stage, operator.Server) {
	for _, s := range v.task.chain.stages {
		if server, ok := s.op.(operator.Server); ok && s.step.Name == step {
			return s, server
		}
	}
	return nil, nil
}

// readRow answers a request at once, also if only to say that it cannot.
func (v *served) readRow(m ReadRow) error {
	var row message.Row
	defer func() { m.Answer <- row }()
	t := v.task
	s, server := v.server(m.Step)
	group := state.GroupOf(m.Hash, uint64(t.env.KeyGroups))
	if s == nil || !t.isRunning() || v.owned == nil || !v.owned[group] || !t.owned[group] {
		return nil
	}
	if s.isUnavailable {
		row.IsPartial = true
		return nil
	}
	err := s.call(func() (err error) {
		row.Data, row.Found, err = server.Row(m.Key, m.Hash)
		return err
	})
	row.IsAnswered, row.Checkpoint = err == nil, v.checkpoint
	return message.AtStep(err, m.Step, message.State)
}

// readPage is like readRow. A subscription that lasts shows that the task has the rows.
func (v *served) readPage(m ReadPage) error {
	var page message.Page
	defer func() { m.Answer <- page }()
	s, server := v.server(m.Step)
	if !s.outlet.Want(m.Feed, m.Interest) {
		return nil
	}
	err := s.call(func() (err error) {
		if m.Key == nil {
			page.Rows, page.Next, err = server.Page(v.task.groups, m.From, m.Limit)
			return err
		}
		row, found, err := server.Row(m.Key.Data, m.Key.Hash)
		if found {
			page.Rows = []operator.ServedRow{{Key: m.Key.Data, Row: row}}
		}
		return err
	})
	page.IsAnswered, page.Checkpoint = err == nil, v.checkpoint
	return message.AtStep(err, m.Step, message.State)
}
