package ledger

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// An Entry is the row of a step in the ledger of a schema.
type Entry struct {
	Schema            string // quoted by the server
	Flow, State, Step string
}

func (e Entry) table() string { return e.Schema + ".flyball_ledger" }

// Read returns the latest checkpoint that the step has committed, or 0.
func (e Entry) Read(ctx context.Context, conn *pgx.Conn) (checkpoint uint64, err error) {
	err = conn.QueryRow(ctx, "SELECT checkpoint FROM "+e.table()+" WHERE state = $1 AND step = $2", e.State, e.Step).
		Scan(&checkpoint)
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, nil
	}
	return checkpoint, err
}

// Lock is Read in a transaction. It waits for other transactions that have the row, and locks it.
func (e Entry) Lock(ctx context.Context, conn *pgx.Conn) (checkpoint uint64, err error) {
	err = conn.QueryRow(ctx, "INSERT INTO "+e.table()+" (state, step, flow) VALUES ($1, $2, $3) "+
		"ON CONFLICT (state, step) DO UPDATE SET flow = excluded.flow RETURNING checkpoint", e.State, e.Step, e.Flow).
		Scan(&checkpoint)
	return checkpoint, err
}

// Advance records a checkpoint in the row, which the transaction has locked.
func (e Entry) Advance(ctx context.Context, conn *pgx.Conn, checkpoint uint64) error {
	_, err := conn.Exec(ctx, "UPDATE "+e.table()+" SET checkpoint = $3, committed = clock_timestamp() "+
		"WHERE state = $1 AND step = $2", e.State, e.Step, checkpoint)
	return err
}

// Ahead returns the error for a flow that resumes from a checkpoint before the committed one.
func (e Entry) Ahead(committed, restored uint64) error {
	return operator.Permanent(fmt.Errorf("the database has the output of step %q up to checkpoint %d, and the flow "+
		"resumes from %d; resume from the latest checkpoint, or to write that output again, run: %s",
		e.Step, committed, restored, e.setting(restored)))
}

// Behind returns the error for a database that has lost the output of a checkpoint.
func (e Entry) Behind(committed, lost uint64) error {
	has, back := "no output", "with a new state directory"
	if committed > 0 {
		has = fmt.Sprintf("only the output up to checkpoint %d", committed)
		back = fmt.Sprintf("with -from %d if that checkpoint is kept", committed)
	}
	return operator.Permanent(fmt.Errorf("step %q has committed checkpoint %d, but %s has %s: the database was "+
		"restored from a backup, has lost commits in a failover, or is another one; start the flow %s, or to go on "+
		"without that output, run: %s", e.Step, lost, e.table(), has, back, e.setting(lost)))
}

// setting returns a statement for users that sets the checkpoint of the row. The connector never runs it.
func (e Entry) setting(checkpoint uint64) string {
	quote := func(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
	return fmt.Sprintf("INSERT INTO %s (state, step, flow, checkpoint) VALUES (%s, %s, %s, %d) ON CONFLICT (state, "+
		"step) DO UPDATE SET checkpoint = %[5]d", e.table(), quote(e.State), quote(e.Step), quote(e.Flow), checkpoint)
}
