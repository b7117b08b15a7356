package postgres

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
)

// restart has a table read from its beginning, once the stream is at from; see package position.
func (r *reader) restart(f *followed, from position.LSN, why string) {
	t := r.at.Tables[f.step]
	if t.IsSuspect || f.resetsAtGap() && r.lost == nil { // a loss has its own gap
		r.addGap(f, from)
	}
	r.troubles.End(suspicionOf(f.step))
	if !t.IsUntouched() {
		r.site.Count("rereads", 1)
		r.site.Log.Warn("reading a table again", "table", f.name, "why", why)
	}
	if !t.IsEmpty() && !f.skipsSnapshot {
		r.showRepeats(f)
	}
	t.Restart(from, newRound(f.keepsRows && (!t.IsEmpty() || t.Round != 0)), !f.skipsSnapshot)
	r.at.Seen, r.horizon = max(r.at.Seen, from), horizon{}
	r.at.Changed()
}

// restartBehind schedules a reread after the current transaction, and after those from before the session.
func (r *reader) restartBehind(b *binding, why string) {
	r.restart(b.followed, max(r.stream.commit+1, position.LSN(r.session.identity.XLogPos)), why)
}

// addGap notes that changes of a table before a place are lost. Only ReadChanges reports that.
func (r *reader) addGap(f *followed, at position.LSN) {
	if !f.keepsRows && !f.isEvents {
		r.at.Tables[f.step].AddGap(at)
		r.at.Changed()
	}
}

func (r *reader) emitGap(b *binding) error {
	if t := b.progress; !b.keepsRows && !b.isEvents {
		change := b.newChange()
		(*changeHead)(change).op = Gap
		r.emit(b, change, nil, 0, nil)
		r.site.Count("gaps", 1)
		r.site.Log.Warn("changes of a table are lost", "table", b.table.SQL, "before", t.Gaps[0])
	}
	b.progress.Gaps = b.progress.Gaps[1:]
	r.at.Changed()
	return nil
}

// pass lets the flow pass a change that does not fit its table, if the rows will be read after it. Otherwise it returns
// the error that stops the flow.
func (r *reader) pass(b *binding, why error) error {
	switch {
	case b.progress.From != 0:
	case r.cannotReread(b.followed):
		return b.uncountable(fmt.Sprintf(", in the transaction at %v: %v", r.stream.commit, why))
	case r.isAuto:
		r.restartBehind(b, why.Error())
	default:
		return b.stale(fmt.Sprintf(", in the transaction at %v: %v", r.stream.commit, why))
	}
	return nil
}

// lose is pass for a change that cannot be delivered.
func (r *reader) lose(b *binding, why error) error {
	err := r.pass(b, why)
	if err == nil {
		r.addGap(b.followed, b.progress.From)
	}
	return err
}

// salvage emits a change from a time when its table had other columns, with the values whose text fits.
func (r *reader) salvage(l *layout, op Op, key [][]byte) {
	c, size := &r.stream.change, 0
	decode := func(values wal.Tuple, row unsafe.Pointer) (missing []string) {
		for i, at := range l.rowAt {
			v, column := wal.Value{IsUnchanged: true}, l.row[i]
			if at >= 0 {
				v = values[at]
			}
			if at >= 0 && v.IsUnchanged && c.IsWhole {
				v = c.Old[at]
			}
			size += len(v.Text)
			if v.IsUnchanged || column.decode(v.Text, row) != nil {
				reflect.NewAt(column.field.Type, unsafe.Add(row, column.field.Offset)).Elem().SetZero()
				missing = append(missing, column.Name)
			}
		}
		return missing
	}

	change, head := r.newChange(l.binding, op)
	if op != Insert && c.IsWhole && !l.keepsRows {
		head.before = reflect.New(l.followed.row).UnsafePointer()
		head.unchanged = decode(c.Old, head.before)
	}
	if op != Delete {
		head.unchanged = decode(c.New, unsafe.Add(change, l.rowOffset))
	}
	r.emit(l.binding, change, key, size, decodeAll(l.key, key, unsafe.Add(change, l.keyOffset)))
}

// Tables returns the names of the steps.
func (s *source) Tables() (names []string) {
	for _, t := range s.tables {
		names = append(names, t.step)
	}
	return names
}

// Reread passes a request to the reader.
func (s *source) Reread(ctx context.Context, tables []string) (isHere bool, err error) {
	to := s.requests.Load()
	if to == nil {
		return false, nil
	}
	if i := slices.IndexFunc(tables, func(name string) bool { return !slices.Contains(s.Tables(), name) }); i >= 0 {
		return true, fmt.Errorf("the feed has no table %q; it has %q", tables[i], s.Tables())
	}
	for _, t := range s.tables {
		if slices.Contains(tables, t.step) && t.isCounted() && !t.storesKeys() && !t.skipsSnapshot {
			return true, t.refuseRepeats()
		}
	}
	select {
	case err := <-to.add(tables):
		return true, err
	case <-ctx.Done():
		return true, ctx.Err()
	}
}

// requests are the calls of Reread that wait for a reader. It takes them at the next change or keepalive.
type requests struct {
	hasNew   atomic.Bool
	mu       sync.Mutex
	all      []*request
	isClosed bool
}

type request struct {
	tables []string
	serial uint64 // of the position that has it; 0 while it is new
	done   chan error
}

var errReaderEnded = errors.New("the source has stopped or moved before a checkpoint had the request; ask again")

func (q *requests) add(tables []string) <-chan error {
	q.mu.Lock()
	defer q.mu.Unlock()
	x := &request{tables: tables, done: make(chan error, 1)}
	if q.isClosed {
		x.done <- errReaderEnded
	} else {
		q.all = append(q.all, x)
		q.hasNew.Store(true)
	}
	return x.done
}

// take returns the tables of the new requests, which the position with a serial will have.
func (q *requests) take(serial uint64) (tables []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, x := range q.all {
		if x.serial == 0 {
			x.serial, tables = serial, append(tables, x.tables...)
		}
	}
	q.hasNew.Store(false)
	return tables
}

// answer ends the requests that a durable position has.
func (q *requests) answer(serial uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.all = slices.DeleteFunc(q.all, func(x *request) bool {
		isDone := x.serial != 0 && x.serial <= serial
		if isDone {
			x.done <- nil
		}
		return isDone
	})
}

func (q *requests) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, x := range q.all {
		x.done <- errReaderEnded
	}
	q.all, q.isClosed = nil, true
}

func (r *reader) takeRequests() error {
	_, from, err := catalog.Flush(r.session.ctx, r.session.conn.PgConn())
	if err != nil {
		return err
	}
	tables := r.requests.take(r.urge())
	for _, b := range r.bindings {
		if slices.Contains(tables, b.step) {
			r.restart(b.followed, from, "a user has asked for it")
		}
	}
	return nil
}
