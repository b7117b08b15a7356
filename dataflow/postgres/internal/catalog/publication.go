package catalog

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Publication is the publication of a source.
type Publication struct {
	Name         string
	Exists       bool
	IsWhole      bool // it has all kinds of changes
	HasGenerated bool // it has stored generated columns
	Members      map[uint32]Member
}

// A Member is a table whose changes are published under its own name.
type Member struct {
	Table     uint32
	SQL       string
	Entry     uint32  // OID of the entry for the table, or of the publication if it has whole schemas
	Columns   []int16 // nil unless the entry lists them
	HasFilter bool
	IsHidden  bool // the user may not use its schema
}

// Columns that only some versions have are read through to_jsonb.
const describePublication = `
SELECT pubinsert AND pubupdate AND pubdelete AND pubtruncate, coalesce(to_jsonb(p) ->> 'pubgencols' = 's', false)
FROM pg_catalog.pg_publication p WHERE pubname = $1`

// describeMembers finds the tables of the view pg_publication_tables, which would lock each of them. Lines has each
// table that is named, and each partition below it, with that table.
const describeMembers = `
WITH RECURSIVE p AS (SELECT * FROM pg_catalog.pg_publication WHERE pubname = $1), named (oid, is_whole) AS (
	SELECT c.oid, true FROM p, pg_catalog.pg_class c
	WHERE relkind IN ('r', 'p') AND relpersistence = 'p' AND c.oid >= 16384
		AND (puballtables OR (p.oid, relnamespace) IN (TABLE schemas))
	UNION ALL SELECT prrelid, false FROM p JOIN pg_catalog.pg_publication_rel ON prpubid = p.oid
), lines (oid, top, is_whole) AS (
	SELECT oid, oid, is_whole FROM named
	UNION ALL SELECT inhrelid, top, is_whole FROM lines JOIN pg_catalog.pg_inherits ON inhparent = lines.oid
		JOIN pg_catalog.pg_class c ON c.oid = inhrelid AND relispartition
), found AS (SELECT oid, bool_and(oid = top) AS is_top, bool_or(is_whole) AS is_whole FROM lines GROUP BY oid)
SELECT c.oid, format('%I.%I', nspname, relname), coalesce(r.oid, p.oid), nullif(to_jsonb(r) -> 'prattrs', 'null'),
	to_jsonb(r) ->> 'prqual' IS NOT NULL AND NOT is_whole, NOT has_schema_privilege(relnamespace, 'USAGE')
FROM found JOIN pg_catalog.pg_class c USING (oid) JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace CROSS JOIN p
LEFT JOIN pg_catalog.pg_publication_rel r ON prpubid = p.oid AND prrelid = c.oid
WHERE CASE WHEN pubviaroot THEN is_top ELSE relkind <> 'p' END`

// withSchemas defines the table "schemas" for a query. It has the publications of whole schemas, from version 15 on.
func withSchemas(conn *pgx.Conn, query string) string {
	schemas := "SELECT pnpubid, pnnspid FROM pg_catalog.pg_publication_namespace"
	if strings.HasPrefix(conn.PgConn().ParameterStatus("server_version"), "14") {
		schemas = "SELECT 0::oid, 0::oid"
	}
	return "WITH schemas AS (" + schemas + ") SELECT * FROM (" + query + ") q"
}

// DescribePublication returns the publication with a name, which need not exist. It locks no table.
func DescribePublication(ctx context.Context, conn *pgx.Conn, name string) (*Publication, error) {
	p := &Publication{Name: name, Members: map[uint32]Member{}}
	err := conn.QueryRow(ctx, describePublication, name).Scan(&p.IsWhole, &p.HasGenerated)
	if errors.Is(err, pgx.ErrNoRows) {
		return p, nil
	}
	if err != nil {
		return nil, err
	}
	p.Exists = true
	rows, _ := conn.Query(ctx, withSchemas(conn, describeMembers), name) // rows has the error
	members, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Member])
	for _, m := range members {
		p.Members[m.Table] = m
	}
	return p, err
}

