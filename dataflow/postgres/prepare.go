package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// prepare compares the server of a new session with the position, and creates what is missing at the first start. The
// order matters: the publication must be older than the slot's stream, and the slot older than any snapshot.
func (r *reader) prepare() error {
	if err := r.checkHistory(); err != nil {
		return err
	}
	all, err := r.bindTables()
	if err != nil {
		return err
	}
	isRead := func(b *binding) bool { return r.at.Tables[b.step] != nil }
	if err := admit(slices.DeleteFunc(slices.Clone(all), isRead)); err != nil {
		return err
	}
	p, isNew, err := r.publish(all)
	if err != nil {
		return err
	}
	if r.at.System == "" {
		err = r.createSlot(isNew)
	} else {
		err = r.checkSlot()
	}
	if err == nil {
		err = r.adopt(all, p)
	}
	if err == nil && r.firstEnd == 0 {
		r.firstEnd = max(position.LSN(r.session.identity.XLogPos), r.at.LSN)
		r.site.Log.Info("following the database", "slot", r.slot)
		r.warnOfSettings()
		err = r.warnOfIdleSlots()
	}
	return err
}

func (r *reader) warnOfSettings() {
	if r.session.server.KeepsAnyWAL {
		r.site.Log.Warn("the slot retains WAL without a limit while the flow is stopped or behind; to protect the "+
			"server's disk, set max_slot_wal_keep_size", "slot", r.slot)
	}
	if r.session.server.OutrunsStandby {
		r.site.Log.Warn("the flow may get changes that no standby has, and cannot go on after a failover then; from " +
			"version 17 on, set synchronized_standby_slots on the primary and sync_replication_slots on standbys")
	}
}

// warnOfIdleSlots names the slots of other states. If their directories were deleted, nothing else drops them.
func (r *reader) warnOfIdleSlots() error {
	slots, err := catalog.IdleSlots(r.session.ctx, r.session.conn, slotName.String())
	for _, s := range slots {
		if s.Name != r.slot && !strings.HasPrefix(s.Name, slotPrefix(r.site.State)) {
			r.site.Log.Warn("the slot of another flow retains WAL, and nothing reads it; each flow logs its slot at "+
				"its start. If that flow's state is gone, run: "+dropStatement(s.Name), "retained", s.Retained)
		}
	}
	return err
}

// broken returns the error for a flow that cannot go on from its position.
func (r *reader) broken(format string, args ...any) error {
	return operator.Permanent(fmt.Errorf("%w; %s", fmt.Errorf(format, args...), forgetRemedy))
}

// checkHistory returns an error unless the server has the WAL that the flow has seen.
func (r *reader) checkHistory() error {
	c, at := r.session, &r.at.Head
	switch id := c.identity; {
	case at.System == "":
	case id.SystemID != at.System:
		return r.broken("it has the system identifier %s, and the flow has read one with %s", id.SystemID, at.System)
	case id.Timeline > at.Timeline:
		history, err := pglogrepl.TimelineHistory(c.ctx, c.stream.PgConn, id.Timeline)
		if err != nil {
			return err
		}
		if err := at.Follow(id.Timeline, string(history.Content)); err != nil {
			return r.broken("%w, so changes that the flow has are lost in a failover or a restore", err)
		}
		r.site.Log.Info("following the server to another timeline", "timeline", id.Timeline)
	case id.Timeline < at.Timeline:
		return r.broken("it is on timeline %d, and the flow has read timeline %d; if it is a former primary, name "+
			"the present one in the URL", id.Timeline, at.Timeline)
	case position.LSN(id.XLogPos) < max(at.LSN, at.Seen):
		return r.broken("its WAL ends at %v, and the flow has read up to %v, so it was restored from a backup",
			id.XLogPos, max(at.LSN, at.Seen))
	}
	return nil
}

