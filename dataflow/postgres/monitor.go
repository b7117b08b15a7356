package postgres

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A monitor does the work of a reader that must go on while the reader waits for the server or the flow. It looks at
// the server on a connection of its own, and passes on acknowledgements.
type monitor struct {
	db      Database
	site    operator.Site
	slot    string
	cancel  context.CancelFunc
	running sync.WaitGroup

	mark          atomic.Pointer[mark] // the latest
	retained      atomic.Int64         // bytes of WAL
	isConsistent  atomic.Bool          // a durable checkpoint has all tables at one moment
	hasCheckpoint atomic.Bool          // a position of this reader is durable
	reached       atomic.Int64         // by the server's clock, in nanoseconds, when it had no more changes than the reader
	durable       atomic.Uint64        // the serial of the latest durable position
	passed        atomic.Uint64        // the place that the stream has reached

	mu                sync.Mutex
	stream            *wal.Conn    // nil unless changes are being read
	timeline          int32        // of stream
	firstSerial       uint64       // positions with a lower one are of a slot that was lost
	deferred          *deferredAck // nil if acknowledgements are sent at once
	wasLoading        bool
	awaitsTransaction bool
	awaited           remote.Cause // what the step is shown to wait for
	endWait           func()
}

// A mark is a time of the server's clock, and the end of its WAL then.
type mark struct {
	time time.Time
	end  position.LSN
	got  time.Time // by this host's clock
}

const (
	monitorPeriod = time.Second
	markSlack     = monitorPeriod * 3 / 2 // covers the time from one mark to the next
)

func startMonitor(s *source, slot string, isLoading bool) *monitor {
	ctx, cancel := context.WithCancel(context.Background())
	m := &monitor{db: s.db, site: s.site, slot: slot, cancel: cancel, wasLoading: isLoading, endWait: func() {}}
	m.site.Gauge("retained_wal_bytes", func() float64 { return float64(m.retained.Load()) })
	m.site.Gauge("lag_seconds", m.lag)
	m.site.Gauge("consistent", func() float64 {
		if m.isConsistent.Load() {
			return 1
		}
		return 0
	})
	m.running.Go(func() { m.run(ctx) })
	return m
}

// lag returns the age of the oldest change that the reader may lack. The reader takes up to a period to confirm a
// mark, so it has no lag if it has reached the mark before a recent one.
func (m *monitor) lag() float64 {
	now, reached := m.mark.Load(), m.reached.Load()
	if now == nil || reached == 0 {
		return 0
	}
	if isRecent := time.Since(now.got) < 2*monitorPeriod; isRecent && reached >= now.time.Add(-markSlack).UnixNano() {
		return 0
	}
	return max(0, now.time.Add(time.Since(now.got)).Sub(time.Unix(0, reached)).Seconds())
}

// stop ends the monitor. Its gauges stay on the host, while another one may read the slot.
func (m *monitor) stop() {
	m.cancel()
	m.running.Wait()
	m.clearAwaited()
	m.retained.Store(0)
	m.reached.Store(0)
	m.isConsistent.Store(false)
}

func (m *monitor) run(ctx context.Context) {
	var conn *pgx.Conn
	defer func() { client.HangUp(conn) }()
	looks := time.NewTicker(monitorPeriod)
	defer looks.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-looks.C:
		}

		var err error
		if conn == nil {
			conn, err = m.db.primary(nil).DialSession(ctx)
		}
		if err == nil {
			err = m.look(ctx, conn)
		}
		if err != nil { // the reader reports an outage
			client.HangUp(conn)
			conn = nil
			m.clearAwaited()
		}
		if catalog.SQLState(err) == "57P03" {
			m.abortStream()
		}
	}
}

const lookAtSlot = `
SELECT now(), pg_current_wal_flush_lsn()::text, coalesce((SELECT pg_current_wal_lsn() - restart_lsn
	FROM pg_catalog.pg_replication_slots WHERE slot_name = $1), 0)::int8,
	strpos(names, '*') > 0 OR strpos(names, lower(current_setting('application_name'))) > 0
FROM lower(current_setting('synchronous_standby_names')) AS names`

