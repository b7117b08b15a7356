package usage

import (
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// CheckCollations refuses the calls whose results COLLATE "C" would change. A column inherits the collation of its
// expression, so the clause may be in a subquery or a view. The queries must not be optimized.
func CheckCollations(sinks []*rel.Sink) { Of(sinks) }

// collatable returns the values of some operands. Only text keeps its collation.
func collatable(operands []*expr.Expr, values []value) []value {
	values = slices.Clone(values)
	for i, e := range operands {
		values[i].hasCollateC = values[i].hasCollateC && isText(e)
	}
	return values
}

// letterFunctions depend on the cases or classes of letters, as do all functions with regular expressions.
var letterFunctions = strings.Fields("lower upper initcap casefold ~~* !~~* ~ !~ ~* !~*")

// refuseASCII refuses a call that knows only the letters of ASCII under the collation of its arguments.
func refuseASCII(name string, call *expr.Expr, args []value) {
	knowsLetters := slices.Contains(letterFunctions, name) || strings.HasPrefix(name, "regexp_") ||
		name == "substring" && isText(call.Args[1])
	if knowsLetters && oneOf(args...).hasCollateC {
		fault.Refuse(call.At, name+` under COLLATE "C"`, "leave the clause out, or apply it to the result")
	}
}
