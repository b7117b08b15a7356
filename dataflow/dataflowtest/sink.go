package dataflowtest

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An Output is a destination, such as a topic or a directory, that a sink under
// test writes to. It must be empty at first.
type Output[T any] struct {
	// Sink returns a new sink for the destination, as a restarted process would
	// create it.
	Sink func() dataflow.Sink[T]
	// Visible returns the records that a consumer of the destination can see.
	// Records of one writer must be in the order in which they were written.
	Visible func() ([]T, error)
	// Refused holds records that the destination does not accept, for example
	// because they are too long. The sink must pass them to Refuse of its
	// [operator.Site].
	Refused []T
	// Away makes the destination unavailable until back is called, for example by
	// stopping a server or a proxy in front of it. It may be nil.
	Away func() (back func())
	// Expire aborts all open transactions, as a service does after a timeout. It
	// may be nil.
	Expire func()
}

// TestSink checks that a sink satisfies [operator.Sink] and [operator.Writer].
// NewOutput must return a new, empty destination. Record must return a different record
// for each number.
//
// The checks of transactional sinks:
//
//   - no record is visible before its commit, and all are visible after it, in order;
//   - a commit can be repeated, also by a later process;
//   - after a crash between any two phases, no record of a durable checkpoint is lost,
//     and Recover removes all others;
//   - consecutive transactions, and writers of different subtasks, do not affect each
//     other, and records keep their order if the first of two transactions is persisted
//     late;
//   - the next checkpoint contains the records of a failed one;
//   - no record is lost or duplicated by two restarts from the same checkpoint, a
//     restart in the same process, or a restart with another parallelism;
//   - a process that has been replaced, but does not know it yet, cannot change the
//     output;
//   - another flow with the same destination cannot change the output either, or is
//     refused;
//   - if it is not refused, both flows can write alternately, and each can restart
//     while the other has an open transaction;
//   - Prepare returns nil if nothing was written;
//   - while the destination is unavailable, the sink reports it with Wait of its
//     [operator.Site] or fails with an [operator.Unavailable] error, and works again
//     afterwards;
//   - if the destination has aborted a transaction of a durable checkpoint, the next
//     attempt writes its records again or fails with an [operator.Permanent] error.
//
// An [operator.GroupCommitter] gets the same checks with CommitAll, and one with the
// tokens of several subtasks and of a failed checkpoint in one call.
//
// The checks of other sinks:
//
//   - when a checkpoint is durable, all records before it are visible;
//   - if the sink is [operator.Idempotent], records that are written again after a
//     crash are visible once.
//
// The checks of all sinks:
//
//   - refused records are passed to the flow's policy, and the other records of their
//     batches are written;
//   - the next attempt in the same process uses its own [operator.Site];
//   - failed attempts leave no goroutine, file or connection behind.
//
// The test calls the methods of optional interfaces, such as [operator.Starter] and
// [operator.Claimer], as a flow does. See also [TestRewind].
func TestSink[T any](
	t *testing.T, newOutput func(t *testing.T) Output[T], record func(i int) T,
) {
	t.Helper()
	first := newOutput(t)
	delivery := first.Sink().Delivery()
	for _, check := range checksOf(first, delivery) {
		t.Run(check.name, func(t *testing.T) {
			s := newSinkTest(t, newOutput(t), record)
			s.start()
			if d := s.sink.Delivery(); d != delivery {
				t.Fatalf("Delivery: got %d, then %d", delivery, d)
			}
			check.run(s)
			s.end()
		})
	}
}

// A sinkCheck is one test case for a sink.
type sinkCheck[T any] struct {
	name string
	run  func(s *sinkTest[T])
}

func transactionalChecks[T any]() []sinkCheck[T] {
	return []sinkCheck[T]{
		{"visible by commit", (*sinkTest[T]).commits},
		{"commits again", (*sinkTest[T]).commitsAgain},
		{"crash after write", (*sinkTest[T]).crashAfterWrite},
		{"crash after prepare", (*sinkTest[T]).crashAfterPrepare},
		{"crash after persist", (*sinkTest[T]).crashAfterPersist},
		{"crash before commit of a checkpoint", (*sinkTest[T]).crashBeforeCommit},
		{"crash after commit", (*sinkTest[T]).crashAfterCommit},
		{"transactions in a row", (*sinkTest[T]).consecutive},
		{"slow transaction", (*sinkTest[T]).slowTransaction},
		{"failed checkpoint", (*sinkTest[T]).failedCheckpoint},
		{"two restarts", (*sinkTest[T]).twoRestarts},
		{"restart in the same process", (*sinkTest[T]).sameProcess},
		{"several writers", (*sinkTest[T]).severalWriters},
		{"other parallelism", (*sinkTest[T]).otherParallelism},
		{"replaced process", (*sinkTest[T]).replacedProcess},
		{"another flow", (*sinkTest[T]).anotherFlow},
		{"two flows in turns", (*sinkTest[T]).twoFlows},
		{"nothing written", (*sinkTest[T]).emptyTransaction},
		{"closed", (*sinkTest[T]).closeWriter},
		{"forgotten", (*sinkTest[T]).forget},
	}
}

