package postgres

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A range is read into memory, so its transaction has ended before the flow gets a row.
const (
	minRangeBytes = 512 << 10
	maxRangeBytes = 4 << 20
	rangeTime     = 200 * time.Millisecond // that a range should take
	rangeTimeout  = 700 * time.Millisecond // after which it ends with the rows that it has
	firstLimit    = 1000
)

// A load is the part of a table's snapshot that lasts for a session.
type load struct {
	order   *catalog.Order // nil until it is needed
	limit   int            // of the next range; 0 for the first
	timeout time.Duration  // the same
	due     time.Time      // of the next range
	pauses  remote.Backoff
	idle    func() // ends the report of a wait, or is nil

	ranks    map[string]int // of keys in the queue, as the server has compared them with bounds
	bounds   [][]string
	sweepsAt uint64 // the serial that must be durable before the sweep goes on
}

func (l *load) endIdle() {
	if l.idle != nil {
		l.idle()
		l.idle = nil
	}
}

// A scan has the rows of a range that have not been emitted; see package position.
type scan struct {
	*binding
	snapshot position.Snapshot
	end      position.LSN
	data     []byte // for each value its length plus 1, or 0 for NULL, and its text
	room     int    // of data
	rows     int    // that were put into data
	isCut    bool   // data had no room for a row
	isLast   bool   // the table has no more rows
	values   [][]byte
	cursor   *catalog.Cursor // has the further rows of a bag
}

func (s *scan) add(values [][]byte) {
	size := 0
	for _, v := range values {
		size += len(v) + binary.MaxVarintLen32
	}
	if s.isCut = s.isCut || s.rows > 0 && len(s.data)+size > s.room; !s.isCut {
		s.append(values)
	}
}

func (s *scan) append(values [][]byte) {
	for _, v := range values {
		if v == nil {
			s.data = append(s.data, 0)
		} else {
			s.data = append(binary.AppendUvarint(s.data, uint64(len(v))+1), v...)
		}
	}
	s.rows++
}

// next moves the first row to values.
func (s *scan) next() {
	for i := range s.values {
		n, width := binary.Uvarint(s.data)
		s.data, s.values[i] = s.data[width:], nil
		if n > 0 {
			s.values[i], s.data = s.data[:n-1:n-1], s.data[n-1:]
		}
	}
}

// lastKey returns the key of the latest row, or nil if the range has none.
func (s *scan) lastKey() (key []string) {
	for i := 0; i < len(s.key) && s.rows > 0; i++ {
		key = append(key, string(s.values[i]))
	}
	return key
}

// readRange reads the next range of a table, or puts that off.
func (r *reader) readRange(b *binding) error {
	c, t, l := r.session, b.progress, &b.load
	if err := r.describeOrder(b); err != nil || !t.WantsRange() {
		return err
	}
	if isVisible, err := r.awaitUnseen(t); err != nil || !isVisible {
		return cmp.Or(err, r.putOff(b, "a commit that waits for a standby"))
	}

	s := &scan{binding: b, values: make([][]byte, len(b.key)+len(b.row)), room: maxRangeBytes}
	if r.site.Buffers > 0 {
		s.room = int(min(max(r.site.Buffers-streamBytes, minRangeBytes), maxRangeBytes))
	}
	snapshot, err := r.fetch(s)
	r.noteLock(b, catalog.SQLState(err) == "55P03")
	switch code := catalog.SQLState(err); {
	case code == "55P03":
		return r.putOff(b, "a lock on table "+b.table.SQL)
	case code == "57014" && s.rows == 0:
		return r.putOff(b, "the next rows of table "+b.table.SQL)
	case code != "" && code != "57014" && r.awaited(err) == "":
		return r.refuseRange(s, err)
	case code != "57014" && err != nil:
		return err
	}

	if s.snapshot, err = position.ParseSnapshot(snapshot); err == nil {
		err = r.review(b) // the table is as it was before the range
	}
	if err == nil {
		_, s.end, err = catalog.Flush(c.ctx, c.conn.PgConn())
	}
	if err != nil {
		return err
	}
	l.endIdle()
	l.pauses.Reset()
	r.scan, r.hasFailed = s, false
	return r.emitRange()
}

