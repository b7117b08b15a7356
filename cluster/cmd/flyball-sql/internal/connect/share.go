package connect

import (
	"errors"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// A sharer is a connector whose sources a query can read alongside the job of their script. The sources of all other
// connectors are refused, so a new one is safe until it says how to share them.
//
// Invariant: a query takes, acknowledges and commits nothing that belongs to the job. It runs under its own name and
// state, so only options can tie it to the job.
type sharer interface {
	// share returns the options that a query must leave out, or the reason why it cannot read the source. The table has
	// only its name and options.
	share(t *connector.Table) (omitted []string, err error)
}

var errTakesInput = errors.New("it would take input that is meant for the script's job; to see the rows that the " +
	"job reads, use the command tap")

// Share returns the options with which a query reads a source without any effect on the job of its script.
func Share(name string, o *connector.Options) ([]connector.Option, error) {
	c := All(nil)[strings.ToLower(o.Text("connector"))]
	if c == nil {
		return o.List, nil // the binder refuses the table
	}
	return share(c, &connector.Table{Name: name, Options: o})
}

func share(c connector.Connector, t *connector.Table) ([]connector.Option, error) {
	s, ok := c.(sharer)
	if !ok {
		return nil, errTakesInput
	}
	omitted, err := s.share(t)
	if err != nil {
		return nil, err
	}
	isOmitted := func(x connector.Option) bool { return slices.Contains(omitted, x.Name) }
	return slices.DeleteFunc(slices.Clone(t.Options.List), isOmitted), nil
}
