package sqldb

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// warnOfTable passes the warnings about the table to a function, unless that is nil.
func (e *encoder) warnOfTable(warn func(text string)) {
	if warn == nil {
		return
	}
	for _, text := range e.warnings {
		warn(text)
	}
}

// isRounded reports whether a column of MySQL loses digits that the field's type has, of a plain value that is not a
// key. Decimals in a DECIMAL are left to [dialect.convertNumeral].
func (c *cell) isRounded(value any) bool {
	switch v := value.(type) {
	case time.Time:
		return c.column.kind == instant && c.column.size < c.field.size &&
			!c.column.holds(v.Truncate(time.Microsecond), nil)
	case float64:
		if c.column.kind == float && c.column.size == 4 && c.field.size != 4 {
			stored, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', -1, 32), 64)
			return stored != v && !math.IsInf(stored, 0)
		}
	case string:
		switch {
		case c.field.kind == clock && c.column.kind == clock:
			return !c.column.holdsText(v)
		case c.field.kind == decimal && c.column.kind == integer:
			n, _ := parseNumeral(v)
			return n.fraction != ""
		}
	}
	return false
}

// isRoundedInSQLite reports whether a plain value is the text of a number, which the column's affinity rounds.
func (c *cell) isRoundedInSQLite(value any) bool {
	s, _ := value.(string)
	if len(s) <= realDigits || !c.column.takesNumbers() {
		return false
	}
	n, ok := parseNumeral(s)
	if _, isInteger := n.asInteger(); !ok || isInteger && c.column.kind != float {
		return false
	}
	_, isExact := n.nearestReal()
	return !isExact
}

// warnOfRounding reports the first value of a field that its column rounds.
func (e *encoder) warnOfRounding(c *cell) {
	if c.field.hasRounded.Load() || c.field.hasRounded.Swap(true) {
		return
	}
	cause := "rounds values to its type " + c.column.typeName + "; round them yourself, or widen the column"
	if !e.server.isMySQL {
		cause = "stores numbers that fit neither INTEGER nor REAL as the nearest REAL; round them to 15 digits, or " +
			"to keep all digits write them as text to a column of type TEXT"
	}
	e.warn(fmt.Sprintf("table %s: column %s %s", e.layout.Table, c.column.name, cause))
}

// storesAsText reports whether the cell has numbers that its column orders and compares as texts.
func (c *cell) storesAsText(d *dialect) bool {
	to := c.column.kind
	switch from := c.field.kind; {
	case c.repeat != nil, from == unsigned && c.field.size == 8 && !d.isMySQL: // only a text holds all of these
		return false
	case from == decimal && to == unconverted:
		return true
	case from == integer, from == unsigned, from == decimal, from == float:
		return to == text || to == paddedText || to == blob
	}
	return false
}

// textWarnings returns a warning if the table stores numbers as text, as one from release 0.6.0 does with decimals.
func (e *encoder) textWarnings(t table) []string {
	var cells []cell
	var names []string
	for _, c := range slices.Concat(e.key, e.row) {
		if c.storesAsText(e.server.dialect) {
			cells, names = append(cells, c), append(names, "column "+c.column.name)
		}
	}
	if cells == nil {
		return nil
	}
	retype, kept := e.retypeInSQLite, fmt.Sprint("integers of 64 bits or ", realDigits, " digits")
	if e.server.isMySQL {
		retype, kept = e.retypeInMySQL, fmt.Sprint("up to ", mostScale, " decimals")
	}
	if slices.ContainsFunc(e.key, func(c cell) bool { return c.storesAsText(e.server.dialect) }) {
		kept += " (longer keys are refused, so leave those as text)"
	}
	remedy := "give these columns a numeric type"
	if !e.server.isMySQL {
		remedy += " by the steps in https://sqlite.org/lang_altertable.html#otheralter"
	}
	if statements := retype(t, cells); statements != "" {
		remedy = "run: " + statements
	}
	return []string{fmt.Sprintf("table %s stores the numbers of %s as text, in which 25 sorts after 1000; to store "+
		"them as numbers, which keep %s, stop the job and %s", e.layout.Table, strings.Join(names, ", "), kept, remedy)}
}

// retypeInMySQL returns the statement that gives columns the types of their fields, or "" if it would drop a default.
func (e *encoder) retypeInMySQL(_ table, cells []cell) string {
	d := e.server
	var changes []string
	for _, c := range cells {
		if c.column.hasDefault {
			return ""
		}
		isKey := slices.Contains(e.layout.names()[:e.layout.Keys], c.column.name)
		change := "MODIFY " + d.quote(c.column.name) + " " + d.typeOf(c.field.dataType, isKey)
		if c.column.isNeeded {
			change += " NOT NULL"
		}
		changes = append(changes, change)
	}
	return "ALTER TABLE " + d.quote(e.layout.Table) + " " + strings.Join(changes, ", ")
}

// retypeInSQLite is like retypeInMySQL. SQLite cannot change a column's type, so the statements create the table again.
// There are none if that could affect other tables or automatic IDs, or if they would not fit into a line.
func (e *encoder) retypeInSQLite(t table, cells []cell) string {
	isAutomatic := func(c column) bool { return c.isAutomatic }
	if t.source == nil || t.referrer != "" || slices.ContainsFunc(t.columns, isAutomatic) ||
		strings.Contains(strings.Join(t.source, ""), "\n") {
		return ""
	}
	d, creation := e.server, t.source[0]
	for _, c := range cells {
		declaration := regexp.MustCompile("[(,] *[`\"]?" + regexp.QuoteMeta(c.column.name) + "[`\"]? +(?i:(" +
			regexp.QuoteMeta(c.column.typeName) + "))")
		found := declaration.FindAllStringSubmatchIndex(creation, -1)
		if len(found) != 1 || c.column.typeName == "" {
			return ""
		}
		creation = creation[:found[0][2]] + d.typeOf(c.field.dataType, false) + creation[found[0][3]:]
	}
	var names []string
	for _, c := range t.columns {
		names = append(names, c.name)
	}
	name, columns := d.quote(e.layout.Table), d.list(names)
	return strings.Join(slices.Concat([]string{
		"BEGIN IMMEDIATE",
		"CREATE TEMP TABLE flyball_copy AS SELECT " + columns + " FROM " + name,
		"DROP TABLE " + name,
		creation,
		// The shell of SQLite may go on after an error, and must not commit an empty table.
		"INSERT OR ROLLBACK INTO " + name + " (" + columns + ") SELECT * FROM flyball_copy",
		"DROP TABLE flyball_copy",
	}, t.source[1:], []string{"COMMIT"}), "; ")
}
