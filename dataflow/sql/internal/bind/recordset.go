package bind

import (
	"github.com/sqlc-dev/oliphant/ast"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// recordSet binds a function in FROM if it is json_to_record or one of its kin.
func (b *block) recordSet(r *ast.RangeFunction, before scope) (it item, ok bool) {
	f := r.Functions[0].GetList().Items[0].GetFuncCall()
	if f == nil || !expr.IsRecordSet(funcName(f)) || len(r.Functions) > 1 || r.Ordinality {
		return item{}, false
	}
	name := funcName(f)
	args := b.seeing(before).bindAll(f.Args, "the arguments of "+name, 0)
	n := b.expand(b.x.RecordSet(name, b.at(f), args, r.Coldeflist), b.at(f))
	return b.itemOf(rel.Query{Node: n, Names: n.Set.Columns, Exprs: n.New[:len(n.Set.Columns)]}, name, r.Alias), true
}
