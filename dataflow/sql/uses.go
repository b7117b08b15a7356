package sql

import (
	"sync"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/usage"
)

// usesIn returns a function that lists a valid script's operations on a column.
//
// Its first call binds the script again. A cast from text to text matters here, because the source may have another
// type, but the queries that run must not have it: their stored state depends on their form.
func usesIn(script *fault.Script, first *bind.Catalog) func(table, column string) []dynamic.Use {
	all := sync.OnceValue(func() map[usage.Column][]dynamic.Use {
		var sinks []*rel.Sink
		if fault.Try(func() { sinks = bindAgain(script, first, true) }) != nil { // as for SELECT x ... GROUP BY x::text
			sinks = bindAgain(script, first, false)
		}
		return usage.Of(sinks)
	})
	return func(table, column string) []dynamic.Use { return all()[usage.Column{Table: table, Name: column}] }
}

// bindAgain returns the sinks of a whole script, with the connectors and the planner of the catalog that it runs on.
func bindAgain(script *fault.Script, first *bind.Catalog, keepsCasts bool) []*rel.Sink {
	c := bind.NewCatalog()
	c.Connectors, c.IsWhole, c.KeepsCasts = first.Connectors, true, keepsCasts
	c.UsePlanner(first.Planner.Version)
	c.Warn = func(fault.Pos, string) {}
	c.IsFormer = func() bool { return false }
	return c.Script(script)
}
