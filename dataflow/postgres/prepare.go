package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/rival"
)

// prepare compares the server of a new session with the position, and creates what is missing. The order matters: the
// publication must be older than the slot's stream, and the slot older than any snapshot.
func (r *reader) prepare() error {
	timeline := r.at.Timeline
	all, p, err := r.inspect()
	if err = r.leaveToCheck(err); err != nil {
		return err
	}
	if err := r.checkNames(all); err != nil {
		return err
	}
	if r.lost == nil {
		r.at.Started = r.session.server.Started
	}
	if r.at.Timeline != timeline {
		r.site.Log.Info("following the server to another timeline", "timeline", r.at.Timeline)
	}
	if err := r.dropUnusedSlots(); err != nil {
		return err
	}
	isNew := !p.Exists
	if p, err = r.publish(all, p); err != nil {
		return err
	}
	if r.at.System == "" || r.lost != nil {
		err = r.createSlot(isNew || r.lost != nil && r.lost.needsSlot)
	}
	if err == nil {
		err = r.adopt(all, p)
	}
	if err == nil && r.firstEnd == 0 {
		r.firstEnd = max(position.LSN(r.session.identity.XLogPos), r.at.LSN)
		r.site.Log.Info("following the database", "slot", r.slot)
		r.warnOfSettings()
		r.warnOfUses(all)
		r.warnOfPartitions()
		err = errors.Join(r.warnOfIdleSlots(), r.checkClock())
	}
	return err
}

// leaveToCheck returns the error with which a reader ends, given its survey's error, or nil if it goes on.
// The check of the next start knows the latest commit, which a remedy names, and which may be from before the loss.
func (r *reader) leaveToCheck(refusal error) error {
	switch {
	case r.lost != nil && r.lost.isFuture && r.hasBegun:
		return operator.Unavailable(operator.Outdated(r.lost.Error()))
	case needsConsent(refusal):
		return errors.New(refusal.Error())
	}
	return refusal
}

// dropUnusedSlots drops the slots of starts that had other parameters, and ended before the first checkpoint.
func (r *reader) dropUnusedSlots() error {
	if r.site.Restored != 0 || r.at.System != "" {
		return nil
	}
	c := r.session
	slots, err := catalog.IdleSlots(c.ctx, c.conn, rival.SlotsOfStep(r.site.State, r.site.Step))
	for _, s := range slots {
		if err == nil && s.Name != r.slot {
			_, err = catalog.DropAll(c.ctx, c.conn, s.Name)
		}
	}
	return err
}

// checkClock lowers an event time from the future, which would otherwise undo -lower-watermarks.
func (r *reader) checkClock() error {
	var now time.Time
	err := r.session.conn.QueryRow(r.session.ctx, "SELECT now()").Scan(&now)
	if was := time.Unix(0, r.at.Time); err == nil && r.isTimed && was.Sub(now) > time.Hour {
		r.at.Time = now.UnixNano()
		what := fmt.Sprintf("the server's clock has gone back from %v, so changes are late", was.UTC())
		r.troubles.Begin(r.site, "clock", what, "start the flow once with -lower-watermarks")
	}
	return err
}

func (r *reader) warnOfSettings() {
	if r.session.server.KeepsAnyWAL {
		r.site.Log.Warn("the slot retains WAL without a limit while the flow is stopped or behind; to protect the "+
			"server's disk, set max_slot_wal_keep_size", "slot", r.slot)
	}
}

// warnOfPartitions names the tables whose new partitions will have no replica identity.
func (r *reader) warnOfPartitions() {
	for _, b := range r.bindings {
		if t := b.table; t.Kind == 'p' && (b.isBag || len(t.Key) == 0 || t.Identity == 'i') {
			r.site.Log.Warn("a new partition does not inherit the replica identity, and its updates may fail "+
				"while the table is published; set it when you create one", "table", t.SQL)
		}
	}
}

