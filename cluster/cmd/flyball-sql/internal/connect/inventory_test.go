//go:build linux

package connect

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../../../.."

// notConnectors are the packages below dataflow that have options, but are no connectors.
var notConnectors = []string{"agg", "dataflowtest", "pattern", "spatial", "sql", "table", "window"}

// equivalents has the options of SQL that do the work of a Go option without using it.
var equivalents = map[string]string{
	"file.Comment": "comment", "file.NoHeader": "header", "file.NullAs": "null", "file.MultiLine": "format",
	"file.Decimal": "decimal", "format.Decimal": "decimal",
	"file.Delimiter": "delimiter", "format.Delimiter": "delimiter",
	"file.EscapeFormulas": "escape_formulas", "format.EscapeFormulas": "escape_formulas",
	"file.LazyQuotes": "quotes", "format.LazyQuotes": "quotes", "file.NoQuotes": "quotes", "format.NoQuotes": "quotes",
	"file.Null": "null", "format.Null": "null",
	"file.KeepRepeatedHeaders": "repeated_headers", "format.KeepRepeatedHeaders": "repeated_headers",
	"file.SkipRepeatedHeaders": "repeated_headers", "format.SkipRepeatedHeaders": "repeated_headers",
	"avro.Name": "value_record", "parquet.RowGroups": "row_groups",
	"parquet.AllFiles": "all_files", "parquet.SkipUnreadable": "skip_unreadable",
	"kafka.Topic.Name": "topic", "objects.Bucket.Name": "path",
	"postgres.Target.Table": "table", "postgres.Target.Key": "key", "postgres.Target.Others": "others",
	"sqldb.Database.Driver": "connector", "sqldb.Database.DSN": "dsn", "sqldb.Target.Create": "create",
	"sqldb.Target.Table": "table", "sqldb.Target.Key": "key", "sqldb.Target.Others": "others",
}

// TestInventory reads the source of all connectors. Each of their options must be in SQL, or else in the manual's
// section "Only in Go", by name, type or package.
func TestInventory(t *testing.T) {
	p := newPlace(t)
	accepted, used, goOnly := acceptedOptions(p), usedNames(p), goOnlyNames(p)
	everywhere, needed := slices.Concat(slices.Collect(maps.Values(accepted))...), map[string]bool{}
	for _, name := range goOptions(p) {
		parts := strings.Split(name, ".")
		owner := strings.Join(parts[:2], ".")
		inSQL := used[name] || slices.Contains(everywhere, equivalents[name])
		if len(parts) == 3 && used["connectionOf["+owner+"]"] {
			inSQL = slices.Contains(everywhere, optionOf(owner, parts[2]))
		}

		i := slices.IndexFunc(goOnly, func(listed string) bool { return strings.HasPrefix(name+".", listed+".") })
		if i >= 0 && !inSQL {
			needed[goOnly[i]] = true
		} else if !inSQL {
			t.Errorf("%s: give SQL the option, or list it with a reason in docs/reference/sql-connectors.md", name)
		}
	}
	for _, name := range goOnly {
		if !needed[name] {
			t.Errorf("the manual says that only Go has %s, but SQL has it, or it is no option", name)
		}
	}
}

func TestOptionsAreDocumented(t *testing.T) {
	p := newPlace(t)
	common := strings.Fields("connector on_error key changes early_results event_time disorder idle advance max_ahead")
	for connector, names := range acceptedOptions(p) {
		text := section(p, connector) + section(p, "Formats")
		if slices.Contains([]string{"nats", "rabbitmq", "mqtt", "redis"}, connector) {
			text += section(p, "Queues") + section(p, "Messages")
		} else if connector == "kafka" {
			text += section(p, "Messages")
		}
		for _, name := range names {
			if !slices.Contains(common, name) && !strings.Contains(text, "`"+name+"`") {
				t.Errorf("the manual lacks the option %s of %s", name, connector)
			}
		}
		for _, cell := range regexp.MustCompile("(?m)^\\| `[^|]*").FindAllString(
			strings.Split(section(p, connector), "\n###")[0], -1) {
			for _, name := range quotedIn(cell) {
				if !slices.Contains(names, name) {
					t.Errorf("the manual has the option %s, which %s does not take", name, connector)
				}
			}
		}
	}
}

