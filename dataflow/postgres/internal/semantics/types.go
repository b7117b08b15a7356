package semantics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
)

func isOneOf(u dynamic.Use, ops ...dynamic.Op) bool { return slices.Contains(ops, u.Op) }

func compares(u dynamic.Use) bool { return isOneOf(u, dynamic.Group, dynamic.Equal, dynamic.Order) }

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// typeDifference returns the cause and the remedy if the type of the column gives a use another result, or else "".
func (c *column) typeDifference(u dynamic.Use) string {
	switch {
	case u.IsDerived:
		return ""
	case c.actual.isArray != c.declared.isArray:
		isSame := u.Op == dynamic.Group && c.hasOneText()
		return c.redeclareIf(!isSame && !isOneOf(u, dynamic.Read, dynamic.Cast, dynamic.Format))
	case c.script.Declared != nil:
		return c.declaredDifference(u)
	case c.declared.is("citext", "bpchar", "ltree"):
		isSame := c.actual.name == c.declared.name && slices.Equal(c.actual.modifiers, c.declared.modifiers)
		return c.importIf(!isSame && u.Op != dynamic.Read)
	case !c.declared.is("text"):
		return c.redeclareIf(c.isConverted(u))
	case c.labels != nil:
		return c.enumDifference(u)
	case c.actual.is("citext"):
		return c.citextDifference(u)
	case c.actual.is("bpchar"):
		return c.paddingDifference(u)
	case !c.differsFromText(u):
		return ""
	case c.actual.isNative():
		return c.redeclareIf(true)
	case c.actual.is("inet", "cidr"):
		return c.cause("is ordered by address; for IPv4 hosts write "+
			"string_to_array(split_part(%s::text, '/', 1), '.')::int[]", c.operand()) + c.orAsText()
	}
	return c.cause("has other rules than text; let the database compute the result in another column") + c.orAsText()
}

// cause returns a clause about the type of the column.
func (c *column) cause(format string, args ...any) string {
	name := c.TypeSQL
	if c.Type != c.Base {
		name += ", a domain of " + c.actual.name + ","
	}
	return "whose type " + name + " " + fmt.Sprintf(format, args...)
}

// operand returns the name of a single value in remedies.
func (c *column) operand() string {
	if c.actual.isArray {
		return "element"
	}
	return c.SQL
}

// orAsText ends a remedy with the cast after which the database, too, applies the rules of text.
func (c *column) orAsText() string {
	return fmt.Sprintf("; or for the rules of text, write %s::%s wherever the query has it",
		c.SQL, c.actual.declaration())
}

func (c *column) redeclareIf(differs bool) string {
	if !differs {
		return ""
	}
	return c.cause("has other rules than %s; declare it as %s, and cast it where the query needs another type",
		c.script.Type, c.actual.declaration())
}

// isConverted reports whether a use has another result for a declared type other than text.
func (c *column) isConverted(u dynamic.Use) bool {
	switch from, to := c.actual, c.declared; {
	case from.name == to.name, from.is("time") && to.is("interval"), u.Op == dynamic.Read:
		return false
	case from.isNumber() && to.isNumber():
		return u.Op == dynamic.Divide && from.isInteger() != to.isInteger()
	case to.isTimestamp() && (from.isTimestamp() || from.is("date")):
		return false
	}
	return compares(u)
}

// differsFromText reports whether a use of a column that is declared as text has another result for its type.
func (c *column) differsFromText(u dynamic.Use) bool {
	t := c.actual
	switch u.Op {
	case dynamic.Group:
		return !c.hasOneText()
	case dynamic.Equal: // the other side may have another scale
		return !c.hasOneText() || t.is("numeric")
	case dynamic.Order:
		return !t.is("text", "uuid", "boolean", "bytea", "time", "macaddr", "macaddr8", "bit", "bit varying")
	case dynamic.JSON:
		return t.isNumber() || t.isTimestamp() || t.is("boolean", "jsonb")
	case dynamic.FoldCase: // lower and upper are the bounds of a range
		return strings.HasSuffix(t.name, "range")
	case dynamic.Match:
		return !t.is("text")
	}
	return false
}

