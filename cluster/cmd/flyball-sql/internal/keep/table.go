package keep

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// maxName is the length of PostgreSQL's longest name, in bytes.
const maxName = 63

// withSuffix appends to a name. If the result is too long, a hash replaces the end of the name.
func withSuffix(name, suffix string) string {
	if len(name+suffix) <= maxName {
		return name + suffix
	}
	suffix = fmt.Sprintf("_%08x%s", crc32.ChecksumIEEE([]byte(name)), suffix)
	return strings.ToValidUTF8(name[:maxName-len(suffix)], "") + suffix
}

// A tablePlan has the changes that a revision makes to the tables of a view, besides creating a missing one.
type tablePlan struct {
	additions []column // that the target lacks
	obsolete  relation // a successor that is no longer needed
	replaces  bool     // the successor is complete, and takes the place of the target
}

// A column is a column of a view or a table.
type column struct{ Name, Definition string }

const listColumns = `
SELECT attname::text, format('%I %s%s', attname, format_type(atttypid, atttypmod),
	' COLLATE ' || nullif(attcollation, 0)::regcollation)
FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum`

func (d *database) columnsOf(ctx context.Context, r relation) (all []column, err error) {
	err = d.atomically(ctx, func() error {
		rows, _ := d.Query(ctx, listColumns, fmt.Sprint(r.OID)) // rows has the error
		all, err = pgx.CollectRows(rows, pgx.RowToStructByPos[column])
		return err
	})
	return all, err
}

// columnsOfQuery finds the columns by a view that it does not commit.
func (d *database) columnsOfQuery(ctx context.Context, query string) ([]column, error) {
	defer func() { _ = d.exec(ctx, "ROLLBACK") }() // it fails only with the connection
	err := d.exec(ctx, "BEGIN; "+limitLocks+"; CREATE VIEW pg_temp.flyball_query AS "+query+"; SET LOCAL search_path = ''")
	if err != nil {
		return nil, err
	}
	rows, _ := d.Query(ctx, listColumns, "pg_temp.flyball_query") // rows has the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[column])
}

func definitionsOf(columns []column) (all []string) {
	for _, c := range columns {
		all = append(all, c.Definition)
	}
	return all
}

func namesOf(columns []column) (all []string) {
	for _, c := range columns {
		all = append(all, c.Name)
	}
	return all
}

// planTable decides how a view gets a table with its columns. Was is the view as it is stored.
func (k *keeper) planTable(ctx context.Context, v, was *view) error {
	d := &k.db
	want, err := d.columnsOf(ctx, v.Source)
	if err != nil {
		return err
	}
	if v.Target.OID == 0 {
		v.Columns = namesOf(want)
		v.abandonSuccessor()
		return k.nameTable(ctx, v)
	}
	have, err := d.columnsOf(ctx, v.Target)
	if err != nil {
		return err
	}
	if v.Columns == nil && v.Query != was.Query { // release 0.6.0 has not stored them
		v.Columns = namesOf(have)
	}

	var added []string // by the user
	have = slices.DeleteFunc(have, func(c column) bool {
		isAdded := !slices.Contains(v.Columns, c.Name) && !slices.Contains(namesOf(want), c.Name)
		if isAdded {
			added = append(added, c.Name)
		}
		return isAdded
	})
	if len(have) > len(want) || !slices.Equal(have, want[:len(have)]) {
		err := d.planSuccessor(ctx, v, want, added)
		if v.plan.replaces = v.plan.replaces && !k.blockage.isOn(); v.plan.replaces {
			v.Columns = namesOf(want)
		}
		return err
	}
	if len(want) > len(have) && k.blockage.isOn() {
		return fmt.Errorf("the table gets its new columns later: %v", errTableInUse)
	}
	v.Columns, v.plan.additions = namesOf(want), want[len(have):]
	v.abandonSuccessor()
	return nil
}

