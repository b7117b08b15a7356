package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A reader reads the tables that lack a snapshot, one after the other, and then the stream. All that it has emitted is
// in its position, so it treats a broken connection as a restart does: it opens a new session and goes on from there.
type reader struct {
	*source
	site    operator.Site
	slot    string
	at      *position.Position
	outage  *remote.Outage
	pauses  remote.Backoff // after a session has broken
	monitor *monitor

	firstEnd position.LSN // of the WAL when the first session began

	session  *session // nil if there is none
	bindings []*binding
	scan     *scan   // the range being read, or nil
	stream   *stream // nil unless changes are being read

	in      *operator.Intake[Event] // of the current Read
	bytes   int                     // of the changes that it has got
	refused operator.Origin
}

func newReader(s *source, slot string, at *position.Position) *reader {
	return &reader{
		source: s, site: s.site, slot: slot, at: at, outage: remote.NewOutage(s.site.Wait),
		monitor: startMonitor(s, slot, at.Loading || at.System == ""),
	}
}

func (r *reader) Read(ctx context.Context, in *operator.Intake[Event]) error {
	r.in, r.bytes = in, 0
	before := r.at.Head
	for ctx.Err() == nil {
		err := r.outage.Retry(ctx, func() error { return r.during(ctx, r.start) }, r.awaited)
		if err == nil {
			err = r.during(ctx, r.read)
		}
		switch {
		case ctx.Err() != nil:
		case err == nil:
			r.pauses.Reset()
			if r.catchUp() || in.Len() > 0 || r.at.Head != before {
				return nil
			}
		case r.awaited(err) == "":
			if errors.Is(err, wal.ErrNoPublication) {
				err = r.broken("%w", err)
			}
			return fmt.Errorf("read database %s: %w", r.db.address(), markLasting(err))
		default:
			r.site.Count("reconnects", 1)
			r.site.Log.Warn("lost the connection to the database", "err", err)
			if in.Len() > 0 {
				return nil
			}
			_ = r.pauses.Pause(ctx) // the loop looks at ctx
		}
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
	r.monitor.setStream(nil, 0)
	if r.session != nil {
		r.session.close()
	}
	r.session, r.bindings, r.scan, r.stream = nil, nil, nil, nil
}

// start begins the next range or the stream, unless one is being read.
func (r *reader) start() error {
	if r.scan != nil || r.stream != nil {
		return nil
	}
	if r.bindings == nil {
		if err := r.session.open(r.db); err != nil {
			return err
		}
		if err := r.prepare(); err != nil {
			return err
		}
	}
	if b := r.unread(); b != nil {
		return r.startScan(b)
	}
	return r.startStream()
}

// unread returns a table whose snapshot is due, or nil.
func (r *reader) unread() *binding {
	i := slices.IndexFunc(r.bindings, func(b *binding) bool {
		return !b.progress.Done && r.at.LSN >= b.progress.Resume
	})
	if i < 0 {
		return nil
	}
	return r.bindings[i]
}

func (r *reader) read() error {
	if r.scan != nil {
		return r.readRange()
	}
	err := r.readStream()
	if err == nil && r.at.Loading && r.unread() != nil {
		r.disconnect() // a snapshot needs the replication connection for queries
	}
	return err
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
	if err != nil {
		r.refused = operator.Origin{
			Place: b.table.SQL, Offset: int64((*changeHead)(change).commit), Raw: bytes.Join(key, []byte(", ")),
		}
		r.in.Refuse(fmt.Errorf("table %s, key (%s): %w", b.table.SQL, r.refused.Raw, err))
		return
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

func (r *reader) Continues() time.Duration {
	if r.at.Open == 0 || r.scan != nil {
		return 0
	}
	return r.transactionWait
}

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
	}
	return err
}

func (r *reader) Close() error {
	r.disconnect()
	r.monitor.stop()
	return nil
}
