package simulate

import (
	"time"

	"github.com/flyball-stream/flyball/governor/estimate"
)

// currentCheckpoint is the checkpoint in progress.
type currentCheckpoint struct {
	id    uint64
	left  int // number of tasks whose part is not durable
	began time.Duration
	next  time.Duration // time of the next checkpoint
}

// beginCheckpoint sends barriers to the sources.
func (s *simulation) beginCheckpoint() {
	if s.inputEnded {
		return
	}
	s.checkpoint = currentCheckpoint{
		id: s.checkpoint.id + 1, left: len(s.tasks), began: s.now,
		next: s.now + time.Duration(s.spec.Checkpoints.Interval),
	}
	for _, t := range s.tasks {
		if t.source != nil {
			t.source.barrier = s.checkpoint.id
			s.runTask(t)
		}
	}
}

// barrierArrived blocks the barrier's channel. When all barriers have arrived, the task
// captures its state.
func (s *simulation) barrierArrived(t *task, in int, id uint64) {
	c := &t.checkpoint
	if c.missing == 0 {
		c.missing, c.began = len(t.inputs), s.now
	}
	t.blocked[in] = true
	c.missing--
	if c.missing > 0 {
		return
	}
	clear(t.blocked)
	c.cost.Align = s.now - c.began
	s.capture(t, id)
}

// capture pauses the task for a capture.
func (s *simulation) capture(t *task, id uint64) {
	t.checkpoint.id = id
	t.checkpoint.expected = t.decision.Next
	s.startWork(t, capturing, s.captureTime(t))
}

// captureTime returns the duration of a capture. It is 0 for a task without state.
func (s *simulation) captureTime(t *task) time.Duration {
	if t.stage.State == (State{}) {
		return 0
	}
	return time.Duration(s.spec.Checkpoints.Capture)
}

// stateCaptured sends the barrier to the next tasks, resumes with the blocked items and
// starts writing the checkpoint.
func (s *simulation) stateCaptured(t *task) {
	k, c := s.spec.Checkpoints, &t.checkpoint
	c.cost = estimate.Checkpoint{
		Dirty: t.dirty(), State: t.bytes(), Align: c.cost.Align, Capture: s.captureTime(t),
	}

	c.bytes = c.cost.Dirty
	if k.Full {
		c.bytes = c.cost.State
	}

	t.state.touched = 0
	c.captured, c.writing = s.now, true
	if k.Encode > 0 {
		c.encodeTime = time.Duration(float64(c.bytes) / float64(k.Encode) * float64(time.Second))
	}
	c.cost.Encode = c.encodeTime

	s.flush(t)
	for _, ch := range t.channels {
		t.outbox.push(item{channel: ch, checkpoint: c.id})
	}

	var held queue[item]
	for i, q := range t.blockedItems {
		held.items, t.blockedItems[i] = append(held.items, q.all()...), queue[item]{}
	}
	held.items = append(held.items, t.inbox.all()...)
	t.inbox = held
	if c.encodeTime == 0 {
		s.writePart(t)
	}
}

// encodeSome starts a slice of encoding and reports whether there is anything to
// encode.
func (s *simulation) encodeSome(t *task) bool {
	c := &t.checkpoint
	if !c.writing || c.encodeTime <= 0 {
		return false
	}
	d := maxEncodeSlice
	if t.activity == idle && c.encodeDue > d { // encode all that is due at once
		d = c.encodeDue
	}
	c.sliceTime = min(c.encodeTime, d)
	s.startWork(t, encoding, c.sliceTime)
	return true
}

// sliceEncoded ends a slice of encoding. After the last slice, the task's part is
// written to the disk.
func (s *simulation) sliceEncoded(t *task) {
	c := &t.checkpoint
	c.encodeTime -= c.sliceTime
	c.encodeDue = 0
	if c.encodeTime == 0 {
		s.writePart(t)
	}
}

// writePart writes the task's part when the disk has finished earlier writes.
func (s *simulation) writePart(t *task) {
	k := s.spec.Checkpoints

	d := 0.0
	if k.Disk > 0 {
		d = float64(t.checkpoint.bytes) / float64(k.Disk)
	}
	if k.Burst > 0 && s.rand.Float64() < k.Burst {
		d *= k.BurstBy
	}

	length := time.Duration(d * float64(time.Second))
	s.diskFree = max(s.diskFree, s.now) + length
	s.diskBusy += length
	s.push(event{
		at: s.diskFree + time.Duration(k.Sync), kind: partWritten, task: int32(t.id), arg: t.checkpoint.id,
	})
}

// partDurable ends a task's part of a checkpoint. The last part completes the
// checkpoint.
func (s *simulation) partDurable(t *task, id uint64) {
	c := &t.checkpoint
	c.writing = false
	c.cost.Persist = s.now - c.captured
	c.last, c.lastID = c.cost, id
	s.results.addPredictionError(t)
	s.checkpoint.left--
	if s.checkpoint.left > 0 {
		return
	}
	if s.checkpoint.began >= s.spec.Warmup && !s.inputEnded {
		s.results.checkpoints = append(s.results.checkpoints, s.now-s.checkpoint.began)
	}
	s.checkpoint.next = max(s.checkpoint.began+time.Duration(s.spec.Checkpoints.Interval), s.now)
	s.push(event{at: s.checkpoint.next, kind: checkpointDue})
}
