package imports

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// A catalog reads the catalog of a database in one transaction.
type catalog struct {
	tx pgx.Tx
	// The time zone, the order of DateStyle and the search path with which the user's sessions begin.
	zone, dateOrder string
	path            []string

	patience time.Duration // see [catalog.briefly]
}

// printPath is the search path of the definitions that the server prints.
var printPath = []string{"pg_catalog", "public"}

// printSettings fix the text of definitions, also behind a pooler. Queries run without the schema public, in which
// other users may have put functions and operators; see [catalog.print].
const printSettings = `
SET LOCAL search_path = pg_catalog; SET LOCAL timezone = 'UTC'; SET LOCAL datestyle = 'ISO, YMD';
SET LOCAL intervalstyle = postgres; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex;
SET LOCAL standard_conforming_strings = on; SET LOCAL quote_all_identifiers = off; SET LOCAL jit = off`

const userDefaults = `SELECT pg_catalog.current_setting('timezone'),
	pg_catalog.right(pg_catalog.current_setting('datestyle'), 3), pg_catalog.current_schemas(true)`

func openCatalog(ctx context.Context, conn *pgx.Conn) (*catalog, error) {
	tx, err := conn.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	if err != nil {
		return nil, err
	}
	c := &catalog{tx: tx}
	_, err = tx.Exec(ctx, "SET LOCAL timezone TO DEFAULT; SET LOCAL datestyle TO DEFAULT")
	if err == nil {
		err = tx.QueryRow(ctx, userDefaults).Scan(&c.zone, &c.dateOrder, &c.path)
	}
	if err == nil {
		_, err = tx.Exec(ctx, printSettings)
	}
	if err != nil {
		c.close(ctx)
		return nil, err
	}
	if c.zone == "Etc/UTC" {
		c.zone = "UTC"
	}
	return c, nil
}

func (c *catalog) close(ctx context.Context) { _ = c.tx.Rollback(ctx) } // it has changed nothing

// list returns the rows of a query as structs.
func list[T any](ctx context.Context, c *catalog, query string, args ...any) ([]T, error) {
	rows, _ := c.tx.Query(ctx, query, args...) // rows has the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[T])
}

// one is list for a query with one row.
func one[T any](ctx context.Context, c *catalog, query string, args ...any) (T, error) {
	rows, _ := c.tx.Query(ctx, query, args...) // rows has the error
	return pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[T])
}

// withPath returns the value of a query that runs with a setting of search_path.
func withPath[T any](ctx context.Context, c *catalog, setting, query string, args ...any) (value T, err error) {
	b := &pgx.Batch{}
	b.Queue("SELECT set_config('search_path', $1, true)", setting)
	b.Queue(query, args...).QueryRow(func(r pgx.Row) error { return r.Scan(&value) })
	b.Queue("SET LOCAL search_path = pg_catalog")
	err = c.tx.SendBatch(ctx, b).Close()
	return value, err
}

// print returns the result of a call in pg_catalog that prints a definition, with the search path printPath.
func (c *catalog) print(ctx context.Context, call string, args ...any) (text string, err error) {
	err = c.briefly(ctx, func() error {
		text, err = withPath[string](ctx, c, "public", "SELECT pg_catalog."+call, args...)
		return err
	})
	return text, err
}

// findNames has the queries for the objects with the name $1 in the schemas $2, in the order of those.
var findNames = map[outline.Class]string{
	outline.Relation: `
SELECT c.oid, nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relname = $1 AND nspname = ANY ($2) AND relkind NOT IN ('i', 'I', 'c') ORDER BY array_position($2, nspname)`,
	outline.Type: `
SELECT t.oid, nspname, typname FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace
WHERE typname = $1 AND nspname = ANY ($2) ORDER BY array_position($2, nspname)`,
}

// A relationEntry describes a table or view.
type relationEntry struct {
	Object
	Kind     byte // pg_class.relkind
	IsParent bool // of partitions, or by inheritance
	// Identity has the columns by which the log identifies a row, and Primary has the primary key. A deferrable
	// key counts as none, because two rows may share it within a transaction.
	Identity, Primary []string
}

const describeRelation = `
WITH keys AS (
	SELECT indisprimary, indisreplident, ARRAY(
		SELECT attname::text FROM unnest(indkey::int2[]) WITH ORDINALITY k (number, place)
		JOIN pg_attribute ON attrelid = indrelid AND attnum = number WHERE place <= indnkeyatts ORDER BY place) AS names
	FROM pg_index WHERE indrelid = $1 AND indisvalid AND indimmediate)
SELECT c.oid, nspname, relname, relkind, relkind = 'p' OR EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid),
	(SELECT names FROM keys WHERE CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END),
	(SELECT names FROM keys WHERE indisprimary)
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE c.oid = $1`

