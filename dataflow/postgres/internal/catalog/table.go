// Package catalog checks that a server and its tables can be followed, and keeps the publication and the slot of a
// source. An error that a retry would not mend is permanent, and has the statement that mends it.
package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Table is a table with the properties that matter for replication.
type Table struct {
	*schema.Table
	properties
	Key     []schema.Column // of the replica identity, or else the primary key; it may be empty
	Leaves  []Leaf          // the table itself, or its partitions
	Details map[int16]Detail
}

type properties struct {
	Identity     byte // pg_class.relreplident
	IsLogged     bool
	HasChildren  bool // by inheritance
	IsOwned      bool
	IsReadable   bool
	HidesRows    bool // by row security
	KeyNumbers   []int16
	IsDeferrable bool // the primary key
}

// A Leaf is a table that stores rows.
type Leaf struct {
	OID, File uint32
	SQL       string
	Identity  byte
	IsLogged  bool
	HasToast  bool
}

// A Detail has the properties of a column.
type Detail struct {
	Number    int16
	Version   uint32
	CanToast  bool
	IsVirtual bool
	Labels    map[uint32]string // by OID, if the type is an enum, or has one below its domains and arrays
}

const describeProperties = `
SELECT relreplident, relpersistence = 'p',
	relkind = 'r' AND EXISTS (SELECT FROM pg_catalog.pg_inherits WHERE inhparent = c.oid),
	pg_has_role(relowner, 'USAGE'), has_table_privilege(c.oid, 'SELECT'), row_security_active(c.oid),
	coalesce((SELECT (indkey::int2[])[0:indnkeyatts - 1] FROM pg_catalog.pg_index WHERE indrelid = c.oid AND indisvalid
		AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END), '{}'),
	relreplident <> 'i' AND EXISTS (SELECT FROM pg_catalog.pg_index WHERE indrelid = c.oid AND indisprimary
		AND NOT indimmediate)
FROM pg_catalog.pg_class c WHERE oid = $1`

// The function pg_partition_tree would lock each partition.
const describeLeaves = `
WITH RECURSIVE tree (oid) AS (
	SELECT $1::oid UNION ALL SELECT inhrelid FROM tree JOIN pg_catalog.pg_inherits ON inhparent = tree.oid
)
SELECT c.oid, relfilenode, format('%I.%I', nspname, relname), relreplident, relpersistence = 'p' AND relkind = 'r',
	reltoastrelid <> 0
FROM tree JOIN pg_catalog.pg_class c USING (oid) JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
WHERE relkind <> 'p' ORDER BY 3`

const describeDetails = `
SELECT attnum, xmin::text::oid, attstorage <> 'p', attgenerated = 'v', (
	WITH RECURSIVE types (oid) AS (
		SELECT atttypid UNION SELECT greatest(typbasetype, typelem) FROM types JOIN pg_catalog.pg_type USING (oid)
	)
	SELECT jsonb_object_agg(e.oid, enumlabel) FROM types JOIN pg_catalog.pg_enum e ON enumtypid = types.oid)
FROM pg_catalog.pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped`

// DescribeTable returns the table with a name as SQL has it.
func DescribeTable(ctx context.Context, conn *pgx.Conn, name string) (*Table, error) {
	described, err := schema.Describe(ctx, conn, name)
	if err != nil {
		return nil, err
	}
	t := &Table{Table: described, Details: map[int16]Detail{}}
	rows, _ := conn.Query(ctx, describeProperties, t.OID) // rows has the error
	if t.properties, err = pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[properties]); err != nil {
		return nil, err
	}
	rows, _ = conn.Query(ctx, describeLeaves, t.OID)
	if t.Leaves, err = pgx.CollectRows(rows, pgx.RowToStructByPos[Leaf]); err != nil {
		return nil, err
	}
	rows, _ = conn.Query(ctx, describeDetails, t.OID)
	details, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Detail])
	for _, d := range details {
		t.Details[d.Number] = d
	}
	for _, number := range t.KeyNumbers {
		if i := slices.IndexFunc(t.Columns, func(c schema.Column) bool { return c.Number == number }); i >= 0 {
			t.Key = append(t.Key, t.Columns[i])
		}
	}
	return t, err
}

