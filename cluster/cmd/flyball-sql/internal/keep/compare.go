package keep

import (
	"context"
	"fmt"
	"strings"
)

// A comparison is the outcome for one table.
type comparison struct {
	rows      int64 // of the view
	differing int64
	examples  []string
}

// listTypes has the name of each column's type, or of the base of its domain.
const listTypes = `
WITH RECURSIVE types (attnum, oid) AS (
	SELECT attnum, atttypid FROM pg_attribute WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped
	UNION ALL SELECT attnum, typbasetype FROM types JOIN pg_type USING (oid) WHERE typbasetype <> 0
)
SELECT typname::text FROM types JOIN pg_type USING (oid) WHERE typbasetype = 0 ORDER BY attnum`

func (d *database) compare(ctx context.Context, table relation, query string) (c comparison, _ error) {
	types, err := d.texts(ctx, listTypes, table.OID)
	if err != nil {
		return c, err
	}
	err = d.QueryRow(ctx, differences(query, "TABLE "+table.SQL, types)).Scan(&c.rows, &c.differing, &c.examples)
	return c, err
}

// normalForms has an expression for each type whose equal values may have different texts. A group may show any one.
var normalForms = map[string]string{
	"numeric": "trim_scale(%s)", "citext": "lower(%s::text)", "_citext": "lower(%s::text)", "bpchar": "%s::text",
	"interval": "justify_interval(%s)", "json": "%s::jsonb",
}

// tolerances has the relative error of floats that passes, because their sums depend on the order of the rows.
var tolerances = map[string]string{"float4": "1e-4", "float8": "1e-9"}

// pairRows pairs the rows of two sides that have the same key, in the order of their floats.
const pairRows = `
WITH pairs AS (
	SELECT a.key IS NOT NULL AS is_wanted, CASE WHEN (a.key = b.key%s) IS NOT TRUE
		THEN concat_ws(', ', 'the view has ' || a.shown, 'the table has ' || b.shown) END AS difference
	FROM (%s) a FULL JOIN (%s) b ON a.key = b.key AND a.n = b.n
)
SELECT count(*) FILTER (WHERE is_wanted), count(difference),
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
