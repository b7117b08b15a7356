package imports

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// An operatorScope is a text whose operators the server would look up in a search path: a script, or a function
// whose body is a string. The catalog lists the operators of views and of other functions.
type operatorScope struct {
	*outline.Script
	path []string
}

// An operatorEntry describes a user-defined operator.
type operatorEntry struct {
	Schema, Symbol, Description string
}

// findShadows returns the user-defined operators for which the binder may take a built-in one: their operands have
// built-in types or the types $1, and a built-in operator has the same symbol and takes types of the same categories.
const findShadows = `
SELECT nspname, o.oprname, o.oid::regoperator::text
FROM pg_operator o JOIN pg_namespace n ON n.oid = oprnamespace
WHERE o.oid >= 16384
	AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_operator'::regclass AND objid = o.oid AND deptype = 'e')
	AND EXISTS (SELECT FROM pg_operator b WHERE b.oid < 16384 AND b.oprname = o.oprname AND b.oprkind = o.oprkind AND (
		SELECT bool_and((own.oid < 16384 OR ARRAY[own.oid, own.typelem] && coalesce($1::oid[], '{}'))
			AND (builtin.typcategory = own.typcategory
				OR builtin.typtype = 'p' AND (own.typcategory IN ('A', 'C', 'E', 'R') OR o.oprname = '||')))
		FROM (VALUES (o.oprleft, b.oprleft), (o.oprright, b.oprright)) operand (own, builtin)
		JOIN pg_type own ON own.oid = operand.own JOIN pg_type builtin ON builtin.oid = operand.builtin))
ORDER BY o.oid`

// checkOperators refuses an operator that may mean a user-defined one in the database. It runs after all types have
// been imported.
func (d *database) checkOperators(ctx context.Context) error {
	if len(d.scopes) == 0 {
		return nil
	}
	shadows, err := list[operatorEntry](ctx, d.catalog, findShadows, slices.Collect(maps.Keys(d.types)))
	if err != nil {
		return err
	}
	for _, o := range shadows {
		for _, s := range d.scopes {
			if err := s.check(o); err != nil {
				return err
			}
		}
	}
	return nil
}

// check returns an error at the first use that may mean o.
func (s operatorScope) check(o operatorEntry) error {
	if !slices.Contains(s.path, o.Schema) {
		return nil
	}
	for _, st := range s.Statements {
		for _, use := range st.Operators {
			if use.Symbol == o.Symbol {
				return s.Locate(use.Offset, fmt.Errorf("%s may mean the user-defined operator %s, which is not "+
					"supported; call its function, or write OPERATOR(pg_catalog.%[1]s)", o.Symbol, o.Description))
			}
		}
	}
	return nil
}