// Needs says what a reader needs of a table.
type Needs struct {
	Columns   []schema.Column
	Snapshot  bool
	Key       bool
	WholeRows bool // a row whose key changes must come with its large values
}

// Check returns the reasons why a table cannot be followed. Some of them would make the application's statements fail
// once the table is published.
func (s *Server) Check(t *Table, n Needs) error {
	var errs []error
	problem := func(applies bool, format string, args ...any) {
		if applies {
			errs = append(errs, refuse("table %s %s", t.SQL, fmt.Sprintf(format, args...)))
		}
	}
	problem(t.Kind != 'r' && t.Kind != 'p', "is a view or a foreign table, which has no changes")
	if errs != nil {
		return errs[0]
	}

	problem(t.HasChildren, "has children by inheritance; read each of them by itself")
	problem(n.Snapshot && !t.IsReadable, "may not be read; run: GRANT SELECT ON %s TO %s", t.SQL, s.User)
	problem(n.Snapshot && t.HidesRows, "has row security, which would hide rows of the snapshot and none of the "+
		"changes; run: ALTER ROLE %s BYPASSRLS", s.User)
	problem(t.IsDeferrable, "has a deferrable primary key, so two rows may have one key within a transaction; create "+
		"the key anew without DEFERRABLE")
	problem(len(t.Key) == 0 && n.Key && !t.IsDeferrable,
		"has no primary key; run: ALTER TABLE %s ADD PRIMARY KEY (...)",
		t.SQL)
	problem(t.Identity == 'n', "logs no keys, so its updates would fail; run: ALTER TABLE %s REPLICA IDENTITY DEFAULT",
		t.SQL)
	problem(len(t.Key) == 0 && !n.Key && t.Identity != 'f' && t.Identity != 'n', "has no key, so its updates would "+
		"fail; run: %s", t.logWholeRows())
	for _, l := range t.Leaves {
		problem(!l.IsLogged, "is not in the WAL; run: ALTER TABLE %s SET LOGGED", l.SQL)
		problem(l.Identity != t.Identity && l.Identity != 'f', "has a partition with another replica identity; run: "+
			"ALTER TABLE %s REPLICA IDENTITY FULL", l.SQL)
	}

	for _, c := range t.Columns {
		isVirtual, isRead := t.Details[c.Number].IsVirtual, slices.Contains(n.Columns, c) || slices.Contains(t.Key, c)
		problem(isRead && c.Generated && (isVirtual || s.Version < 18),
			"has the generated column %s, which the server "+
				"does not send; remove its field", c.SQL)
		problem(isVirtual && t.Identity == 'f', "has the virtual column %s and REPLICA IDENTITY FULL, so its updates "+
			"would fail; make the column STORED", c.SQL)
	}
	large := t.largeColumns(n.Columns)
	problem(n.WholeRows && t.Identity != 'f' && len(large) > 0, "can have large values in %s, which the server leaves "+
		"out when the key of their row changes; use the option postgres.FixedKeys if keys never change, or run: %s",
		strings.Join(large, ", "), t.logWholeRows())
	return errors.Join(errs...)
}

// largeColumns returns those columns outside the key whose values may be stored apart from their rows.
func (t *Table) largeColumns(columns []schema.Column) (names []string) {
	if len(t.Leaves) > 0 && !slices.ContainsFunc(t.Leaves, func(l Leaf) bool { return l.HasToast }) {
		return nil
	}
	for _, c := range columns {
		if t.Details[c.Number].CanToast && !slices.Contains(t.Key, c) {
			names = append(names, c.SQL)
		}
	}
	return names
}

// logWholeRows returns the statements that have the server send the old row with each change.
func (t *Table) logWholeRows() string {
	statements := "ALTER TABLE " + t.SQL + " REPLICA IDENTITY FULL"
	for _, l := range t.Leaves {
		if l.OID != t.OID {
			statements += "; ALTER TABLE " + l.SQL + " REPLICA IDENTITY FULL"
		}
	}
	return statements
}
