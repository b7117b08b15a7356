package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// CheckTable returns a permanent error if the table would take no record at all.
func (p *Plan) CheckTable(ctx context.Context, conn *pgx.Conn) error {
	t := p.Table
	if t.Kind != 'r' && t.Kind != 'p' {
		return operator.Permanent(fmt.Errorf("%s is not a table; write to a plain or a partitioned table", t.SQL))
	}
	var errs []error
	for _, c := range t.Columns {
		switch isWritten := slices.Contains(p.columns, c); {
		case isWritten && c.Generated:
			errs = append(errs, fmt.Errorf(`column %s of %s is generated; tag its field db:"-"`, c.SQL, t.SQL))
		case !isWritten && c.NotNull && !c.Default:
			errs = append(errs, fmt.Errorf("column %s of %s needs a value. A field for it helps only rows that no "+
				"checkpoint has yet; give it a default, or run: ALTER TABLE %[2]s ALTER %[1]s DROP NOT NULL",
				c.SQL, t.SQL))
		}
	}
	if len(errs) > 0 || p.keys == 0 {
		return operator.Permanent(errors.Join(errs...))
	}
	return t.CheckUnique(ctx, conn, p.columns[:p.keys], true)
}

// otherGrants has a statement for each sequence that the user may not use and that is the default of a column of the
// table $1 other than $2. It has one for temporary tables if $3 is true and the user may not create them.
const otherGrants = `
SELECT format('GRANT USAGE ON SEQUENCE %I.%I TO %I', n.nspname, s.relname, current_user)
FROM pg_catalog.pg_attrdef a
JOIN pg_catalog.pg_depend d ON d.classid = 'pg_attrdef'::regclass AND d.objid = a.oid
JOIN pg_catalog.pg_class s ON d.refclassid = 'pg_class'::regclass AND s.oid = d.refobjid
JOIN pg_catalog.pg_namespace n ON n.oid = s.relnamespace
WHERE a.adrelid = $1 AND a.adnum <> ALL ($2)
	AND CASE s.relkind WHEN 'S' THEN NOT has_sequence_privilege(s.oid, 'USAGE, UPDATE') ELSE false END
UNION ALL
SELECT format('GRANT TEMPORARY ON DATABASE %I TO %I', current_database(), current_user)
WHERE $3 AND NOT has_database_privilege(current_database(), 'TEMPORARY')`

// MissingGrants returns the statements that give the user the privileges for the plan, unless it has them.
func (p *Plan) MissingGrants(ctx context.Context, conn *pgx.Conn) ([]string, error) {
	privileges := []string{"INSERT"}
	if p.keys > 0 {
		privileges = []string{"SELECT", "INSERT", "UPDATE", "DELETE"}
	}
	missing, err := p.Table.MissingGrants(ctx, conn, p.columns, privileges...)
	if err != nil {
		return nil, err
	}
	var written []int16
	for _, c := range p.columns {
		written = append(written, c.Number)
	}
	rows, _ := conn.Query(ctx, otherGrants, p.Table.OID, written, p.keys > 0) // rows has the error
	return pgx.AppendRows(missing, rows, pgx.RowTo[string])
}

// Check returns a permanent error if the table would take no record, or the user lacks a privilege.
func (p *Plan) Check(ctx context.Context, conn *pgx.Conn) error {
	if err := p.CheckTable(ctx, conn); err != nil {
		return err
	}
	missing, err := p.MissingGrants(ctx, conn)
	if err != nil {
		return err
	}
	return schema.Lacking(conn, p.Table.SQL, missing)
}

// Explain lets the server plan the statements, to find what no other check knows of.
func (p *Plan) Explain(ctx context.Context, conn *pgx.Conn) error {
	if p.keys == 0 {
		return nil
	}
	_, err := conn.Exec(ctx, fmt.Sprintf("BEGIN; %s; EXPLAIN %s; EXPLAIN %s; ROLLBACK", p.create, p.delete, p.upsert))
	return err
}