// warnOfIdleSlots names the slots of other states. If their directories were deleted, nothing else drops them.
func (r *reader) warnOfIdleSlots() error {
	slots, err := catalog.IdleSlots(r.session.ctx, r.session.conn, rival.SlotName.String())
	for _, s := range slots {
		if s.Name != r.slot && !rival.IsSlotOf(s.Name, r.site.State) {
			r.site.Log.Warn("the slot of another flow retains WAL, and nothing reads it. A stopped flow or job "+
				"needs its slot to resume, and has logged the name at its start. Only if it is gone for good, "+
				"run: "+dropStatement(s.Name), "retained", s.Retained)
		}
	}
	return err
}

// publish adds tables to the source's own publication. A table that it adds again gets another entry, by which the
// comparison of shapes notices the gap in its changes.
//
// Each table has a transaction of its own, so that no migration waits for the lock on one while another is awaited.
func (r *reader) publish(all []*binding, p *catalog.Publication) (_ *catalog.Publication, err error) {
	if r.publication != "" {
		return p, nil
	}
	c, tables := r.session, tablesOf(all)
	for i := range tables {
		statement := c.server.Publish(p, tables[i:i+1])
		if statement == "" {
			continue
		}
		if err = r.alterPublication(statement); err == nil {
			p, err = catalog.DescribePublication(c.ctx, c.conn, r.slot)
		}
		if err != nil {
			return nil, err
		}
	}
	r.withdrawals = p.Withdraw(tables)
	return p, nil
}

// withdraw removes a table that the flow no longer reads from the publication. Until a checkpoint without it is
// durable, an earlier release may take over again and need its changes.
func (r *reader) withdraw() error {
	statement := r.withdrawals[0]
	r.withdrawals = r.withdrawals[1:]
	err := r.alterPublication(statement)
	if code := catalog.SQLState(err); code == "42P01" || code == "42704" { // it is gone already
		return errChanged
	}
	return err
}

func (r *reader) alterPublication(statement string) error {
	defer r.site.Idle("the locks to publish the tables")()
	r.troubles.BeginAfter(longLock, r.site, "publication", "the publication waits for a lock on a table", lockRemedy)
	defer r.troubles.End("publication")
	if _, err := r.session.conn.Exec(r.session.ctx, statement); err != nil {
		return fmt.Errorf("publish the tables: %w", err)
	}
	return nil
}

