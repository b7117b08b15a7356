package task

import (
	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A backend has the state of a step, and its part of the host's memory.
type backend struct {
	state   *state.Backend  // nil if the step has no state
	account *memory.Account // nil if it has no disk
}

// newBackend returns an empty backend with the host's disk, if there is one. IsRestoring may be nil.
func (e *Environment) newBackend(cfg state.Config, isRestoring func() bool) backend {
	cfg.Groups, cfg.Now = e.KeyGroups, e.Clock.Mono
	if e.Spill == nil {
		return backend{state: state.NewBackend(cfg)}
	}
	account := e.Memory.Open()
	cfg.Disk = e.Spill
	cfg.Limit = func(has int64) int64 { return e.Memory.LimitOf(account, has, isRestoring != nil && isRestoring()) }
	return backend{state.NewBackend(cfg), account}
}

// release frees the memory and the extents of the backend.
func (b *backend) release() {
	if b.account != nil {
		b.state.Release()
		b.account.Close()
	}
	*b = backend{}
}

// isRestoring reports whether the task is opening its steps at the start of an attempt.
func (t *Task) isRestoring() bool { return !t.isOpen && t.assignment.Version == 1 }

// trimState lets the steps evict the entries that are above their limits. No operator may be at work.
func (t *Task) trimState() error {
	for _, s := range t.chain.stages {
		if s.account == nil {
			continue
		}
		if err := s.state.Trim(); err != nil {
			return message.AtStep(err, s.step.Name, message.State)
		}
	}
	return nil
}

// recordUnsaved publishes the bytes of state that are in no durable checkpoint, given those of the next one.
func (t *Task) recordUnsaved(next int64) {
	if p := t.checkpoints.part; p != nil && p.result == nil {
		next += p.cost.Dirty
	}
	t.env.Conditions.Unsaved.Add(update(&t.unsaved, next))
}

// releaseState releases the backends of a task that has left the attempt. Those of other tasks end with the file.
func (t *Task) releaseState() {
	if !t.move.hasLeft || t.hasFailed {
		return
	}
	for _, s := range t.chain.stages {
		s.release()
	}
	t.env.Conditions.Unsaved.Add(update(&t.unsaved, 0))
	t.recordState()
}

// writeError returns the error with which the disk has refused entries of a step, or nil.
func (c *chain) writeError() error {
	for _, s := range c.stages {
		if s.account != nil && s.state.WriteErr() != nil {
			return s.state.WriteErr()
		}
	}
	return nil
}

// checkState returns the error of the step's backend if it has one, and otherwise err as an error of the step. User
// code may have recovered from the panic of a failed read, and gone on without the entry.
func (s *stage) checkState(err error) error {
	if s.state != nil && s.state.Err() != nil {
		return message.AtStep(s.state.Err(), s.step.Name, message.State)
	}
	return message.AtStep(err, s.step.Name, s.kind)
}

// usage returns the stats of the step's states.
func (s *stage) usage() (all []stats.State) {
	if s.state == nil {
		return nil
	}
	for _, u := range s.state.Usage() {
		all = append(all, stats.State{
			Step: s.step.Name, Name: u.State, Entries: int64(u.Entries), Evicted: int64(u.Evicted),
			Memory: u.Memory, Index: u.Index, Disk: u.Disk, DiskCounts: stats.DiskCounts(u.DiskCounts),
		})
	}
	return stats.AddCounts(all, s.replaced)
}
