package imports

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// hasBody reports whether a script can declare the function.
func (f functionEntry) hasBody() bool {
	return !f.IsAggregate && (f.Language == "sql" || f.Language == "plpgsql")
}

// isBuiltin reports whether scripts have the function without a declaration, if at all.
func (f functionEntry) isBuiltin() bool {
	return f.Schema == "pg_catalog" || f.Extension == "citext" || f.Extension != "" && !f.hasBody()
}

// call imports the functions that a call may mean. The binder chooses among them by the types of the arguments.
func (d *database) call(ctx context.Context, r *outline.Reference, s search) (name outline.Name, err error) {
	if s.calls != nil && r.Name.Schema == "" && d.all.taken[r.Name] { // unless the view means a declared function
		name = outline.Name{Class: outline.Function, Schema: "pg_catalog", Name: r.Name.Name}
	}
	if s.calls != nil && len(s.calls) == 0 {
		return name, nil
	}
	found, err := list[functionEntry](ctx, d.catalog, findFunctions, r.Name.Name, s.path, r.Arguments)
	if err != nil {
		return name, err
	}
	mayBeBuiltin := slices.ContainsFunc(found, functionEntry.isBuiltin)
	found = slices.DeleteFunc(found, func(f functionEntry) bool {
		_, isCalled := s.calls[f.OID]
		return f.isBuiltin() || s.calls != nil && !isCalled
	})
	for _, f := range found {
		if name, err = d.function(ctx, f); err != nil {
			return name, err
		}
		if f.Schema != found[0].Schema || mayBeBuiltin && name.Schema != "public" {
			return name, fmt.Errorf("several schemas have a function %s; write the call with its schema", r.Name)
		}
		if s.calls != nil {
			s.calls[f.OID] = true
		}
	}
	return name, nil
}

// function imports a function, and returns its name in the script.
func (d *database) function(ctx context.Context, f functionEntry) (outline.Name, error) {
	name, ok := d.overloads[f.name(outline.Function)]
	if !ok {
		name = d.all.claim(f.name(outline.Function))
		d.overloads[f.name(outline.Function)] = name
	}
	switch {
	case f.IsAggregate:
		return name, refuse("the user-defined aggregate "+f.label(), "use built-in ones, such as array_agg")
	case !f.hasBody():
		return name, refuse("function "+f.label()+" in the language "+f.Language, "write it in SQL")
	case d.functions[f.OID]:
		return name, nil
	}
	d.functions[f.OID] = true
	return name, d.declareFunction(ctx, f, name)
}

var (
	// functionHead matches a printed function up to its parameters.
	functionHead = regexp.MustCompile(`^(?:"[^"]*"|[^"(])*`)
	// pathSetting matches the line of its search path.
	pathSetting = regexp.MustCompile(`(?m)^ SET search_path TO (?:'[^']*'|[^'\n])*`)
)

func (d *database) declareFunction(ctx context.Context, f functionEntry, name outline.Name) error {
	definition, err := d.print(ctx, "pg_get_functiondef($1::pg_catalog.oid)", f.OID)
	if err != nil {
		return err
	}
	text := functionHead.ReplaceAllLiteralString(strings.TrimSpace(definition), "CREATE FUNCTION "+name.String())
	bodyPath := d.path
	if f.Path != nil { // the names get their schemas here
		text = strings.Replace(text, pathSetting.FindString(text), "", 1)
		if bodyPath, err = d.schemasOf(ctx, *f.Path); err != nil {
			return err
		}
	}
	s, err := parseDefinition("function "+f.label(), text)
	if err != nil {
		return err
	}

	if f.Operator != "" {
		return s.Locate(0, refuse("the user-defined operator "+f.Operator, "call its function"))
	}
	if !f.IsParsed {
		d.scopes = append(d.scopes, operatorScope{s, bodyPath})
	}

	var edits []edit
	bodyStart := strings.Index(s.Text, "\nAS $")
	for _, r := range s.Statements[0].References {
		path := printPath
		if !f.IsParsed && r.Offset() > bodyStart { // the server looks the names in a string up at each call
			path = bodyPath
		}
		used, err := d.resolve(ctx, r, search{path: path}.of(r.Name))
		if err != nil {
			return s.Locate(r.Offset(), err)
		}
		edits = append(edits, redirect(r, used)...)
	}
	d.all.functions = append(d.all.functions, edited(s.Text, edits))
	d.reached.Functions = append(d.reached.Functions, Function{f.Object, definition})
	return nil
}