// createSlot sets the position to the beginning of the slot. It keeps a slot that is there, with its changes, unless
// that is of no use.
func (r *reader) createSlot(replaces bool) error {
	c := r.session
	slot, err := catalog.DescribeSlot(c.ctx, c.conn, r.slot)
	if err == nil && slot != nil && (slot.Lost != "" || replaces) {
		slot, err = nil, catalog.DropSlot(c.ctx, c.conn, r.slot)
	}
	if err == nil && slot == nil {
		r.monitor.nameTransactions(true)
		err = c.server.CreateSlot(c.ctx, c.conn, r.slot)
		r.monitor.nameTransactions(false)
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
	_, from, err := catalog.Flush(c.ctx, c.conn.PgConn())
	if err != nil {
		return err
	}

	// No request follows, so a position in the new slot always has its tables read again.
	r.at.Head = position.Head{
		LSN: slot.Confirmed, Last: position.Commit{At: slot.Confirmed}, Serial: r.at.Serial + 1,
		System: c.identity.SystemID, Timeline: c.identity.Timeline, Started: c.server.Started,
		Time: cmp.Or(r.at.Time, now.UnixNano()),
	}
	for _, f := range r.tables {
		if t := r.at.Tables[f.step]; t != nil && f.isCounted() { // adopt decides how it goes on
			t.Gaps, t.Counting.Lost = nil, r.lost.Error()
			r.at.Changed()
		} else if t != nil {
			t.Gaps = nil
			r.restart(f, from, r.lost.Error())
			r.addGap(f, r.at.LSN)
		}
	}
	r.lost, r.firstEnd, r.firstSerial = nil, 0, r.at.Serial
	return nil
}

// adopt makes bindings the current ones. It adds new tables to the position, and begins to read others again.
func (r *reader) adopt(all []*binding, p *catalog.Publication) error {
	c := r.session
	verdicts, err := r.compare(all, p)
	var from position.LSN // behind all changes from before the bindings
	if err == nil && slices.ContainsFunc(verdicts, func(v verdict) bool { return v.why != "" }) {
		_, from, err = catalog.Flush(c.ctx, c.conn.PgConn())
	}
	if err != nil {
		return err
	}

	for i, b := range all {
		v, t := verdicts[i], r.at.Tables[b.step]
		if t != nil && b.keepsRows && t.Done && t.Rows+t.Former == 0 { // earlier releases have not counted
			if t.Rows, err = catalog.EstimateRows(c.ctx, c.conn, b.table); err != nil {
				return err
			}
		}
		switch {
		case t == nil:
			t = r.addTable(b.followed, from)
		case b.counts:
			r.adoptCounted(b, v, from)
		case v.why != "":
			r.restart(b.followed, from, v.why)
		}
		if v.hasGap {
			r.addGap(b.followed, from)
		}
		if t.IsSuspect { // the warning is repeated until the table has been read again
			v.suspect = cmp.Or(v.suspect, earlierSuspicion)
		}
		b.progress, t.Wishes = t, r.wishes(b.followed)
		r.noteHolders(b)
		r.keepShape(b, v)
	}
	maps.DeleteFunc(r.at.Tables, func(step string, _ *position.Table) bool { return !slices.Contains(r.Tables(), step) })
	r.bindings = all
	r.at.Changed()
	return nil
}

// addTable adds a table to the position. If the flow has run before, its rows may be left of another feed.
func (r *reader) addTable(f *followed, from position.LSN) *position.Table {
	t := &position.Table{Done: true}
	if !f.skipsSnapshot {
		t = &position.Table{}
		t.Restart(from, newRound(f.keepsRows && r.site.Restored != 0), true)
		r.at.Seen = max(r.at.Seen, from)
	}
	r.at.Tables[f.step] = t
	return t
}

// keepShape stores the present shape of a table.
func (r *reader) keepShape(b *binding, v verdict) {
	t := r.at.Tables[b.step]
	if v.suspect != "" {
		t.IsSuspect = true
		r.site.Count("suspect_tables", 1)
		r.showSuspicion(b, v.suspect)
	} else if !t.IsSuspect {
		r.troubles.End(suspicionOf(b.step))
	}
	if t.Done { // a TRUNCATE ends a snapshot without a further range
		r.noteLock(b, false)
	}
	r.noteFailingUpdates(b)
	if v.counting.IsPruned {
		r.notePruned(t)
	}
	t.Shape = v.shape
	if !b.keepsRows { // it may have been read by ReadTable
		t.Round = 0
	}
	r.at.Changed()
}

// errChanged ends a session whose tables no longer fit its bindings, or have changed between two queries.
var errChanged = errors.New("the catalog has changed")

// reviewIfDue reviews all tables after a pause. The pause begins at the end of the latest review and grows with its
// duration, so that a slow server leaves most of the time to the stream.
func (r *reader) reviewIfDue() error {
	began := time.Now()
	if began.Before(r.reviewDue) {
		return nil
	}
	err := r.at.Revise(func() error { return r.review() })
	took := time.Since(began)
	r.reviewDue = began.Add(took + max(r.reviewPeriod, min(4*took, 10*time.Minute)))
	r.site.Log.Debug("compared the tables with the catalog", "took", took)
	return err
}

// review compares all tables or some with the catalog, because the stream does not report all that happens to them.
func (r *reader) review(only ...*binding) error {
	if err := r.awaitVisible(); err != nil {
		return err
	}
	all, p, err := r.describeTables(only...)
	var verdicts []verdict
	if err == nil {
		verdicts, err = r.compare(all, p)
	}
	switch {
	case r.awaited(err) != "":
		return err
	case err != nil || slices.ContainsFunc(verdicts, verdict.isDue):
		return errChanged
	}
	var redefined []*binding // another type or collation may have other rules
	for i, b := range all {
		if r.at.Tables[b.step].Shape.IsRedefined(&verdicts[i].shape) {
			redefined = append(redefined, b)
		}
		r.keepShape(b, verdicts[i])
	}
	r.warnOfUses(redefined)
	return nil
}
