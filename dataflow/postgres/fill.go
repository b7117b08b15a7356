package postgres

import (
	"context"
	"reflect"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/apply"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
)

// Fills
//
// The ledger says which table and columns a sink keeps, and how far its fill has come. That changes only in the
// transaction of a durable checkpoint, so a start that ends before the first one finds the same difference again.
//
// A sink that deletes other rows lists the keys of a fill in the transactions that write them. In the last one it
// also deletes the rows of all other keys, so no reader sees old and new rows together. Earlier releases have swept
// afterwards; an attempt that repeats such a commit ends the sweep.

// An opening is a fill that begins in this attempt, and that the ledger does not have yet.
type opening struct {
	isDue bool
	// claimed is the checkpoint in the ledger when the attempt began. If that has moved on, so has the flow, and this
	// is an attempt that does not know that it has ended.
	claimed uint64
}

func (s *sink) sweeps() bool { return s.target.Others == DeleteOthers }

// targetOf describes the table and the columns of a plan.
func targetOf(p *apply.Plan, s ledger.Status) ledger.Target {
	t := ledger.Target{Ledger: s.Ledger, Table: p.Table.OID, Name: p.Table.SQL}
	if s.Target.Ledger == t.Ledger && s.Target.Table == t.Table {
		t.Storage = s.Target.Storage
	}
	key, others := p.Columns()
	for _, c := range key {
		t.Key = append(t.Key, ledger.Column{Number: c.Number, Name: c.Name})
	}
	for _, c := range others {
		t.Columns = append(t.Columns, ledger.Column{Number: c.Number, Name: c.Name})
	}
	return t
}

// enterTable is enter for the sink of a table, whose row of the ledger is locked.
func (c *commit) enterTable(ctx context.Context, conn *pgx.Conn, p *commitPart) (isDue bool, err error) {
	s, status := p.sink, p.status
	turn := ledger.Turn{
		Checkpoint: c.checkpoint, Previous: p.previous, Fill: p.fill, Target: targetOf(p.today, status),
		Sweeps: s.sweeps(),
	}
	switch isOwn := status.Committed == s.opening.claimed || status.Committed == s.site.Restored; {
	case s.opening.isDue && isOwn:
		// A new flow without a load has no other rows than those of its first commit.
		if s.site.Restored == 0 && p.fill.ID == 0 {
			turn.Fill.IsLast = true
		}
		if err := p.entry.Keys().Delete(ctx, conn); err != nil {
			return false, err
		}
	case status.Committed > c.checkpoint && c.checkpoint != s.site.Restored: // a later attempt has come that far
		return false, nil
	case status.IsFirstSweep(turn):
		turn.Fill.IsLast = true
	default:
		if err := status.Difference(turn); err != nil {
			return false, err
		}
		if status.Committed == c.checkpoint {
			return false, c.record(ctx, conn, p, status, status.Repeated(turn))
		}
	}

	next := status.After(turn)
	if p.Plan != nil && (next.Phase == ledger.Listing || next.Phase == ledger.Sweeping) {
		p.List = p.entry.Keys().Insert(next.Fill, c.checkpoint, p.Plan.StagedKeys())
	}
	if err := p.noteReplacement(ctx, conn, next); err != nil {
		return false, err
	}
	p.IsFill = turn.Fill != (operator.Fill{})
	p.advances = p.Plan != nil || p.IsFill
	if !p.advances && status.Committed == 0 { // it has written nothing that a target could lack
		return false, nil
	}
	return p.Plan != nil, c.record(ctx, conn, p, status, next)
}

// noteReplacement sets Replaces if the transaction that leads to a target has all rows of a fill, and sweeps.
func (p *commitPart) noteReplacement(ctx context.Context, conn *pgx.Conn, next ledger.Target) error {
	if p.Plan == nil || !p.Plan.Layout.IsDerived || next.Phase != ledger.Sweeping {
		return nil
	}
	query := "SELECT NOT EXISTS (" + p.entry.Keys().Select(next.Fill) + ")"
	return conn.QueryRow(ctx, query, pgx.QueryExecModeExec).Scan(&p.Replaces)
}

// record enters a target into the ledger, unless that has it.
func (c *commit) record(ctx context.Context, conn *pgx.Conn, p *commitPart, s ledger.Status, next ledger.Target) error {
	p.isUnswept = next.Phase == ledger.Sweeping
	if reflect.DeepEqual(s.Target, next) {
		return nil
	}
	if hasKeys := s.Target.Phase == ledger.Listing || s.Target.Phase == ledger.Sweeping; hasKeys &&
		(next.Phase == ledger.Filling || next.Phase == ledger.Filled) {
		if err := p.entry.Keys().Delete(ctx, conn); err != nil {
			return err
		}
	}
	return p.entry.SetTarget(ctx, conn, next)
}

// sweep deletes the rows whose keys the fill of a sink has not written, and ends the fill, in the open transaction.
// Deletions that the table refuses go to the sink's policy. It returns the number of rows.
func (c *commit) sweep(ctx context.Context, x *apply.Transaction, p *commitPart) (int64, error) {
	s := p.sink
	defer s.site.Idle("the deletion of other rows from table " + s.encoder.Layout.Table)()
	if err := x.Flush(ctx); err != nil {
		return 0, err
	}
	layout, refuse := s.encoder.Layout, refuseOnce(c.refused, s.site.Refuse)
	if p.isSuperseded() {
		layout, refuse = p.Plan.Layout, p.Refuse
	}
	plan, err := apply.NewPlan(ctx, x.Conn, layout, 0)
	if err != nil {
		return 0, err
	}
	status, err := p.entry.Status(ctx, x.Conn)
	if err != nil {
		return 0, err
	}
	others, err := plan.FindOthers(ctx, x.Conn, p.entry.Keys().Select(status.Target.Fill))
	if err != nil {
		return 0, err
	}
	w := apply.Write{Plan: &others.Plan, Pieces: others.Deletions(), Refuse: refuse}
	if err := x.Write(ctx, []apply.Write{w}); err != nil {
		return 0, err
	}
	if err := others.Drop(ctx); err != nil {
		return 0, err
	}
	next := status.Target
	next.Phase = ledger.Filled
	return others.Count, c.record(ctx, x.Conn, p, status, next)
}

// sweepAll sweeps the tables whose fills end with the open transaction.
func (c *commit) sweepAll(ctx context.Context, x *apply.Transaction, parts []commitPart) (err error) {
	for i := len(parts) - 1; i >= 0 && err == nil; i-- { // rows that refer to others go first
		if p := &parts[i]; p.isUnswept {
			p.swept, err = c.sweep(ctx, x, p)
		}
	}
	return err
}

// reportSweep counts the rows that a committed transaction has swept.
func (p *commitPart) reportSweep() {
	if s := p.sink; p.swept > 0 {
		s.site.Count("swept_rows", p.swept)
		s.site.Log.Info("deleted the rows that the flow's table lacks", "table", s.encoder.Layout.Table, "rows", p.swept)
	}
}
