// Package ledger has the two tables that a sink keeps in the schema of its target.
//
// flyball_ledger has the latest checkpoint that each step of a flow has committed. A commit locks the step's row first
// and changes it in the transaction that writes the records. So the row says whether they were written, also after a
// lost answer, and of two attempts that commit the same checkpoint only one writes them.
//
// flyball_spill has the pieces of the outbox that did not fit into memory, until they are committed.
//
// The sink of a table keeps more in the same two tables, because its user may be unable to create or alter any. A
// second row of the ledger has its [Target] in the column flow, and flyball_spill has the [Keys] of a fill. A sink
// behind a pooler has a further row, its [Lease].
package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/acl"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
)

// An Entry is the row of a step in the ledger of a schema.
type Entry struct {
	Schema      string // quoted by the server
	Flow        string // a label of the job; see package rival
	State, Step string
}

func (e Entry) table() string { return e.Schema + ".flyball_ledger" }

// targetStep returns the name of the row for the step's target.
func (e Entry) targetStep() string { return e.Step + " (target)" }

// Status returns what the ledger, which need not exist, has of the step.
func (e Entry) Status(ctx context.Context, conn *pgx.Conn) (s Status, err error) {
	var b pgx.Batch
	e.queueStatus(&b, &s)
	err = client.Do(ctx, conn, func() error { return conn.SendBatch(ctx, &b).Close() })
	if catalog.SQLState(err) == "42P01" {
		return Status{}, nil
	}
	return s, err
}

func (e Entry) queueStatus(b *pgx.Batch, s *Status) {
	b.Queue("SELECT $4::text::regclass::oid, "+
		"coalesce(max(checkpoint) FILTER (WHERE step = $2), 0), "+
		"coalesce(max(flow) FILTER (WHERE step = $3), '{}')::json "+
		"FROM "+e.table()+" WHERE state = $1 AND step IN ($2, $3)", e.State, e.Step, e.targetStep(), e.table()).
		QueryRow(func(row pgx.Row) error { return row.Scan(&s.Ledger, &s.Committed, &s.Target) })
}

// SetTarget stores the target of the step, whose row the transaction has locked.
func (e Entry) SetTarget(ctx context.Context, conn *pgx.Conn, t Target) error {
	text, _ := json.Marshal(t) // it has only strings and numbers
	_, err := conn.Exec(ctx, "INSERT INTO "+e.table()+" (state, step, flow) VALUES ($1, $2, $3) "+
		"ON CONFLICT (state, step) DO UPDATE SET flow = excluded.flow", e.State, e.targetStep(), string(text))
	return err
}

// QueueLock queues the statements that lock the row in a transaction, and then read its status into s. They wait for
// other transactions that have the row.
func (e Entry) QueueLock(b *pgx.Batch, s *Status) {
	// A conflict locks the row even if the condition is false, and then leaves no dead version of it.
	b.Queue("INSERT INTO "+e.table()+" AS l (state, step, flow) VALUES ($1, $2, $3) ON CONFLICT (state, step) "+
		"DO UPDATE SET flow = excluded.flow WHERE l.flow <> excluded.flow", e.State, e.Step, e.Flow)
	e.queueStatus(b, s)
}

// QueueAdvance queues the statement that records a checkpoint in the row, which the transaction has locked.
func (e Entry) QueueAdvance(b *pgx.Batch, checkpoint uint64) {
	b.Queue("UPDATE "+e.table()+" SET checkpoint = $3, committed = clock_timestamp() "+
		"WHERE state = $1 AND step = $2", e.State, e.Step, checkpoint)
}

// Ahead returns the error for a flow that resumes from a checkpoint before the committed one, or nil if the user has
// accepted that.
func (e Entry) Ahead(committed, restored uint64, given operator.Consent) error {
	return given.Require(operator.Consent{Repeats: true}, restored, fmt.Sprintf("the database has the output of step "+
		"%q up to checkpoint %d, and a flow that resumes from %d writes it again", e.Step, committed, restored), "")
}

// Behind returns the error for a database that has lost the output of a checkpoint.
func (e Entry) Behind(committed, lost uint64) error {
	has := "no output"
	if committed > 0 {
		has = fmt.Sprintf("only the output up to checkpoint %d", committed)
	}
	return &operator.LostOutput{Committed: committed, Reason: fmt.Sprintf("step %q has committed checkpoint %d, but "+
		"%s has %s: the database was restored from a backup, has lost commits in a failover, or is another one",
		e.Step, lost, e.table(), has)}
}

