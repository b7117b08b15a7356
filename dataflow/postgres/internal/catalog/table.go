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
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Table is a table with the properties that matter for replication.
type Table struct {
	*schema.Table
	properties
	Key      []schema.Column // of the replica identity, or else the primary key; it may be empty
	Leaves   []Leaf          // the table itself, or its partitions
	Details  map[int16]Detail
	Security schema.RowSecurity
	// Narrow names a publication that lacks columns of the table, or is "". With REPLICA IDENTITY FULL the server
	// would refuse each update.
	Narrow string
	// Shared names a publication of the table that no source has created, or is "".
	Shared string
}

type properties struct {
	Identity     byte // pg_class.relreplident
	IsLogged     bool
	HasChildren  bool // by inheritance
	IsOwned      bool
	KeyNumbers   []int16
	IsDeferrable bool   // the primary key
	IsSubscribed bool   // a subscription writes it
	Replicator   string // an installed extension that replicates no table with REPLICA IDENTITY FULL, or ""
}

// A Leaf is a table that stores rows.
type Leaf struct {
	OID, File uint32
	SQL       string
	Identity  byte
	IsLogged  bool
	Toast     uint32   // OID of the table for its large values, or 0
	Key       []string // the columns that it logs, unless it logs whole rows
	IsNative  bool     // it was created as a partition and has its first file, so the WAL has had all its rows
	Link      int64    // the sum of the IDs of the transactions that have attached it and its ancestors, or 0
	IsLeaving bool     // it or an ancestor is being detached concurrently
}

// A Detail has the properties of a column.
type Detail struct {
	Number     int16
	Version    uint32
	CanToast   bool
	IsVirtual  bool
	IsReadable bool
	IsText     bool              // its type is one of strings
	Default    uint32            // OID of its default, or 0
	Labels     map[uint32]string // by OID, if the type is an enum, or has one below its domains and arrays
	Attributes string            // the attributes of the composite types in it
}

const describeProperties = `
SELECT relreplident, relpersistence = 'p',
	relkind = 'r' AND EXISTS (SELECT FROM pg_catalog.pg_inherits WHERE inhparent = c.oid),
	pg_has_role(relowner, 'USAGE'),
	coalesce((SELECT (indkey::int2[])[0:indnkeyatts - 1] FROM pg_catalog.pg_index WHERE indrelid = c.oid AND indisvalid
		AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END), '{}'),
	relreplident <> 'i' AND EXISTS (SELECT FROM pg_catalog.pg_index WHERE indrelid = c.oid AND indisprimary
		AND NOT indimmediate),
	EXISTS (SELECT FROM pg_catalog.pg_subscription_rel WHERE srrelid = c.oid),
	(SELECT coalesce(min(extname::text), '') FROM pg_catalog.pg_extension WHERE extname IN ('pglogical', 'pgactive'))
FROM pg_catalog.pg_class c WHERE oid = $1`

// The function pg_partition_tree would lock each partition. One that was attached has no column that has been inherited
// since the command that created its type.
const describeLeaves = `
WITH RECURSIVE tree (oid, link, is_leaving, is_native) AS (
	SELECT $1::oid, 0::int8, false, true
	UNION ALL SELECT inhrelid, link + i.xmin::text::int8, is_leaving OR inhdetachpending, is_native AND EXISTS (
		SELECT FROM pg_catalog.pg_class c JOIN pg_catalog.pg_type t ON t.oid = reltype
		JOIN pg_catalog.pg_attribute a ON attrelid = c.oid AND attinhcount > 0 AND a.xmin = t.xmin AND a.cmin = t.cmin
		WHERE c.oid = inhrelid AND t.xmin = i.xmin)
	FROM tree JOIN pg_catalog.pg_inherits i ON inhparent = tree.oid
)
SELECT c.oid, relfilenode, format('%I.%I', nspname, relname), relreplident, relpersistence = 'p' AND relkind = 'r',
	reltoastrelid, ARRAY(SELECT attname::text FROM pg_catalog.pg_index JOIN pg_catalog.pg_attribute
		ON attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
		WHERE indrelid = c.oid AND indisvalid AND indimmediate
			AND CASE relreplident WHEN 'i' THEN indisreplident WHEN 'd' THEN indisprimary END),
	is_native AND relfilenode = c.oid, link, is_leaving
FROM tree JOIN pg_catalog.pg_class c USING (oid) JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
WHERE relkind <> 'p' ORDER BY 3`

