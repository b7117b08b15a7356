package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/ledger"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// Created targets
//
// The sink of a script creates its table together with the ledger, when all sinks have agreed to start. The checks
// before that create it in a transaction which they roll back, so they judge it as they judge any table.

// A draft is a target that does not exist.
type draft struct {
	schema, name string // quoted; the name has the schema
	statements   string
}

// nameDraft has the schema and the full name for a new table $1, and a statement that the user needs first, or "".
const nameDraft = `
SELECT quote_ident(s), format('%I.%I', s, parts[cardinality(parts)]::name), CASE
	WHEN to_regnamespace(quote_ident(s)) IS NULL THEN format('CREATE SCHEMA %I AUTHORIZATION %I', s, current_user)
	WHEN NOT has_schema_privilege(s, 'CREATE') THEN format('GRANT CREATE ON SCHEMA %I TO %I', s, current_user)
	ELSE '' END
FROM parse_ident($1) parts, coalesce(parts[cardinality(parts) - 1]::name, current_schema(), 'public') s`

// draftTarget returns the draft of the sink's table. It returns nil if that exists, or is not for the sink to create.
func (s *sink) draftTarget(ctx context.Context, conn *pgx.Conn, at operator.Site) (*draft, error) {
	if !s.dynamic.CreatesTable {
		return nil, nil
	}
	var d draft
	var needed string
	err := client.Do(ctx, conn, func() error {
		if _, err := schema.Describe(ctx, conn, s.target.Table); !errors.Is(err, schema.ErrNoTable) {
			return err
		}
		return conn.QueryRow(ctx, nameDraft, s.target.Table).Scan(&d.schema, &d.name, &needed)
	})
	if err != nil || d.name == "" {
		return nil, err
	}
	d.statements = definitionOf(d.name, s.dynamic, s.key != nil)
	if needed != "" {
		return nil, operator.Permanent(fmt.Errorf("table %s does not exist, and cannot be created; run: %s",
			d.name, needed))
	}

	// A new table would lack the rights and indexes of a lost one, and the rows that were appended to it.
	status, err := ledger.Entry{Schema: s.ledgerSchema(d.schema), State: at.State, Step: at.Step}.Status(ctx, conn)
	if catalog.SQLState(err) == "42501" { // the check of the ledger names the privilege
		return &d, nil
	}
	if status.Committed > 0 && (status.Target.Name == "" || status.Target.Name == d.name) {
		return nil, operator.Permanent(fmt.Errorf("table %s does not exist, although the job has written rows; if it "+
			"was renamed, set the option table. To go on with a new one, run: %s", d.name, d.statements))
	}
	return &d, err
}

// definitionOf returns the statements that create a table. The index for a derived key comes with the first row.
func definitionOf(name string, t dynamic.Table, updates bool) string {
	var elements, key []string
	for _, c := range t.Columns {
		element := pgx.Identifier{c.Name}.Sanitize() + " " + c.TypeSQL
		if c.NotNull {
			element += " NOT NULL"
		}
		elements = append(elements, element)
	}
	for _, i := range t.Key {
		key = append(key, pgx.Identifier{t.Columns[i].Name}.Sanitize())
	}

	// Without a replica identity, a publication of all tables would make updates fail.
	lacksIdentity := updates
	switch {
	case key == nil || t.IsKeyDerived:
	case slices.ContainsFunc(t.Key, func(i int) bool { return !t.Columns[i].NotNull }):
		elements = append(elements, "UNIQUE ("+strings.Join(key, ", ")+")")
	default:
		elements, lacksIdentity = append(elements, "PRIMARY KEY ("+strings.Join(key, ", ")+")"), false
	}
	statements := "CREATE TABLE IF NOT EXISTS " + name + " (" + strings.Join(elements, ", ") + ")"
	if lacksIdentity {
		statements += "; ALTER TABLE " + name + " REPLICA IDENTITY FULL"
	}
	return statements
}

// create creates the table, unless d is nil.
func (d *draft) create(ctx context.Context, conn *pgx.Conn) error {
	if d == nil {
		return nil
	}
	_, err := conn.Exec(ctx, schema.LockCreation+d.statements)
	if code := catalog.SQLState(err); strings.HasPrefix(code, "42") || code == "3F000" {
		return operator.Permanent(fmt.Errorf("table %s cannot be created: %w; cast such a column in the query, or "+
			"create the table yourself", d.name, err))
	}
	return err
}

// createTarget creates the sink's table if it is missing.
func (s *sink) createTarget(ctx context.Context, conn *pgx.Conn) error {
	d, err := s.draftTarget(ctx, conn, s.site)
	if err != nil || d == nil {
		return err
	}
	if err := client.Do(ctx, conn, func() error { return d.create(ctx, conn) }); err != nil {
		return err
	}
	s.site.Log.Info("created a table", "table", d.name)
	return nil
}