// fetch reads the rows of a range, and adapts the limits of the next one.
func (r *reader) fetch(s *scan) (snapshot string, err error) {
	if s.isBag {
		return r.openBag(s)
	}
	c, l := r.session, &s.load
	var columns []string
	for _, column := range s.columns() {
		columns = append(columns, column.SQL)
	}
	var after [][]byte
	for _, text := range s.progress.After {
		after = append(after, append([]byte{}, text...))
	}
	limit, timeout := min(cmp.Or(l.limit, firstLimit), r.rangeRows), max(l.timeout, rangeTimeout)
	if limit > firstLimit {
		s.data = make([]byte, 0, s.room)
	}

	began := time.Now()
	query := l.order.Select(columns, len(after) > 0, limit)
	snapshot, err = catalog.ReadRange(c.ctx, c.conn.PgConn(), s.table, query, after, timeout.Milliseconds(), s.add)
	s.isLast = err == nil && !s.isCut && s.rows < limit
	if s.rows > 0 {
		growth := min(8, 0.9*float64(s.room)/float64(len(s.data)), float64(rangeTime)/float64(time.Since(began)))
		// A slow start of the query is no reason for ever smaller ranges.
		l.limit, l.timeout = max(int(float64(s.rows)*growth), min(s.rows+1, firstLimit)), timeout/2
	} else if catalog.SQLState(err) == "57014" { // an index may have many dead entries in a row
		l.timeout = 2 * timeout
	}
	return snapshot, err
}

// putOff lets the stream and other tables go on for a while.
func (r *reader) putOff(b *binding, awaited string) error {
	b.load.endIdle()
	b.load.idle, b.load.due = r.site.Idle(awaited), r.later(&b.load.pauses)
	return nil
}

// refuseRange returns the error for a range that the server has refused. The first time, the table may have changed.
func (r *reader) refuseRange(s *scan, err error) error {
	if !r.hasFailed {
		r.hasFailed = true
		return errChanged
	}
	for len(s.data) > 0 {
		s.next()
	}
	place, key := "its first row", s.lastKey()
	if key == nil {
		key = s.progress.After
	}
	if key != nil {
		place = "the row after the key (" + strings.Join(key, ", ") + ")"
	}
	if s.isBag {
		place = "one of its rows"
	}
	advice := "remove the cause"
	switch code := catalog.SQLState(err); {
	case strings.HasPrefix(code, "22"):
		advice = "correct that row's value or " + remedy.Say("remove its field")
	case code == "53400":
		advice = "raise the limit for user " + r.session.server.User
	}
	return operator.Permanent(fmt.Errorf("the snapshot of table %s fails at %s: %w; %s, and it goes on at the next start",
		s.table.SQL, place, err, advice))
}

// emitRange fills the batch with rows of the range, and extends it in the position to the latest of them.
func (r *reader) emitRange() error {
	s, t, before := r.scan, r.scan.progress, r.in.Len()
	if len(s.data) == 0 && s.isBag {
		if err := r.fetchPortion(s); err != nil {
			return err
		}
	}
	for len(s.data) > 0 && !r.isFull() {
		s.next()
		if t.EarlierRange(s.values) == nil {
			r.emitRow(s.binding, s.values)
		}
	}
	r.site.Count("snapshot_rows", int64(r.in.Len()-before))

	t.Latest, t.End = &position.Range{Last: s.lastKey(), Snapshot: s.snapshot}, s.end
	if len(s.data) == 0 && (s.isLast || !s.isBag) {
		r.scan = nil
	}
	if t.Done = len(s.data) == 0 && s.isLast; t.Done {
		t.Latest.Last = nil
		r.site.Log.Info("read the rows of a table", "table", s.table.SQL)
	}
	r.at.Seen = max(r.at.Seen, s.end)
	r.at.Changed()
	return nil
}

func (r *reader) emitRow(b *binding, values [][]byte) {
	change, key, size := b.newChange(), values[:len(b.key)], 0
	(*changeHead)(change).op = Snapshot
	err := decodeAll(b.key, key, unsafe.Add(change, b.keyOffset))
	if err == nil {
		err = decodeAll(b.row, values[len(key):], unsafe.Add(change, b.rowOffset))
	}
	for _, v := range values {
		size += len(v)
	}
	if b.isBag {
		key = values
	}
	r.emit(b, change, key, size, err)
}
