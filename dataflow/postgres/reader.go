package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/trouble"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A reader reads the stream, and between its transactions the ranges of snapshots. All that it has emitted is in its
// position, so it treats a broken connection as a restart does: it opens a new session and goes on from there. It does
// the same when the catalog or the slot does not fit the position, so only the survey of a new session decides on that.
type reader struct {
	survey
	site     operator.Site
	outage   *remote.Outage
	login    remote.Login
	pauses   remote.Backoff // after a session has broken
	monitor  *monitor
	requests *requests
	troubles trouble.Set

	firstEnd    position.LSN // of the WAL when the first session began
	firstSerial uint64       // of the positions in the present slot
	withdrawals []string     // the statements for tables that the flow no longer reads
	hasBegun    bool         // a call of Read has returned
	hasFailed   bool         // the server has refused the latest range
	reviewDue   time.Time    // of the next comparison with the catalog
	uncounted   int          // changes of the estimates of rows that the offset lacks

	bindings []*binding
	stream   *stream // nil before the session is ready
	scan     *scan   // the range being emitted, or nil
	horizon  horizon

	in        *operator.Intake[Event] // of the current Read
	bytes     int                     // of the changes that it has got
	isUrgent  bool                    // a checkpoint is to follow it
	isAwaited bool                    // it has a mark that a client waits for
	refused   operator.Origin
}

var _ interface {
	operator.Acknowledger
	operator.Advancer
	operator.Awaiter
	operator.Continuer
	operator.Urger
} = (*reader)(nil)

func newReader(s *source, slot string, at *position.Position) *reader {
	r := &reader{
		survey: survey{
			source: s, slot: slot, at: at, rereads: s.site.Rereads, renewal: s.site.Renewal, waits: s.isAuto,
			restored: s.site.Restored, consent: s.site.Consent, hasBucket: s.site.Bucket != "",
		},
		site: s.site, outage: remote.NewOutageFor(s.site.WaitFor), requests: &requests{},
		monitor: startMonitor(s, slot, at.Loading || at.System == ""),
	}
	r.login.Succeed() // in the check of the start, which another host may have made
	r.monitor.durable.Store(at.Serial)
	s.requests.Store(r.requests)
	return r
}

func (r *reader) Read(ctx context.Context, in *operator.Intake[Event]) error {
	r.in, r.bytes, r.isUrgent, r.isAwaited = in, 0, false, false
	before, edits := r.at.Head, r.at.Edits
	for ctx.Err() == nil {
		err := r.outage.RetryFor(ctx, func() error { return r.during(ctx, r.start) }, r.causeOf)
		if err == nil && !r.hasBegun { // results wait for the first offset
			r.hasBegun = true
			return nil
		}
		if err == nil {
			err = r.during(ctx, r.read)
		}
		switch lost := asLoss(err); {
		case ctx.Err() != nil:
			continue
		case err == nil:
			r.pauses.Reset()
			r.monitor.passed.Store(uint64(r.at.LSN))
			r.consent.Gaps = r.consent.Gaps && r.at.LSN < r.firstEnd // it is not for later losses
			if r.catchUp() || in.Len() > 0 || r.hasMoved(before) || r.at.Edits != edits {
				return nil
			}
			continue
		case lost != nil:
			r.lost = lost
		case err == errChanged:
		case r.awaited(err) == "":
			return fmt.Errorf("read database %s: %w", r.db.address(), markLasting(err))
		default:
			r.site.Count("reconnects", 1)
			r.site.Log.Warn("lost the connection to the database", "err", err)
		}
		if in.Len() > 0 {
			return nil
		}
		_ = r.pauses.Pause(ctx) // the loop looks at ctx
	}
	return ctx.Err()
}

// during calls f with a session, which it interrupts if ctx ends, and closes after another error. An interrupted
// session stays, because it may still have to acknowledge a checkpoint.
func (r *reader) during(ctx context.Context, f func() error) error {
	if r.session == nil {
		r.session = newSession(context.Background())
	}
	defer context.AfterFunc(ctx, r.session.cancel)()
	err := f()
	if err != nil && ctx.Err() == nil {
		r.disconnect()
	}
	return err
}

