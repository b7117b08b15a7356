package sqldb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

var mysql = &dialect{
	isMySQL: true,
	driver:  "github.com/go-sql-driver/mysql", example: "USER:PASSWORD@tcp(HOST:PORT)/DATABASE",

	begin: "START TRANSACTION", forUpdate: " FOR UPDATE",
	insert: "INSERT", ignore: " ON DUPLICATE KEY UPDATE id = id",
	exactly:      "CAST(CONVERT(%s USING utf8mb4) AS BINARY)",
	tableOptions: " ENGINE = InnoDB ROW_FORMAT = DYNAMIC CHARACTER SET utf8mb4", idType: "VARBINARY(1000)",
	types: map[kind]string{
		boolean: "BOOLEAN", float: "DOUBLE", text: "LONGTEXT", paddedText: "LONGTEXT", document: "JSON",
		uuid: "CHAR(36) CHARACTER SET ascii", blob: "LONGBLOB", date: "DATE",
	},
	mostArguments: 10_000,

	greet: greetMySQL, describe: describeMySQL, column: columnOfMySQL, upsert: upsertOfMySQL,
	classify: classifyMySQL, lock: lockMySQL,
}

// mysqlSession makes the server refuse values that it would change. With wait_timeout it ends the transaction of a
// process that is frozen or cut off, which would keep its successor from the ledger.
const mysqlSession = `SET NAMES utf8mb4, time_zone = '+00:00', autocommit = 1, completion_type = 'NO_CHAIN',
	sql_mode = 'STRICT_ALL_TABLES,NO_ZERO_DATE,NO_ZERO_IN_DATE,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION',
	sql_safe_updates = 0, innodb_lock_wait_timeout = 3, lock_wait_timeout = 3, wait_timeout = 30`

// mysqlSettings has comments that only MariaDB or only MySQL executes, because each lacks the other's variable.
const mysqlSettings = `SELECT VERSION(), DATABASE(), @@max_allowed_packet, @@innodb_flush_log_at_trx_commit,
	@@innodb_page_size, 0 /*M! + @@innodb_force_primary_key */ /*!80013 + @@sql_require_primary_key */`

func greetMySQL(ctx context.Context, c *conn) error {
	if err := c.exec(ctx, mysqlSession); err != nil {
		return err
	}
	var version string
	var database sql.NullString
	var packet, flushes, page int
	err := c.query(ctx, mysqlSettings, nil, nil, &version, &database, &packet, &flushes, &page, &c.needsPrimaryKey)
	switch {
	case err != nil:
		return err
	case !database.Valid:
		return operator.Permanent(errors.New("the DSN names no database; want " + c.example))
	case packet < 4<<20: // too little for a piece
		return operator.Permanent(errors.New("the server's max_allowed_packet is below 4 MiB; raise it"))
	}
	c.collation, c.innoDB = "utf8mb4_0900_bin", innoDB{pageBytes: page, mostKeyParts: 16, offPageBytes: 41}
	if strings.Contains(version, "MariaDB") {
		c.collation, c.innoDB = "utf8mb4_nopad_bin", innoDB{pageBytes: page, mostKeyParts: 32, offPageBytes: 21}
	}
	c.keyText, c.descriptions = c.typeOf(dataType{kind: text}, true), map[string]description{}
	// A driver that puts arguments into the statement may double their size. Its own limit is 64 MiB.
	c.mostBytes, c.limit = min(packet, 64<<20)/2-64<<10, ", about half of the server's max_allowed_packet"
	if flushes == 0 || flushes == 2 {
		c.warning = "a crash of the server can lose commits; set innodb_flush_log_at_trx_commit = 1"
	}
	return nil
}