// findPublication has a publication of updates or deletions that has one of the tables $1, or one above them.
const findPublication = `
WITH RECURSIVE family (oid) AS (
	SELECT unnest($1::oid[]) UNION SELECT inhparent FROM family JOIN pg_catalog.pg_inherits ON inhrelid = family.oid
)
SELECT coalesce(min(quote_ident(pubname)), '')
FROM family JOIN pg_catalog.pg_class c USING (oid) CROSS JOIN pg_catalog.pg_publication p
LEFT JOIN pg_catalog.pg_publication_rel r ON prpubid = p.oid AND prrelid = c.oid
WHERE (pubupdate OR pubdelete) AND (puballtables OR r.oid IS NOT NULL OR (p.oid, relnamespace) IN (TABLE schemas))`

// findNarrow has such a publication with a list of columns. If $2 is true it also has one without generated columns.
const findNarrow = findPublication + `
	AND (to_jsonb(r) ->> 'prattrs' IS NOT NULL OR $2 AND to_jsonb(p) ->> 'pubgencols' <> 's')`

// findShared has such a publication unless its name shows that a source created it.
const findShared = findPublication + ` AND NOT starts_with(pubname, 'flyball_')`

// findPublications sets [Table.Narrow] and [Table.Shared].
func (t *Table) findPublications(ctx context.Context, conn *pgx.Conn) error {
	tables := []uint32{t.OID}
	for _, l := range t.Leaves {
		tables = append(tables, l.OID)
	}
	hasGenerated := slices.ContainsFunc(t.Columns, func(c schema.Column) bool { return c.Generated })
	query := withSchemas(conn, "SELECT ("+findNarrow+") AS narrow, ("+findShared+") AS shared")
	return conn.QueryRow(ctx, query, tables, hasGenerated).Scan(&t.Narrow, &t.Shared)
}

func (p *Publication) sql() string { return pgx.Identifier{p.Name}.Sanitize() }

// options returns the options that a publication needs.
func (s *Server) options() string {
	const all = "publish = 'insert, update, delete, truncate', publish_via_partition_root = true"
	if s.Version >= 18 {
		return "(" + all + ", publish_generated_columns = stored)"
	}
	return "(" + all + ")"
}

// Publish returns the statement that adds tables to a publication, or "" if it has them all.
func (s *Server) Publish(p *Publication, tables []*Table) string {
	var names []string
	for _, t := range tables {
		if _, ok := p.Members[t.OID]; !ok && !slices.Contains(names, t.SQL) {
			names = append(names, t.SQL)
		}
	}
	switch list := strings.Join(names, ", "); {
	case len(names) == 0:
		return ""
	case p.Exists && slices.ContainsFunc(tables, func(t *Table) bool { return s.breaksUpdates(p, t) }):
		return "ALTER PUBLICATION " + p.sql() + " SET " + s.options() + "; ALTER PUBLICATION " + p.sql() +
			" ADD TABLE " + list
	case p.Exists:
		return "ALTER PUBLICATION " + p.sql() + " ADD TABLE " + list
	default:
		return "CREATE PUBLICATION " + p.sql() + " FOR TABLE " + list + " WITH " + s.options()
	}
}

// breaksUpdates reports whether the server would refuse the updates of a table in a publication.
func (s *Server) breaksUpdates(p *Publication, t *Table) bool {
	return s.Version >= 18 && !p.HasGenerated && t.logsGenerated()
}

// Withdraw returns the statements that remove all other tables from a publication. Each locks only one table. A
// table that the user may not name stays, and the source ignores its changes.
func (p *Publication) Withdraw(keep []*Table) (statements []string) {
	for oid, m := range p.Members {
		if !m.IsHidden && !slices.ContainsFunc(keep, func(t *Table) bool { return t.OID == oid }) {
			statements = append(statements, "ALTER PUBLICATION "+p.sql()+" DROP TABLE ONLY "+m.SQL)
		}
	}
	return statements
}

