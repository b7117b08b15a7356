package outline

import (
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/bind"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/locale"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/rel"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/usage"
)

type (
	// A Dependence is an operation whose result in PostgreSQL depends on a collation or a setting.
	Dependence = locale.Dependence
	// A Probe is a question to PostgreSQL about a [Dependence].
	Probe = locale.Probe
	// A Collation is that of a column, whose table has the name of its [Name.Key], or else the one with a name.
	Collation = usage.Collation
)

// Dependences returns the dependences of the outputs of a script, which must have all its declarations.
func (s *Script) Dependences() (all []Dependence, _ error) {
	if err := fault.Try(func() { all = locale.Dependences(s.study()) }); err != nil {
		return nil, err
	}
	return all, nil
}

// NeedsDateStyle reports whether a script may have other results without its SET datestyle.
func (s *Script) NeedsDateStyle() bool {
	var notes *expr.Notes
	return fault.Try(func() { _, notes = s.study() }) != nil || notes.ReadsDateOrder
}

// standIn is a connector for a script that never runs.
type standIn struct{ connector.Connector }

// study binds the script with notes.
func (s *Script) study() ([]*rel.Sink, *expr.Notes) {
	c := bind.NewCatalog()
	c.IsWhole, c.Notes = true, &expr.Notes{}
	c.Warn, c.IsFormer = func(fault.Pos, string) {}, func() bool { return false }
	c.Connectors = map[string]connector.Connector{"print": standIn{}, "serve": standIn{}}
	for _, st := range s.Statements {
		if st.Options != nil {
			c.Connectors[strings.ToLower(st.Options.Text("connector"))] = standIn{}
		}
	}
	return c.Script(s.source), c.Notes
}
