package expr

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// OpCollateC has the value of its argument, which the database, too, would order by bytes.
const OpCollateC = "collate c"

func (b *Binder) collate(n *ast.CollateClause, at fault.Pos) *Expr {
	e := b.Bind(n.Arg)
	if !e.Type.Scalar().Kind.IsString() {
		e = b.Cast(e, textType, Implicit)
	}
	switch name := nameOf(n.Collname); name {
	case "pg_c_utf8", "default", "C.utf8", "C.UTF-8":
	case "C", "POSIX", "ucs_basic":
		return Custom(OpCollateC, e.Type, e.At, func(args []Eval) Eval { return args[0] }, e)
	default:
		fault.Refuse(at, "COLLATE "+strconv.Quote(name), "leave it out, since text always sorts by bytes")
	}
	return e
}

// hasCollateC reports whether an expression takes the collation C from a clause within it.
func (e *Expr) hasCollateC() bool {
	return e.Op == OpCollateC || e.Type.Scalar().Kind.IsString() && slices.ContainsFunc(e.Args, (*Expr).hasCollateC)
}

// refuseASCII refuses a function that knows only the letters of ASCII under the collation of its arguments.
func refuseASCII(name string, at fault.Pos, args []*Expr) {
	knowsLetters := strings.HasPrefix(name, "regexp_") || name == "substring" && args[1].Type.Kind == row.Text ||
		slices.Contains(strings.Fields("lower upper initcap casefold ~~* !~~* ~ !~ ~* !~*"), name)
	if knowsLetters && slices.ContainsFunc(args, (*Expr).hasCollateC) {
		fault.Refuse(at, name+` under COLLATE "C"`, "leave the clause out, or apply it to the result")
	}
}
