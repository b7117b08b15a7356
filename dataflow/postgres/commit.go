package postgres

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/apply"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A commit writes a checkpoint of all sinks of one database, in one transaction. It may try several times, and so may
// the commits of other attempts; see package ledger.
type commit struct {
	site       operator.Site // of the first sink
	checkpoint uint64
	batches    []outbox.Batch
	refused    map[string]bool // records that the policy has got
	treatment  treatment

	verifier   *verifier // of the first sink
	verified   int64     // the start of the server on which the checkpoint may be written
	isOutdated bool      // it has the effects of lost transactions
}

func (s *sink) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	c := &commit{site: s.site, checkpoint: checkpoint, batches: batches, refused: map[string]bool{}, treatment: replace}
	c.verifier, c.verified = &s.verifier, s.verifier.settled
	return s.commits.do(ctx, func(conn *pgx.Conn) error { return c.run(ctx, conn) })
}

func (c *commit) run(ctx context.Context, conn *pgx.Conn) error {
	if err := c.transact(ctx, conn); err != nil {
		return err
	}
	for _, b := range c.batches {
		s := b.To.(*sink)
		s.opening.isDue = s.opening.isDue && b.Fill.IsFirst
	}
	return nil
}

// transact writes parts in one transaction, with more care after each refusal.
func (c *commit) transact(ctx context.Context, conn *pgx.Conn) error {
	for care, isFirst := apply.Bulk, true; ; {
		parts, err := c.plan(ctx, conn)
		if err != nil {
			return err
		}
		failure := c.try(ctx, conn, parts, care)
		if failure == errUnverified {
			if err := cmp.Or(apply.Rollback(ctx, conn), c.verify(ctx, conn)); err != nil {
				return err
			}
			continue
		}
		if errors.Is(failure, apply.ErrChanged) {
			if err := apply.Rollback(ctx, conn); err != nil {
				return err
			}
			continue
		}
		isUnreplaced := errors.Is(failure, errUnreplaced)
		if operator.IsPermanent(failure) || catalog.SQLState(failure) == "" && !isUnreplaced {
			return failure
		}
		if apply.Rollback(ctx, conn) != nil {
			return failure
		}
		if err := c.diagnose(ctx, conn, failure); err != nil {
			return err
		}
		switch hasOmitted := slices.ContainsFunc(parts, func(p commitPart) bool { return p.isOmitted }); {
		case isUnreplaced, apply.IsRefusal(failure) && hasOmitted:
			c.treatment, care = c.treatment+1, apply.Bulk
		case apply.IsRefusal(failure) && care < apply.Undeferred:
			care++
		case isFirst && operator.IsPermanent(markLasting(failure)): // a cached plan may have had an outdated name
		default:
			return failure
		}
		isFirst = false
	}
}

// A commitPart is the share of one sink in a transaction.
type commitPart struct {
	apply.Write // without a plan if there is nothing to write
	sink        *sink
	entry       ledger.Entry
	previous    uint64
	fill        operator.Fill
	superseded  operator.Fill
	today       *apply.Plan // for the records of today's flow

	// enter is called when the row of the ledger is locked, and status is set. It sets advances if the database lacks
	// the checkpoint, and reports whether the records must be written.
	enter     func(context.Context, *pgx.Conn, *commitPart) (isDue bool, err error)
	status    ledger.Status
	advances  bool
	isOmitted bool // see [omit]
	isUnswept bool // the transaction must delete the rows that the fill has not written
	swept     int64

	tableOID uint32
	storage  int64 // of that table, or 0; see [commitPart.queueStorage]
}

// plan looks up the tables.
func (c *commit) plan(ctx context.Context, conn *pgx.Conn) ([]commitPart, error) {
	parts := make([]commitPart, len(c.batches))
	for i, b := range c.batches {
		s, p := b.To.(*sink), &parts[i]
		*p = commitPart{
			sink: s, entry: s.entry, previous: b.Previous, fill: b.Fill, superseded: b.Superseded, enter: c.enter,
		}
		err := s.createLedger(ctx, conn)
		if err == nil && len(b.Pieces) > 0 {
			err = c.planRecords(ctx, conn, p, b.Pieces, i)
		}
		if err != nil {
			return nil, err
		}

		isIdle := len(b.Pieces) == 0 && b.Fill.ID == 0 && !s.opening.isDue && c.checkpoint != s.site.Restored
		if s.key == nil || b.Fill.IsFirst || isIdle || p.entry != s.entry {
			continue
		}
		p.enter, p.today = c.enterTable, p.Plan
		if p.Plan == nil || !bytes.Equal(b.Pieces[0].Header, s.Header()) {
			if p.today, err = apply.CachedPlan(ctx, conn, s.encoder.Layout, i); err != nil {
				return nil, err
			}
		}
	}
	return parts, createIndexes(ctx, conn, parts)
}

