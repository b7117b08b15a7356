package keep

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Successors
//
// If a view gets other columns, the script writes a new table in the schema flyball_keep, while readers still have the
// old one. Once that successor has a complete result, one transaction drops the old table, and gives the successor its
// name, its indexes and its grants.

// written returns the table that the script writes.
func (v *view) written() relation {
	if v.Successor.Name != "" && !v.plan.replaces {
		return v.Successor
	}
	return v.Target
}

// abandonSuccessor lets the script write the target again.
func (v *view) abandonSuccessor() {
	if v.Successor.OID != 0 {
		v.plan.obsolete, v.isRedefined = v.Successor, true
	}
	v.Successor, v.plan.replaces = relation{}, false
}

// listDependents has the user's objects that table $1 would take along or leave broken, each with the statement that
// removes it. Indexes and constraints that concern only the table's own rows are copied.
const listDependents = `
SELECT DISTINCT CASE WHEN ev_type = '1' THEN pg_describe_object('pg_class'::regclass, ev_class, 0)
		ELSE pg_describe_object(classid, objid, objsubid) END,
	CASE WHEN ev_type = '1' THEN format('DROP %s %s', upper((pg_identify_object('pg_class'::regclass, ev_class, 0)).type),
			ev_class::regclass)
		WHEN k.oid IS NOT NULL THEN format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname)
		WHEN p.oid IS NOT NULL THEN format('ALTER PUBLICATION %I DROP TABLE %s', pubname, $1::oid::regclass)
		WHEN objsubid > 0 THEN format('ALTER TABLE %s DROP %I', objid::regclass, address.object_names[3])
		ELSE format('DROP %s %s', replace(upper(o.type), ' OBJECT', ''), o.identity) END
FROM pg_depend d CROSS JOIN pg_identify_object(classid, objid, objsubid) o
CROSS JOIN pg_identify_object_as_address(classid, objid, objsubid) address
LEFT JOIN pg_rewrite w ON classid = 'pg_rewrite'::regclass AND w.oid = objid
LEFT JOIN pg_constraint k ON classid = 'pg_constraint'::regclass AND k.oid = objid
LEFT JOIN pg_publication_rel r ON classid = 'pg_publication_rel'::regclass AND r.oid = objid
LEFT JOIN pg_publication p ON p.oid = prpubid
WHERE (refclassid, refobjid) IN (('pg_class'::regclass, $1), ('pg_type'::regclass, (SELECT reltype FROM pg_class WHERE oid = $1)))
	AND deptype IN ('n', 'a') AND o.type NOT IN ('index', 'default value', 'sequence') AND coalesce(contype, 'f') = 'f'
	AND NOT EXISTS (SELECT FROM pg_trigger WHERE classid = 'pg_trigger'::regclass AND oid = objid AND tgisinternal)
UNION SELECT 'its row security', format('ALTER TABLE %s DISABLE ROW LEVEL SECURITY', oid::regclass)
FROM pg_class WHERE oid = $1 AND relrowsecurity
ORDER BY 1`

// planSuccessor plans a successor with some columns, or its replacement of the target. Added has the columns that the
// user has given the target.
func (d *database) planSuccessor(ctx context.Context, v *view, want []column, added []string) error {
	if err := d.checkDependents(ctx, v.Target, added); err != nil {
		return err
	}
	have, err := d.columnsOf(ctx, v.Successor)
	if err != nil {
		return err
	}
	if v.Successor.OID == 0 || !slices.Equal(have, want) {
		v.abandonSuccessor()
		v.Successor = relation{Schema: ownSchema, Name: fmt.Sprintf("next_%08x", crc32.ChecksumIEEE([]byte(v.Name)))}
		return nil
	}
	if v.isRedefined { // the successor has the rows of another definition
		return nil
	}
	const isComplete = "SELECT EXISTS (SELECT FROM flyball_keep.tables WHERE name = $1 AND mark > 0)"
	return d.QueryRow(ctx, isComplete, v.Name).Scan(&v.plan.replaces)
}

// checkDependents returns an error if objects of the user keep a table from being replaced.
func (d *database) checkDependents(ctx context.Context, table relation, columns []string) error {
	var objects, statements []string
	var object, statement string
	err := d.atomically(ctx, func() error {
		rows, _ := d.Query(ctx, listDependents, table.OID) // rows has the error
		_, err := pgx.ForEachRow(rows, []any{&object, &statement}, func() error {
			objects, statements = append(objects, object), append(statements, statement)
			return nil
		})
		return err
	})
	for _, name := range columns {
		objects = append(objects, "its column "+name)
		statements = append(statements, "ALTER TABLE "+table.SQL+" DROP "+identifier(name))
	}
	if err != nil || objects == nil {
		return err
	}
	return fmt.Errorf("the view has other columns now, and a new table under the name %s would break %s. Create "+
		"these again when the table is live; until then it has its old rows. First run: %s", table.SQL,
		strings.Join(objects, ", "), strings.Join(statements, "; "))
}

// createSuccessor creates the successor of a table. It has its indexes from the start, so that the replacement is quick.
func (d *database) createSuccessor(ctx context.Context, v *view) (err error) {
	if v.Successor, err = d.createTable(ctx, v.Successor, v.Source); err != nil {
		return err
	}
	_, err = d.copyParts(ctx, v, false)
	return err
}

