package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

var sqlite = &dialect{
	driver: "modernc.org/sqlite", example: "the path of a file",

	begin:  "BEGIN IMMEDIATE",
	insert: "INSERT OR ABORT", ignore: " ON CONFLICT DO NOTHING",
	exactly: "%s COLLATE BINARY", idType: "TEXT",
	types: map[kind]string{
		boolean: "BOOLEAN", integer: "INTEGER", unsigned: "INTEGER", decimal: "NUMERIC", float: "REAL", text: "TEXT",
		paddedText: "TEXT", uuid: "TEXT", document: "TEXT", blob: "BLOB", instant: "DATETIME", date: "DATE",
		clock: "TEXT",
	},
	mostArguments: 500,

	greet: greetSQLite, describe: describeSQLite, column: columnOfSQLite, upsert: upsertOfSQLite,
	classify: classifySQLite, lock: lockSQLite,
}

const sqliteFile = "SELECT file FROM pragma_database_list WHERE name = 'main'"

func greetSQLite(ctx context.Context, c *conn) error {
	c.keyText, c.mostBytes, c.descriptions = "TEXT COLLATE BINARY", 512<<20, map[string]description{}
	// With less than EXTRA, a power cut may undo a commit.
	for _, pragma := range []string{"PRAGMA busy_timeout = 1000", "PRAGMA synchronous = EXTRA"} {
		if err := c.exec(ctx, pragma); err != nil {
			return err
		}
	}
	var file, journal string
	if err := c.query(ctx, sqliteFile, nil, nil, &file); err != nil {
		return err
	}
	switch err := c.query(ctx, "PRAGMA journal_mode", nil, nil, &journal); {
	case err != nil:
		return err
	case file == "":
		return operator.Permanent(errors.New("the database is in memory, and would end with a connection; name a file"))
	case journal == "off" || journal == "memory":
		return operator.Permanent(fmt.Errorf("with journal_mode %s, a crash damages the database; use wal", journal))
	}
	return nil
}

func describeSQLite(ctx context.Context, c *conn, name string) (t table, _ error) {
	args := []any{name}
	var isOther bool
	err := c.query(ctx, "SELECT type <> 'table' FROM pragma_table_list(?)", args, nil, &isOther)
	if err != nil {
		return t, err
	}
	if isOther {
		return t, operator.Permanent(fmt.Errorf("%s is a view or a virtual table; write to a plain one", name))
	}

	var source string
	err = c.query(ctx, `SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND sql IS NOT NULL
		ORDER BY type <> 'table'`, args, func() { t.source = append(t.source, source) }, &source)
	if err != nil {
		return t, err
	}
	// No pragma shows the keyword. If it is only part of a name, the sink looks up IDs without need.
	hasCounter := t.source != nil && strings.Contains(strings.ToUpper(t.source[0]), "AUTOINCREMENT")

	var columnName, typeName, index string
	var isNotNull, hasDefault, isPrimary, isRowID bool
	err = c.query(ctx, `SELECT name, type, "notnull", pk > 0, dflt_value IS NOT NULL,
		pk > 0 AND NOT EXISTS (SELECT 1 FROM pragma_index_list(?) WHERE origin = 'pk') FROM pragma_table_info(?)`,
		[]any{name, name}, func() {
			next := c.column(columnName, typeName)
			next.hasDefault, next.isAutomatic = hasDefault || isRowID, isRowID && hasCounter
			next.isNeeded = isNotNull && !next.hasDefault
			t.columns = append(t.columns, next)
			if isPrimary {
				t.primary = append(t.primary, columnName)
			}
		}, &columnName, &typeName, &isNotNull, &isPrimary, &hasDefault, &isRowID)
	if err != nil {
		return t, err
	}

	indexes := map[string][]string{"": t.primary}
	err = c.query(ctx, `SELECT l.name, coalesce(i.name, '') FROM pragma_index_list(?) l, pragma_index_info(l.name) i
		WHERE l."unique" AND NOT l.partial`, args, func() { indexes[index] = append(indexes[index], columnName) },
		&index, &columnName)
	if err != nil {
		return t, err
	}
	for _, columns := range indexes {
		t.unique = append(t.unique, columns)
	}
	return t, c.query(ctx, `SELECT s.name FROM sqlite_schema s, pragma_foreign_key_list(s.name) k
		WHERE s.type = 'table' AND k."table" = ? COLLATE NOCASE`, args, nil, &t.referrer)
}

// columnOfSQLite follows SQLite's rules for the affinity of a type.
func columnOfSQLite(name, typeName string) column {
	c, upper := column{name: name, typeName: typeName}, strings.ToUpper(typeName)
	has := func(part string) bool { return strings.Contains(upper, part) }
	switch {
	case has("INT"):
		c.kind = integer
	case has("CHAR"), has("CLOB"), has("TEXT"):
		c.kind = text
	case has("BLOB"):
		c.kind = blob
	case upper == "":
		c.kind = unconverted
	case has("REAL"), has("FLOA"), has("DOUB"):
		c.kind = float
	case upper == "DATE":
		c.kind = date
	default:
		_, modifiers, _ := strings.Cut(typeName, "(")
		_, c.scale = parseModifiers(modifiers)
		c.kind = numeric
	}
	return c
}

// upsertOfSQLite leaves a row alone whose key is only equal in the collation. The number of changed rows shows that.
func upsertOfSQLite(d *dialect, l layout) string {
	var same, sets []string
	for i, c := range l.Columns {
		name := d.quote(c.Name)
		if i < l.Keys {
			same = append(same, fmt.Sprintf(d.exactly, name)+" = excluded."+name)
		}
		if i >= l.Keys || l.Keys == len(l.Columns) {
			sets = append(sets, name+" = excluded."+name)
		}
	}
	return fmt.Sprintf(" ON CONFLICT (%s) DO UPDATE SET %s WHERE %s",
		d.list(l.names()[:l.Keys]), strings.Join(sets, ", "), strings.Join(same, " AND "))
}

func classifySQLite(err error) class {
	var code int64
	var coded interface{ Code() int }
	if field := fieldOf(err, "Code"); field.IsValid() && field.CanInt() {
		code = field.Int()
	} else if errors.As(err, &coded) {
		code = int64(coded.Code())
	}
	switch code & 0xff {
	case 5, 6, 15: // BUSY, LOCKED, PROTOCOL
		return locked
	case 18, 19, 20: // TOOBIG, CONSTRAINT, MISMATCH
		return refused
	case 0, 7, 9, 10, 13: // none, NOMEM, INTERRUPT, IOERR, FULL
		return away
	case 3, 8, 14: // PERM, READONLY, CANTOPEN
		return denied
	}
	return lasting
}

// lockSQLite locks an empty database beside the real one, and makes that the connection's.
func lockSQLite(ctx context.Context, c *conn, name string) (bool, error) {
	var file string
	if err := c.query(ctx, sqliteFile, nil, nil, &file); err != nil {
		return false, err
	}
	c.close()
	if err := c.open(ctx, func() (*sql.DB, error) { return sql.Open(c.database.Driver, file+"-"+name) }); err != nil {
		return false, err
	}
	err := c.exec(ctx, "PRAGMA busy_timeout = 2000; PRAGMA journal_mode = OFF; BEGIN EXCLUSIVE")
	if classOf(err) == locked {
		return false, nil
	}
	return err == nil, err
}
