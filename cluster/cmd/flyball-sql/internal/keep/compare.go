package keep

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
)

// A comparison is the outcome for one table.
type comparison struct {
	rows, held int64 // of the view, and of the table
	differing  int64
	isCertain  bool // the table has none of the view's possible answers
	examples   []string
}

// listTypes has the name of the type of each of the columns $2 of table $1, or of the base of its domain.
const listTypes = `
WITH RECURSIVE types (name, oid) AS (
	SELECT attname::text, atttypid FROM pg_attribute WHERE attrelid = $1 AND attname = ANY ($2)
	UNION ALL SELECT name, typbasetype FROM types JOIN pg_type USING (oid) WHERE typbasetype <> 0
)
SELECT typname::text FROM types JOIN pg_type USING (oid) WHERE typbasetype = 0 ORDER BY array_position($2, name)`

// compare compares some columns of a table with a query. If they differ, it compares what the query determines.
func (d *database) compare(
	ctx context.Context, table relation, query string, columns []string, l leeway,
) (c comparison, _ error) {
	types, err := d.texts(ctx, listTypes, table.OID, columns)
	if err != nil {
		return c, err
	}
	var quoted []string
	for _, name := range columns {
		quoted = append(quoted, identifier(name))
	}
	got := "SELECT " + strings.Join(quoted, ", ") + " FROM " + table.SQL
	err = d.QueryRow(ctx, differences(query, got, types)).Scan(&c.rows, &c.held, &c.differing, &c.examples)
	if err != nil || c.differing == 0 {
		return c, err
	}
	c.isCertain = c.rows != c.held && (!l.isCountOpen || c.held == 0)
	if c.isCertain || l.areRowsOpen {
		return c, nil
	}

	for i, name := range columns {
		types[i] = cmp.Or(map[openness]string{permuted: anyOrder, open: anyValue}[l.columns[name]], types[i])
	}
	if c.isCertain = !slices.Contains(types, anyOrder) && !slices.Contains(types, anyValue); c.isCertain {
		return c, nil
	}
	var rest comparison
	err = d.QueryRow(ctx, differences(query, got, types)).Scan(&rest.rows, &rest.held, &rest.differing, &rest.examples)
	if rest.isCertain = rest.differing > 0; rest.isCertain {
		return rest, err
	}
	return c, err
}

// These stand for the types of columns that a query leaves open.
const anyOrder, anyValue = "in any order", "of any value"

// normalForms has an expression for each type whose equal values may have different texts. A group may show any one.
var normalForms = map[string]string{
	"numeric": "trim_scale(%s)", "citext": "lower(%s::text)", "_citext": "lower(%s::text)", "bpchar": "%s::text",
	"interval": "justify_interval(%s)", "json": "%s::jsonb",
	anyOrder: `ARRAY(SELECT c FROM string_to_table(%s::text, NULL) c ORDER BY c COLLATE "C")`, anyValue: "num_nulls(%s) * 0",
}

// tolerances has the relative error of floats that passes, because their sums depend on the order of the rows.
var tolerances = map[string]string{"float4": "1e-4", "float8": "1e-9"}

// pairRows pairs the rows of two sides that have the same key, in the order of their floats.
const pairRows = `
WITH pairs AS (
	SELECT a.key IS NOT NULL AS is_wanted, b.key IS NOT NULL AS is_held, CASE WHEN (a.key = b.key%s) IS NOT TRUE
		THEN concat_ws(', ', 'the view has ' || a.shown, 'the table has ' || b.shown) END AS difference
	FROM (%s) a FULL JOIN (%s) b ON a.key = b.key AND a.n = b.n
)
SELECT count(*) FILTER (WHERE is_wanted), count(*) FILTER (WHERE is_held), count(difference),
	ARRAY(SELECT difference FROM pairs WHERE difference IS NOT NULL ORDER BY substring(difference, '\(.*') LIMIT 10)
FROM pairs`

// differences returns a query for the [comparison] of two others. It compares texts, because some types have no
// equality.
func differences(want, got string, types []string) string {
	var columns, exact []string
	var floats, areNear string
	for i, name := range types {
		c := fmt.Sprintf("c%d", i)
		columns = append(columns, c)
		if tolerance, ok := tolerances[name]; ok {
			floats += ", " + c
			areNear += fmt.Sprintf(" AND (a.%[1]s IS NOT DISTINCT FROM b.%[1]s OR abs(a.%[1]s - b.%[1]s) < "+
				"%[2]s * least(abs(a.%[1]s), abs(b.%[1]s)))", c, tolerance)
		} else if form, ok := normalForms[name]; ok {
			exact = append(exact, fmt.Sprintf(form, c))
		} else {
			exact = append(exact, c)
		}
	}
	side := func(query string) string {
		return fmt.Sprintf(`SELECT *, row_number() OVER (PARTITION BY key ORDER BY key%s) AS n FROM (
			SELECT ROW(%s)::text COLLATE "C" AS key, left(q::text, 300) AS shown%[1]s FROM (%[3]s) q (%s)) r`,
			floats, strings.Join(exact, ", "), query, strings.Join(columns, ", "))
	}
	return fmt.Sprintf(pairRows, areNear, side(want), side(got))
}