// completeSuccessors gives the successors that are about to replace their targets the constraints of these. Readers
// would have to wait for that later.
func (d *database) completeSuccessors(ctx context.Context, j *job) (err error) {
	for _, v := range j.views {
		if v.plan.replaces && err == nil {
			err = d.atomically(ctx, func() error {
				_, err := d.copyParts(ctx, v, true)
				return err
			})
		}
	}
	return err
}

// A part is an index or a constraint of a table, with the statements that concern its copy.
type part struct {
	Name           string
	IsConstraint   bool // or a unique index
	IsCopied       bool
	Create, Rename string
}

// listParts has the parts of table $1 for its successor $2, except the sink's own index.
const listParts = `
SELECT relname::text, indisunique, to_regclass('flyball_keep.' || copy) IS NOT NULL,
	format('CREATE %sINDEX %s ON %s %s', CASE WHEN indisunique THEN 'UNIQUE ' END, copy, $2::oid::regclass,
		substr(def, strpos(def, head) + length(head))),
	format('ALTER INDEX %s.%s RENAME TO %I', relnamespace::regnamespace, copy, relname)
FROM pg_index JOIN pg_class c ON c.oid = indexrelid, pg_get_indexdef(indexrelid) def,
	format(' INDEX %I ON %s ', relname, indrelid::regclass) head, concat('flyball_copy_', indexrelid) copy
WHERE indrelid = $1 AND indisvalid AND relname !~ '^flyball_[0-9a-f]{16}_[0-9]+$'
	AND NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = $1 AND conindid = indexrelid)
UNION ALL SELECT conname::text, true, EXISTS (SELECT FROM pg_constraint WHERE conrelid = $2 AND conname = copy),
	format('ALTER TABLE %s ADD CONSTRAINT %s %s', $2::oid::regclass, copy, pg_get_constraintdef(oid)),
	format('ALTER TABLE %s RENAME CONSTRAINT %s TO %I', $1::oid::regclass, copy, conname)
FROM pg_constraint, concat('flyball_copy_', oid) copy WHERE conrelid = $1 AND contype IN ('c', 'p', 'u', 'x')`

// copyParts gives the successor the parts of the target that it lacks, and returns all. Those that do not suit its
// columns or rows have no IsCopied. Constraints wait until the end, because one would otherwise suspend the table.
func (d *database) copyParts(ctx context.Context, v *view, withConstraints bool) ([]part, error) {
	rows, _ := d.Query(ctx, listParts, v.Target.OID, v.Successor.OID) // rows has the error
	parts, err := pgx.CollectRows(rows, pgx.RowToStructByPos[part])
	for i := 0; i < len(parts) && err == nil; i++ {
		if p := &parts[i]; !p.IsCopied && (withConstraints || !p.IsConstraint) {
			err = d.exec(ctx, "SAVEPOINT part; "+p.Create+"; RELEASE part")
			p.IsCopied = err == nil
			if err != nil && !isTransient(err) {
				err = d.exec(ctx, "ROLLBACK TO part; RELEASE part")
			}
		}
	}
	return parts, err
}

// copyGrants has the statements that give table $2 the owner, the privileges and the comment of table $1.
const copyGrants = `
SELECT format('GRANT %s%s ON %s TO %s%s', privilege_type, ' (' || quote_ident(attname) || ')', $2::oid::regclass,
	` + granteeSQL + `, CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)
FROM (
	SELECT NULL::name, relacl FROM pg_class WHERE oid = $1
	UNION ALL SELECT attname, attacl FROM pg_attribute
	WHERE attrelid = $1 AND attname IN (SELECT attname FROM pg_attribute WHERE attrelid = $2 AND attnum > 0)
) a (attname, acl), aclexplode(acl)
UNION ALL SELECT format('COMMENT ON TABLE %s IS %L; ALTER TABLE %1$s OWNER TO %3$s', $2::oid::regclass,
	obj_description(oid, 'pg_class'), relowner::regrole)
FROM pg_class WHERE oid = $1`

// replaceTable puts the successor in the place of the target. Both are locked.
func (k *keeper) replaceTable(ctx context.Context, v *view) error {
	d := &k.db
	// The plan was made without the lock. DROP TABLE would take along a trigger or policy that has been added since.
	dependents, err := d.Exec(ctx, listDependents, v.Target.OID)
	if err != nil {
		return err
	}
	if dependents.RowsAffected() > 0 {
		return errMigrating
	}
	parts, err := d.copyParts(ctx, v, true)
	if err != nil {
		return err
	}
	if err := d.execEach(ctx, copyGrants, v.Target.OID, v.Successor.OID); err != nil {
		return err
	}
	statements := []string{
		"DROP TABLE " + v.Target.SQL, "ALTER TABLE " + v.Successor.SQL + " SET SCHEMA " + identifier(v.Target.Schema),
		"ALTER TABLE " + identifier(v.Target.Schema, v.Successor.Name) + " RENAME TO " + identifier(v.Target.Name),
	}
	for _, p := range parts {
		if p.IsCopied {
			statements = append(statements, p.Rename)
		} else {
			k.host.Warn(fmt.Sprintf("%s loses %s, which does not suit its new columns or rows", v.Target.SQL, p.Name))
		}
	}
	if err := d.exec(ctx, strings.Join(statements, "; ")); err != nil {
		return err
	}
	const moveGrants = "UPDATE flyball_keep.views SET target = $2::oid WHERE name = $1" // save would forget them
	v.Target.OID, v.Successor = v.Successor.OID, relation{}
	return d.exec(ctx, moveGrants, v.Name, v.Target.OID)
}