// createIndexes creates the missing indexes by which parts find their rows.
func createIndexes(ctx context.Context, conn *pgx.Conn, parts []commitPart) error {
	for _, p := range parts {
		if plan := cmp.Or(p.Plan, p.today); plan != nil {
			if err := plan.CreateIndex(ctx, conn, p.sink.dynamic.CreatesIndex); err != nil {
				return err
			}
		}
	}
	return nil
}

// planRecords gives a part its records. Those from before a fill are left out if their table does not take them.
func (c *commit) planRecords(ctx context.Context, conn *pgx.Conn, p *commitPart, all []outbox.Piece, slot int) error {
	site, isSuperseded := p.sink.site, p.isSuperseded()
	plan, entry, err := p.sink.planPiece(ctx, conn, all[0], p.entry, c.checkpoint, slot, isSuperseded)
	if isSuperseded && isUnfit(err) {
		return nil
	}
	p.entry = entry
	if plan == nil {
		return err
	}

	p.Plan, p.Refuse = plan, refuseOnce(c.refused, site.Refuse)
	p.Merged = p.sink.noteMerge
	if isSuperseded {
		p.Refuse = refuseOnce(c.refused, func(any, error) error { site.Count("superseded", 1); return nil })
		if p.sink.sweeps() {
			p.enter = c.enterSuperseded
		}
	}
	for _, piece := range all {
		load := func(ctx context.Context) (apply.Records, error) {
			return piece.Load(context.WithValue(ctx, commitConn{}, conn))
		}
		p.Pieces = append(p.Pieces, apply.Piece{ID: piece.ID, Load: load})
	}
	return nil
}

// isSuperseded reports whether a fill follows that writes all rows of the part's table.
func (p *commitPart) isSuperseded() bool { return p.sink.key != nil && p.fill.IsFirst }

// refuseOnce passes each record to a policy once, however often its transaction is repeated.
func refuseOnce(refused map[string]bool, policy func(any, error) error) func(id, record string, err error) error {
	return func(id, record string, err error) error {
		if refused[id] {
			return nil
		}
		refused[id] = true
		return policy(record, err)
	}
}

var errOtherService = remedy.Error("the checkpoint has output of the step for another service; give the step another " +
	"name, and start once with -drop-state")

// isUnfit reports whether an error of planPiece says that the table does not take the records.
func isUnfit(err error) bool { return operator.IsPermanent(err) && !errors.Is(err, errOtherService) }

// planPiece returns the plan and the row of the ledger for which a piece of a checkpoint was written. They may be
// others than those of today's flow. The plan is nil if the piece is committed, and its table has changed since. With
// checks, the table must also take new rows from the user.
func (s *sink) planPiece(
	ctx context.Context, conn *pgx.Conn, piece outbox.Piece, entry ledger.Entry, checkpoint uint64, slot int,
	checks bool,
) (*apply.Plan, ledger.Entry, error) {
	entry.State, entry.Step = piece.State, piece.Step
	var layout apply.Layout
	if json.Unmarshal(piece.Header, &layout) != nil || len(layout.Columns) == 0 {
		return nil, entry, operator.Permanent(fmt.Errorf("step %q: %w", entry.Step, errOtherService))
	}
	plan, err := apply.CachedPlan(ctx, conn, layout, slot)
	if err == nil {
		entry.Schema = s.ledgerSchema(plan.Table.Schema)
	}
	if err == nil && checks {
		err = plan.Check(ctx, conn)
	}
	if operator.IsPermanent(err) {
		if status, failed := entry.Status(ctx, conn); failed != nil || status.Committed >= checkpoint {
			return nil, entry, failed
		}
	}
	if err != nil {
		return nil, entry, err
	}
	return plan, entry, nil
}

// try runs the transaction.
func (c *commit) try(ctx context.Context, conn *pgx.Conn, parts []commitPart, care apply.Care) error {
	writes, err := c.begin(ctx, conn, parts)
	if err != nil {
		return err
	}
	x := &apply.Transaction{Conn: conn, Care: care}
	if err := x.Write(ctx, writes); err != nil {
		return err
	}
	if err := c.sweepAll(ctx, x, parts); err != nil {
		return err
	}
	if err := x.Commit(ctx); err != nil {
		return err
	}
	for i := range parts {
		parts[i].reportSweep()
		parts[i].noteCommitted(c.checkpoint)
	}
	return nil
}