// A columnEntry describes a column.
type columnEntry struct {
	Name    string
	TypeOID uint32
	Type    string // with its modifiers
	// Formula is the expression of a generated column whose values the log lacks, or "".
	Formula   string
	Collation uint32 // or 0
}

const describeColumns = `
SELECT attname, atttypid, format_type(atttypid, atttypmod),
	CASE WHEN attgenerated = 'v' OR attgenerated = 's' AND current_setting('server_version_num')::int < 180000
	THEN pg_get_expr(adbin, adrelid) ELSE '' END, attcollation
FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`

// A typeEntry describes a type.
type typeEntry struct {
	Object
	Kind      byte   // pg_type.typtype
	Element   uint32 // of an array, or 0
	Relation  uint32 // the table or view whose rows have the type, or 0
	BaseOID   uint32 // of a domain
	Base      string
	Labels    []string // of an enum
	Collation uint32   // of a domain, or 0
}

const describeType = `
SELECT t.oid, nspname, typname, typtype,
	coalesce((SELECT oid FROM pg_type WHERE oid = t.typelem AND typarray = t.oid), 0),
	coalesce((SELECT oid FROM pg_class WHERE oid = typrelid AND relkind <> 'c'), 0),
	typbasetype, format_type(typbasetype, typtypmod),
	ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder),
	CASE typtype WHEN 'd' THEN typcollation ELSE 0 END
FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace WHERE t.oid = $1`

// A functionEntry describes a function or an aggregate.
type functionEntry struct {
	Object
	Language    string
	IsAggregate bool
	Extension   string  // that it belongs to, or ""
	Path        *string // its setting search_path
	IsParsed    bool    // its body is not a string, so the server prints it
	Operator    string  // a user-defined operator in a parsed body, or ""
}

// findFunctions returns the functions with the name $1 in the schemas $2 that take $3 arguments, or any if that is -1.
const findFunctions = `
SELECT p.oid, nspname, proname, lanname, prokind <> 'f',
	coalesce((SELECT extname FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
		WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'e'), ''),
	(SELECT substring(s FROM '=(.*)') FROM unnest(proconfig) s WHERE starts_with(s, 'search_path=')), prosrc = '',
	coalesce((SELECT min(refobjid::regoperator::text) FROM pg_depend d
		WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND refclassid = 'pg_operator'::regclass
			AND refobjid >= 16384 AND NOT EXISTS (
				SELECT FROM pg_depend WHERE classid = d.refclassid AND objid = d.refobjid AND deptype = 'e')), '')
FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace JOIN pg_language l ON l.oid = prolang
WHERE proname = $1 AND nspname = ANY ($2) AND prokind <> 'p'
	AND ($3 < 0 OR $3 >= pronargs - pronargdefaults AND ($3 <= pronargs OR provariadic <> 0))
ORDER BY array_position($2, nspname), p.oid`

// A dependency is a function or operator that a view uses, and that is not built into the server.
type dependency struct {
	OID         uint32
	Description string
	InExtension bool
}

const describeDependencies = `
SELECT DISTINCT d.refobjid, pg_describe_object(d.refclassid, d.refobjid, 0),
	EXISTS (SELECT FROM pg_depend WHERE classid = d.refclassid AND objid = d.refobjid AND deptype = 'e')
FROM pg_rewrite r JOIN pg_depend d ON classid = 'pg_rewrite'::regclass AND objid = r.oid
WHERE ev_class = $1 AND ev_type = '1' AND refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass)
	AND refobjid >= 16384 ORDER BY 1`

// schemasOf returns the schemas of a value of the setting search_path.
func (c *catalog) schemasOf(ctx context.Context, setting string) ([]string, error) {
	return withPath[[]string](ctx, c, setting, "SELECT pg_catalog.current_schemas(true)")
}

// findSimilar returns the tables and views that have the name $1, regardless of case. Schema $2 comes first.
const findSimilar = `
SELECT c.oid, nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE lower(relname) = lower($1) AND relkind IN ('r', 'p', 'v', 'm') ORDER BY nspname <> $2, nspname, relname`

// schemas returns the schemas that are not the server's own.
func (c *catalog) schemas(ctx context.Context) ([]string, error) {
	rows, _ := c.tx.Query(ctx, // rows has the error
		"SELECT nspname FROM pg_namespace WHERE nspname !~ '^pg_|^information_schema$' ORDER BY 1")
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// oidOf returns the OID of the relation with a name as SQL has it, or 0.
func (c *catalog) oidOf(ctx context.Context, name string) (uint32, error) {
	return withPath[uint32](ctx, c, joined(c.path, outline.Quote),
		"SELECT coalesce(pg_catalog.to_regclass($1)::pg_catalog.oid, 0)", name)
}