// listObstacles has the privileges that the user lacks to create the table $2.$3 for the view $1.
const listObstacles = `
SELECT reason FROM format('%I.%I', $2::text, $3::text) t, quote_ident(current_user) me, LATERAL (VALUES
	(NOT has_table_privilege($1::oid, 'SELECT'),
		format('user %s may not read the view; run: GRANT SELECT ON %s TO %1$s', me, $1::regclass)),
	(NOT (has_schema_privilege($2, 'CREATE') AND has_schema_privilege($2, 'USAGE')),
		format('user %s may not create %s; run: GRANT USAGE, CREATE ON SCHEMA %I TO %1$s', me, t, $2)),
	(NOT has_database_privilege(current_database(), 'TEMPORARY')
		OR NOT has_database_privilege(current_database(), 'CREATE') AND to_regnamespace('flyball_keep') IS NULL,
		format('user %s needs a schema and temporary tables; run: GRANT CREATE, TEMPORARY ON DATABASE %I TO %1$s',
			me, current_database()))
) r (applies, reason) WHERE applies`

// nameTable names the table of a view that has none. One that was dropped gets its name again if that is free, because
// the application reads it by that.
func (k *keeper) nameTable(ctx context.Context, v *view) error {
	const isFree = `SELECT EXISTS (SELECT FROM pg_namespace n WHERE nspname = $1
		AND NOT EXISTS (SELECT FROM pg_class WHERE relname = $2 AND relnamespace = n.oid))`
	for _, r := range []relation{
		{Schema: v.TableSchema, Name: v.TableName}, {Schema: v.Source.Schema, Name: withSuffix(v.Source.Name, k.Suffix)},
	} {
		var ok bool
		if err := k.db.QueryRow(ctx, isFree, r.Schema, r.Name).Scan(&ok); err != nil {
			return err
		}
		v.Target = r
		if !ok {
			continue
		}
		obstacles, err := k.db.texts(ctx, listObstacles, v.Source.OID, r.Schema, r.Name)
		if len(obstacles) > 0 {
			return accessError{errors.New(strings.Join(obstacles, "\n"))}
		}
		return err
	}
	return fmt.Errorf("%s.%s exists, and keep has not made it; rename it, or choose another name with -suffix",
		v.Target.Schema, v.Target.Name)
}

var errTableInUse = errors.New("another session, such as that of pg_dump, has long been using the table")

// A blockage puts off the changes of tables that are in use for long. Otherwise no other view would be revised, and
// readers would queue behind each attempt.
type blockage struct{ since, until time.Time }

// longUse is the time for which revisions try a lock, before they go on without it for a retryPeriod.
const longUse = 3 * time.Second

func (b *blockage) isOn() bool { return time.Now().Before(b.until) }

// note records the outcome of a revision.
func (b *blockage) note(err error) {
	switch {
	case err == nil && !b.isOn():
		b.since = time.Time{}
	case !errors.Is(err, errTableInUse):
	case b.since.IsZero():
		b.since = time.Now()
	case time.Since(b.since) >= longUse:
		b.until = time.Now().Add(retryPeriod)
	}
}

// lockTables locks the tables that a revision alters or drops. It has the time to outwait brief readers, because it
// holds no other lock so far.
func (d *database) lockTables(ctx context.Context, views, removed []*view) error {
	var tables []relation
	for _, v := range views {
		if v.plan.replaces {
			tables = append(tables, v.Successor)
		}
		tables = append(tables, v.plan.obsolete)
		if v.plan.replaces || len(v.plan.additions) > 0 {
			tables = append(tables, v.Target)
		}
	}
	for _, v := range removed {
		tables = append(tables, v.Successor, v.Target)
	}
	var names []string
	for _, t := range tables {
		if t.OID != 0 {
			names = append(names, t.SQL)
		}
	}
	if names == nil {
		return nil
	}
	err := d.exec(ctx, "SET LOCAL lock_timeout = 0; SET LOCAL statement_timeout = '500ms'; LOCK "+
		strings.Join(names, ", ")+"; SET LOCAL statement_timeout = 0; "+limitLocks)
	if serverError(err).Code == queryCanceled && ctx.Err() == nil {
		return fmt.Errorf("%s: %w", strings.Join(names, ", "), errTableInUse)
	}
	return err
}