func describeMySQL(ctx context.Context, c *conn, name string) (t table, _ error) {
	const where = " WHERE table_schema = DATABASE() AND table_name = ?"
	args := []any{name}
	engine := "InnoDB"
	err := c.query(ctx, "SELECT COALESCE(engine, '') FROM information_schema.tables"+where, args, nil, &engine)
	switch {
	case err != nil:
		return t, err
	case engine == "":
		return t, operator.Permanent(fmt.Errorf("%s is a view; write to its table", name))
	case engine != "InnoDB":
		return t, operator.Permanent(fmt.Errorf("table %s has the engine %s, and the sink needs the transactions of "+
			"InnoDB; run: ALTER TABLE %s ENGINE = InnoDB", name, engine, c.quote(name)))
	}

	var columnName, typeName, index string
	var isNull, hasDefault, isAutomatic bool
	err = c.query(ctx, `SELECT column_name, column_type, is_nullable = 'YES',
		COALESCE(column_default, 'NULL') <> 'NULL' OR extra <> '',
		extra LIKE '%auto_increment%' OR COALESCE(column_default, '') LIKE '%nextval(%'
		FROM information_schema.columns`+where+" ORDER BY ordinal_position", args, func() {
		next := c.column(columnName, typeName)
		next.hasDefault, next.isNeeded, next.isAutomatic = hasDefault, !hasDefault && !isNull, isAutomatic
		t.columns = append(t.columns, next)
	}, &columnName, &typeName, &isNull, &hasDefault, &isAutomatic)
	if err != nil {
		return t, err
	}

	indexes := map[string][]string{}
	err = c.query(ctx, "SELECT index_name, COALESCE(column_name, '') FROM information_schema.statistics"+where+
		" AND non_unique = 0", args, func() {
		indexes[index] = append(indexes[index], columnName)
	}, &index, &columnName)
	if err != nil {
		return t, err
	}
	for _, columns := range indexes {
		t.unique = append(t.unique, columns)
	}
	t.primary = indexes["PRIMARY"]
	return t, c.query(ctx, `SELECT table_name FROM information_schema.key_column_usage
		WHERE table_schema = DATABASE() AND referenced_table_schema = DATABASE() AND referenced_table_name = ?`,
		args, nil, &t.referrer)
}

var (
	// mysqlType matches the name of a type, and the rest after a parenthesis.
	mysqlType  = regexp.MustCompile(`^(?:tiny|small|medium|big|long)?(\w*)(?:\((.*))?`)
	mysqlKinds = map[string]kind{
		"int": integer, "bit": integer, "decimal": decimal, "double": float, "float": float, "varchar": text,
		"text": text, "char": paddedText, "enum": label, "uuid": uuid, "json": document, "varbinary": blob,
		"blob": blob, "binary": paddedBlob, "datetime": instant, "timestamp": instant, "date": date, "time": clock,
		"boolean": integer,
	}
)

func columnOfMySQL(name, typeName string) column {
	match := mysqlType.FindStringSubmatch(strings.ToLower(typeName))
	c := column{name: name, typeName: typeName, dataType: dataType{kind: mysqlKinds[match[1]]}}
	c.size, c.scale = parseModifiers(match[2])
	if match[1] == "float" {
		c.size = 4 // it rounds
	}
	return c
}

// upsertOfMySQL guards ON DUPLICATE KEY UPDATE, which by itself updates any row that is in the way: one whose key is
// equal in the collation or in a prefix, or one that has the same value in another unique index. Its first assignment
// changes nothing, but for such a row it evaluates a subquery that fails.
func upsertOfMySQL(d *dialect, l layout) string {
	var same, sets []string
	for i, c := range l.Columns {
		old, next := d.quote(c.Name), "VALUES("+d.quote(c.Name)+")"
		switch {
		case i >= l.Keys:
			sets = append(sets, ", "+old+" = "+next)
		case c.IsCollated:
			same = append(same, fmt.Sprintf(d.exactly, old)+" = "+fmt.Sprintf(d.exactly, next))
		default:
			same = append(same, old+" = "+next)
		}
	}
	return fmt.Sprintf(" ON DUPLICATE KEY UPDATE %s = IF(IF(%s, 1, (SELECT 1 UNION ALL SELECT 1)), %[1]s, NULL)%[3]s",
		d.quote(l.Columns[0].Name), strings.Join(same, " AND "), strings.Join(sets, ""))
}

func classifyMySQL(err error) class {
	number := fieldOf(err, "Number")
	if !number.IsValid() || !number.CanUint() {
		return away
	}
	switch number.Uint() {
	case 1242: // see upsertOfMySQL
		return collided
	case 1265, 1267, 1270, 1366, 1526, 1644, 3819, 3854, 3988: // values, character sets, partitions, triggers, checks
		return refused
	case 1205, 1213, 1020: // a lock has timed out, a deadlock, a conflict of snapshots
		return locked
	case 1044, 1045, 1049, 1130, 1698, 1820, 1862, 3118, 4151:
		return denied
	case 1021, 1114, 1180, 1203, 1226, 1290, 1317, 1461, 1792, 1836, 1927, 1969, 3024, 4031: // full, read-only, killed
		return away
	}
	if state := fieldOf(err, "SQLState"); state.IsValid() && state.Type() == reflect.TypeFor[[5]byte]() {
		switch code := state.Interface().([5]byte); string(code[:2]) {
		case "22", "23":
			return refused
		case "08":
			return away
		}
	}
	return lasting
}

func lockMySQL(ctx context.Context, c *conn, name string) (ok bool, err error) {
	// The names of locks are those of the whole server.
	err = c.query(ctx, "SELECT COALESCE(GET_LOCK(CONCAT(?, HEX(CRC32(DATABASE()))), 2), 0)", []any{name}, nil, &ok)
	return ok, err
}
