package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/apply"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// Check implements [operator.Checker]. It has a connection of its own, and does not wait for long migrations.
func (s *sink) Check(ctx context.Context, t operator.Trial) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	db := s.target.Database
	dialer := db.primary(nil)
	dialer.Settings = dialer.Settings.With(client.Settings{"lock_timeout": "5s"})
	err := newSessions(ctx, db, dialer, remote.NewOutage(nil), 1).inspect(ctx, func(conn *pgx.Conn) error {
		_, plan, err := s.match(ctx, conn, t.Site())
		if err == nil && t.Warn != nil {
			for _, text := range plan.Warnings() {
				t.Warn(text)
			}
			err = ledger.Audit(ctx, conn, s.ledgerSchema(plan.Table.Schema), t.Warn)
		}
		if err == nil && t.Warn != nil {
			err = s.warnOfTarget(ctx, conn, t.Site(), plan.Table, t.Warn)
		}
		if err != nil {
			return err
		}
		if err := checkRivals(ctx, conn, s.claim(t.Site(), plan.Table), t); err != nil {
			return err
		}
		if err := s.verifier.noteCheck(ctx, conn, t); err != nil {
			return err
		}
		c := &check{Trial: t, sink: s, plan: plan}
		return c.run(ctx, conn)
	})
	if catalog.SQLState(err) == "55P03" {
		return operator.Unavailable(fmt.Errorf("another session has locked table %s: %w", s.target.Table, err))
	}
	return err
}

// A check compares a checkpoint with the ledger of a sink.
type check struct {
	operator.Trial
	sink *sink
	plan *apply.Plan // of today's flow

	entry  ledger.Entry
	status ledger.Status
	needed uint64 // the checkpoint that the ledger must have
}

func (c *check) run(ctx context.Context, conn *pgx.Conn) (err error) {
	c.entry = ledger.Entry{Schema: c.sink.ledgerSchema(c.plan.Table.Schema), Flow: c.Flow, State: c.State, Step: c.Step}
	if c.status, err = c.entry.Status(ctx, conn); err != nil {
		return err
	}
	hasMovedOn := c.status.Committed > c.Restored && !c.IsOwner && !c.GoesBack // with another process
	c.needed, err = outbox.Needed(c.Trial, c.status.Committed, func(id string) error {
		if c.status.Ledger == 0 {
			return fs.ErrNotExist
		}
		_, err := ledger.Spill{Schema: c.entry.Schema}.Get(ctx, conn, id)
		return err
	})
	if err != nil {
		return err
	}
	isRefilled := c.IsFilled && (c.IsRefilled || c.status.Committed > 0 && !hasMovedOn)
	if c.sink.key != nil && isRefilled && !c.HasSameKeys && c.sink.target.Others == 0 && !c.isExcused() {
		if err := c.requireNoOthers(ctx, conn); err != nil {
			return err
		}
	}
	switch {
	case c.sink.key != nil && c.IsFilled:
		if _, _, err := c.tokens(ctx, conn); !isUnfit(err) {
			return err
		}
		return nil
	case hasMovedOn && c.sink.key != nil && c.Restored > 0:
		return c.status.Target.Difference(targetOf(c.plan, c.status))
	case hasMovedOn:
		return nil
	case c.status.Committed > c.Restored && (c.sink.key == nil || c.Restored == 0):
		return operator.StateLost(c.entry.Ahead(c.status.Committed, c.Restored, c.Consent))
	case c.Restored == 0:
		return nil
	case c.sink.key == nil:
		return c.appended(ctx, conn)
	}
	return c.kept(ctx, conn)
}

// isExcused reports whether the user has accepted the difference that causes a refill. Other rows then stay.
func (c *check) isExcused() bool {
	return c.status.Committed > c.Restored && c.Consent.Repeats || c.status.Committed < c.needed && c.Consent.Gaps
}

// requireNoOthers returns an error unless the table is empty, and so needs no choice for its other rows.
func (c *check) requireNoOthers(ctx context.Context, conn *pgx.Conn) error {
	if len(c.Tokens) > 0 && c.status.Committed < c.Restored && !c.IsRepeated { // they may be of another flow's table
		return c.undecided()
	}
	if has, err := targetHasRows(ctx, conn, c.plan.Table.SQL); !has {
		return err
	}
	return c.undecided()
}

// undecided returns the error for a refill without a choice for the other rows.
func (c *check) undecided() error {
	why := "table " + c.plan.Table.SQL
	if err := c.status.Difference(c.turn()); err != nil {
		why = err.Error() + ". It"
	}
	cause := why + " must get all rows again, and may have others that the flow's table lacks"
	choose := "set " + remedy.Say("the field Others of the target to postgres.DeleteOthers if only this sink adds rows "+
		"to it, or to postgres.KeepOthers")
	switch committed := c.status.Committed; {
	case committed < c.needed:
		return operator.Permanent(&operator.LostOutput{Committed: committed, Reason: cause + "; " + choose})
	case committed > c.Restored && (c.IsOwner || c.GoesBack):
		return c.Consent.Require(operator.Consent{Repeats: true}, c.Restored, cause, choose)
	}
	return operator.Permanent(errors.New(cause + "; " + choose))
}

func (c *check) turn() ledger.Turn {
	t := ledger.Turn{
		Checkpoint: c.Restored, Previous: c.needed, Target: targetOf(c.plan, c.status), Sweeps: c.sink.sweeps(),
	}
	if !c.Fill.IsFirst {
		t.Fill = c.Fill
	}
	return t
}

// appended checks a sink that appends.
func (c *check) appended(ctx context.Context, conn *pgx.Conn) error {
	_, entry, err := c.tokens(ctx, conn)
	if err != nil {
		return err
	}
	status, err := entry.Status(ctx, conn)
	if err == nil && status.Committed < c.needed && !c.Consent.Gaps {
		return operator.Permanent(entry.Behind(status.Committed, c.needed))
	}
	return err
}

// kept checks a sink of a table. Its tokens tell where it has written, even if the ledger does not.
func (c *check) kept(ctx context.Context, conn *pgx.Conn) error {
	if err := c.status.Difference(c.turn()); err != nil {
		return err
	}
	if c.status.Target.Table == c.plan.Table.OID {
		if err := c.sink.checkTarget(ctx, conn, c.status, c.plan.Table.SQL); err != nil {
			return err
		}
	}
	if c.IsOutdated && len(c.Tokens) > 0 && c.status.Committed < c.Restored {
		return operator.Differs("the last commit to table " + c.plan.Table.SQL + " has changes that their source has lost")
	}
	plan, _, err := c.tokens(ctx, conn)
	switch {
	case isUnfit(err):
		return operator.Differs("table " + c.plan.Table.SQL + " does not take the rows in the checkpoint")
	case plan != nil && c.status.Target.Table == 0:
		return targetOf(plan, c.status).Difference(targetOf(c.plan, c.status))
	}
	return err
}

// tokens returns the plan and the entry for the tokens, which may be others than those of today's flow. The plan is nil
// if there are none, or if they are committed and no longer fit their table.
func (c *check) tokens(ctx context.Context, conn *pgx.Conn) (*apply.Plan, ledger.Entry, error) {
	if len(c.Tokens) == 0 {
		return nil, c.entry, nil
	}
	piece, err := outbox.Peek(c.Tokens[0])
	if err != nil {
		return nil, c.entry, operator.Permanent(errOtherService)
	}
	return c.sink.planPiece(ctx, conn, piece, c.entry, c.Restored, 0, true)
}
