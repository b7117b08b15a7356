package keep

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// A place is the end of a server's WAL at some time.
type place struct {
	started  time.Time // of the server
	system   string    // "" if the user may not ask for it
	timeline int32     // 0 likewise
	lsn      uint64
}

// A history has the places at which a process has seen its job. They tell whether a job that is gone was removed, or
// lost in a failover or a restore.
type history struct {
	first  place // with the present script, on the present server
	latest place
}

// note records that the server has the job at a place.
func (h *history) note(now place, isNew bool) {
	h.latest = now
	if isNew || !now.started.Equal(h.first.started) {
		h.first = now
	}
}

// mayHaveLost reports whether a server may never have had the job as it was seen. Fork returns the LSN at which the
// server has left a timeline, or 0.
func (h *history) mayHaveLost(now place, fork func(timeline int32) uint64) bool {
	switch was := h.latest; {
	case now.started.Equal(was.started):
		return false
	case now.system != was.system || was.timeline == 0 || now.timeline < was.timeline:
		return true
	case now.timeline == was.timeline:
		return now.lsn < was.lsn
	}
	return fork(h.first.timeline) < h.first.lsn
}

// locate returns the present place of the server, given an earlier one.
func (d *database) locate(ctx context.Context, before place) (p place, err error) {
	const query = "SELECT pg_postmaster_start_time(), (pg_current_wal_flush_lsn() - '0/0')::int8"
	if err := d.QueryRow(ctx, query).Scan(&p.started, &p.lsn); err != nil || p.started.Equal(before.started) {
		p.system, p.timeline = before.system, before.timeline
		return p, err
	}
	const identify = `SELECT system_identifier::text,
		('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int4 FROM pg_control_system()`
	if err := d.QueryRow(ctx, identify).Scan(&p.system, &p.timeline); d.IsClosed() {
		return p, err
	}
	return p, nil
}

// findFork returns the LSN at which a server on one timeline has left an earlier one, or 0 if it does not tell.
func (d *database) findFork(ctx context.Context, present, earlier int32) uint64 {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	config := &d.Config().Config
	config.RuntimeParams["replication"], config.ValidateConnect = "database", nil
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return 0
	}
	defer conn.Close(ctx)
	results, err := conn.Exec(ctx, "TIMELINE_HISTORY "+strconv.Itoa(int(present))).ReadAll()
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(results[0].Rows[0][1])) {
		var timeline int32
		var high, low uint64
		if n, _ := fmt.Sscanf(line, "%d %X/%X", &timeline, &high, &low); n == 3 && timeline == earlier {
			return high<<32 | low
		}
	}
	return 0
}
