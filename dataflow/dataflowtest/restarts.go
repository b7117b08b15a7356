package dataflowtest

import (
	"context"
	"errors"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// slowTransaction writes a large transaction before it calls Persist of the small
// one before it. A flow does so, too, because it stores its state first.
func (s *sinkTest[T]) slowTransaction() {
	s.write(s.writer, 0, 5)
	first := s.prepare(s.writer)
	ctx, cancel := waitContext(s.t)
	defer cancel()
	if err := s.tryWrite(ctx, s.writer, s.records(5, moreThanBatch)); err != nil {
		if ctx.Err() != nil {
			s.t.Fatal("Write waits for Persist of the transaction before, which a flow may call only after it")
		}
		s.t.Fatalf("Write: %v", err)
	}
	s.commit(s.token(first))
	s.wantVisible("after the commit of a slow transaction", 0, 5)
	s.commit(s.persist(s.writer))
	s.wantVisible("after that of the next one", 0, moreThanBatch)
}

// failedCheckpoint calls Persist with a context that has ended. If that fails, the
// next checkpoint calls it again.
func (s *sinkTest[T]) failedCheckpoint() {
	s.write(s.writer, 0, 5)
	first := s.prepare(s.writer)
	ended, cancel := context.WithCancel(s.attempt.ctx)
	cancel()
	token, err := first.Persist(ended)

	s.write(s.writer, 5, 9)
	second := s.prepare(s.writer)
	if err != nil {
		token, err = first.Persist(s.attempt.ctx)
	}

	if err != nil { // a second error ends the attempt
		s.restartAndWrite("Persist failed twice", 0)
		return
	}
	s.commit(token, s.token(second))
	s.wantVisible("after the checkpoint that follows a failed one", 0, 9)
}

// twoRestarts restarts twice from the same checkpoint.
func (s *sinkTest[T]) twoRestarts() {
	s.write(s.writer, 0, 5)
	s.markDurable(s.persist(s.writer))
	s.start()
	s.wantVisible("after a restart", 0, 5)
	s.write(s.writer, 5, 9)
	s.persist(s.writer)
	s.restartAndWrite("second restart from the same checkpoint", 5)
}

// sameProcess starts the same sink again after a failed attempt.
func (s *sinkTest[T]) sameProcess() {
	s.write(s.writer, 0, 5)
	s.markDurable(s.persist(s.writer))
	s.write(s.writer, 5, 9)
	first := s.restartInProcess()
	s.hint = useGeneration
	s.wantVisible("after a restart in the same process", 0, 5)
	s.write(s.writer, 5, 12)
	s.commit(s.persist(s.writer))
	s.wantVisible("after the next commit in the same process", 0, 12)
	s.hint = ""
	s.must("the next attempt in the same process", s.attempt.checkNewSite(first))
}

// restartInProcess begins the next attempt with the same sink, and returns the
// previous attempt.
func (s *sinkTest[T]) restartInProcess() (previous *attempt) {
	s.t.Helper()
	previous = s.attempt
	previous.end()
	_ = s.writer.Close()
	previous.markReplaced()
	s.must("begin the next attempt in the same process", s.resume(s.restored()))
	s.writer = s.open(0, 1)
	return previous
}

// otherParallelism restarts with three subtasks, one and two. Each attempt ends
// with transactions that are not part of a durable checkpoint.
func (s *sinkTest[T]) otherParallelism() {
	n := 0
	for _, parallelism := range []int{3, 1, 2} {
		s.start()
		s.wantVisibleInAnyOrder("after a restart with another parallelism", n)
		s.must("Close", s.writer.Close())

		writers := []dataflow.Writer[T]{}
		for i := range parallelism {
			writers = append(writers, s.open(i, parallelism))
		}

		p := make([]operator.Prepared, parallelism)
		for i, w := range writers {
			s.write(w, n, n+4)
			n += 4
			p[i] = s.prepare(w)
		}

		for _, prepared := range p {
			s.markDurable(s.token(prepared))
		}
		for _, w := range writers {
			s.write(w, 1000, 1003)
			s.persist(w)
		}
	}
	s.start()
	s.wantVisibleInAnyOrder("after three restarts with different parallelism", n)
}

// replacedProcess continues to use a process that has lost the connection to the
// others. They have started another attempt, and the process does not know it yet.
func (s *sinkTest[T]) replacedProcess() {
	s.write(s.writer, 0, 5)
	s.commit(s.persist(s.writer))
	s.write(s.writer, 5, 9)
	s.mayOverlap = true
	old, late := *s, s.recovery(s.restored())
	s.attempt = nil
	s.start()
	s.write(s.writer, 5, 12)
	token := s.persist(s.writer)

	// These calls may fail, but they must not change the output.
	_ = old.sink.Recover(old.attempt.ctx, late)
	_ = old.tryWrite(old.attempt.ctx, old.writer, s.records(1000, 1009))
	if p, err := old.writer.Prepare(s.checkpoint); err == nil && p != nil {
		_, _ = p.Persist(old.attempt.ctx)
	}
	_ = old.writer.Close()
	old.attempt.end()

	s.commit(token)
	s.wantVisible("after the commit of a process that has replaced another", 0, 12)
	s.write(s.writer, 12, 15)
	s.commit(s.persist(s.writer))
	s.wantVisible("after its next commit", 0, 15)
}

// forget ends a flow and calls Forget twice.
func (s *sinkTest[T]) forget() {
	s.write(s.writer, 0, 5)
	s.commit(s.persist(s.writer))
	f, ok := operator.As[operator.Forgetter](s.sink)
	if !ok {
		return
	}
	s.must("Forget", f.Forget(s.attempt.ctx, s.recovery(s.restored())))
	s.must("Forget again", f.Forget(s.attempt.ctx, s.recovery(s.restored())))
	s.wantVisible("after Forget", 0, 5)
}

// leaksNothing ends attempts between Write and Prepare.
func (s *sinkTest[T]) leaksNothing() {
	fail := func() {
		s.start()
		s.write(s.writer, 0, 5)
		if p := s.prepare(s.writer); p != nil {
			s.token(p)
		}
		s.write(s.writer, 5, 9)
		s.attempt.end()
		_ = s.writer.Close()
	}

	fail()
	checkLeaks(s.t, fail)
}

// TestRewind restarts the flow of a transactional sink from an older checkpoint
// than the latest. The flow then writes records again that are already visible. The
// sink must either show each record once, or refuse to start with an
// [operator.Permanent] error or [operator.Differs], before it changes anything. For
// newOutput and record see [TestSink].
func TestRewind[T any](t *testing.T, newOutput func(t *testing.T) Output[T], record func(i int) T) {
	t.Helper()
	s := newSinkTest(t, newOutput(t), record)
	s.start()
	for n := range 3 {
		s.write(s.writer, 5*n, 5*n+5)
		s.commit(s.persist(s.writer))
	}
	s.attempt.end()
	_ = s.writer.Close()

	s.sink = s.output.Sink()
	older := s.durable[0]
	err := s.resume(older)
	if err == nil {
		s.writer, err = s.sink.Open(s.attempt.ctx, s.writerPlace(older, 0, 1))
	}
	if err != nil {
		if !operator.IsPermanent(err) && !errors.As(err, new(operator.Differs)) {
			t.Errorf("a restart from an older checkpoint is refused, but the flow would try again: mark the error as "+
				"Permanent: %v", err)
		}
		s.wantVisible("after a restart from an older checkpoint was refused", 0, 15)
		s.restartAndWrite("a restart from the latest checkpoint after that", 15)
		return
	}
	s.write(s.writer, 5, 20)
	s.commit(s.persist(s.writer))
	s.wantVisible("after a restart from an older checkpoint", 0, 20)
}
