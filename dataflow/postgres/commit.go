package postgres

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/outbox"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/apply"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
)

// A commit writes a checkpoint of all sinks of one database, in one transaction. It may try several times, and so may
// the commits of other attempts; see package ledger.
type commit struct {
	site       operator.Site // of the first sink
	checkpoint uint64
	batches    []outbox.Batch
	care       apply.Care
	refused    map[string]bool // records that the policy has got
}

func (s *sink) Send(ctx context.Context, checkpoint uint64, batches []outbox.Batch) error {
	c := &commit{site: s.site, checkpoint: checkpoint, batches: batches, refused: map[string]bool{}}
	return s.commits.do(ctx, func(conn *pgx.Conn) error { return c.run(ctx, conn) })
}

func (c *commit) run(ctx context.Context, conn *pgx.Conn) error {
	for {
		parts, err := c.plan(ctx, conn)
		if err != nil {
			return err
		}
		failure := c.try(ctx, conn, parts)
		if operator.IsPermanent(failure) || catalog.SQLState(failure) == "" {
			return failure
		}
		if _, err := conn.Exec(ctx, "ROLLBACK"); err != nil {
			return failure
		}
		if err := c.diagnose(ctx, conn, failure); err != nil {
			return err
		}
		if !apply.IsRefusal(failure) || c.care == apply.Undeferred {
			return failure
		}
		c.care++
	}
}

// A commitPart is the share of one sink in a commit.
type commitPart struct {
	apply.Write // without a plan if there is nothing to write
	entry       ledger.Entry
	previous    uint64
}

// plan looks up the tables. Records go to the table and the row of the ledger for which they were written, which may be
// others than those of today's flow.
func (c *commit) plan(ctx context.Context, conn *pgx.Conn) ([]commitPart, error) {
	parts := make([]commitPart, len(c.batches))
	for i, b := range c.batches {
		s, p := b.To.(*sink), &parts[i]
		p.entry, p.previous = s.entry, b.Previous
		if len(b.Pieces) == 0 {
			continue
		}

		first := b.Pieces[0]
		var layout apply.Layout
		if json.Unmarshal(first.Header, &layout) != nil || len(layout.Columns) == 0 {
			return nil, operator.Permanent(fmt.Errorf("the checkpoint has output of step %q for another service; give "+
				"the step another name, and start once with -drop-state", s.site.Step))
		}
		p.entry.State, p.entry.Step = first.State, first.Step
		plan, err := apply.NewPlan(ctx, conn, layout, i)
		if operator.IsPermanent(err) { // the table may have changed since it got these records
			if committed, err := p.entry.Read(ctx, conn); err != nil {
				return nil, err
			} else if committed >= c.checkpoint {
				continue
			}
		}
		if err != nil {
			return nil, err
		}
		p.entry.Schema = plan.Table.Schema
		p.Write = apply.Write{Plan: plan, Pieces: b.Pieces, Refuse: func(id, record string, err error) error {
			if c.refused[id] {
				return nil
			}
			c.refused[id] = true
			return s.site.Refuse(record, err)
		}}
	}
	return parts, nil
}

// try runs the transaction.
func (c *commit) try(ctx context.Context, conn *pgx.Conn, parts []commitPart) error {
	if _, err := conn.Exec(ctx, "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '2s'"); err != nil {
		return err
	}
	const rename = "SELECT set_config('application_name', $1, true)"
	if _, err := conn.Exec(ctx, rename, c.name(c.site.Generation)); err != nil {
		return err
	}
	var writes []apply.Write
	for _, p := range parts {
		isDue, err := c.enter(ctx, conn, p)
		if err != nil {
			return err
		}
		if isDue {
			writes = append(writes, p.Write)
		}
	}

	if _, err := conn.Exec(ctx, "SET LOCAL lock_timeout = 0"); err != nil {
		return err
	}
	if err := (&apply.Transaction{Conn: conn, Care: c.care}).Write(ctx, writes); err != nil {
		return err
	}
	tag, err := conn.Exec(ctx, "COMMIT")
	if err == nil && tag.String() != "COMMIT" {
		return errors.New("the server has rolled the transaction back")
	}
	return err
}

// enter enters the checkpoint into the ledger if the part has records that the database lacks, and reports that.
func (c *commit) enter(ctx context.Context, conn *pgx.Conn, p commitPart) (isDue bool, err error) {
	committed, err := p.entry.Lock(ctx, conn)
	switch {
	case err != nil:
		return false, err
	case committed < p.previous:
		return false, p.entry.Behind(committed, p.previous)
	case committed >= c.checkpoint || p.Plan == nil:
		return false, nil
	}
	return true, p.entry.Advance(ctx, conn, c.checkpoint)
}

// name returns the name of a session while it commits for an attempt. Names of later attempts sort after it.
func (c *commit) name(generation uint64) string {
	sum := sha256.Sum256([]byte(c.site.State + "/" + c.site.Step))
	return fmt.Sprintf("flyball commit %x %016x", sum[:12], generation)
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
