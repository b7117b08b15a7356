package postgres

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
)

// A treatment says how a commit handles rows that were to replace all others of their table, when a new fill has
// superseded them before they were committed. Written without their sweep, they would be visible beside the old rows.
//
// A commit tries the treatments in order, and goes on to the next one if the database refuses a record.
type treatment int

const (
	// replace ends the earlier fill as its own attempt would have, so all tables show the same checkpoint.
	replace treatment = iota
	// omit leaves the old rows until the new fill replaces them.
	omit
	// merge writes the rows that the table takes, because the records of other sinks may refer to them.
	merge
)

var errUnreplaced = errors.New("the table refuses a part of a superseded backfill")

// enterSuperseded is enter for the superseded records of a sink that deletes other rows.
func (c *commit) enterSuperseded(ctx context.Context, conn *pgx.Conn, p *commitPart) (isDue bool, err error) {
	isDue, err = c.enter(ctx, conn, p)
	isFirstOutput := p.status.Committed == 0 && p.superseded.ID == 0
	if !isDue || c.treatment == merge || !p.superseded.IsLast && !isFirstOutput {
		return isDue, err
	}

	turn := ledger.Turn{Checkpoint: c.checkpoint, Fill: p.superseded, Target: targetOf(p.Plan, p.status), Sweeps: true}
	mayDelete := p.Plan.Layout.Table == p.sink.encoder.Layout.Table // DeleteOthers says nothing of a former target
	if c.treatment == omit || !mayDelete || !p.status.HasAllKeys(turn) {
		p.advances, p.isOmitted = false, true
		return false, nil
	}
	turn.Fill.IsLast, p.IsFill = true, true
	next := p.status.After(turn)
	if err := p.noteReplacement(ctx, conn, next); err != nil {
		return false, err
	}
	p.List = p.entry.Keys().Insert(next.Fill, c.checkpoint, p.Plan.StagedKeys())
	// If a refused row were dropped, the sweep would delete the old row of its key.
	p.Refuse = func(string, string, error) error { return errUnreplaced }
	return true, c.record(ctx, conn, p, p.status, next)
}