// begin begins the transaction, enters the checkpoint into the ledger, and returns the records that the database lacks.
// Outside of fills it takes two round trips for any number of parts, and three behind a pooler.
func (c *commit) begin(ctx context.Context, conn *pgx.Conn, parts []commitPart) (writes []apply.Write, _ error) {
	locks, err := client.Begin(ctx, conn)
	if err != nil {
		return nil, err
	}
	var started int64
	locks.Queue("SELECT set_config('lock_timeout', '2s', true), set_config('application_name', $1, true), "+
		client.StartedSQL, c.name(c.site.Generation)).
		QueryRow(func(row pgx.Row) error { return row.Scan(nil, nil, &started) })
	for i := range parts {
		parts[i].entry.QueueLock(locks, &parts[i].status)
		if plan := parts[i].Plan; plan != nil && client.IsPooled(conn) {
			plan.QueueFindStage(locks)
		}
	}
	if err := conn.SendBatch(ctx, locks).Close(); err != nil {
		return nil, err
	}
	if c.needsVerifying(started, parts) {
		return nil, errUnverified
	}

	var advances pgx.Batch
	for i := range parts {
		p := &parts[i]
		if isDue, err := p.enter(ctx, conn, p); err != nil {
			return nil, err
		} else if isDue {
			writes = append(writes, p.Write)
		}
		if p.advances {
			p.entry.QueueAdvance(&advances, c.checkpoint)
		}
	}
	if slices.ContainsFunc(parts, func(p commitPart) bool { return p.sink.dynamic.Yields }) {
		queueYielding(&advances, c.batches, writes)
	} else {
		advances.Queue("SET LOCAL lock_timeout = 0")
	}
	for i := range parts {
		parts[i].queueStorage(&advances)
	}
	err = conn.SendBatch(ctx, &advances).Close()
	for i := 0; i < len(parts) && err == nil; i++ {
		err = parts[i].recordStorage(ctx, conn)
	}
	return writes, err
}

// enter is [commitPart.enter] where only the checkpoints matter.
func (c *commit) enter(_ context.Context, _ *pgx.Conn, p *commitPart) (isDue bool, err error) {
	committed := p.status.Committed
	switch isBehind := committed < p.previous; {
	case p.sink.key == nil && c.isConsented(p):
		p.advances = true
		return isBehind && p.Plan != nil, nil
	case isBehind && p.sink.key == nil:
		return false, p.entry.Behind(committed, p.previous)
	case isBehind && !p.isSuperseded():
		return false, ledger.Lacks(p.sink.encoder.Layout.Table, p.previous)
	case isBehind || committed >= c.checkpoint || p.Plan == nil:
		return false, nil
	case c.isOutdated && p.isSuperseded(): // the fill has the right rows
		return false, nil
	}
	p.advances = true
	return true, nil
}

// isConsented reports whether the ledger differs from the restored checkpoint in a way that the user has accepted. It
// then gets that number. The consent covers the commits that Claim has found, and none of a later attempt.
func (c *commit) isConsented(p *commitPart) bool {
	site, committed := p.sink.site, p.status.Committed
	return c.checkpoint == site.Restored && (committed < p.previous && site.Consent.Gaps ||
		committed > c.checkpoint && committed == p.sink.opening.claimed && site.Consent.Repeats)
}

// name returns the name of a session while it commits for an attempt. Names of later attempts sort after it.
func (c *commit) name(generation uint64) string {
	sum := sha256.Sum256([]byte(c.site.State + "/" + c.site.Step))
	return fmt.Sprintf("flyball commit %x %s", sum[:12], newBadge(c.site.State, generation))
}

// endOthers ends the sessions of the user in which this or an earlier attempt still commits. Their process may be
// frozen or cut off, and they would keep the ledger locked.
const endOthers = `
SELECT pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity
WHERE usename = current_user AND datname = current_database() AND pid <> pg_backend_pid()
	AND application_name COLLATE "C" BETWEEN $1 AND $2`

// diagnose removes the cause of a failed transaction, or returns a better error for it, if it can.
func (c *commit) diagnose(ctx context.Context, conn *pgx.Conn, failure error) error {
	if catalog.SQLState(failure) == "55P03" { // a lock has timed out
		_, err := conn.Exec(ctx, endOthers, c.name(0), c.name(c.site.Generation))
		return err
	}
	parts, err := c.plan(ctx, conn) // the transaction may have waited for a change of a table
	if err != nil {
		return err
	}
	for _, p := range parts {
		if p.Plan != nil {
			if err := p.Plan.Check(ctx, conn); err != nil {
				return err
			}
		}
	}
	return nil
}
