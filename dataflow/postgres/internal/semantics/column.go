package semantics

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
)

// A column is a column as the catalog and the script describe it.
type column struct {
	schema.Column
	script           *dynamic.Column
	actual, declared sqlType  // actual is without domains
	elementSQL       string   // the type of the values or their elements, without modifiers, quoted
	typeName         string   // the same in the catalog, without its schema
	labels           []string // of an enum, in its order
	collation        collation
	casts            []cast // of the database
}

// A sqlType is a type in the words of scripts, where they have one.
type sqlType struct {
	name      string // of the elements of an array
	modifiers []int
	isArray   bool
}

var modifiers = regexp.MustCompile(`\(([-\d,]+)\)`)

func parseType(text string) (t sqlType) {
	text, t.isArray = strings.CutSuffix(text, "[]")
	if m := modifiers.FindStringSubmatch(text); m != nil {
		for digits := range strings.SplitSeq(m[1], ",") {
			n, _ := strconv.Atoi(digits) // the server or the binder has printed it
			t.modifiers = append(t.modifiers, n)
		}
	}
	t.name = modifiers.ReplaceAllString(text, "")
	if short, ok := shortNames[t.name]; ok {
		t.name = short
	} else if strings.HasPrefix(t.name, "interval ") {
		t.name = "interval"
	}
	return t
}

var shortNames = map[string]string{
	"character varying": "text", "varchar": "text", "name": "text", `"char"`: "text", "character": "bpchar",
	"timestamp without time zone": "timestamp", "timestamp with time zone": "timestamptz",
	"time without time zone": "time", "oid": "bigint", "json": "jsonb",
}

func (t sqlType) is(names ...string) bool { return slices.Contains(names, t.name) }
func (t sqlType) isInteger() bool         { return t.is("smallint", "integer", "bigint") }
func (t sqlType) isFloat() bool           { return t.is("real", "double precision") }
func (t sqlType) isNumber() bool          { return t.isInteger() || t.isFloat() || t.is("numeric") }
func (t sqlType) isTimestamp() bool       { return t.is("timestamp", "timestamptz") }
func (t sqlType) isString() bool          { return t.is("text", "bpchar", "citext") }

// isNative reports whether scripts have the type.
func (t sqlType) isNative() bool {
	return t.isNumber() || t.isTimestamp() || t.is("text", "boolean", "bytea", "uuid", "date", "interval", "jsonb")
}

// declaration returns the type of scripts that holds all values of t.
func (t sqlType) declaration() string {
	name := "text"
	if t.isNative() {
		name = t.name
	}
	if t.isArray {
		name += "[]"
	}
	return name
}

// describeType finds the type below the domains and arrays of the type $1 with the modifier $2.
const describeType = `
WITH RECURSIVE types (oid, modifier, is_array, depth) AS (
	SELECT $1::oid, $2::int, false, 0
	UNION ALL
	SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod),
		is_array OR typtype <> 'd', depth + 1
	FROM types JOIN pg_catalog.pg_type USING (oid) WHERE typtype = 'd' OR typcategory = 'A' AND typelem <> 0
)
SELECT CASE WHEN typname IN ('citext', 'ltree') THEN typname::text ELSE format_type(oid, modifier) END,
	is_array, format_type(oid, -1), typname::text,
	(SELECT array_agg(enumlabel::text ORDER BY enumsortorder) FROM pg_catalog.pg_enum WHERE enumtypid = types.oid)
FROM types JOIN pg_catalog.pg_type USING (oid) ORDER BY depth DESC LIMIT 1`

func describe(
	ctx context.Context, conn *pgx.Conn, t *schema.Table, actual schema.Column, declared *dynamic.Column,
) (*column, error) {
	c := &column{Column: actual, script: declared, declared: parseType(declared.Type)}
	var name string
	var isArray bool
	err := conn.QueryRow(ctx, describeType, c.Base, c.Modifier).
		Scan(&name, &isArray, &c.elementSQL, &c.typeName, &c.labels)
	if err != nil {
		return nil, err
	}
	c.actual = parseType(name)
	c.actual.isArray = isArray

	isCast := func(u dynamic.Use) bool { return isOneOf(u, dynamic.Cast, dynamic.Parse) }
	if slices.ContainsFunc(declared.Uses(), isCast) {
		rows, _ := conn.Query(ctx, listCasts) // rows has the error
		if c.casts, err = pgx.CollectRows(rows, pgx.RowToStructByPos[cast]); err != nil {
			return nil, err
		}
	}
	rows, _ := conn.Query(ctx, describeCollation, t.OID, c.Number) // rows has the error
	c.collation, err = pgx.CollectOneRow(rows, pgx.RowToStructByPos[collation])
	return c, err
}
