package expr

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// checkOpaqueCast refuses a cast from or to an opaque type, unless the text decides its result.
func checkOpaqueCast(e *Expr, to row.Type) {
	from := e.Type.Scalar()
	switch to = to.Scalar(); {
	case to.Kind.IsString():
		CheckText(e)
	case from.Kind != row.Opaque && to.Kind != row.Opaque, from.Kind == row.Null:
	default:
		fault.Refuse(e.At, fmt.Sprintf("a cast from %v to %v", from, to),
			"let the database compute the result in another column")
	}
}

// printedForms match literals of opaque types that PostgreSQL prints as they are written.
var printedForms = map[string]*regexp.Regexp{
	"char":     regexp.MustCompile(`^[ -~]?$`),
	"varbit":   regexp.MustCompile(`^[01]*$`),
	"macaddr":  regexp.MustCompile(`^[0-9a-f]{2}(:[0-9a-f]{2}){5}$`),
	"tsvector": regexp.MustCompile(`^$`),
	"hstore":   regexp.MustCompile(`^$`),
}

// opaqueLiteral returns the conversion of a literal. A value must have the text that PostgreSQL would print.
func opaqueLiteral(to row.Type) builtin.One {
	return func(c *builtin.Site, v row.Value) row.Value {
		text, ok := v.S, false
		if form := printedForms[to.Def.Name]; form != nil {
			ok = form.MatchString(text)
		} else if to.Def.Name == "inet" {
			text, ok = printedAddress(text)
		}
		if !ok {
			fault.Refuse(c.At, fmt.Sprintf("the literal %.40q of type %v", v.S, to), "read the value from a table")
		}
		return row.Value{Kind: row.Opaque, S: text}
	}
}

// printedAddress returns an inet as PostgreSQL prints it.
func printedAddress(s string) (text string, ok bool) {
	p, err := netip.ParsePrefix(withMask(s))
	if err != nil {
		return "", false
	}
	host := p.Addr().String()
	if strings.HasPrefix(host, "::") && strings.Count(host, ":") == 3 && !p.Addr().Is4In6() {
		return "", false // PostgreSQL prints the end as IPv4
	}
	if p.IsSingleIP() {
		return host, true
	}
	return p.String(), true
}

// withMask returns an inet as a cast to text does.
func withMask(s string) string {
	switch {
	case strings.Contains(s, "/"):
		return s
	case strings.Contains(s, ":"):
		return s + "/128"
	}
	return s + "/32"
}