// CheckOwner returns an error unless the user may publish the tables.
func (s *Server) CheckOwner(tables []*Table) error {
	byOwner := "use the option " + remedy.Say(`postgres.Publication("flyball")`) +
		" after the owner of the tables has run: "
	statement := s.Publish(&Publication{Name: "flyball"}, tables)
	if i := slices.IndexFunc(tables, func(t *Table) bool { return !t.IsOwned }); i >= 0 {
		return refuse("user %s does not own table %s, so it cannot publish it; %s", s.User, tables[i].SQL,
			byOwner+statement)
	}
	if !s.MayCreate {
		return refuse("user %s may not create a publication; run: GRANT CREATE ON DATABASE %s TO %[1]s", s.User,
			s.Database)
	}
	return nil
}

// CheckPublish returns an error unless the user may add tables to the source's own publication, which need not exist.
func (s *Server) CheckPublish(p *Publication, tables []*Table) error {
	if !p.Exists {
		return s.CheckOwner(tables)
	}
	for _, t := range tables {
		if _, isMember := p.Members[t.OID]; !isMember && !t.IsOwned {
			return refuse("user %s does not own table %s, so it cannot publish it; as a superuser, or as a member of "+
				"both roles, run: %s", s.User, t.SQL, s.Publish(p, tables))
		}
	}
	return nil
}

// CheckMember returns an error unless a publication has all changes of some columns of a table.
//
// The options of a publication apply to all its tables, and the server refuses the updates of those that they do not
// suit. So the error names other options only for a publication that has no other table.
func (s *Server) CheckMember(p *Publication, t *Table, columns []schema.Column) error {
	const unshared = "unless others subscribe to it, run: "
	m, isMember := p.Members[t.OID]
	own, isNarrowed := 0, m.HasFilter || m.Columns != nil // members that are the table or its partitions
	for oid, m := range p.Members {
		if oid == t.OID || slices.ContainsFunc(t.Leaves, func(l Leaf) bool { return l.OID == oid }) {
			own, isNarrowed = own+1, isNarrowed || m.HasFilter || m.Columns != nil
		}
	}
	lacksColumn := m.Columns != nil &&
		slices.ContainsFunc(columns, func(c schema.Column) bool { return !slices.Contains(m.Columns, c.Number) })
	readsGenerated := slices.ContainsFunc(columns, func(c schema.Column) bool { return c.Generated })
	isWidened := !isMember || m.HasFilter || lacksColumn // the remedy publishes the table without a list of columns
	lacksOption := !p.IsWhole || !isMember && own > 0 || isWidened && s.breaksUpdates(p, t) ||
		readsGenerated && !p.HasGenerated && (isWidened || m.Columns == nil)

	switch lacksOption = lacksOption && p.Exists; {
	case lacksOption && (len(p.Members) > own || isNarrowed):
		return refuse("publication %s lacks changes of table %s, and other options could make updates of its tables "+
			"fail; give the feed another publication, of all its tables, WITH %s", p.sql(), t.SQL, s.options())
	case lacksOption:
		return refuse("publication %s lacks changes of table %s; "+unshared+"ALTER PUBLICATION %[1]s SET %[3]s",
			p.sql(), t.SQL, s.options())
	case !isMember:
		return refuse("publication %s does not have table %s under its own name; if it is no partition of a table "+
			"there, and "+unshared+"%s", p.sql(), t.SQL, s.Publish(p, []*Table{t}))
	case isWidened:
		return refuse("publication %s has only some rows or columns of table %s; "+unshared+"BEGIN; ALTER PUBLICATION "+
			"%[1]s DROP TABLE %[2]s; ALTER PUBLICATION %[1]s ADD TABLE %[2]s; COMMIT", p.sql(), t.SQL)
	}
	return nil
}