// checksOf returns the checks for a sink. It leaves out checks that need a missing
// field of the Output.
func checksOf[T any](o Output[T], delivery operator.Delivery) []sinkCheck[T] {
	checks := transactionalChecks[T]()
	if delivery != operator.Transactional {
		checks, o.Away, o.Expire = nonTransactionalChecks[T](), nil, nil
	}
	if _, ok := operator.As[operator.GroupCommitter](o.Sink()); ok {
		checks = append(checks, sinkCheck[T]{"commit of all subtasks", (*sinkTest[T]).commitsAllSubtasks})
	}
	if o.Away != nil {
		checks = append(checks, sinkCheck[T]{"outage", (*sinkTest[T]).outage})
	}
	if o.Expire != nil {
		checks = append(checks, sinkCheck[T]{"expired transaction", (*sinkTest[T]).expiredTransaction})
	}
	if len(o.Refused) > 0 {
		checks = append(checks, sinkCheck[T]{"refused records", (*sinkTest[T]).refusedRecords})
	}
	return append(checks, sinkCheck[T]{"leaves nothing open", (*sinkTest[T]).leaksNothing})
}

// sinkTest is the state of one test case: the destination and the attempt that
// writes to it. Mistakes of the sink end the test case.
type sinkTest[T any] struct {
	*history
	t          *testing.T
	output     Output[T]
	record     func(i int) T
	pool       *operator.Pool[T]
	sink       dataflow.Sink[T]
	writer     dataflow.Writer[T]
	attempt    *attempt
	checkpoint uint64 // ID of the last checkpoint that was started
	mayOverlap bool   // the previous process may still be running
	hint       string // text added to failures
}

// Hints for frequent mistakes that have many different symptoms.
const (
	useGeneration = " (names of transactions must tell attempts apart, by Generation)"
	useState      = " (names of transactions, and Recover, must tell flows apart, by State)"
)

func newSinkTest[T any](t *testing.T, output Output[T], record func(i int) T) *sinkTest[T] {
	return &sinkTest[T]{
		history: newHistory(t, "out"), t: t, output: output, record: record, pool: operator.NewPool[T](),
	}
}

func (s *sinkTest[T]) must(what string, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%s: %v%s", what, err, s.hint)
	}
}

// start begins an attempt in a new process. The previous process, if any, has
// crashed.
func (s *sinkTest[T]) start() {
	s.t.Helper()
	if s.attempt != nil {
		s.attempt.end()
	}
	s.sink = s.output.Sink()
	s.must("begin an attempt", s.resume(s.restored()))
	s.writer = s.open(0, 1)
}

// end checks and ends the last attempt of a successful test case.
func (s *sinkTest[T]) end() {
	s.t.Helper()
	s.must("end", s.attempt.checkIdle())
	s.attempt.end()
}

// resume begins an attempt as the engine does before it opens writers: it commits
// the tokens of the checkpoint again and calls Recover.
func (s *sinkTest[T]) resume(from checkpoint) (err error) {
	if c, ok := operator.As[operator.TokenChecker](s.sink); ok {
		for _, token := range from.tokens {
			if err := c.CheckToken(token); err != nil {
				return operator.Permanent(fmt.Errorf("CheckToken refuses a token of the sink: %w", err))
			}
		}
	}

	if s.attempt, err = s.startAttempt(s.t, s.sink, from); err != nil {
		return err
	}

	r := s.recovery(from)
	if c, ok := operator.As[operator.Claimer](s.sink); ok {
		if err := c.Claim(s.attempt.ctx, r); err != nil {
			return fmt.Errorf("call Claim: %w", err)
		}
	}
	if err := s.commitAgain(from); err != nil {
		return err
	}
	if err := s.sink.Recover(s.attempt.ctx, r); err != nil {
		return fmt.Errorf("Recover: %w", err)
	}
	return nil
}

