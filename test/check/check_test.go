// Package check tests the house rules that CONTRIBUTING.md lists.
//
//	go test ./test/check
//
// Rules read the source without types, so they do not find each way to break a rule.
package check

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

const module = "github.com/flyball-stream/flyball"

// rules has each rule with its canaries: files that break it once.
var rules = map[string]struct {
	check    func(*tree)
	canaries map[string]string
}{
	"layers": {checkLayers, map[string]string{
		"dataflow/a.go": `package a; import _ "` + module + `/actors"`,
		"tools/a.go":    `package a`,
	}},
	"libraries": {checkLibraries, map[string]string{
		"actors/a.go":         `package a; import _ "github.com/dgraph-io/badger/v4"`,
		"cluster/a.go":        `package a; import _ "github.com/sqlc-dev/oliphant/ast"`,
		"dataflow/kafka/a.go": `package a; import _ "` + module + `/dataflow/objects"`,
	}},
	"purity": {checkPurity, map[string]string{
		"governor/a.go":       `package a; import _ "sync/atomic"`,
		"governor/b.go":       `package a; import "time"; var a = time.Now()`,
		"actors/stats/a.go":   `package a; func a() { go a() }`,
		"dataflow/state/a.go": `package a; import _ "os"`,
	}},
	"error text": {checkErrorText, map[string]string{
		"actors/a.go": `package a; func a() { _ = strings.Contains(err.Error(), "x") }`,
		"actors/b.go": `package a; func a() { s := strings.ToLower(err.Error()); _ = pattern.MatchString(s) }`,
		"actors/c.go": `package a; func a() { _ = replacer.Replace(err.Error()) + strings.TrimSpace(e.Error) }`,
		"actors/d.go": `package a; func a() { _ = err.Error() == "EOF" || err.Error() == logged }`,
	}},
	"prose": {checkProse, map[string]string{
		"actors/a.go": `package a; func a() { _ = s.Kind == "filter" || r.Kind == "v" || u.Kind == Deleted }`,
		"actors/b.go": `package a; func a() { kind := s.Kind; _ = strings.HasPrefix(kind, prefix) }`,
		"actors/c.go": `package a; const hold = "hold"; func a() { _ = hold != s.Kind }`,
		"actors/d.go": `package a; func a() { switch s.Kind { case "map": }; switch f.Kind { case Lag: } }`,
		"actors/e.go": `package a; var maps = []string{"map"}; func a() { _ = slices.Contains(maps, s.Kind) }`,
		"actors/f.go": `package a; func a() { _ = strings.Contains(w.Warning, "collation") }`,
	}},
	"store words": {checkStoreWords, map[string]string{
		"actors/a.go":  `package a; var a, b = errors.New("the bucket is away"), "flyball_bucket_bytes"`,
		"cluster/a.go": `package a; var a, b = "name a new prefix", "s3://bucket/prefix or postgres://host/db"`,
	}},
	"if headers": {checkIfHeaders, map[string]string{
		"actors/a.go":      `package a; func a() { if done = true; err != nil {}; if n := f(); n > 0 {} }`,
		"actors/a_test.go": `package a; func a() { if f(); done {}; if s.n++; s.n > 9 {} }`,
	}},
	"syncs": {checkSyncs, map[string]string{
		"actors/a.go": `package a; func a() { d, _ := os.Open(dir); d.Sync(); f, _ := os.Create(name); f.Sync() }`,
		"actors/b.go": `package a; func a() { d, _ := os.OpenFile(dir, os.O_RDONLY, 0); durable.SyncFile(d) }`,
		"actors/c.go": `package a; func a() { d.withFile(dir, os.O_RDONLY, d.SyncFile) }`,
	}},
	"temporary directories": {checkTempDirs, map[string]string{
		"actors/a.go": `package a; func a() { os.MkdirTemp("", "a"); os.MkdirTemp(dir, "a") }`,
		"actors/b.go": `package a; var a = os.TempDir()`,
	}},
	"edge": {checkEdge, map[string]string{
		"actors/a/a.go":    "// Package a (engine only; do not import) is new.\npackage a",
		"actors/host/a.go": "// Package host runs. It is (engine only; do not import).\npackage host",
		"test/a/doc.go":    "// Package a tests.\npackage a",
	}},
	"hooks": {checkHooks, map[string]string{
		"actors/a.go": `package a; var a, ok = operator.As[operator.Novel](nil)`,
	}},
	"phrases": {checkPhrases, map[string]string{
		"actors/a.go": `package a; import "a/remedy"; var a = remedy.Say(remedy.Region) + remedy.Hidden`,
	}},
	"docs": {checkDocs, map[string]string{
		"actors/a.go":  "// Package a.\npackage a; func A() {}",
		"cluster/a.go": "// Package a.\npackage a; type (\n// A is.\nA int; B int)",
		"proto/a.go":   "package a",
	}},
	"examples": {checkExamples, map[string]string{
		"dataflow/a.go":          `package a; func Map(Stream) {}`,
		"dataflow/agg/a.go":      `package a; func Option() {}`,
		"dataflow/gen/a_test.go": `package a; func Example() {}`,
	}},
}

