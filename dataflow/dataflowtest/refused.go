package dataflowtest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

var errPolicy = errors.New("the flow's policy is to stop")

// refusedRecords writes records that the destination refuses. The policy is first
// to drop them, then to stop, and in the next attempt again to drop them.
func (s *sinkTest[T]) refusedRecords() {
	s.write(s.writer, 0, 5)
	s.writeRefused(s.output.Refused, len(s.output.Refused))
	next := s.writeRefusedAmong(5)
	s.attempt.setPolicy(errPolicy)
	err := s.tryWrite(s.attempt.ctx, s.writer, s.output.Refused)
	if err == nil {
		var p operator.Prepared
		if p, err = s.writer.Prepare(s.checkpoint + 1); err == nil && p != nil {
			_, err = p.Persist(s.attempt.ctx)
		}
	}
	if !errors.Is(err, errPolicy) {
		s.t.Errorf("the policy of the flow is to stop at a refused record: got error %v, want that of Refuse", err)
	}

	s.restartInProcess()
	s.writeRefusedAmong(next)
}

// writeRefusedAmong writes a batch of records, numbered from n, with refused
// records between them. It returns the next number after a checkpoint.
func (s *sinkTest[T]) writeRefusedAmong(n int) (next int) {
	s.t.Helper()
	batch, times := s.records(n, n+1), 2
	if s.sink.Delivery() == operator.Idempotent {
		times = 1 // it may merge equal records
	}
	for _, r := range s.output.Refused {
		n++
		batch = append(append(batch, slices.Repeat([]T{r}, times)...), s.record(n))
	}
	s.writeRefused(batch, times*len(s.output.Refused))
	s.write(s.writer, n+1, n+4)
	s.takeCheckpoint()
	s.wantVisibleInAnyOrder("after the commit of a batch without its refused records", n+4)
	return n + 4
}

// writeRefused writes records, of which the destination refuses n, and takes a
// checkpoint.
func (s *sinkTest[T]) writeRefused(records []T, n int) {
	s.t.Helper()
	s.attempt.setPolicy(nil)
	s.must("Write of a record that is refused", s.tryWrite(s.attempt.ctx, s.writer, records))
	s.takeCheckpoint()

	s.attempt.mu.Lock()
	defer s.attempt.mu.Unlock()
	for _, got := range s.attempt.refused {
		if !slices.ContainsFunc(s.output.Refused, func(r T) bool { return sameValue(got, r) }) {
			s.t.Fatalf("Refuse got %s, want the record that the destination refuses, as it was in the batch: %s",
				typed(got), typed(s.output.Refused[0]))
		}
	}
	if got := len(s.attempt.refused); got != n {
		s.t.Errorf("%d records were handed to Refuse, want %d", got, n)
	}
}

// typed returns a value as text with its type.
func typed(v any) string { return fmt.Sprintf("%T %s", v, operator.Describe(v)) }

// expiredTransaction makes the destination abort a transaction of a durable
// checkpoint. The records must not be lost without an error. The current process
// may leave it to the next one to write them again.
func (s *sinkTest[T]) expiredTransaction() {
	s.write(s.writer, 0, 5)
	s.commit(s.persist(s.writer))
	s.write(s.writer, 5, 9)
	token := s.persist(s.writer)
	s.markDurable(token)
	s.output.Expire()
	s.checkExpired("Commit", s.commitAgain(s.restored()))

	s.attempt.end()
	_ = s.writer.Close()
	s.sink = s.output.Sink()
	err := s.resume(s.restored())
	s.checkExpired("the next process", err)
	if err != nil && !operator.IsPermanent(err) {
		s.t.Errorf("a transaction is gone, but the flow would try again: mark the error as Permanent: %v", err)
	}
}

// checkExpired checks the output after a commit of an aborted transaction: if it
// succeeded, the records must be visible.
func (s *sinkTest[T]) checkExpired(who string, err error) {
	s.t.Helper()
	if err != nil {
		s.wantVisible(who+" reports that a transaction is gone: after that", 0, 5)
		return
	}
	s.wantVisible(who+" succeeds although the destination has aborted the transaction: after that", 0, 9)
}