// tables has the definition of each table and the privileges that a sink needs on it.
var tables = []struct{ name, columns, privileges string }{
	{"flyball_ledger", "state text, step text, flow text NOT NULL, checkpoint bigint NOT NULL DEFAULT 0, " +
		"committed timestamptz, PRIMARY KEY (state, step)", "SELECT, INSERT, UPDATE"},
	{"flyball_spill", `id text COLLATE "C" PRIMARY KEY, data bytea NOT NULL`, "SELECT, INSERT, DELETE"},
}

const inspect = `
SELECT to_regclass($1) IS NOT NULL, has_schema_privilege($2::text::regnamespace, 'CREATE'), quote_ident(current_user),
	(SELECT coalesce(bool_and(has_table_privilege(to_regclass($1), p)), false)
	FROM unnest(string_to_array($3, ', ')) p),
	coalesce(row_security_active(to_regclass($1)), false)`

// Inspect returns the statements that create the missing tables in a schema, which the server has quoted. Those that
// the user can run are for [Create], and another user must run the others.
func Inspect(ctx context.Context, conn *pgx.Conn, schema string) (own, others []string, err error) {
	for _, t := range tables {
		var exists, mayCreate, mayUse, hasRowSecurity bool
		var user string
		name := schema + "." + t.name
		err := conn.QueryRow(ctx, inspect, name, schema, t.privileges).
			Scan(&exists, &mayCreate, &user, &mayUse, &hasRowSecurity)
		if err != nil {
			return nil, nil, err
		}
		create := fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s (%s); %s", name, t.columns, acl.CloseNew(name))
		grant := fmt.Sprintf("GRANT %s ON %s TO %s", t.privileges, name, user)
		switch {
		case !exists && mayCreate:
			own = append(own, create)
		case !exists:
			others = append(others, create, grant)
		case !mayUse:
			others = append(others, grant)
		}
		if hasRowSecurity {
			others = append(others, "ALTER ROLE "+user+" BYPASSRLS /* for the row security of "+t.name+" */")
		}
	}
	return own, others, nil
}

// Create creates the tables in a schema, unless they exist or the user may not.
func Create(ctx context.Context, conn *pgx.Conn, schema string) error {
	return client.Do(ctx, conn, func() error {
		own, _, err := Inspect(ctx, conn, schema)
		if len(own) > 0 {
			// Without the lock, one of two flows that start together would fail in spite of IF NOT EXISTS.
			const lock = "SELECT pg_advisory_xact_lock(hashtext('flyball_ledger')); "
			_, err = conn.Exec(ctx, lock+strings.Join(own, "; "))
		}
		return err
	})
}

// Audit warns if other roles have privileges on the tables of a schema.
func Audit(ctx context.Context, conn *pgx.Conn, schema string, warn func(string)) error {
	warning, err := acl.Audit(ctx, conn, Entry{Schema: schema}.table(), Spill{schema}.table())
	if warning != "" {
		warn(warning)
	}
	return err
}

// A Spill is the table of spilled pieces in a schema. Its methods are those of an outbox.Store, and may be repeated.
type Spill struct {
	Schema string // quoted by the server
}

func (s Spill) table() string { return s.Schema + ".flyball_spill" }

// Put stores a piece.
func (s Spill) Put(ctx context.Context, conn *pgx.Conn, id string, data []byte) error {
	_, err := conn.Exec(ctx, "INSERT INTO "+s.table()+" (id, data) VALUES ($1, $2) ON CONFLICT DO NOTHING", id, data)
	return err
}

// Get returns a piece.
func (s Spill) Get(ctx context.Context, conn *pgx.Conn, id string) (data []byte, err error) {
	err = conn.QueryRow(ctx, "SELECT data FROM "+s.table()+" WHERE id = $1", id).Scan(&data)
	if errors.Is(err, pgx.ErrNoRows) {
		err = fmt.Errorf("%s: %w", s.table(), fs.ErrNotExist)
	}
	return data, err
}

// Delete deletes the pieces with IDs in [from, to), if an entry has a checkpoint or a later one.
func (s Spill) Delete(ctx context.Context, conn *pgx.Conn, from, to string, e Entry, checkpoint uint64) error {
	_, err := conn.Exec(ctx, "DELETE FROM "+s.table()+" WHERE id >= $1 AND id < $2 AND $5 <= "+
		"(SELECT coalesce(max(checkpoint), 0) FROM "+e.table()+" WHERE state = $3 AND step = $4)",
		from, to, e.State, e.Step, checkpoint)
	return err
}