func TestRepositoryKeepsTheRules(t *testing.T) {
	repository := load(t, os.DirFS("../.."))
	for name, rule := range rules {
		for _, finding := range repository.run(rule.check) {
			t.Errorf("%s: %s", name, finding)
		}
	}
}

func TestRulesFindTheirCanaries(t *testing.T) {
	for name, rule := range rules {
		for file, source := range rule.canaries {
			files := fstest.MapFS{
				file: {Data: []byte(source)}, "dataflow/kafka/go.mod": {}, "dataflow/objects/go.mod": {},
			}
			if found := load(t, files).run(rule.check); len(found) != 1 {
				t.Errorf("%s on %q: got %q, want one finding", name, source, found)
			}
		}
	}
}

// A tree has the Go files of a repository, without generated ones and test data.
type tree struct {
	fset           *token.FileSet
	product, tests []*file
	modules        []string // directories with a go.mod
	found          []string
}

type file struct {
	*ast.File
	dir     string
	imports map[string]string // import paths by the name that the file uses
}

func load(t *testing.T, root fs.FS) *tree {
	tr := &tree{fset: token.NewFileSet()}
	err := fs.WalkDir(root, ".", func(p string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (p != "." && d.Name()[0] == '.' || p == "bin" || p == "out" ||
			d.Name() == "node_modules" || d.Name() == "testdata"):
			return fs.SkipDir
		case d.Name() == "go.mod":
			tr.modules = append(tr.modules, path.Dir(p))
		case path.Ext(p) == ".go":
			return tr.add(root, p)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

func (t *tree) add(root fs.FS, p string) error {
	source, err := fs.ReadFile(root, p)
	if err != nil {
		return err
	}
	syntax, err := parser.ParseFile(t.fset, p, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(syntax) {
		return err
	}

	f := &file{syntax, path.Dir(p), map[string]string{}}
	for _, spec := range f.Imports {
		name := path.Base(importPath(spec))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		f.imports[name] = importPath(spec)
	}
	if strings.HasSuffix(p, "_test.go") {
		t.tests = append(t.tests, f)
	} else {
		t.product = append(t.product, f)
	}
	return nil
}

// run returns the findings of a rule.
func (t *tree) run(check func(*tree)) []string {
	t.found = nil
	check(t)
	return t.found
}

func (t *tree) report(at ast.Node, format string, args ...any) {
	t.found = append(t.found, fmt.Sprintf("%s: %s", t.fset.Position(at.Pos()), fmt.Sprintf(format, args...)))
}

// moduleOf returns the innermost module that contains a directory.
func (t *tree) moduleOf(dir string) string {
	for dir != "." && !slices.Contains(t.modules, dir) {
		dir = path.Dir(dir)
	}
	return dir
}

// packageOf returns the import path of pkg in a selector pkg.Name, or "".
func (f *file) packageOf(sel *ast.SelectorExpr) string {
	if id, ok := sel.X.(*ast.Ident); ok {
		return f.imports[id.Name]
	}
	return ""
}

func importPath(spec *ast.ImportSpec) string {
	p, _ := strconv.Unquote(spec.Path.Value) // the parser admits no other form
	return p
}

// match reports whether p is one of the patterns, which spaces separate. As for the go command, a pattern that ends in
// /... includes all below it.
func match(patterns, p string) bool {
	return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool {
		top, all := strings.CutSuffix(pattern, "/...")
		return p == top || all && strings.HasPrefix(p, top+"/")
	})
}