func (m *monitor) look(ctx context.Context, conn *pgx.Conn) error {
	var now mark
	var end string
	var retained int64
	var isStandby bool // the server may take the stream for a synchronous standby
	release := m.takeDeferred()
	if err := conn.QueryRow(ctx, lookAtSlot, m.slot).Scan(&now.time, &end, &retained, &isStandby); err != nil {
		return err
	}
	now.got = time.Now()
	if err := now.end.UnmarshalText([]byte(end)); err != nil {
		return err
	}
	m.mark.Store(&now)
	m.retained.Store(retained)
	release(now.end)

	m.mu.Lock()
	awaits := m.awaitsTransaction
	if m.stream != nil {
		m.stream.ShowFlush(!isStandby)
	}
	m.mu.Unlock()
	obstacle, err := m.findObstacle(ctx, conn, awaits)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.awaitsTransaction == awaits {
		m.showAwaited(obstacle)
	}
	return err
}

// findObstacle returns what the server waits for before it answers the reader, if anything.
func (m *monitor) findObstacle(ctx context.Context, conn *pgx.Conn, awaitsTransaction bool) (c remote.Cause, _ error) {
	if awaitsTransaction {
		name, pid, err := catalog.OldestTransaction(ctx, conn)
		if name != "" {
			c.What = fmt.Sprintf("the end of the open transaction of %s in %s", name, m.db.address())
			c.Remedy = endRemedy(pid)
		}
		return c, err
	}
	const setting = "synchronized_standby_slots"
	slot, err := catalog.AbsentStandby(ctx, conn)
	if slot != "" {
		c.What = fmt.Sprintf("the standby with the slot %s, which %s of %s names", slot, setting, m.db.address())
		c.Remedy = fmt.Sprintf(standbyRemedy, setting)
	}
	return c, err
}

// nameTransactions says whether the oldest open transaction is to be shown as what the step waits for.
func (m *monitor) nameTransactions(awaits bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.awaitsTransaction != awaits {
		m.awaitsTransaction = awaits
		m.showAwaited(remote.Cause{})
	}
}

// showAwaited replaces what the step is shown to wait for. The caller holds the lock.
func (m *monitor) showAwaited(c remote.Cause) {
	if c == m.awaited {
		return
	}
	m.endWait()
	m.awaited, m.endWait = c, func() {}
	if c.What != "" {
		m.endWait = m.site.WaitFor(c.What, c.Remedy)
	}
}

func (m *monitor) clearAwaited() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.showAwaited(remote.Cause{})
}

func (m *monitor) setStream(stream *wal.Conn, timeline int32, firstSerial uint64, defers bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stream, m.timeline, m.firstSerial, m.deferred = stream, timeline, firstSerial, nil
	if defers {
		m.deferred = new(deferredAck)
		m.passed.Store(0)
	}
}

// takeDeferred returns a function that sends the acknowledgement that is due, given a later end of the WAL.
func (m *monitor) takeDeferred() (release func(end position.LSN)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.deferred
	if d == nil {
		return func(position.LSN) {}
	}
	taken := d.latest
	return func(end position.LSN) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if due := d.advance(taken, end, position.LSN(m.passed.Load())); due != 0 && d == m.deferred {
			_ = m.stream.Confirm(due) // the reader learns of an error, too
		}
	}
}

// abortStream lets a server shut down that waits until a blocked flow has taken its changes.
func (m *monitor) abortStream() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stream != nil {
		m.stream.Abort()
	}
}

// confirm lets the server discard the WAL before the position of a durable checkpoint. If it cannot, the next
// checkpoint covers it. A place on an earlier timeline may be behind changes of this one.
func (m *monitor) confirm(at position.Head) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.wasLoading && !at.Loading {
		m.site.Log.Info("the snapshot is complete: from this checkpoint on, all tables show one moment", "lsn", at.LSN)
	}
	m.wasLoading = at.Loading
	m.isConsistent.Store(!at.Loading)
	m.hasCheckpoint.Store(true)
	isAwaited := m.durable.Swap(at.Serial) != at.Serial
	if m.stream == nil || m.timeline != at.Timeline || at.Serial < m.firstSerial {
		return
	}
	if m.deferred != nil {
		m.deferred.latest = at.LSN
	} else {
		_ = m.stream.Confirm(at.LSN) // the reader learns of an error, too
	}
	if isAwaited {
		_ = m.stream.Ping()
	}
}
