package task

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// handOver sends key groups with their state to their new owner.
func (t *Task) handOver(groups []int, to message.TaskID) error {
	h := message.Handover{Version: t.assignment.Version, Since: t.move.since, Groups: groups}
	for _, s := range t.chain.stages {
		step, err := t.handOverStep(s, groups, to.Host != t.ID.Host)
		if err != nil {
			return message.AtStep(fmt.Errorf("hand over key groups: %w", err), s.step.Name, message.State)
		}
		h.Steps = append(h.Steps, step)
	}
	t.env.Fault(env.BeforeHandover)
	t.env.SendToTask(to, h)
	return nil
}

// handOverStep removes key groups from a step and returns them for a task on this host or on another one.
func (t *Task) handOverStep(s *stage, groups []int, isRemote bool) (h message.StepHandover, err error) {
	for _, g := range groups {
		h.Watermarks = append(h.Watermarks, int64(s.groups.GroupWatermark(g, s.watermark)))
	}
	h.IsPartial = s.isPartial
	if s.state == nil {
		return h, nil
	}
	if s.alarm != nil {
		h.Alarm = int64(s.alarm.Next())
	}

	d, err := t.detach(s, groups)
	if err != nil || !isRemote {
		h.Detached = d
		return h, err
	}
	if h.State, err = d.EncodeChanges(); err == nil {
		d.Release()
	}
	return h, err
}

// detach removes key groups from the tables of a step. The checkpoint under way still contains them.
func (t *Task) detach(s *stage, groups []int) (d *state.Detached, err error) {
	c := &t.checkpoints
	c.isEncoding = true
	defer func() { c.isEncoding = false }()
	if err := s.state.EncodeGroups(groups); err != nil {
		return nil, err
	}
	err = s.regroup(func() (err error) {
		d, err = s.state.Detach(groups)
		return err
	})
	return d, err
}

// regroup calls a function that attaches or detaches key groups. It runs derivations, which may call user code. Its
// own errors are those of state.
func (s *stage) regroup(f func() error) error {
	return s.call(func() error { return message.AtStep(f(), s.step.Name, message.State) })
}

// takeOver lets the task go on behind the barrier, once all its new key groups are handed over and flushed.
func (t *Task) takeOver() error {
	arrived := t.move.flushed
	for _, h := range t.move.received {
		arrived += len(h.Groups)
	}
	if t.move.awaited == 0 || arrived < t.move.awaited {
		return nil
	}

	if err := t.takeOverGroups(); err != nil {
		return err
	}
	t.move.received, t.move.flushed, t.move.awaited = nil, 0, 0
	if err := t.adopt(); err != nil {
		return err
	}
	if !t.isOpen {
		if err := t.begin(); err != nil {
			return err
		}
	}
	return t.processHeld()
}

// takeOverGroups adds the received key groups to all steps.
func (t *Task) takeOverGroups() error {
	if len(t.move.received) == 0 {
		return nil
	}

	t.env.Fault(env.BeforeTakeOver)
	for _, s := range slices.Backward(t.chain.stages) {
		if err := t.takeOverStep(s); err != nil {
			return message.AtStep(fmt.Errorf("take over key groups: %w", err), s.step.Name, message.State)
		}
	}
	if err := t.trimState(); err != nil {
		return err
	}
	t.recordState()
	t.env.Fault(env.AfterTakeOver)

	t.merger.watermark = t.chain.head().watermark
	t.chain.recordWatermark()
	for _, in := range t.inputs {
		in.time.rebase(t.merger.watermark)
	}
	return nil
}

// takeOverStep adds the received key groups to a step. The step continues from the lowest event time of all its groups.
func (t *Task) takeOverStep(s *stage) error {
	if slices.ContainsFunc(t.move.received, func(h message.Handover) bool { return h.Steps[s.index].IsPartial }) {
		s.isPartial, s.isUnavailable, s.isSealed = true, true, false
	}
	var arriving []*state.Detached
	reopens := t.isOpen && !t.canAttach(s)
	if reopens {
		own, err := t.closeOperator(s)
		if err != nil {
			return err
		}
		arriving = append(arriving, own)
	}
	s.watermark, s.groups = t.timesWithReceived(s)
	if reopens || !t.isOpen && s.opensWithGroups() {
		if err := t.openOperator(s, state.Config{}); err != nil {
			return err
		}
	}
	if s.state == nil {
		return nil
	}

	for _, h := range t.move.received {
		d, err := t.unpack(s, h)
		if err != nil {
			return err
		}
		arriving = append(arriving, d)
	}
	return s.regroup(func() error { return s.state.Attach(arriving...) })
}

