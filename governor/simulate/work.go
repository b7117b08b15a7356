package simulate

import (
	"slices"
	"time"
)

// maxEncodeSlice limits how long a task encodes between two batches.
const maxEncodeSlice = 500 * time.Microsecond

// runTask lets a task continue until it is busy or has nothing to do.
func (s *simulation) runTask(t *task) {
	for t.activity == idle || t.activity == sending {
		if !s.sendQueued(t) {
			if !s.encodeSome(t) {
				t.setActivity(sending, s.now)
			}
			return
		}

		t.setActivity(idle, s.now)
		s.returnCredit(t)
		if t.checkpoint.encodeDue > 0 && s.encodeSome(t) {
			return
		}

		if !s.processNext(t) && !s.flushAfterLinger(t) {
			s.encodeSome(t)
			return
		}
	}
}

// returnCredit returns the credit of the batch that the task has finished.
func (s *simulation) returnCredit(t *task) {
	ch, bytes := t.item.channel, t.item.records*s.spec.RecordBytes
	t.item = item{}
	if ch == nil {
		return
	}
	s.bytesInFlight -= bytes
	ch.account.Process(1, bytes)
	s.wakeSender(ch)
}

// processNext starts the next item and reports whether there was one.
func (s *simulation) processNext(t *task) bool {
	if t.source != nil {
		return s.readBatch(t)
	}
	if t.inbox.len() == 0 {
		return false
	}
	i := t.inbox.pop()
	in := i.channel.index

	switch {
	case t.blocked[in]:
		t.blockedItems[in].push(i)
	case i.checkpoint > 0:
		s.barrierArrived(t, in, i.checkpoint)
	default:
		t.item = i
		s.startBatch(t)
	}
	return true
}

// readBatch lets a source task read a batch or begin a checkpoint.
func (s *simulation) readBatch(t *task) bool {
	src := t.source
	if id := src.barrier; id > 0 {
		src.barrier = 0
		t.checkpoint.cost.Align = 0
		s.capture(t, id)
		return true
	}

	n := s.batchSize(t)
	if !src.load.Saturated {
		n = min(n, src.backlog)
	}
	if n == 0 || src.ended {
		return false
	}
	if again, ok := src.useTokens(n, t.decision.Rate, s.now, s.spec.Period); !ok {
		if !src.retry {
			src.retry = true
			s.schedule(again, sourceReady, t)
		}
		return false
	}

	records, born := src.read(n, s.now)
	t.item = item{records: records, born: born, admitted: s.now}
	s.startBatch(t)
	return true
}

// batchSize returns the number of records that a source task reads at a time. It is at
// most the sum of the batch limits of its receivers.
func (s *simulation) batchSize(t *task) int64 {
	n := s.spec.BatchSize
	for _, channels := range t.outputs {
		sum := int64(0)
		for _, ch := range channels {
			sum += ch.batch
		}
		n = min(n, sum)
	}
	return n
}

// startBatch starts processing the task's current item.
func (s *simulation) startBatch(t *task) {
	d := time.Duration(t.stage.Batch) + time.Duration(t.item.records)*time.Duration(t.stage.Record) + s.missTime(t)
	if s.now < s.diskFree {
		d = time.Duration(float64(d) * s.spec.Checkpoints.Slowdown)
	}
	if t.stage.Noise > 0 {
		d = time.Duration(float64(d) * max(0.1, 1+t.stage.Noise*s.rand.NormFloat64()))
	}
	if until := t.pausedUntil(s.now); until > 0 {
		d += until - s.now
	}
	s.startWork(t, working, d)
}

// startWork keeps a task busy with an activity for a time.
func (s *simulation) startWork(t *task, what activity, d time.Duration) {
	t.setActivity(what, s.now)
	t.began, t.ends = s.now, s.now+max(d, 1)
	s.schedule(t.ends, workFinished, t)
}

// finishWork ends the current activity of a task.
func (s *simulation) finishWork(t *task) {
	what := t.activity
	t.setActivity(idle, s.now)
	switch what {
	case working:
		s.batchProcessed(t)
	case capturing:
		s.stateCaptured(t)
	case encoding:
		s.sliceEncoded(t)
	}
}

