package catalog

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A Publication is the publication of a source.
type Publication struct {
	Name    string
	Exists  bool
	IsWhole bool // it has all kinds of changes
	Members map[uint32]Member
}

// A Member is a table whose changes are published under its own name.
type Member struct {
	Table     uint32
	SQL       string
	Entry     uint32   // OID of the entry for the table, or of the publication if it has whole schemas
	Columns   []string // nil if the server has no lists of columns
	HasFilter bool
}

const describePublication = `
SELECT pubinsert AND pubupdate AND pubdelete AND pubtruncate FROM pg_catalog.pg_publication WHERE pubname = $1`

// The columns attnames and rowfilter exist from version 15 on.
const describeMembers = `
SELECT c.oid, format('%I.%I', schemaname, tablename), coalesce(r.oid, p.oid), to_jsonb(t) -> 'attnames',
	to_jsonb(t) ->> 'rowfilter' IS NOT NULL
FROM pg_catalog.pg_publication_tables t JOIN pg_catalog.pg_publication p USING (pubname)
JOIN pg_catalog.pg_namespace n ON nspname = schemaname
JOIN pg_catalog.pg_class c ON relnamespace = n.oid AND relname = tablename
LEFT JOIN pg_catalog.pg_publication_rel r ON prpubid = p.oid AND prrelid = c.oid
WHERE pubname = $1`

// DescribePublication returns the publication with a name, which need not exist.
func DescribePublication(ctx context.Context, conn *pgx.Conn, name string) (*Publication, error) {
	p := &Publication{Name: name, Members: map[uint32]Member{}}
	err := conn.QueryRow(ctx, describePublication, name).Scan(&p.IsWhole)
	if errors.Is(err, pgx.ErrNoRows) {
		return p, nil
	}
	if err != nil {
		return nil, err
	}
	p.Exists = true
	rows, _ := conn.Query(ctx, describeMembers, name) // rows has the error
	members, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Member])
	for _, m := range members {
		p.Members[m.Table] = m
	}
	return p, err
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
	case p.Exists:
		return "ALTER PUBLICATION " + p.sql() + " ADD TABLE " + list
	default:
		return "CREATE PUBLICATION " + p.sql() + " FOR TABLE " + list + " WITH " + s.options()
	}
}

// Withdraw returns the statement that removes all other tables from a publication, or "" if it has none.
func (p *Publication) Withdraw(keep []*Table) string {
	var names []string
	for oid, m := range p.Members {
		if !slices.ContainsFunc(keep, func(t *Table) bool { return t.OID == oid }) {
			names = append(names, m.SQL)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "ALTER PUBLICATION " + p.sql() + " DROP TABLE " + strings.Join(names, ", ")
}

// CheckOwner returns an error unless the user may publish the tables.
func (s *Server) CheckOwner(tables []*Table) error {
	const byOwner = `use the option postgres.Publication("flyball") after the owner of the tables has run: `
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

// CheckMember returns an error unless a publication has all changes of some columns of a table.
func (s *Server) CheckMember(p *Publication, t *Table, columns []schema.Column) error {
	m, isMember := p.Members[t.OID]
	hasPartition := slices.ContainsFunc(t.Leaves, func(l Leaf) bool { return p.Members[l.OID].Table != 0 })
	missing := slices.IndexFunc(columns, func(c schema.Column) bool {
		return m.Columns != nil && !slices.Contains(m.Columns, c.Name)
	})
	switch {
	case p.Exists && !p.IsWhole, !isMember && hasPartition, missing >= 0 && columns[missing].Generated:
		return refuse("publication %s lacks changes of table %s; run: ALTER PUBLICATION %[1]s SET %[3]s", p.sql(),
			t.SQL,
			s.options())
	case !isMember:
		return refuse("publication %s does not have table %s under its own name; unless it is a partition of a table "+
			"there, run: %s", p.sql(), t.SQL, s.Publish(p, []*Table{t}))
	case m.HasFilter, missing >= 0:
		return refuse("publication %s has only some rows or columns of table %s; run: ALTER PUBLICATION %[1]s DROP "+
			"TABLE %[2]s; ALTER PUBLICATION %[1]s ADD TABLE %[2]s", p.sql(), t.SQL)
	}
	return nil
}