// closeOperator gives a step an operator that is not open yet, and returns all key groups of the one before.
func (t *Task) closeOperator(s *stage) (*state.Detached, error) {
	own, err := t.detach(s, s.state.Owned())
	if err != nil {
		return nil, err
	}
	s.copiedBefore += s.state.Copying()
	s.replaced = stats.AddCounts(nil, s.usage())
	s.release()
	s.newOperator()
	t.move.reopened = true
	return own, nil
}

// canAttach reports whether the running operator of a step can take the received key groups. An operator processes all
// its groups at one time, except for groups that were ahead when it was opened. But tasks may be at different event
// times after idle inputs, or behind a step that holds records back, and they pass the barrier at different moments.
// Then the step gets a new operator, as after a restart, and that takes time for each entry of the step.
func (t *Task) canAttach(s *stage) bool {
	if _, ok := s.op.(operator.Watermarker); !ok || s.state == nil {
		return true
	}
	clocked, _ := s.op.(operator.Clocked)
	for _, h := range t.move.received {
		step := &h.Steps[s.index]
		if clocked != nil && operator.Timestamp(step.Alarm) <= clocked.DoneUntil() {
			return false
		}
		for i, g := range h.Groups {
			if operator.Timestamp(step.Watermarks[i]) != s.groups.GroupWatermark(g, s.watermark) {
				return false
			}
		}
	}
	return true
}

// timesWithReceived returns the lowest event time of a step's key groups, the received ones included, and the times of
// the groups that are ahead of it.
func (t *Task) timesWithReceived(s *stage) (operator.Timestamp, *operator.GroupTimes) {
	at := slices.Repeat([]operator.Timestamp{operator.MinTimestamp}, t.env.KeyGroups)
	for _, g := range t.groups {
		at[g] = s.groups.GroupWatermark(g, s.watermark)
	}
	for _, h := range t.move.received {
		for i, g := range h.Groups {
			at[g] = operator.Timestamp(h.Steps[s.index].Watermarks[i])
		}
	}

	low := operator.MaxTimestamp
	for _, g := range t.groups {
		low = min(low, at[g])
	}
	return low, operator.NewGroupTimes(at, low)
}

// unpack returns the key groups that a handover has for a step.
func (t *Task) unpack(s *stage, h message.Handover) (*state.Detached, error) {
	step := &h.Steps[s.index]
	if step.Detached != nil {
		return step.Detached, nil
	}
	loaded, err := t.env.Loaded.take(s.step.Name, h.Groups, h.Since)
	if err != nil {
		return nil, err
	}
	return s.state.Decode(step.State, loaded)
}

// Loaded has the key groups that will move to this host from other ones, as a checkpoint has them. The host loads them
// while their owners go on, so that only the changes since that checkpoint must travel while tasks wait.
type Loaded struct {
	sem   chan struct{} // a semaphore for steps
	steps map[string]loadedStep
}

// A loadedStep has the loaded key groups of one step.
type loadedStep struct {
	backend                    // no operator uses it
	checkpoints map[int]uint64 // whose state each key group has
}

// NewLoaded returns a Loaded without key groups.
func NewLoaded() *Loaded {
	return &Loaded{sem: make(chan struct{}, 1), steps: map[string]loadedStep{}}
}

// lock waits for other goroutines that use l, and returns the function that lets the next one go on.
func (l *Loaded) lock() (unlock func()) {
	l.sem <- struct{}{}
	return func() { <-l.sem }
}

// drop drops all key groups. The caller holds the lock.
func (l *Loaded) drop() {
	for _, step := range l.steps {
		step.release()
	}
	clear(l.steps)
}

// ExpectState drops all loaded key groups. It returns an error if the goals for memory and disk have no room for some
// more bytes of state.
func (e *Environment) ExpectState(bytes int64) error {
	l := e.Loaded
	defer l.lock()()
	l.drop()

	onDisk := int64(0)
	if e.Spill != nil {
		onDisk, _ = e.Spill.Bytes()
	}
	return e.Memory.CheckMove(e.Host, onDisk, bytes)
}

