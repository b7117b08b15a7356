package ledger

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// A Writer is a step of any state that has a row in a ledger.
type Writer struct {
	State, Step string
	Label       string // the Flow of its [Entry]
	Table       string // "" for a sink that appends
}

// Writers returns the writers whose labels begin with the name of a job, and whose states have a replication slot.
func Writers(ctx context.Context, conn *pgx.Conn, schema, job string) ([]Writer, error) {
	return selectWriters(ctx, conn, schema, job, `EXISTS (SELECT FROM pg_catalog.pg_replication_slots
	WHERE strpos(slot_name, regexp_replace(lower(w.state), '[^a-z0-9]', '', 'g')) > 0)`)
}

// PastWriters returns the writers whose labels begin with the name of a job, and that have committed output. The ledger
// need not exist.
func PastWriters(ctx context.Context, conn *pgx.Conn, schema, job string) (all []Writer, err error) {
	if exists, err := (Entry{Schema: schema}).Exists(ctx, conn); !exists {
		return nil, err
	}
	err = client.Do(ctx, conn, func() (err error) {
		all, err = selectWriters(ctx, conn, schema, job, "w.checkpoint > 0")
		return err
	})
	return all, err
}

func selectWriters(ctx context.Context, conn *pgx.Conn, schema, job, condition string) ([]Writer, error) {
	e := Entry{Schema: schema}
	query := `SELECT w.state, w.step, w.flow, coalesce(t.flow::json ->> 'name', '')
FROM ` + e.table() + ` w LEFT JOIN ` + e.table() + ` t ON t.state = w.state AND t.step = w.step || $2
WHERE starts_with(w.flow, $1) AND ` + condition
	rows, _ := conn.Query(ctx, query, job, e.targetStep()) // rows has the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[Writer])
}
