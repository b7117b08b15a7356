package task

import (
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A microBatch limits a source to the records of one micro-batch, if the job works in micro-batches.
type microBatch struct {
	isEnabled bool
	isOpen    bool // the source may read
	number    uint64
	left      int64              // records to be read; if it is below 0, the next micro-batch has fewer
	read      int64              // records read
	deadline  operator.Timestamp // the micro-batch ends here if the input has no records

	endsWithBarrier bool             // it must not end before the leader has injected a checkpoint
	injected        []message.Inject // checkpoints that start at its end
}

// count counts records. There is no deadline until the chain has processed them.
func (b *microBatch) count(records int) {
	if b.isEnabled {
		b.left -= int64(records)
		b.read += int64(records)
		b.deadline = operator.MaxTimestamp
	}
}

func (b *microBatch) extend(deadline operator.Timestamp) {
	if b.isEnabled {
		b.deadline = deadline
	}
}

// takeInjected returns the checkpoints that wait for the end of the micro-batch, which then ends without them.
func (b *microBatch) takeInjected() []message.Inject {
	injected := b.injected
	b.injected, b.endsWithBarrier = nil, false
	return injected
}

// mayEmit reports whether the source may emit a batch now.
func (s *source) mayEmit() bool {
	if s.env.Conditions.Outgrown.Load() {
		return false // the state exceeds its limit, and the final barrier will follow
	}
	if s.awaitsPreload() {
		return false
	}
	if s.awaitsUnits() {
		return s.rate.MayRead(s.env.Clock.Now())
	}
	if s.microBatch.isEnabled {
		if !s.microBatch.isOpen || s.microBatch.left <= 0 {
			return false
		}
	} else if s.env.Conditions.Injected.Load() > s.captured {
		return false // the message with a barrier waits in the mailbox and must not wait for more records
	} else if s.slice.isYielding || s.env.Conditions.Stops.Load() {
		return false
	}
	return s.rate.MayRead(s.env.Clock.Now())
}

// hasThrottle reports whether it is a rate, a micro-batch or a full sink that keeps the source from emitting.
func (s *source) hasThrottle() bool {
	return s.microBatch.isEnabled || s.rate.Resume < operator.MaxTimestamp || s.env.Conditions.Full.Load()
}

// startBatch starts a micro-batch.
func (s *source) startBatch(m message.Release) error {
	b := &s.microBatch
	b.isOpen, b.number, b.read = true, m.Batch, 0
	b.left = min(b.left, 0) + m.Records
	b.endsWithBarrier = m.Checkpoint && !s.life.isHalted()
	b.deadline = s.env.Clock.Now().Add(s.env.Linger)
	return s.proceed()
}

// endBatch ends the micro-batch if it is full or the input has no more records. Then it starts the injected
// checkpoints.
func (s *source) endBatch() error {
	b := &s.microBatch
	if !b.isOpen {
		return nil
	}
	isFull := b.left <= 0 || s.life != reading
	if !isFull && (s.env.Clock.Now() < b.deadline || s.expectsRecords(s.env.Clock.Mono())) {
		return nil
	}

	b.deadline = operator.MaxTimestamp
	b.left = min(b.left, 0)
	if !s.mayCut() || b.endsWithBarrier && len(b.injected) == 0 {
		return nil
	}
	b.isOpen = false
	for _, m := range b.takeInjected() {
		if err := s.startCheckpoint(m); err != nil {
			return err
		}
	}
	s.env.SendToLeader(message.BatchRead{Batch: b.number, Records: b.read})
	return s.chain.endBatch(b.number)
}

// expectsRecords reports whether a reader may deliver records soon. A reader that has had no CPU has
// not shown that its input is empty. Only a long read or an empty batch shows that.
func (s *source) expectsRecords(now int64) bool {
	if s.supply.stage == requested || s.closing > 0 {
		return true
	}
	for _, split := range s.splits {
		if split.reader == nil || split.ready != nil || split.wasEmpty {
			continue
		}
		began, isReading := split.reading.Since()
		if !isReading || now-began < int64(s.env.Linger) {
			return true
		}
	}
	return false
}