func (r *reader) disconnect() {
	r.monitor.setStream(nil, 0, 0, false)
	r.monitor.nameTransactions(false)
	for _, b := range r.bindings {
		b.load.endIdle()
	}
	if r.session != nil {
		r.session.close()
	}
	r.session, r.bindings, r.scan, r.stream, r.horizon = nil, nil, nil, nil, horizon{}
}

// start makes a new session ready.
func (r *reader) start() error {
	if r.stream != nil {
		return nil
	}
	err := r.session.open(r.db.primary(&r.login))
	if err == nil {
		err = r.takeOver()
	}
	if err == nil {
		err = r.prepare()
	}
	if err == nil {
		err = r.startStream()
	}
	return err
}

func (r *reader) read() error {
	if r.scan != nil {
		return r.emitRange()
	}
	if r.stream.isOpen || r.at.Open != 0 {
		return r.readStream()
	}
	if job := r.nextJob(); job != nil {
		return job()
	}
	return r.readStream()
}

// catchUp tells the intake if the flow has all that the database had at first, and reports whether it has done so.
func (r *reader) catchUp() bool {
	if !r.in.Loading() || r.at.Loading || r.at.LSN < r.firstEnd {
		return false
	}
	r.in.CatchUp()
	return true
}

// isFull reports whether the batch is full. The intake does not see the memory of the changes.
func (r *reader) isFull() bool { return r.bytes >= maxBatchBytes || r.in.Room() == 0 }

const maxBatchBytes = 2 * operator.BatchBytes

// emit passes on a change whose values had some bytes of text, or the error of decoding it.
func (r *reader) emit(b *binding, change unsafe.Pointer, key [][]byte, size int, err error) {
	r.bytes += size + int(b.change.Size())
	if b.counts {
		r.noteFirst(b.progress, key)
		if isSilent := b.identify(change, key); isSilent {
			err = nil
		}
	}
	if err != nil && b.keepsRows && b.progress.From != 0 { // the snapshot has a later row
		return
	}
	head := (*changeHead)(change)
	mayCorrect := err == nil || head.op == Delete
	if b.isBag { // a corrected row is another one
		mayCorrect = err != nil && head.op == Delete
	}
	if b.progress.Bad.Count > 0 && mayCorrect && !r.correct(b, head, key) {
		return
	}
	if err != nil {
		r.refuse(b, head.op, key, head.commit, err)
		return
	}
	if b.keepsRows {
		r.mark(b.progress, head)
	}
	r.in.Append(Event{b.index, change}, r.Reached())
}

func (r *reader) Origin() operator.Origin { return r.refused }

func (r *reader) Offset() []byte {
	if r.at.System == "" {
		return nil
	}
	return r.at.Encode()
}

// Continues takes a sweep for a part of the transaction before it, which may have truncated the table.
func (r *reader) Continues() time.Duration {
	if r.at.Open == 0 && !(r.at.Loading && slices.ContainsFunc(r.bindings, r.maySweep)) {
		return 0
	}
	return r.transactionWait
}

// urge asks for a checkpoint behind the batch, and returns the serial of its position.
func (r *reader) urge() uint64 {
	r.at.Serial, r.isUrgent = r.at.Serial+1, true
	return r.at.Serial
}

func (r *reader) Urgent() bool { return r.isUrgent }

func (r *reader) Reached() operator.Timestamp {
	if !r.isTimed || r.at.System == "" {
		return operator.MinTimestamp
	}
	return operator.Timestamp(r.at.Time)
}

func (r *reader) Acknowledge(_ context.Context, offset []byte) error {
	if offset == nil {
		return nil
	}
	head, err := position.DecodeHead(offset)
	if err == nil {
		r.monitor.confirm(head)
		r.requests.answer(head.Serial)
	}
	return err
}

func (r *reader) Close() error {
	r.disconnect()
	r.monitor.stop()
	r.troubles.EndAll()
	r.source.requests.CompareAndSwap(r.requests, nil)
	r.requests.close()
	return nil
}
