package imports

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/flyball-stream/flyball/cluster/cmd/flyball-sql/internal/connect"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/outline"
)

// inferColumns gives a table the columns that its files show.
func (e *expansion) inferColumns(ctx context.Context, st *outline.Statement) error {
	columns, err := connect.Infer(ctx, st.Name.Name, st.Options)
	if err != nil {
		return fmt.Errorf("find the columns of %s: %w", st.Name, err)
	}
	inferences := map[string]*connector.Inference{}
	for _, c := range columns {
		inferences[c.Name] = c.Inference
	}
	e.inferences[st.Name.Key().Name] = inferences

	text := joined(columns, func(c connector.Column) string { return outline.Quote(c.Name) + " " + c.Type.String() })
	if st.HasConstraints {
		text += ","
	}
	if strings.Contains(text, "\n") {
		text += e.Resume(st.Blank)
	}
	e.edits = append(e.edits, insertion(st.Blank, text))
	if _, ok := st.Options.Lookup("inferred"); !ok {
		e.edits = append(e.edits, insertion(st.OptionsEnd, ", inferred = true"))
	}
	return nil
}

// maxPaths limits the strings in FROM, because the script is parsed again for each.
const maxPaths = 200

// declareFiles returns a script in which each path in FROM is a table without columns.
func declareFiles(file, text string) string {
	var declared strings.Builder
	all, names := newDeclarations(), map[string]outline.Name{}
	for range maxPaths {
		path, at := outline.FirstPath(text)
		if path == "" {
			break
		}
		if _, ok := names[path]; !ok {
			names[path] = all.claim(outline.Name{Class: outline.Relation, Schema: "file", Name: tableOfPath(path)})
			declared.WriteString(fileTable(names[path], path))
		}
		text = edited(text, []edit{{at, " " + names[path].String() + " "}})
	}
	s, err := outline.Parse(file, text)
	if err != nil || len(names) == 0 {
		return text
	}
	first := behindSettings(s)
	return edited(text, []edit{insertion(first, declared.String()+s.Resume(first))})
}

var stem = regexp.MustCompile(`^\pL[\pL\d_]*`)

// tableOfPath returns the first word of a file's name, or else "files".
func tableOfPath(path string) string {
	const maxName = 63
	if name := strings.ToLower(stem.FindString(filepath.Base(path))); name != "" && len(name) <= maxName {
		return name
	}
	return "files"
}

func fileTable(name outline.Name, path string) string {
	kind := "file"
	if strings.HasPrefix(path, "s3://") {
		kind = "objects"
	}
	return outline.Begin("table "+name.String()) +
		fmt.Sprintf("CREATE TABLE %s () WITH (connector = '%s', path = %s);", name, kind, outline.Literal(path))
}