// acceptedOptions returns the options of each connector, as the errors for an unknown one list them.
func acceptedOptions(p *place) map[string][]string {
	const (
		source = `CREATE TABLE t (n int PRIMARY KEY, at timestamp) WITH (connector = '%s', %s, unknown); TABLE t`
		sink   = `CREATE TABLE t WITH (connector = '%s', %s, unknown) AS SELECT 1 AS n`
		kafka  = `brokers = '127.0.0.1:1', registry = 'http://127.0.0.1:1'`
	)
	accepted := map[string][]string{}
	for _, c := range [][3]string{
		{source, "file", `path = 'a.csv', follow`},
		{source, "file", `path = 'a.json'`},
		{source, "file", `path = 'a.parquet'`},
		{sink, "file", `path = 'a.csv'`},
		{source, "objects", `path = 's3://b/*.parquet', follow, by_date = '2006/', lateness = '1 h'`},
		{sink, "objects", `path = 's3://b/a.csv', partition_time = '1 h'`},
		{source, "kafka", kafka},
		{sink, "kafka", kafka},
		{sink, "kafka", kafka + `, key = 'n'`},
		{source, "postgres", `url = 'env:A'`},
		{sink, "postgres", `url = 'env:A', key = 'n'`},
		{sink, "mysql", `dsn = 'env:A', key = 'n'`},
		{source, "http", `address = '127.0.0.1:1', sender = 'meta', verify_token = 'env:A', secret = 'env:A'`},
		{source, "http", `address = '127.0.0.1:1', sender = 'cloudevents', origin = '*'`},
		{sink, "http", `url = 'env:A', rate_limit = 1`},
		{source, "nats", `url = 'nats://127.0.0.1:1'`},
		{source, "nats", `url = 'nats://127.0.0.1:1', consumer = 'c', at_least_once`},
		{sink, "nats", `url = 'nats://127.0.0.1:1'`},
		{source, "rabbitmq", `url = 'amqp://127.0.0.1:1', at_least_once`},
		{sink, "rabbitmq", `url = 'amqp://127.0.0.1:1'`},
		{source, "mqtt", `url = 'mqtt://127.0.0.1:1', at_least_once`},
		{sink, "mqtt", `url = 'mqtt://127.0.0.1:1'`},
		{source, "redis", `url = 'redis://127.0.0.1:1', at_least_once`},
		{sink, "redis", `url = 'redis://127.0.0.1:1'`},
	} {
		err := p.build(fmt.Sprintf(c[0], c[1], c[2]))
		m := regexp.MustCompile(`option unknown: .* use one of: (.*)`).FindStringSubmatch(fmt.Sprint(err))
		if m == nil {
			p.Fatalf("%s with %s: %v", c[1], c[2], err)
		}
		accepted[c[1]] = append(accepted[c[1]], listOf(m[1])...)
	}
	return accepted
}

// section returns a section of the manual's page on connectors.
func section(p *place, heading string) string {
	page, err := os.ReadFile(root + "/docs/reference/sql-connectors.md")
	p.must(err)
	_, text, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

func quotedIn(text string) (names []string) {
	for _, m := range regexp.MustCompile("`(.*?)`").FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	return names
}

// goOnlyNames returns the names in those rows of the section "Only in Go" that have a reason.
func goOnlyNames(p *place) (names []string) {
	for line := range strings.Lines(section(p, "Only in Go")) {
		if cells := strings.Split(line, "|"); len(cells) == 4 && strings.TrimSpace(cells[2]) != "" {
			names = append(names, quotedIn(cells[1])...)
		}
	}
	return names
}

// inspect visits the syntax of the files that match a pattern, except for tests.
func inspect(p *place, pattern string, visit func(pkg string, n ast.Node)) {
	paths, _ := filepath.Glob(pattern)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/internal/") ||
			strings.Contains(path, "/testdata/") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		p.must(err)
		for n := range ast.Preorder(f) {
			visit(f.Name.Name, n)
		}
	}
}

// usedNames returns the qualified names and the generic instances in this package.
func usedNames(p *place) map[string]bool {
	used := map[string]bool{}
	inspect(p, "*.go", func(_ string, n ast.Node) {
		switch n.(type) {
		case *ast.SelectorExpr, *ast.IndexExpr:
			used[types.ExprString(n.(ast.Expr))] = true
		}
	})
	return used
}

var optionType = regexp.MustCompile(`^[\w.]*(Option(\[.*)?|Sender|Start)$`)

// goOptions returns the connectors' functions that return an option, such as kafka.Heal, and the fields of their
// settings, such as kafka.Cluster.Rack.
func goOptions(p *place) (names []string) {
	structs := map[string][]*ast.Field{}
	visit := func(pkg string, n ast.Node) {
		if slices.Contains(notConnectors, pkg) {
			return
		}
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil && n.Name.IsExported() && n.Type.Results.NumFields() == 1 &&
				optionType.MatchString(types.ExprString(n.Type.Results.List[0].Type)) {
				names = append(names, pkg+"."+n.Name.Name)
			}
		case *ast.TypeSpec:
			if s, ok := n.Type.(*ast.StructType); ok && n.Name.IsExported() {
				structs[pkg+"."+n.Name.Name] = s.Fields.List
			}
		}
	}
	inspect(p, root+"/dataflow/*/*.go", visit)
	inspect(p, root+"/dataflow/*/*/*.go", visit)
	return append(names, settingsIn(structs)...)
}

// settingsIn returns the fields of the structs that define flags, and of their enclosing structs.
func settingsIn(structs map[string][]*ast.Field) (names []string) {
	isFlag := func(f *ast.Field) bool { return f.Tag != nil && strings.Contains(f.Tag.Value, "help:") }
	for owner, fields := range structs {
		pkg, _, _ := strings.Cut(owner, ".")
		hasFlags := func(f *ast.Field) bool {
			return slices.ContainsFunc(structs[pkg+"."+types.ExprString(f.Type)], isFlag)
		}
		if !slices.ContainsFunc(fields, isFlag) && !slices.ContainsFunc(fields, hasFlags) {
			continue
		}
		for _, f := range fields {
			for _, name := range f.Names {
				if name.IsExported() && !hasFlags(f) {
					names = append(names, owner+"."+name.Name)
				}
			}
		}
	}
	return names
}
