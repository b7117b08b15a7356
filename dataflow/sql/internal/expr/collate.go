package expr

import (
	"strconv"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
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
		if b.Notes != nil {
			return noted(OpCollation+name, e)
		}
	case "C", "POSIX", "ucs_basic":
		b.types().hasCollateC = true
		return Custom(OpCollateC, e.Type, e.At, func(args []Eval) Eval { return args[0] }, e)
	default:
		fault.Refuse(at, "COLLATE "+strconv.Quote(name), "leave it out, since text always sorts by bytes")
	}
	return e
}

// HasCollateC reports whether the script has an [OpCollateC].
func (t *Types) HasCollateC() bool { return t.hasCollateC }