func (r *reader) bindTables(only ...*binding) ([]*binding, error) {
	c := r.session
	if c.conn.PgConn().TxStatus() == 'I' { // a column's definition and the table's files must be of one moment
		tx, err := c.conn.BeginTx(c.ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
		if err != nil {
			return nil, err
		}
		defer func() { _ = tx.Rollback(c.ctx) }() // a failure closes the connection
	}
	all, err := r.bindAll(c.ctx, c.conn, c.server, only...)
	if errors.Is(err, schema.ErrNoTable) && len(r.at.Tables) > 0 {
		return nil, fmt.Errorf("%w; if the flow has read it and it was dropped: %s", err, forgetRemedy)
	}
	return all, err
}

func (r *reader) publicationName() string { return cmp.Or(r.publication, r.slot) }

// publish brings the source's own publication up to date, and reports whether it has created it. It never adds a table
// again, because that would hide the gap in its changes.
func (r *reader) publish(all []*binding) (p *catalog.Publication, isNew bool, err error) {
	c := r.session
	if p, err = catalog.DescribePublication(c.ctx, c.conn, r.publicationName()); err != nil || r.publication != "" {
		return p, false, err
	}
	if !p.Exists && r.at.System != "" {
		return nil, false, r.broken("the publication %s is gone", p.Name)
	}
	added := tablesOf(slices.DeleteFunc(slices.Clone(all), func(b *binding) bool { return r.at.Tables[b.step] != nil }))
	add, withdraw := c.server.Publish(p, added), p.Withdraw(tablesOf(all))
	if add == "" && withdraw == "" {
		return p, false, nil
	}
	if err := c.server.CheckPublish(p, added); err != nil {
		return nil, false, err
	}

	defer r.site.Idle("the locks to publish the tables")()
	if _, err := c.conn.Exec(c.ctx, add+";"+withdraw); err != nil {
		return nil, false, fmt.Errorf("publish the tables: %w", err)
	}
	isNew = !p.Exists
	p, err = catalog.DescribePublication(c.ctx, c.conn, p.Name)
	return p, isNew, err
}

// createSlot sets the first position. The slot may be left of an attempt that has taken no checkpoint.
func (r *reader) createSlot(isPublicationNew bool) error {
	c := r.session
	slot, err := catalog.DescribeSlot(c.ctx, c.conn, r.slot)
	if err == nil && slot != nil && (slot.Lost != "" || isPublicationNew) {
		slot, err = nil, catalog.DropSlot(c.ctx, c.conn, r.slot)
	}
	if err == nil && slot == nil {
		done := r.monitor.nameTransactions()
		err = c.server.CreateSlot(c.ctx, c.conn, r.slot)
		done()
		if err == nil {
			slot, err = catalog.DescribeSlot(c.ctx, c.conn, r.slot)
		}
	}
	if err != nil {
		return fmt.Errorf("create the replication slot %s: %w", r.slot, err)
	}
	if slot == nil || slot.Confirmed == 0 { // an earlier attempt is still creating it
		return &catalog.InUse{Slot: r.slot, Process: cmp.Or(slot, &catalog.Slot{}).Process}
	}

	var now time.Time
	if err := c.conn.QueryRow(c.ctx, "SELECT now()").Scan(&now); err != nil {
		return err
	}
	r.at.Head = position.Head{
		LSN: slot.Confirmed, System: c.identity.SystemID, Timeline: c.identity.Timeline, Time: now.UnixNano(),
	}
	return nil
}

// checkSlot returns an error unless the slot has all changes behind the position. The server would start at a later
// place without a word.
func (r *reader) checkSlot() error {
	slot, err := catalog.DescribeSlot(r.session.ctx, r.session.conn, r.slot)
	switch {
	case err != nil:
		return err
	case slot == nil:
		return r.broken("the replication slot %s is gone: it was dropped, or the server is a standby or a backup that "+
			"lacked it", r.slot)
	case slot.Lost != "":
		return r.broken("the server has invalidated the replication slot %s (%s)", r.slot, slot.Lost)
	case slot.Confirmed > r.at.LSN:
		return r.broken("the replication slot %s begins at %v, after the flow's position %v: this is not the latest "+
			"checkpoint, or the slot was made anew or read by another program", r.slot, slot.Confirmed, r.at.LSN)
	}
	return nil
}

// adopt makes bindings the current ones, and adds new tables to the position.
func (r *reader) adopt(all []*binding, p *catalog.Publication) error {
	isUnread := func(b *binding) bool { t := r.at.Tables[b.step]; return t == nil || t.Label != b.label }
	if err := r.compare(all, p); err != nil {
		return err
	}
	var end position.LSN
	if slices.ContainsFunc(all, isUnread) {
		var err error
		if end, err = r.awaitTransactions(); err != nil {
			return err
		}
	}

	for _, b := range all {
		b.progress = r.at.Tables[b.step]
		if isUnread(b) {
			t := &position.Table{Shape: b.shape(p), Label: b.label, Done: b.skipsSnapshot}
			if b.progress != nil && !b.skipsSnapshot {
				t.Resume = end
			}
			b.progress, r.at.Tables[b.step] = t, t
		}
	}
	maps.DeleteFunc(r.at.Tables, func(step string, _ *position.Table) bool {
		return !slices.ContainsFunc(all, func(b *binding) bool { return b.step == step })
	})
	r.bindings = all
	r.at.Changed()
	return nil
}

// awaitTransactions waits until all transactions that are open now have ended, and returns a place behind their
// commits. The stream may lack changes that they have made before their table was published, so the snapshot must see
// them.
func (r *reader) awaitTransactions() (position.LSN, error) {
	c := r.session
	xid, _, err := catalog.Flush(c.ctx, c.stream.PgConn)
	defer r.monitor.nameTransactions()()
	pauses := remote.Backoff{First: 5 * time.Millisecond, Max: 500 * time.Millisecond}
	for ended := false; err == nil && !ended; {
		if ended, err = catalog.HaveEnded(c.ctx, c.conn, xid); err == nil && !ended {
			err = pauses.Pause(c.ctx)
		}
	}
	if err != nil {
		return 0, err
	}
	_, end, err := catalog.Flush(c.ctx, c.stream.PgConn)
	return end, err
}

// review compares the tables with the catalog, because the stream does not report all that happens to them.
// A verdict counts only the second time, because a statement may have committed between the queries.
func (r *reader) review(only ...*binding) error {
	err := r.reviewOnce(only)
	if err != nil && r.awaited(err) == "" && r.session.conn.PgConn().TxStatus() != 'E' {
		return r.reviewOnce(only)
	}
	return err
}

func (r *reader) reviewOnce(only []*binding) error {
	all, err := r.bindTables(only...)
	if err != nil {
		return err
	}
	p, err := catalog.DescribePublication(r.session.ctx, r.session.conn, r.publicationName())
	if err != nil {
		return err
	}
	return r.compare(all, p)
}

// compare returns an error if the rows of the flow may no longer be those of a table, or its changes are not published.
func (r *reader) compare(all []*binding, p *catalog.Publication) error {
	if len(all) == len(r.tables) {
		r.monitor.isReviewDue.Store(false)
	}
	for _, b := range all {
		t, now := r.at.Tables[b.step], b.shape(p)
		if t != nil {
			if err := r.compareShape(b, t, &now); err != nil {
				return err
			}
		}
		if err := r.session.server.CheckMember(p, b.table, b.columns()); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) compareShape(b *binding, t *position.Table, now *position.Shape) error {
	switch d := t.Shape.Compare(now); {
	case d.Broken != "":
		return r.broken("table %s %s", b.table.SQL, d.Broken)
	case d.Stale != "" && t.Label != b.label: // it is about to be read again
		return nil
	case d.Stale != "" && !b.skipsSnapshot:
		return operator.Permanent(fmt.Errorf("table %s: %s; %s", b.table.SQL, d.Stale, rereadRemedy))
	case d.Suspect != "" && !b.skipsSnapshot:
		r.site.Count("suspect_tables", 1)
		r.site.Log.Warn("the flow's rows may differ from a table's: "+d.Suspect, "table", b.table.SQL)
	}
	t.Shape = *now
	r.at.Changed()
	return nil
}
