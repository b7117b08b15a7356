// Package sql runs queries in PostgreSQL's dialect as steps of a flow. At each checkpoint, the result of a query is
// PostgreSQL's result for the input that has been read so far.
//
// A [Stage] takes streams and tables of a Go flow, and returns others:
//
//	s := sql.New(g)
//	sql.Input(s, "bids", bids, sql.Time("at"))
//	totals := sql.Table[string, Total](s, "totals", `SELECT category, sum(price) AS total FROM bids GROUP BY 1`)
//
// The program flyball-sql runs scripts without Go. The dialect is in docs/reference/sql-dialect.md.
//
// # Types
//
// The columns of a struct are its exported fields. Their names are in snake case, or those of the tags sql:"name".
// Pointers and the Null types of database/sql can be NULL. A time.Time is a timestamptz, which has microseconds, a
// time.Duration an interval, a []byte a bytea, and another slice an array. Nested structs and maps are jsonb. Results
// are converted to the types of their fields as by an INSERT.
package sql

import (
	"fmt"
	"regexp"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/process"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/lower"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
)

// MaxScript is the limit of a script's size in bytes.
const MaxScript = bind.MaxScript

// A Stage has the tables, views, functions and settings that queries share. Mistakes go to its graph, as those of verbs
// do.
type Stage struct {
	g         *dataflow.Graph
	catalog   *bind.Catalog
	flow      *lower.Flow
	hasFailed bool
}

// New returns a stage that adds steps to g.
func New(g *dataflow.Graph) *Stage {
	c := bind.NewCatalog()
	c.Warn = func(at fault.Pos, text string) {
		process.BuilderOf(g).At(at.Position())
		g.Warn("", text)
	}
	return &Stage{g: g, catalog: c, flow: lower.New(g, c)}
}

// Exec applies the statements SET, CREATE VIEW and CREATE FUNCTION of a script. Messages call it by the name file.
func (s *Stage) Exec(file, text string) {
	s.try(func() { s.catalog.Script(&fault.Script{File: file, Text: text}) })
}

// Run adds a whole script to g. The option connector of its tables names one of the connectors. Materialized views use
// "serve", and bare queries "print". A script has planner 1, unless it or [dataflow.Flow.WithPlanner] sets another.
func Run(g *dataflow.Graph, file, text string, connectors map[string]connector.Connector) {
	s, script := New(g), &fault.Script{File: file, Text: text}
	s.catalog.Connectors, s.catalog.IsWhole = connectors, true
	b := process.BuilderOf(g)
	s.catalog.Uses = usesIn(script, s.catalog)
	s.catalog.UsePlanner(b.WantedPlanner())
	s.try(func() {
		sinks := s.catalog.Script(script)
		if p := s.catalog.Planner; p.Version > p.Newest {
			fault.Throw(script.At(0), "the state is that of planner %d, which this release does not have; run a newer "+
				"release, or begin the script with SET planner = %d", p.Version, p.Newest)
		}
		b.SetPlanner(s.catalog.Planner)
		if sinks == nil {
			fault.Throw(script.At(0),
				"the script has no output; add INSERT, CREATE TABLE AS, CREATE MATERIALIZED VIEW or SELECT")
		}
		s.flow.Write(sinks...)
		s.flow.AdvisePlanner(sinks, func() []*rel.Sink { return bindAgain(script, s.catalog, false) })
	})
}

// mayBeSecret matches the lines of a script that messages leave out.
var mayBeSecret = regexp.MustCompile(`(?i)(password|secret|token|_key)\w*'?\s*=|://[^'\s]*@`)

// try calls f, and records the error that it throws. After one it does nothing, because others would follow from it.
func (s *Stage) try(f func()) {
	if s.hasFailed {
		return
	}
	b := process.BuilderOf(s.g)
	defer b.At(plan.Position{})
	err := fault.Try(f)
	if err == nil {
		return
	}
	excerpt := err.At.Excerpt()
	if err.IsSecret || mayBeSecret.MatchString(excerpt) {
		excerpt = ""
	}
	s.hasFailed = true
	if err.At.Script != nil {
		b.At(err.At.Position())
	}
	s.g.Fail("", withInferences(fmt.Errorf("%w%s", err.Err, excerpt), s.catalog.Inferences(err)))
}

// maxInferences limits the inferred columns that an error explains.
const maxInferences = 4

// withInferences adds the reasons for some inferred types to an error.
func withInferences(err error, all []*connector.Inference) error {
	if len(all) == 0 {
		return err
	}
	for _, inference := range all[:min(len(all), maxInferences)] {
		err = fmt.Errorf("%w\n%w", err, inference.Explain())
	}
	return fmt.Errorf("%w\nif an inferred type is wrong, correct the cell, or declare the columns that plan -expand "+
		"shows with another type", err)
}