const describeDetails = `
SELECT attnum, xmin::text::oid, attstorage <> 'p', attgenerated = 'v',
	has_column_privilege(attrelid, attnum, 'SELECT') IS NOT FALSE,
	(SELECT typcategory = 'S' FROM pg_catalog.pg_type WHERE oid = atttypid),
	coalesce((SELECT oid FROM pg_catalog.pg_attrdef WHERE adrelid = attrelid AND adnum = attnum), 0), (
	WITH RECURSIVE types (oid) AS (
		SELECT atttypid UNION SELECT greatest(typbasetype, typelem) FROM types JOIN pg_catalog.pg_type USING (oid)
	)
	SELECT jsonb_object_agg(e.oid, enumlabel) FROM types JOIN pg_catalog.pg_enum e ON enumtypid = types.oid), (
	WITH RECURSIVE types (oid, attribute) AS (
		SELECT atttypid, NULL::text
		UNION SELECT coalesce(a.atttypid, greatest(typbasetype, typelem)), a.attrelid || '.' || a.attnum
		FROM types JOIN pg_catalog.pg_type USING (oid)
		LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = typrelid AND a.attnum > 0 AND NOT a.attisdropped
	)
	SELECT coalesce(string_agg(attribute, ' ' ORDER BY attribute COLLATE "C"), '') FROM types)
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
	if t.Security, err = t.RowSecurity(ctx, conn); err != nil {
		return nil, err
	}
	if err := t.findPublications(ctx, conn); err != nil {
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
	Columns  []schema.Column
	Snapshot bool
	Key      bool
	OldRows  bool // with each update and deletion
	IsScript bool // the reader could do with these in place of a key
}

// problems collects the reasons why a table cannot be followed.
type problems struct {
	table *Table
	err   error
}

func (p *problems) add(applies bool, format string, args ...any) {
	if applies {
		p.err = errors.Join(p.err, refuse("table %s %s", p.table.SQL, fmt.Sprintf(format, args...)))
	}
}

// Check returns the reasons why the rows of a table cannot be had. It applies at each start, and while a flow runs.
func (s *Server) Check(t *Table, n Needs) error {
	p := problems{table: t}
	p.add(t.Kind != 'r' && t.Kind != 'p', "is a view or a foreign table, which has no changes")
	if p.err != nil {
		return p.err
	}

	p.add(t.HasChildren, "has children by inheritance, whose changes the server sends under their own names; read "+
		"each of them separately. For a hypertable of TimescaleDB, read a plain table that a trigger fills")
	denied := slices.DeleteFunc(slices.Clone(t.Columns), func(c schema.Column) bool {
		return t.Details[c.Number].IsReadable || !slices.Contains(n.Columns, c) && !slices.Contains(t.Key, c)
	})
	p.add(n.Snapshot && len(denied) > 0, "may not be read; run: GRANT SELECT (%s) ON %s TO %s", schema.List(denied),
		t.SQL, s.User)
	p.add(n.Snapshot && t.Security.Remedy != "", "has row security, which would hide rows of the snapshot and none "+
		"of the changes; if only the flow has this user, run: %s", t.Security.Remedy)
	if n.OldRows {
		p.checkOldRows()
	} else {
		p.checkKey(n)
	}
	for _, l := range t.Leaves {
		p.add(!l.IsLogged, "is not in the WAL; when it may be locked for as long as a copy takes, run: %s",
			schema.Briefly("ALTER TABLE "+l.SQL+" SET LOGGED"))
	}
	for _, c := range t.Columns {
		isRead := slices.Contains(n.Columns, c) || slices.Contains(t.Key, c)
		p.add(isRead && c.Generated && (t.Details[c.Number].IsVirtual || s.Version < 18),
			"has the generated column %s, which the server does not send; %s", c.SQL,
			remedy.Say("remove its field"))
	}
	return p.err
}

// checkKey adds the reasons why changes would lack the key of their row.
func (p *problems) checkKey(n Needs) {
	t, orBag := p.table, ""
	if n.IsScript {
		orBag = ", or declare it without PRIMARY KEY"
	}
	p.add(t.IsDeferrable, "has a deferrable primary key, so two rows may have one key within a transaction; create "+
		"the key anew without DEFERRABLE%s", orBag)
	p.add(len(t.Key) == 0 && n.Key && !t.IsDeferrable, "has no primary key; %s%s", schema.AddPrimaryKey, orBag)
	p.add(t.Identity == 'n' || t.Identity == 'i' && len(t.Key) == 0, "logs no keys, so its updates would fail; run: %s",
		schema.Briefly("ALTER TABLE "+t.SQL+" REPLICA IDENTITY DEFAULT"))
	p.add(len(t.Key) == 0 && !n.Key && t.Identity == 'd', "has no key, so its updates would "+
		"fail; give it a primary key%s", t.orWholeRows())
	for _, l := range t.Leaves {
		lacks := func(c schema.Column) bool { return !slices.Contains(l.Key, c.Name) }
		p.add(len(l.Key) > 0 && slices.ContainsFunc(t.Key, lacks), "has the partition %s, which logs another key; "+
			"give it the replica identity of the table%s", l.SQL, t.orWholeRows())
	}
}

// checkOldRows adds the reason why changes would lack their old row. A partition that logs nothing can have no such
// changes; see [Table.Admit].
func (p *problems) checkOldRows() {
	t := p.table
	switch logsKeys := slices.ContainsFunc(t.Leaves, func(l Leaf) bool { return len(l.Key) > 0 }); {
	case t.Identity == 'f' && !logsKeys:
	case len(t.Key) > 0 && !t.IsDeferrable:
		p.add(true, "does not log whole rows; declare its PRIMARY KEY (%s)", schema.List(t.Key))
	case t.IsDeferrable:
		p.add(true, "has a deferrable primary key, so its updates would fail in a publication; create the key anew "+
			"without DEFERRABLE%s", t.orWholeRows())
	default:
		p.add(true, "has no key and does not log whole rows, which its updates need in a publication; give it a "+
			"primary key%s", t.orWholeRows())
	}
}

// Admit returns the reasons why a flow should not begin to follow a table: the application's updates would fail once
// it is published, or an update could lack a value of one of the columns whole. None of them makes a row wrong, so they
// do not stop a flow that has the table.
func (t *Table) Admit(whole []schema.Column) error {
	p := problems{table: t}
	isFull, hasPartial := t.Identity == 'f', t.Identity != 'f'
	for _, l := range t.Leaves {
		isFull, hasPartial = isFull || l.Identity == 'f', hasPartial || l.Identity != 'f'
		p.add(l.Identity != 'f' && len(l.Key) == 0, "has the partition %s, which logs no key, so its updates would "+
			"fail; give it the replica identity of the table%s", l.SQL, t.orWholeRows())
	}
	obstacle := t.obstacle()
	p.add(isFull && obstacle != "", "has REPLICA IDENTITY FULL, so its updates fail in a publication while %s; "+
		"change one of the two", obstacle)
	large := t.largeColumns(whole)
	p.add(hasPartial && len(large) > 0, "can have large values in %s, which the server leaves out when the key of "+
		"their row changes; use the option "+remedy.Say("postgres.FixedKeys if keys never change")+"%s",
		strings.Join(large, ", "), t.orWholeRows())
	return p.err
}

// largeColumns returns those columns outside the key whose values may be stored apart from their rows.
func (t *Table) largeColumns(columns []schema.Column) (names []string) {
	if len(t.Leaves) > 0 && !slices.ContainsFunc(t.Leaves, func(l Leaf) bool { return l.Toast != 0 }) {
		return nil
	}
	for _, c := range columns {
		if t.Details[c.Number].CanToast && !slices.Contains(t.Key, c) {
			names = append(names, c.SQL)
		}
	}
	return names
}

// obstacle returns why the server would refuse the updates of the published table with REPLICA IDENTITY FULL, or "".
func (t *Table) obstacle() string {
	for _, c := range t.Columns {
		if t.Details[c.Number].IsVirtual {
			return "it has the virtual column " + c.SQL
		}
	}
	if t.Narrow != "" {
		return "publication " + t.Narrow + " has a list of its columns, or lacks its generated columns"
	}
	return ""
}

// orWholeRows ends a remedy with the statements that have the server send the old row with each change, or with the
// reason why they would do harm.
func (t *Table) orWholeRows() string {
	if obstacle := t.obstacle(); obstacle != "" {
		return ". REPLICA IDENTITY FULL would make its updates fail while " + obstacle
	}
	if t.Replicator != "" && len(t.Key) > 0 {
		return ". REPLICA IDENTITY FULL would hide its key from the extension " + t.Replicator
	}
	if t.IsSubscribed && slices.ContainsFunc(t.Leaves, func(l Leaf) bool { return l.Identity == 'i' }) {
		return ". REPLICA IDENTITY FULL would take the index from the subscription that writes it"
	}
	var statements []string
	if t.Identity != 'f' {
		statements = append(statements, "ALTER TABLE "+t.SQL+" REPLICA IDENTITY FULL")
	}
	for _, l := range t.Leaves {
		if l.OID != t.OID && l.Identity != 'f' {
			statements = append(statements, "ALTER TABLE "+l.SQL+" REPLICA IDENTITY FULL")
		}
	}
	if t.Shared != "" {
		return ", or if the subscribers of publication " + t.Shared + " may get whole old rows, run: " +
			schema.Briefly(statements...)
	}
	return ", or run: " + schema.Briefly(statements...)
}

// logsGenerated reports whether the replica identity of the table has a generated column.
func (t *Table) logsGenerated() bool {
	columns := t.Key
	if t.Identity == 'f' || slices.ContainsFunc(t.Leaves, func(l Leaf) bool { return l.Identity == 'f' }) {
		columns = t.Columns
	}
	return slices.ContainsFunc(columns, func(c schema.Column) bool { return c.Generated })
}
