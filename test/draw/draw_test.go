package draw

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	post "github.com/flyball-stream/flyball/dataflow/http"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 2)
}

func TestRuns(t *testing.T) {
	if *isPlanted {
		findPlanted(t, "testdata/planted/runs")
		return
	}
	if long.Few() && !*newList && *seeds == 0 {
		Search(t, Sinks, 10, func(string) bool { return false })
		return
	}
	Search(t, Sinks, 60, func(string) bool { return true })
}

// TestWideRuns has so many subtasks that their channels share a budget, before or after a rescale.
func TestWideRuns(t *testing.T) {
	long.Gate(t)
	widen := strings.NewReplacer(" parallelism=2", " parallelism=17", " parallelism=3", " parallelism=18")
	search(t, Sinks, 3, nil, func(seed uint64) *Script {
		s, err := Parse(widen.Replace(Draw(seed, Sinks).String()))
		if err != nil {
			panic(err)
		}
		s.Settings = without(s.Settings, "groups")
		return s
	})
}

// TestSavepointsAmidCommits takes slow savepoints while records arrive, which other runs seldom do.
func TestSavepointsAmidCommits(t *testing.T) {
	long.Gate(t)
	list, resumptions := AskedSeeds(), 0
	if list == nil {
		list = []uint64{2, 6, 8, 1169, 1902}
	}
	for _, seed := range list {
		s := Draw(seed, Sinks)
		if !s.Settings.Has("commits") {
			continue
		}
		s.Settings = append(without(s.Settings, "encode"), "encode=200")
		for phase := range time.Duration(3) {
			s.Events = append(s.Events, Occurrence{phase*phaseTime + 3*time.Second, Line{Name: "savepoint"}})
		}
		slices.SortStableFunc(s.Events, byOccurrence)
		t.Run(fmt.Sprint(seed), func(t *testing.T) { resumptions += int(bit(Play(t, s, Sinks)[resumed+ofOverlapped])) })
	}
	t.Logf("%d runs have resumed from such a savepoint", resumptions)
	if resumptions == 0 && (*seeds == 0 || *seeds >= 200) {
		t.Error("no sink has committed during a savepoint")
	}
}

// TestChanges plays few seeds, because each has many starts. Testdata has scripts with all kinds of change.
func TestChanges(t *testing.T) {
	long.Gate(t)
	if *isPlanted {
		findPlanted(t, "testdata/planted/changes")
		return
	}
	var wanted []string
	if *seeds > 0 {
		wanted = changeVocabulary()
	}
	search(t, Sinks, 4, wanted, DrawChanges)
}

// TestFillReachesSinks covers the sinks that have options of their own.
func TestFillReachesSinks(t *testing.T) {
	g, err := dataflow.Define("sinks", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		all := dataflow.Read(g, "in", reference{})
		file.WriteJSON(all, "files", "out", file.Local(), dataflow.Fill())
		key := func(Event) string { return "" }
		post.PostJSON(all, "requests", post.Endpoint{URL: "http://localhost/"}, key, post.Batch(2), dataflow.Fill())
	}).Build(&struct{}{})
	if err != nil || !g.Step("files").WantsRows || !g.Step("requests").WantsRows {
		t.Errorf("a sink lacks the option: %v", err)
	}
}

// TestKept plays runs that have found a fault.
func TestKept(t *testing.T) {
	long.Gate(t)
	PlayFiles(t, "testdata/*.txt", Sinks)
}

func TestScriptsComeBack(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(50) {
		s := Draw(seed, Sinks)
		parsed, err := Parse(s.String())
		if err != nil || parsed.String() != s.String() || !reflect.DeepEqual(s, Draw(seed, Sinks)) {
			t.Fatalf("seed %d: got %v, %v, want\n%v", seed, parsed, err, s)
		}
		if seed < 5 {
			if first, again := DrawChanges(seed), DrawChanges(seed); first.String() != again.String() {
				t.Errorf("seed %d draws different changes", seed)
			}
		}
		if n := len(s.Steps); n < 2 || n > 6 {
			t.Errorf("seed %d has %d verbs", seed, n)
		}
	}
}

// TestAllFunctionsAreDrawn fails for a verb, option, window or aggregate that has no word in scripts.
func TestAllFunctionsAreDrawn(t *testing.T) {
	known := []string{
		"Define", "EventTime", "Write", "Of1", // most runs have these
		"Listable",                // each Serve has it
		"IsOfLatest",              // belongs to the engine
		"Publish", "EarlyResults", // package loads has these
		"JoinOn",           // each later version of a JoinBy
		"Reset", "Removed", // they only allow what DropState does
	}
	for _, word := range append(Vocabulary(Sinks), changeVocabulary()...) {
		known = append(known, strings.Fields(word)...)
	}
	for _, dir := range []string{"", "agg", "pattern", "window"} {
		paths, _ := filepath.Glob(filepath.Join("../../dataflow", dir, "*.go"))
		if len(paths) == 0 {
			t.Fatalf("package %q has no files", dir)
		}
		for _, path := range slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") }) {
			f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range f.Decls {
				d, ok := d.(*ast.FuncDecl)
				if ok && d.Recv == nil && d.Name.IsExported() && !slices.Contains(known, d.Name.Name) {
					t.Errorf("no run has %s of %s; add a verb or an option with its model", d.Name, path)
				}
			}
		}
	}
}