// hasOneText reports whether equal values of the column are known to have the same text.
func (c *column) hasOneText() bool {
	t := c.actual
	return c.labels != nil || t.isInteger() || t.isTimestamp() || t.is("numeric") && t.modifiers != nil ||
		t.is("text", "uuid", "boolean", "bytea", "date", "time", "time with time zone", "inet", "cidr", "macaddr",
			"macaddr8", "bit", "bit varying", "money", "pg_lsn", "ltree", "hstore", "int4range", "int8range",
			"daterange", "tsrange", "tstzrange")
}

func (c *column) enumDifference(u dynamic.Use) string {
	if u.Op != dynamic.Order || slices.IsSorted(c.labels) {
		return ""
	}
	var quoted []string
	for _, label := range c.labels {
		quoted = append(quoted, quote(label))
	}
	return c.cause("is an enum, which is ordered by position; write CREATE TYPE %s AS ENUM (%s) before the table, "+
		"and declare the column with that type", c.elementSQL, strings.Join(quoted, ", ")) + orImport + c.orAsText()
}

func (c *column) citextDifference(u dynamic.Use) string {
	switch {
	case compares(u), u.Op == dynamic.Search:
		return c.cause("ignores case; write lower(%s), with any other operand in lower case", c.operand()) +
			orImport + c.orAsText()
	case isOneOf(u, dynamic.Like, dynamic.Match):
		return c.cause("ignores case; use ILIKE or ~*") + orImport + c.orAsText()
	}
	return ""
}

// paddingDifference is for char(n), whose values the source reads without their padding, except in arrays.
func (c *column) paddingDifference(u dynamic.Use) string {
	if c.actual.isArray {
		if u.Op != dynamic.Equal {
			return ""
		}
		return c.cause("ignores trailing spaces; unnest it, and write rtrim(element)")
	}

	seesPadding := func(pattern string) bool {
		isFull := slices.Contains(c.actual.modifiers, len([]rune(pattern))) && !strings.Contains(pattern, "%")
		return strings.ContainsAny(pattern, `_ \`) || !strings.HasSuffix(pattern, "%") && !isFull
	}
	switch {
	case !isOneOf(u, dynamic.Like, dynamic.Match, dynamic.MatchAnyCase), c.actual.modifiers == nil:
		return ""
	case u.Op != dynamic.Match && u.Constants != nil && !slices.ContainsFunc(u.Constants, seesPadding):
		return ""
	}
	return c.padding()
}

func (c *column) padding() string {
	return c.cause("is padded with spaces; write rpad(%s, %d)", c.SQL, c.actual.modifiers[0]) + orImport + c.orAsText()
}

// formDifference returns the cause and the remedy if a use gets another text of a value than in the database, or else
// "".
func (c *column) formDifference(u dynamic.Use) string {
	switch t := c.actual; {
	case u.IsDerived || t.isArray || !c.declared.is("text"):
		return ""
	case t.is("bpchar") && t.modifiers != nil && isOneOf(u, dynamic.Format, dynamic.JSON):
		return c.padding()
	case t.is("inet") && u.Op == dynamic.Cast:
		return c.cause("gets a mask such as /32 in the database's cast to text, and none in the script's")
	}
	return c.redeclareIf(u.Op == dynamic.Cast && c.actual.is("boolean", "jsonb"))
}

// constantDifference is like typeDifference, for a comparison with a constant that the database writes differently.
func (c *column) constantDifference(ctx context.Context, conn *pgx.Conn, u dynamic.Use) (string, error) {
	if u.IsDerived || !compares(u) || u.Constants == nil || !c.declared.is("text") || c.actual.is("text") ||
		c.labels != nil {
		return "", nil
	}
	query := fmt.Sprintf("SELECT given, own FROM unnest($1::text[]) given, rtrim(concat(given::%s)) own "+
		"WHERE given <> own", c.elementSQL)
	var given, own string
	err := conn.QueryRow(ctx, query, u.Constants).Scan(&given, &own)
	state := catalog.SQLState(err)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return "", nil
	case strings.HasPrefix(state, "22"), strings.HasPrefix(state, "42"): // the database would have no answer
		return "", nil
	case err != nil:
		return "", err
	}
	return c.cause("has another text for %s; write %s", quote(given), quote(own)), nil
}
