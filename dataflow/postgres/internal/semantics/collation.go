package semantics

import (
	"fmt"
	"regexp"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
)

// A collation describes the collation of a column, which defaults to the database's.
type collation struct {
	Name            string
	Order, Case     string // locales
	IsDeterministic bool
}

// describeCollation reads the catalogs as JSON, because the names of their columns depend on the version.
const describeCollation = `
SELECT coalesce(c->>'collname', locale, d->>'datcollate'), coalesce(locale, c->>'collcollate', d->>'datcollate'),
	coalesce(locale, c->>'collctype', d->>'datctype'), coalesce((c->'collisdeterministic')::bool, true)
FROM (SELECT
	(SELECT to_jsonb(x) FROM pg_catalog.pg_database x WHERE datname = current_database()) AS d,
	(SELECT to_jsonb(x) FROM pg_catalog.pg_collation x JOIN pg_catalog.pg_attribute ON attcollation = x.oid
		WHERE attrelid = $1 AND attnum = $2 AND collprovider <> 'd') AS c) catalogs,
LATERAL (SELECT CASE WHEN c IS NULL THEN coalesce(d->>'datlocale', d->>'daticulocale')
	ELSE coalesce(c->>'colllocale', c->>'colliculocale') END AS locale) provider`

var (
	ordersByBytes = regexp.MustCompile(`(?i)^(C|POSIX|C\.UTF-?8|PG_UNICODE_FAST)$`)
	hasOtherCases = regexp.MustCompile(`^(C|POSIX|(tr|az|lt)([-_].*)?)$`)
)

// collationDifference returns the cause and the remedy if a collation gives a use another result, or else "".
func (c *column) collationDifference(u dynamic.Use) string {
	remedy := "if that matters, let the database compute the result in another column"
	var cause string
	switch l := c.collation; {
	case !u.IsDerived && !c.actual.isString():
		return ""
	case !l.IsDeterministic && (compares(u) || isOneOf(u, dynamic.Like, dynamic.Search)):
		cause = "is nondeterministic, while the script compares text by bytes"
	case u.Op == dynamic.Order && !ordersByBytes.MatchString(l.Order):
		cause = "has another order than the script, which orders text by bytes"
		remedy = `for the same order in both, write COLLATE "C" after each text that the query orders`
	case c.foldsCase(u) && hasOtherCases.MatchString(l.Case):
		cause = "has other cases than the script for letters beyond ASCII"
	default:
		return ""
	}
	return fmt.Sprintf("whose collation %s %s; %s", c.collation.Name, cause, remedy)
}

// foldsCase reports whether a use depends on the cases of letters.
func (c *column) foldsCase(u dynamic.Use) bool {
	return u.Op == dynamic.FoldCase || c.declared.is("citext") && !u.IsDerived &&
		(compares(u) || isOneOf(u, dynamic.Like, dynamic.Match, dynamic.Search))
}
