package sqldb

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// rowID is the primary key that a table without a key gets on a server that demands one. SELECT * leaves it out.
const rowID = "flyball_row_id BIGINT UNSIGNED AUTO_INCREMENT INVISIBLE PRIMARY KEY"

// A draft is a column of a new table.
type draft struct {
	name string
	dataType
	isKey, isNull bool
}

// definition returns the statement that creates the sink's table, and the table that it makes.
func (s *sink) definition(d *server) (statement string, t table) {
	var drafts []draft
	for i, f := range slices.Concat(s.key, s.row) {
		isKey := i < len(s.key)
		isSame := func(key draft) bool { return f.matches(column{name: key.name}) }
		if isKey || f.name == "" || !slices.ContainsFunc(drafts[:len(s.key)], isSame) {
			drafts = append(drafts, draft{f.columnName(), f.dataType, isKey, f.isNull && !isKey})
		}
	}
	if d.isMySQL {
		t.warnings, t.obstacle = d.innoDB.fit(drafts, len(s.key))
	}

	var parts []string
	for _, c := range drafts {
		typeName := d.typeOf(c.dataType, c.isKey)
		t.columns = append(t.columns, d.column(c.name, typeName))
		if c.isKey {
			t.primary = append(t.primary, c.name)
		}
		if !c.isNull {
			typeName += " NOT NULL"
		}
		parts = append(parts, d.quote(c.name)+" "+typeName)
	}
	switch {
	case s.key != nil:
		parts, t.unique = append(parts, "PRIMARY KEY ("+d.list(t.primary)+")"), [][]string{t.primary}
	case d.needsPrimaryKey:
		parts = append(parts, rowID)
	}
	return d.create(d.quote(s.target.Table), strings.Join(parts, ", ")), t
}

// typeOf returns the type of a new column.
func (s *server) typeOf(t dataType, isKey bool) string {
	if s.isMySQL {
		return s.typeInMySQL(t, isKey)
	}
	return s.typeInSQLite(t, isKey)
}

// mysqlIntegers has the type for each size in bytes.
var mysqlIntegers = map[int]string{1: "TINYINT", 2: "SMALLINT", 4: "INT", 8: "BIGINT"}

const (
	mostCharLength   = 255 // of the type CHAR
	defaultKeyLength = 255 // for a column that is added to a key later
)

func (s *server) typeInMySQL(t dataType, isKey bool) string {
	switch k := t.kind; {
	case k == integer:
		return mysqlIntegers[t.size]
	case k == unsigned:
		return mysqlIntegers[t.size] + " UNSIGNED"
	case k == decimal:
		precision, scale := decimalInMySQL(t)
		return fmt.Sprintf("DECIMAL(%d,%d)", precision, scale)
	case k == float && t.size == 4 && !isKey: // no argument of a deletion would equal a FLOAT
		return "FLOAT"
	case k == instant:
		return fmt.Sprintf("DATETIME(%d)", t.size)
	case k == clock:
		return fmt.Sprintf("TIME(%d)", t.size)
	case k == blob && (t.size > 0 || isKey):
		return fmt.Sprintf("VARBINARY(%d)", cmp.Or(t.size, defaultKeyLength))
	case k == paddedText && t.size > 0:
		name := fmt.Sprintf("CHAR(%d)", t.size)
		if t.size > mostCharLength {
			name = "VAR" + name
		}
		if isKey {
			name += " COLLATE utf8mb4_bin" // it ignores trailing spaces, as the flow does
		}
		return name
	case isKey && t.isText():
		return fmt.Sprintf("VARCHAR(%d) COLLATE %s", cmp.Or(t.size, defaultKeyLength), s.collation)
	case k == text && t.size > 0:
		return fmt.Sprintf("VARCHAR(%d)", t.size)
	}
	return s.types[t.kind]
}

func (s *server) typeInSQLite(t dataType, isKey bool) string {
	name := s.types[t.kind]
	switch {
	case t.kind == paddedText && t.size > 0: // the values are padded, and must equal the same text without the spaces
		return fmt.Sprintf("CHAR(%d) COLLATE RTRIM", t.size)
	case t.kind == decimal && t.size > 0:
		name = fmt.Sprintf("NUMERIC(%d,%d)", t.size, t.scale)
	case t.kind == text && t.size > 0:
		name = fmt.Sprintf("VARCHAR(%d)", t.size)
	}
	if isKey && (t.isText() || t.kind == uuid) {
		name += " COLLATE BINARY"
	}
	return name
}
