package keep

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/imports"
)

var errOfReader = errors.New("its rows depend on the reader")

// listSecured has the tables with row security among the relations $1, which relation $2 reaches with the functions $3.
// It says for each whether only materialized views read it, and whether it shows all its rows to each role that may
// take part in their refresh. The catalog does not tell which tables a function reads, so any may.
const listSecured = `
WITH RECURSIVE exposed (oid) AS (
	SELECT $2::oid
	UNION SELECT refobjid FROM exposed JOIN pg_class c USING (oid) JOIN pg_rewrite w ON ev_class = c.oid
	JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = w.oid WHERE relkind = 'v'
), roles (oid) AS (
	SELECT relowner FROM pg_class WHERE oid = ANY ($1) AND (relkind = 'm' OR relkind = 'v' AND oid NOT IN (TABLE exposed))
	UNION SELECT proowner FROM pg_proc WHERE oid = ANY ($3) AND prosecdef
)
SELECT t.oid::regclass::text,
	$2 <> 0 AND t.oid NOT IN (TABLE exposed) AND NOT EXISTS (
		SELECT FROM exposed WHERE oid = ANY ($3) AND pg_get_functiondef(oid) ~* '\m(from|table)\M'),
	NOT EXISTS (SELECT FROM roles JOIN pg_roles USING (oid)
		WHERE NOT (rolsuper OR rolbypassrls OR pg_has_role(oid, t.relowner, 'USAGE') AND NOT t.relforcerowsecurity))
FROM pg_class t WHERE t.oid = ANY ($1) AND relrowsecurity ORDER BY 1`

// checkReaders returns an [errOfReader] unless all readers of a view get the same rows. The OID is 0 for a stored
// query. It also reports whether the view reads a table with row security.
func (d *database) checkReaders(ctx context.Context, c *imports.Closure, view uint32) (isSecured bool, _ error) {
	var errs []error
	check := func(kind string, o imports.Object, text string) {
		if input := readerInput(text); input != "" {
			errs = append(errs, fmt.Errorf("%w: %s %s uses %s; keep a view without that, and filter its table in "+
				"another view", errOfReader, kind, o.Name, input))
		}
	}
	for _, v := range c.Views {
		check("view", v.Object, v.Definition)
	}
	for _, f := range c.Functions {
		check("function", f.Object, f.Definition)
	}

	var table string
	var isMaterialized, isExempt bool
	err := d.atomically(ctx, func() error {
		rows, _ := d.Query(ctx, listSecured, relationsOf(c), view, functionsOf(c)) // rows has the error
		_, err := pgx.ForEachRow(rows, []any{&table, &isMaterialized, &isExempt}, func() error {
			isSecured = true
			if !isMaterialized || !isExempt {
				errs = append(errs, fmt.Errorf("%w: table %s has row security; keep a materialized view whose owner "+
					"is exempt from it, or write the result with a script and the command run, to a table with "+
					"policies of your own", errOfReader, table))
			}
			return nil
		})
		return err
	})
	if err != nil {
		return false, err
	}
	return isSecured, errors.Join(errs...)
}