// LoadState adds the segments that a checkpoint has of the key groups of some steps. Tasks go on meanwhile. The
// first load of a step since ExpectState must name all key groups of its later loads.
func (e *Environment) LoadState(ctx context.Context, checkpoint uint64, steps []message.StepLoad) error {
	l := e.Loaded
	defer l.lock()()
	if len(steps) == 0 {
		return nil
	}

	e.Fault(env.BeforeLoad)
	for _, load := range steps {
		step, ok := l.steps[load.Step]
		if !ok {
			step = loadedStep{e.newBackend(state.Config{Step: load.Step, Owned: load.Groups}, nil), map[int]uint64{}}
			l.steps[load.Step] = step
			if err := restore.OpenStates(e.Plan.Graph.Step(load.Step), step.state); err != nil {
				l.drop()
				return err
			}
		}

		if err := e.loadSegments(ctx, step.state, load.Segments); err != nil {
			l.drop() // the leader begins again, and the tasks may need the space
			return fmt.Errorf("load key groups of step %q from checkpoint %d: %w", load.Step, checkpoint, err)
		}
		for _, g := range load.Groups {
			step.checkpoints[g] = checkpoint
		}
	}
	e.Fault(env.AfterLoad)
	return nil
}

// loadSegments reads segments from any host into a backend.
func (e *Environment) loadSegments(ctx context.Context, b *state.Backend, refs []snapshot.Ref) (err error) {
	var ahead [][]byte // the data of refs[i] and of some segments behind it
	entries := 0       // in all segments of the current state and group
	for i, ref := range refs {
		isFirst := i == 0 || !sameGroup(refs[i-1], ref)
		if isFirst {
			entries = entriesOfFirstGroup(refs[i:])
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if len(ahead) == 0 {
			if ahead, err = readAhead(refs[i:], e.Restored.Read); err != nil {
				return err
			}
		}

		block := state.Stored{Group: int(ref.KeyGroup), Entries: entries, Data: ahead[0]}
		ahead = ahead[1:]
		if err := b.Load(ref.State, block, isFirst && ref.Kind == snapshot.Base); err != nil {
			return err
		}
	}
	return nil
}

func sameGroup(a, b snapshot.Ref) bool { return a.State == b.State && a.KeyGroup == b.KeyGroup }

// entriesOfFirstGroup returns the number of entries in the segments that have the state and key group of the first one.
func entriesOfFirstGroup(refs []snapshot.Ref) (n int) {
	for _, ref := range refs {
		if !sameGroup(ref, refs[0]) {
			break
		}
		n += int(ref.Entries)
	}
	return n
}

// take removes key groups of a step, which must have the state of a certain checkpoint.
func (l *Loaded) take(step string, groups []int, checkpoint uint64) (*state.Detached, error) {
	defer l.lock()()
	loaded, ok := l.steps[step]
	if !ok || slices.ContainsFunc(groups, func(g int) bool { return loaded.checkpoints[g] != checkpoint }) {
		return nil, fmt.Errorf("the host has not loaded them from checkpoint %d", checkpoint)
	}
	d, err := loaded.state.Detach(groups)
	if err != nil {
		return nil, err
	}
	if len(loaded.state.Owned()) == 0 {
		loaded.release()
		delete(l.steps, step)
	} else if loaded.account != nil {
		loaded.account.Limit(loaded.state.Memory())
		err = loaded.state.Trim()
	}
	return d, err
}

// The limits for segments that are read at the same time. Each read from another host takes a round trip, and a move
// may have thousands of small segments.
const (
	maxReads     = 64
	maxReadBytes = 1 << 20
)

// readAhead reads the first segments of a list at the same time, at least one, and returns their data in order.
func readAhead(refs []snapshot.Ref, read func(ref snapshot.Ref, buf []byte) ([]byte, error)) ([][]byte, error) {
	n, bytes := 1, int(refs[0].Bytes)
	for n < min(len(refs), maxReads) && bytes+int(refs[n].Bytes) <= maxReadBytes {
		bytes += int(refs[n].Bytes)
		n++
	}

	data, errs := make([][]byte, n), make([]error, n)
	var reads sync.WaitGroup
	for i := range n {
		reads.Go(func() { data[i], errs[i] = read(refs[i], nil) })
	}
	reads.Wait()
	return data, cmp.Or(errs...)
}