// copyIndexes has the statements that give the new table $2 the indexes of the view $1. None is unique, because two rows
// may swap their values within a commit.
const copyIndexes = `
SELECT format('CREATE INDEX ON %s %s', $2::oid::regclass, substr(def, strpos(def, head) + length(head)))
FROM pg_index JOIN pg_class c ON c.oid = indexrelid, pg_get_indexdef(indexrelid) def,
	format(' INDEX %I ON %s ', relname, indrelid::regclass) head
WHERE indrelid = $1 AND indisvalid GROUP BY 1`

// revokeDefaults has the statements that revoke the default privileges on table $1.
const revokeDefaults = `
SELECT DISTINCT format('REVOKE ALL ON %s FROM %s', oid::regclass, ` + granteeSQL + `)
FROM pg_class, aclexplode(relacl) WHERE oid = $1 AND grantee <> relowner`

const noteLedger = `
INSERT INTO flyball_keep.ledgers SELECT $1::text WHERE to_regclass(quote_ident($1) || '.flyball_ledger') IS NULL
ON CONFLICT DO NOTHING`

// makeTable carries out the plan of planTable.
func (k *keeper) makeTable(ctx context.Context, j *job, v *view) (err error) {
	d, plan := &k.db, v.plan
	v.plan = tablePlan{}
	if plan.obsolete.OID != 0 {
		if err := d.exec(ctx, "DROP TABLE "+plan.obsolete.SQL); err != nil {
			return err
		}
	}
	if v.IsSuspended {
		return nil
	}
	if j.Ledger == "" {
		if err := d.exec(ctx, noteLedger, v.Target.Schema); err != nil {
			return err
		}
	}
	switch {
	case plan.replaces:
		return k.replaceTable(ctx, v)
	case v.Successor.Name != "" && v.Successor.OID == 0:
		return d.createSuccessor(ctx, v)
	case len(plan.additions) > 0:
		return d.exec(ctx, "ALTER TABLE "+v.Target.SQL+" ADD "+strings.Join(definitionsOf(plan.additions), ", ADD "))
	case v.Target.OID != 0:
		return nil
	}
	if v.Target, err = d.createTable(ctx, v.Target, v.Source); err != nil {
		return err
	}
	return d.execEach(ctx, copyIndexes, v.Source.OID, v.Target.OID)
}

// createTable creates a table with the columns of a view, and without privileges.
func (d *database) createTable(ctx context.Context, table, view relation) (_ relation, err error) {
	// Without a replica identity, a publication of all tables would make updates fail.
	const create = "CREATE TABLE %s (LIKE %s INCLUDING COMMENTS); ALTER TABLE %[1]s REPLICA IDENTITY FULL"
	name := identifier(table.Schema, table.Name)
	if err := d.exec(ctx, fmt.Sprintf(create, name, view.SQL)); err != nil {
		return table, err
	}
	if table, err = d.find(ctx, name); err != nil {
		return table, err
	}
	return table, d.execEach(ctx, revokeDefaults, table.OID)
}

// swapAdvice returns the statements that give the table the name of its view, with their caveats.
func (v *view) swapAdvice() string {
	advice := "to serve the view's queries from the table, swap their names; other views go on reading the view"
	if v.Source.Kind == "m" {
		advice += ", and a scheduled REFRESH will fail"
	}
	return fmt.Sprintf("%s:\n  BEGIN; ALTER TABLE %s RENAME TO %s; ALTER TABLE %s RENAME TO %s; COMMIT;", advice,
		v.Source.SQL, identifier(withSuffix(v.Source.Name, "_view")), v.Target.SQL, identifier(v.Source.Name))
}
