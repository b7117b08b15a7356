package imports

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/connect"
	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// WithQuery returns a script that has a query in place of its outputs. The query may be several statements, and the
// script may be empty.
//
// The result can run alongside the script's job: it has only the tables and views that the query reaches, a result of
// the script is computed again as a view, and no source takes input or positions away from the job.
func WithQuery(file, text, query string) (string, error) {
	if text == "" {
		return query, nil
	}
	if _, err := outline.Parse(file, declareFiles(file, text)); err != nil { // an open quote would take in the query
		return "", err
	}
	separator := "\n;" + outline.Begin("query")
	s, err := outline.Parse(file, declareFiles(file, text+separator+query))
	if err != nil {
		return "", err
	}
	c := &cut{Script: s, start: strings.LastIndex(s.Text, separator), needed: map[outline.Name]bool{}}
	for _, st := range s.Statements {
		if st.Verb == outline.CreateFunction { // it may name later tables
			c.need(st)
		}
	}
	for _, st := range slices.Backward(s.Statements) {
		if err := c.visit(st); err != nil {
			return "", s.Locate(st.Start, err)
		}
	}
	for _, st := range s.Statements {
		for _, r := range st.References {
			if r.IsWritten && c.needed[r.Name.Key()] {
				return "", s.Locate(r.Offset(), fmt.Errorf("the script writes %s, so a query cannot read it; make "+
					"the query of this INSERT a view, and read that", r.Name))
			}
		}
	}
	for _, st := range s.Statements {
		if st.Verb != outline.CreateTable || !c.needed[st.Name.Key()] {
			continue
		}
		if err := c.shareSource(st); err != nil {
			return "", s.Locate(st.Start, err)
		}
	}
	return edited(s.Text, c.edits), nil
}

// A cut removes those statements from a script that the query at its end does not need.
type cut struct {
	*outline.Script
	start  int                   // of the query
	needed map[outline.Name]bool // by the statements that have been visited
	edits  []edit
}

// visit is called for each statement, from the last to the first.
func (c *cut) visit(st *outline.Statement) error {
	switch isOfQuery := st.Start > c.start; {
	case isOfQuery && (st.Verb == outline.Insert || st.Verb == outline.CreateAs):
		return errors.New("a query on a script only prints; write SELECT, or add the statement to the script")
	case isOfQuery:
	case st.Verb == outline.Insert, st.Verb == outline.Select,
		st.Name.Class == outline.Relation && !c.needed[st.Name.Key()]:
		c.edits = append(c.edits, removal(c.Script, st.Span))
		return nil
	case st.Verb == outline.CreateAs:
		c.makeView(st)
	}
	c.need(st)
	return nil
}

func (c *cut) need(st *outline.Statement) {
	for _, r := range st.References {
		name := r.Name.Key()
		c.needed[name] = true
		if name.Class == outline.Type { // it may be a table's row type
			c.needed[outline.Name{Class: outline.Relation, Name: name.Name}] = true
		}
	}
}

// makeView turns CREATE TABLE AS into CREATE VIEW.
func (c *cut) makeView(st *outline.Statement) {
	head := "CREATE VIEW " + st.Name.String()
	if st.Columns != nil {
		head += " (" + joined(st.Columns, outline.Quote) + ")"
	}
	c.edits = append(c.edits,
		edit{outline.Span{Start: st.Start, End: st.Query.Start}, head + " AS" + c.Resume(st.Query.Start)},
		edit{outline.Span{Start: st.Query.End, End: st.End}, c.Resume(st.End)})
}

// shareSource lets the query read a table without any effect on the script's job.
func (c *cut) shareSource(st *outline.Statement) error {
	if st.OptionsErr != nil {
		return st.OptionsErr
	}
	kept, err := connect.Share(st.Name.Name, st.Options)
	if err != nil {
		return fmt.Errorf("a query cannot read %s: %w", st.Name, err)
	}
	if all := st.Options.List; len(kept) < len(all) {
		span := outline.Span{Start: all[0].At.Offset, End: st.OptionsEnd}
		c.edits = append(c.edits, edit{span, joined(kept, optionText) + c.Resume(span.End)})
	}
	return nil
}
