package keep

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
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

// listObstacles has the reasons why the user cannot create the table $2.$3 for the view $1.
const listObstacles = `
SELECT reason FROM format('%I.%I', $2::text, $3::text) t, quote_ident(current_user) me, LATERAL (VALUES
	(EXISTS (SELECT FROM pg_class WHERE relname = $3 AND relnamespace = quote_ident($2)::regnamespace),
		format('%s exists, and keep has not made it; rename it, or choose another name with -suffix', t)),
	(NOT has_table_privilege($1::oid, 'SELECT'),
		format('user %s may not read the view; run: GRANT SELECT ON %s TO %1$s', me, $1::regclass)),
	(NOT (has_schema_privilege($2, 'CREATE') AND has_schema_privilege($2, 'USAGE')),
		format('user %s may not create %s; run: GRANT USAGE, CREATE ON SCHEMA %I TO %1$s', me, t, $2)),
	(NOT has_database_privilege(current_database(), 'TEMPORARY')
		OR NOT has_database_privilege(current_database(), 'CREATE') AND to_regnamespace('flyball_keep') IS NULL,
		format('user %s needs a schema and temporary tables; run: GRANT CREATE, TEMPORARY ON DATABASE %I TO %1$s',
			me, current_database()))
) r (applies, reason) WHERE applies`

const listColumns = `
SELECT format('%I %s%s', attname, format_type(atttypid, atttypmod),
	' COLLATE ' || nullif(attcollation, 0)::regcollation)
FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`

// planTable names the table of a view if it has none, or finds the columns that it lacks.
func (k *keeper) planTable(ctx context.Context, v *view) error {
	d := &k.db
	if v.Target.OID == 0 {
		v.Target = relation{Schema: v.Source.Schema, Name: withSuffix(v.Source.Name, k.Suffix)}
		obstacles, err := d.texts(ctx, listObstacles, v.Source.OID, v.Target.Schema, v.Target.Name)
		if len(obstacles) > 0 {
			return errors.New(strings.Join(obstacles, "\n"))
		}
		return err
	}
	want, have, err := d.columns(ctx, v)
	if err != nil {
		return err
	}
	if len(have) > len(want) || !slices.Equal(have, want[:len(have)]) {
		return fmt.Errorf("the view has other columns now; for a new table, run: DROP TABLE %s", v.Target.SQL)
	}
	v.additions = want[len(have):]
	return nil
}

// columns returns the column definitions of a table's input, and of the table.
func (d *database) columns(ctx context.Context, v *view) (want, have []string, err error) {
	err = d.atomically(ctx, func() (err error) {
		if want, err = d.texts(ctx, listColumns, v.input.OID); err == nil {
			have, err = d.texts(ctx, listColumns, v.Target.OID)
		}
		return err
	})
	return want, have, err
}

// equipTable has the statements that give the new table $2 the indexes of the view $1, and revoke default privileges.
// No index is unique, because two rows may swap their values within a commit.
const equipTable = `
SELECT format('CREATE INDEX ON %s %s', $2::oid::regclass, substr(def, strpos(def, head) + length(head)))
FROM pg_index JOIN pg_class c ON c.oid = indexrelid, pg_get_indexdef(indexrelid) def,
	format(' INDEX %I ON %s ', relname, indrelid::regclass) head
WHERE indrelid = $1 AND indisvalid
UNION SELECT format('REVOKE ALL ON %s FROM %s', oid::regclass, ` + granteeSQL + `)
FROM pg_class, aclexplode(relacl) WHERE oid = $2 AND grantee <> relowner`

const noteLedger = `
INSERT INTO flyball_keep.ledgers SELECT $1::text WHERE to_regclass(quote_ident($1) || '.flyball_ledger') IS NULL
ON CONFLICT DO NOTHING`

// makeTable carries out the plan of planTable.
func (d *database) makeTable(ctx context.Context, v *view) (err error) {
	table := identifier(v.Target.Schema, v.Target.Name)
	if err := d.exec(ctx, noteLedger, v.Target.Schema); err != nil {
		return err
	}
	if len(v.additions) > 0 {
		return d.exec(ctx, "ALTER TABLE "+table+" ADD "+strings.Join(v.additions, ", ADD "))
	}
	if v.Target.OID != 0 {
		return nil
	}
	// Without a replica identity, a publication of all tables would make updates fail.
	const create = "CREATE TABLE %s (LIKE %s INCLUDING COMMENTS); ALTER TABLE %[1]s REPLICA IDENTITY FULL"
	if err := d.exec(ctx, fmt.Sprintf(create, table, v.Source.SQL)); err != nil {
		return err
	}
	if v.Target, err = d.find(ctx, table); err != nil {
		return err
	}
	return d.execEach(ctx, equipTable, v.Source.OID, v.Target.OID)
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
