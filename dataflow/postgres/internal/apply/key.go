package apply

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// firstUserOID is the lowest OID of a type that does not come with PostgreSQL.
const firstUserOID = 16384

// keyTypeOf returns the element of [Layout.KeyTypes] for a field.
func keyTypeOf(f schema.Field) string {
	switch {
	case f.Dynamic != nil:
		return f.Dynamic.Type
	case f.Type.Kind() == reflect.String:
		return "text"
	case f.Type == reflect.TypeFor[float64](), f.Type == reflect.TypeFor[float32]():
		return "double precision"
	}
	return ""
}

// A keyColumn is a column of the key, with the rules by which the flow and the table compare its values.
type keyColumn struct {
	schema.Column
	flowType string // as in Layout.KeyTypes

	equals  string // the operator of the unique index
	collate string // the clause for the collation of the index if that is nondeterministic, or else ""
	bareSQL string // the base type without modifiers
	isEnum  bool
}

// describeKey names the operator with its schema. Otherwise citext would be compared as text unless it is in the search
// path.
const describeKey = `
SELECT coalesce((SELECT format('OPERATOR(%s.%s)', oprnamespace::regnamespace, oprname)
		FROM pg_catalog.pg_opclass c JOIN pg_catalog.pg_amop ON amopfamily = opcfamily AND amopstrategy = 3
		JOIN pg_catalog.pg_operator o ON o.oid = amopopr AND oprleft = opcintype AND oprright = opcintype
		WHERE c.oid = class AND has_schema_privilege(oprnamespace, 'USAGE')), '='),
	coalesce((SELECT format(' COLLATE %s.%I', collnamespace::regnamespace, collname) FROM pg_catalog.pg_collation
		WHERE oid = coll AND NOT collisdeterministic), ''),
	format_type(t.oid, -1), typtype = 'e'
FROM pg_catalog.pg_type t LEFT JOIN (
	SELECT class, coll FROM pg_catalog.pg_index, unnest(indkey::int2[], indclass::oid[], indcollation::oid[])
		AS part (attnum, class, coll)
	WHERE indrelid = $1 AND attnum = $2 AND indnkeyatts = $4 AND indisunique AND indpred IS NULL) parts ON true
WHERE t.oid = $3 ORDER BY 2 DESC LIMIT 1`

// describeKey sets the columns of the key.
func (p *Plan) describeKey(ctx context.Context, conn *pgx.Conn, flowTypes []string) error {
	for i, c := range p.columns[:p.keys] {
		k := keyColumn{Column: c, equals: "="}
		if i < len(flowTypes) {
			k.flowType = flowTypes[i]
		}
		if !k.isPlain() {
			row := conn.QueryRow(ctx, describeKey, p.Table.OID, c.Number, c.Base, p.keys)
			if err := row.Scan(&k.equals, &k.collate, &k.bareSQL, &k.isEnum); err != nil {
				return err
			}
		}
		p.key = append(p.key, k)
	}
	return nil
}

func (k keyColumn) is(types ...uint32) bool { return slices.Contains(types, k.Base) }

// isPlain reports whether the column rounds nothing, and has one form for each value.
func (k keyColumn) isPlain() bool {
	return k.is(pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.UUIDOID, pgtype.BoolOID, pgtype.ByteaOID)
}

func (k keyColumn) isFromText() bool {
	return strings.HasPrefix(k.flowType, "text") || strings.HasPrefix(k.flowType, "varchar")
}

// shortNames turns the catalog's names of types into the names in scripts.
var shortNames = strings.NewReplacer(
	"character varying", "varchar", "timestamp with time zone", "timestamptz", " without time zone", "")

// isCoarse reports whether the column may take different values of the flow for equal.
func (k keyColumn) isCoarse() bool {
	switch {
	case k.collate != "":
		return true
	case k.isPlain():
		return k.isFromText()
	case k.isEnum, k.is(pgtype.TextOID, pgtype.VarcharOID) && k.Modifier < 0:
		return false
	}
	return k.flowType != shortNames.Replace(k.TypeSQL)
}

// keepsSpelling reports whether the column stores which of several equal texts it has got, as citext does.
func (k keyColumn) keepsSpelling() bool {
	hasForms := k.is(pgtype.NumericOID, pgtype.IntervalOID, pgtype.JSONBOID, pgtype.BPCharOID) && k.Modifier < 0
	return k.collate != "" || k.Base >= firstUserOID && !k.isEnum || hasForms && k.isFromText()
}

// identitySQL returns a type with the flow's equality.
func (k keyColumn) identitySQL() string {
	element := strings.TrimSuffix(k.flowType, "[]")
	if slices.Contains([]string{"numeric", "real", "double precision", "interval", "jsonb"}, element) {
		return k.flowType
	}
	return `text COLLATE "C"`
}

// altered returns the condition under which the column stores another value than the flow has given it.
func (k keyColumn) altered(given, stored string) string {
	exact := map[uint32]string{pgtype.DateOID: "timestamp", pgtype.Float4OID: "numeric", pgtype.Float8OID: "numeric"}
	switch {
	case k.isFromText():
		return fmt.Sprintf(`%s COLLATE "C" NOT IN (%s::text, concat(%[2]s))`, given, stored)
	case k.Modifier >= 0 && k.Base < firstUserOID, exact[k.Base] != "":
		return fmt.Sprintf(`(%s::text COLLATE "C")::%[3]s <> (concat(%[2]s) COLLATE "C")::%[3]s`, given, stored,
			cmp.Or(exact[k.Base], k.bareSQL))
	case k.is(pgtype.TimestampOID, pgtype.TimestamptzOID, pgtype.TimeOID, pgtype.IntervalOID):
		return given + `::text ~ '\.\d{6}0*[1-9]'`
	}
	return "false"
}

// hasKey returns the condition that the row t of the table has the key of a staged row.
func (p *Plan) hasKey(staged string) string {
	var all []string
	for i, k := range p.key {
		if p.nulls>>i&1 != 0 {
			all = append(all, fmt.Sprintf("t.%s IS NULL AND %s.c%d IS NULL", k.SQL, staged, i))
		} else {
			all = append(all, fmt.Sprintf("t.%s %s %s.c%d%s", k.SQL, k.equals, staged, i, k.collate))
		}
	}
	return strings.Join(all, " AND ")
}
