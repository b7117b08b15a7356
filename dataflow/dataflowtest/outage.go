package dataflowtest

import (
	"context"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An outcome is the result of a checkpoint that was taken while the destination was
// unavailable.
type outcome struct {
	token []byte // nil if Persist failed
	err   error
}

// outage takes a checkpoint while the destination is unavailable, and ends the
// attempt while the sink waits.
func (s *sinkTest[T]) outage() {
	s.write(s.writer, 0, 5)
	s.commit(s.persist(s.writer))
	s.checkpoint++
	for len(s.attempt.waiting) > 0 {
		<-s.attempt.waiting // ignore earlier waits
	}
	restore := s.output.Away()
	ended := make(chan outcome, 1)
	go func() { ended <- s.writeAndCommit(s.attempt.ctx) }()

	end := s.waitForOutage(ended)
	s.attempt.end()
	restore()

	visible := 5
	if end.token != nil { // the checkpoint could be written, so the next attempt commits it
		visible = 9
	}
	s.restartAndWrite("an outage", visible)
}

// writeAndCommit writes records, takes a checkpoint and commits it.
func (s *sinkTest[T]) writeAndCommit(ctx context.Context) (o outcome) {
	if o.err = s.tryWrite(ctx, s.writer, s.records(5, 9)); o.err != nil {
		return o
	}
	var p operator.Prepared
	if p, o.err = s.writer.Prepare(s.checkpoint); o.err != nil || p == nil {
		return o
	}
	if o.token, o.err = p.Persist(ctx); o.err != nil {
		return outcome{err: o.err}
	}
	o.err = s.tryCommit(ctx, o.token)
	return o
}

// waitForOutage waits until the sink reports that the destination is unavailable. If the sink
// then waits, it ends the attempt. It returns the outcome of the checkpoint.
func (s *sinkTest[T]) waitForOutage(ended <-chan outcome) outcome {
	s.t.Helper()
	ctx, cancel := waitContext(s.t)
	defer cancel()
	select {
	case end := <-ended:
		if !operator.IsUnavailable(end.err) {
			s.t.Fatalf("the destination is unavailable, and the sink returns the error %v; "+
				"mark it as Unavailable, or wait", end.err)
		}
		return end
	case <-s.attempt.waiting:
	case <-ctx.Done():
		s.t.Fatal("the sink waits for an unavailable destination and does not report it; call Wait of the Site")
	}

	s.attempt.end()
	ctx, cancel = waitContext(s.t)
	defer cancel()
	select {
	case end := <-ended:
		return end
	case <-ctx.Done():
		s.t.Fatal("the sink still waits for an unavailable destination, although the attempt has ended")
	}
	return outcome{}
}
