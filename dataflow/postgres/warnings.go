package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// selectUnlogged has an unlogged table among the table $1 and its partitions, or NULL.
const selectUnlogged = `
WITH RECURSIVE tree (id) AS (
	SELECT $1::oid UNION ALL SELECT inhrelid FROM pg_catalog.pg_inherits JOIN tree ON inhparent = id)
SELECT min(id::regclass::text) FROM tree JOIN pg_catalog.pg_class c ON c.oid = id
WHERE relpersistence = 'u' AND relkind = 'r'`

// warnOfTarget gives the warnings of a start or a plan about the sink's table.
func (s *sink) warnOfTarget(
	ctx context.Context, conn *pgx.Conn, at operator.Site, t *schema.Table, warn func(string),
) error {
	var unlogged *string
	err := client.Do(ctx, conn, func() error { return conn.QueryRow(ctx, selectUnlogged, t.OID).Scan(&unlogged) })
	if unlogged != nil {
		warn(fmt.Sprintf("table %s is unlogged, so a crash or failover of the server empties it, and the sink does "+
			"not write those rows again; run: ALTER TABLE %[1]s SET LOGGED", *unlogged))
	}
	if err != nil || at.Restored != 0 || at.Job.Name == "" {
		return err
	}
	return s.warnOfEarlierState(ctx, conn, at, t, warn)
}

// warnOfEarlierState warns a state without a checkpoint if the table has the output of another state of its job. That
// may have stopped only for a moment, or for good, so it is no reason to refuse.
func (s *sink) warnOfEarlierState(
	ctx context.Context, conn *pgx.Conn, at operator.Site, t *schema.Table, warn func(string),
) error {
	hasOutput, err := s.claim(at, t).HasEarlierOutput(ctx, conn, s.ledgerSchema(t.Schema))
	if hasOutput && s.key != nil { // the user of a sink that appends may not read the table
		hasOutput, err = targetHasRows(ctx, conn, t.SQL)
	}
	if !hasOutput {
		return err
	}
	effect := "writes that output again"
	if s.sweeps() {
		effect = "replaces those rows"
	}
	warn(fmt.Sprintf("table %s has the output of another state of job %q, and this new state %s; to continue the "+
		"other one, start with its -state or -copies-url; if this is another job, %s", t.SQL, at.Job.Name, effect,
		remedy.Say("name this job with -job or Config.Name")))
	return nil
}

// warnOfRows warns if a table that the sink has never written to has rows. No change of the flow would delete them.
func (s *sink) warnOfRows(ctx context.Context, conn *pgx.Conn) error {
	table := s.encoder.Layout.Table
	has, err := targetHasRows(ctx, conn, table)
	if has {
		s.site.Log.Warn("the table has rows already, which stay unless the flow has their keys; if they are of an "+
			"earlier run, start anew with "+remedy.Say("postgres.DeleteOthers in the target"), "table", table)
	}
	return err
}

// targetHasRows is hasRows outside a transaction, for a table that the sink may have yet to create.
func targetHasRows(ctx context.Context, conn *pgx.Conn, table string) (has bool, err error) {
	err = client.Do(ctx, conn, func() (err error) {
		has, err = hasRows(ctx, conn, table)
		return err
	})
	if catalog.SQLState(err) == "42P01" {
		return false, nil
	}
	return has, err
}