func (s *sinkTest[T]) recovery(from checkpoint) operator.Recovery {
	r := operator.Recovery{
		Flow: "test", State: s.state, Step: s.step, Restored: from.id, Kept: s.kept(), Tokens: from.tokens,
	}
	if s.mayOverlap {
		r.Generation = s.generation
	}
	return r
}

func (s *sinkTest[T]) open(subtask, of int) dataflow.Writer[T] {
	s.t.Helper()
	w, err := s.sink.Open(s.attempt.ctx, s.writerPlace(s.restored(), subtask, of))
	s.must("Open", err)
	return w
}

// writerPlace describes a writer of the current attempt.
func (s *sinkTest[T]) writerPlace(from checkpoint, subtask, of int) operator.Place {
	return operator.Place{
		Flow: "test", State: s.state, Step: s.step, Subtask: subtask, Parallelism: of, Generation: s.generation,
		Restored: from.id,
	}
}

// write writes the records with the numbers from to to-1.
func (s *sinkTest[T]) write(w dataflow.Writer[T], from, to int) {
	s.t.Helper()
	s.must("Write", s.tryWrite(s.attempt.ctx, w, s.records(from, to)))
}

func (s *sinkTest[T]) records(from, to int) []T { return recordsFrom(s.record, from, to) }

func (s *sinkTest[T]) tryWrite(ctx context.Context, w dataflow.Writer[T], records []T) error {
	for len(records) > 0 {
		b := s.pool.Get()
		for len(records) > 0 && !b.Full() {
			b.Append(records[0], operator.MinTimestamp)
			records = records[1:]
		}
		if err := w.Write(ctx, b); err != nil {
			return err
		}

		// A flow reuses the memory of a batch, but a pool does so only by chance. Erasing
		// the records shows every time that a sink has kept the slice.
		clear(b.Values)
		b.Release()
	}
	return nil
}

func (s *sinkTest[T]) prepare(w dataflow.Writer[T]) operator.Prepared {
	s.t.Helper()
	s.checkpoint++
	p, err := w.Prepare(s.checkpoint)
	s.must("Prepare", err)
	return p
}

func (s *sinkTest[T]) persist(w dataflow.Writer[T]) []byte {
	s.t.Helper()
	p := s.prepare(w)
	if p == nil {
		s.t.Fatal("Prepare: nil after records were written")
	}
	return s.token(p)
}

func (s *sinkTest[T]) token(p operator.Prepared) []byte {
	s.t.Helper()
	token, err := p.Persist(s.attempt.ctx)
	s.must("Persist", err)
	return slices.Clone(token)
}

// markDurable records that the last checkpoint is durable and contains the given
// tokens.
func (s *sinkTest[T]) markDurable(tokens ...[]byte) {
	if s.restored().id != s.checkpoint {
		s.durable = append(s.durable, checkpoint{id: s.checkpoint})
	}
	last := &s.durable[len(s.durable)-1]
	last.tokens = append(last.tokens, tokens...)
}

func (s *sinkTest[T]) commit(tokens ...[]byte) {
	s.t.Helper()
	s.must("Commit", s.tryCommit(s.attempt.ctx, tokens...))
}

// wantVisible checks that exactly the records with the numbers from to to-1 are
// visible, in order.
func (s *sinkTest[T]) wantVisible(when string, from, to int) {
	s.t.Helper()
	got, err := s.output.Visible()
	s.must("read what is visible", err)
	want := s.records(from, to)
	if len(got) != len(want) || len(got) > 0 && !reflect.DeepEqual(got, want) {
		s.t.Fatalf("%s, %d records are visible, want %d%s:\n%s", when, len(got), len(want), s.hint,
			limitLines(diff(texts(want), texts(got))))
	}
}

// maxLines is the number of lines of a difference that are printed.
const maxLines = 20

func limitLines(text string) string {
	lines := strings.SplitAfter(text, "\n")
	if len(lines) <= maxLines+1 {
		return text
	}
	return strings.Join(lines[:maxLines], "") + fmt.Sprintf("    and %d more lines", len(lines)-1-maxLines)
}

func texts[T any](values []T) []string {
	all := make([]string, len(values))
	for i, v := range values {
		all[i] = fmt.Sprintf("%#v", v)
	}
	return all
}