// batchProcessed counts a processed batch and distributes its output.
func (s *simulation) batchProcessed(t *task) {
	n := t.item.records
	bytes := n * s.spec.RecordBytes
	t.counts.records += n
	t.counts.batches++
	t.counts.bytes += bytes
	if ch := t.item.channel; ch != nil {
		ch.gotRecords += n
		ch.gotBatches++
	}

	t.state.touched += float64(n)
	t.state.grown += n * int64(t.stage.State.Growth)
	if t.checkpoint.writing {
		t.checkpoint.encodeDue = maxEncodeSlice
		if share := t.decision.Pace.Share; share > 0 && share < 1 {
			t.checkpoint.encodeDue = time.Duration(float64(s.now-t.began) * share / (1 - share))
		}
	}

	if t.source != nil {
		s.results.countRead(s, n)
	}
	if len(t.outputs) == 0 {
		s.results.countGone(s, t.item)
		return
	}

	for i := range t.outputs {
		t.remainders[i] += float64(n) * t.selectivity()
		out := int64(t.remainders[i])
		t.remainders[i] -= float64(out)
		t.counts.outputs[i] += out
		s.distribute(t, t.outputs[i], out)
	}
	if s.now-t.flushAt >= s.spec.Linger {
		s.flush(t)
	}
}

// distribute divides records among the channels of an output by their weights. It
// distributes all records.
func (s *simulation) distribute(t *task, channels []*channel, records int64) {
	updateWeights(channels, s.now)
	left := records
	for _, ch := range channels {
		ch.remainder += float64(records) * ch.weight
		n := min(left, max(0, int64(ch.remainder)))
		left -= n
		s.addToBatch(t, ch, n)
	}

	for ; left > 0; left-- {
		most := channels[0]
		for _, ch := range channels[1:] {
			if ch.remainder > most.remainder {
				most = ch
			}
		}
		s.addToBatch(t, most, 1)
	}
}

// addToBatch adds records to a channel's buffer and sends full batches.
func (s *simulation) addToBatch(t *task, ch *channel, n int64) {
	ch.remainder -= float64(n)
	for n > 0 {
		if k := min(n, ch.batch-ch.buffer.records); k > 0 {
			ch.add(k, t.item.born, t.item.admitted)
			n -= k
		}
		if ch.buffer.records >= ch.batch {
			t.outbox.push(ch.buffer)
			ch.buffer = item{}
		}
	}
}

// flush sends the partial batches.
func (s *simulation) flush(t *task) {
	t.flushAt = s.now
	for _, ch := range t.channels {
		if ch.buffer.records > 0 {
			t.outbox.push(ch.buffer)
			ch.buffer = item{}
		}
	}
}

// flushAfterLinger sends the partial batches if they have waited long enough;
// otherwise, it schedules this. It reports whether it has sent anything.
func (s *simulation) flushAfterLinger(t *task) bool {
	switch {
	case !t.partial():
		return false
	case s.now-t.flushAt >= s.spec.Linger:
		s.flush(t)
		return true
	case !t.flushScheduled:
		t.flushScheduled = true
		s.schedule(t.flushAt+s.spec.Linger, flushDue, t)
	}
	return false
}

// sendQueued sends the task's output and reports whether all of it was sent.
func (s *simulation) sendQueued(t *task) bool {
	for t.outbox.len() > 0 {
		i := t.outbox.all()[0]
		ch := i.channel
		if i.checkpoint == 0 {
			bytes := i.records * s.spec.RecordBytes
			if !ch.useCredit(bytes) {
				ch.waiting, ch.starved = true, true
				return false
			}
			ch.sentRecords += i.records
			s.bytesInFlight += bytes
			s.results.peak = max(s.results.peak, s.bytesInFlight)
		}

		t.outbox.pop()
		ch.to.inbox.push(i)
		if ch.to.activity == idle {
			s.schedule(s.now, taskReady, ch.to)
		}
	}
	return true
}

// partial reports whether a batch is being filled.
func (t *task) partial() bool {
	return slices.ContainsFunc(t.channels, func(ch *channel) bool { return ch.buffer.records > 0 })
}

// isIdle reports whether there is nothing left to process.
func (s *simulation) isIdle() bool {
	return !slices.ContainsFunc(s.tasks, func(t *task) bool {
		return t.activity != idle || t.outbox.len() > 0 || t.inbox.len() > 0 || t.partial()
	})
}
