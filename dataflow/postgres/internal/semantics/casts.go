package semantics

import (
	"fmt"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
)

// A cast is a user-defined cast from or to a string. Scripts convert such values by their text, and the database calls
// the function.
type cast struct {
	Source, Target string // the names of the types, without their schemas
	IsFromString   bool
	IsToString     bool
	Function       string
}

// listCasts leaves out the casts of extensions, whose types scripts either have or refuse to compute with.
const listCasts = `
SELECT s.typname::text, t.typname::text, s.typcategory = 'S', t.typcategory = 'S', castfunc::regproc::text
FROM pg_catalog.pg_cast c
JOIN pg_catalog.pg_type s ON s.oid = castsource JOIN pg_catalog.pg_type t ON t.oid = casttarget
WHERE c.oid >= 16384 AND castmethod = 'f' AND 'S' IN (s.typcategory, t.typcategory) AND NOT EXISTS (
	SELECT FROM pg_catalog.pg_depend WHERE classid = 'pg_catalog.pg_cast'::regclass AND objid = c.oid AND deptype = 'e')
ORDER BY c.oid`

// castDifference returns the cause and the remedy if the database would apply a user-defined cast, or else "".
func (c *column) castDifference(u dynamic.Use) string {
	i := slices.IndexFunc(c.casts, func(x cast) bool {
		if u.Op == dynamic.Parse {
			return x.IsFromString && x.Target == u.Target
		}
		return u.Op == dynamic.Cast && !u.IsDerived && !c.actual.isArray && x.IsToString && x.Source == c.typeName
	})
	if i < 0 {
		return ""
	}
	x := c.casts[i]
	return fmt.Sprintf("for which the database has a user-defined cast from %s to %s; call its function %s instead",
		x.Source, x.Target, x.Function)
}
