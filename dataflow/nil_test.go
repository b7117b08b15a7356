package dataflow_test

import (
	"cmp"
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"iter"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A call is an exported function with valid arguments. Options are left out.
type call []any

// calls returns the exported functions of package dataflow with parameters that can
// be nil or zero.
func calls(g *dataflow.Graph) map[string]call {
	s := dataflowtest.FromSlice(g, "in", []string{"a"}, atEpoch[string]())
	keyed := dataflow.KeyBy(s, "keyed", first)
	kept := dataflow.Improving(keyed, "kept", first, strings.Compare)
	windows := dataflow.Window(keyed, window.Tumbling(time.Hour))
	count := agg.Count[string]()
	rows := dataflow.Fold(keyed, "rows", count)
	pair := func(_ string, a, b string) string { return a + b }
	also := func(s string) (string, bool) { return s, true }
	source := dataflowtest.SliceSource([]string{"a"})
	var letters dataflow.Stream[dataflow.DeadLetter]
	table := dataflow.SideFunc[string, string](func() (map[string]string, error) { return nil, nil })
	bothSides := func() *bothSides { return &bothSides{} }
	return map[string]call{
		"dataflow.Aggregate": {dataflow.Aggregate[string, string, int64, int64], windows, "x", count},
		"dataflow.Attach":    {dataflow.Attach[string, string, string, string], keyed, "x", keyed, pair},
		"dataflow.Branch":    {dataflow.Branch[string], s, "x"},
		"dataflow.Broadcast": {dataflow.Broadcast[string], s},
		"dataflow.CoGroup": {dataflow.CoGroup[string, string, string, string], windows, "x",
			windows, groups},
		"dataflow.Combine": {dataflow.Combine[string, string, int64, int64], windows, "x", count},
		"dataflow.Connect": {connectSides, keyed, "x", keyed, bothSides},
		"dataflow.Define": {dataflow.Define[struct{}], "f", dataflow.ExactlyOnce,
			func(*dataflow.Graph, struct{}) {}},
		"dataflow.EventTime": {dataflow.EventTime[string],
			func(string) time.Time { return time.Time{} }, sec},
		"dataflow.Filter":    {dataflow.Filter[string], s, "x", isA},
		"dataflow.FilterMap": {dataflow.FilterMap[string, string], s, "x", also},
		"dataflow.FlatMap":   {dataflow.FlatMap[string, string], s, "x", strings.FieldsSeq},
		"dataflow.Fold":      {dataflow.Fold[string, string, int64, int64], keyed, "x", count},
		"dataflow.Improving": {dataflow.Improving[string, string, string], keyed, "x", first,
			strings.Compare},
		"dataflow.Join":       {dataflow.Join[string, string, string, string], windows, "x", windows, pair},
		"dataflow.JoinTables": {dataflow.JoinTables[string, int64, int64, int], rows, "x", rows, joinRows},
		"dataflow.KeyBy":      {dataflow.KeyBy[string, string], s, "x", first},
		"dataflow.KeepKey":    {dataflow.KeepKey[string, string], kept, "x", first},
		"dataflow.Late":       {dataflow.Late[string, string], windows, "x"},
		"dataflow.Latest":     {dataflow.Latest[string, string], s, "x", first, dataflow.AtEnd()},
		"dataflow.Lookup": {dataflow.Lookup[string, string, string, string], s, "x", table,
			first, lookUp},
		"dataflow.Map":         {dataflow.Map[string, string], s, "x", first},
		"dataflow.Match":       {dataflow.Match[string, string, string, string], keyed, "x", keyed, pair},
		"dataflow.NewDistinct": {dataflow.NewDistinct[string], "n"},
		"dataflow.NewList":     {dataflow.NewList[string], "n"},
		"dataflow.NewMapState": {dataflow.NewMapState[string, string], "n"},
		"dataflow.NewValue":    {dataflow.NewValue[string], "n"},
		"dataflow.Process":     {processLoose, keyed, "x", func() *loose[int] { return &loose[int]{} }},
		"dataflow.Read":        {dataflow.Read[string], g, "x", source},
		"dataflow.Rebalance":   {dataflow.Rebalance[string], s},
		"dataflow.Regroup": {dataflow.Regroup[string, string, int64, int64, int64], rows, "x",
			regroup, agg.Sum(same)},
		"dataflow.Rolling": {dataflow.Rolling[string, string, int64, int64], keyed, "x", count},
		"dataflow.TableOf": {dataflow.TableOf[string, int64], rows.Updates()},
		"dataflow.To":      {dataflow.To, &letters},
		"dataflow.OnError": {dataflow.OnError[string], dataflow.Drop},
		"dataflow.Top":     {dataflow.Top[string, string], keyed, "x", 1, strings.Compare},
		"dataflow.TryMap": {dataflow.TryMap[string, string], s, "x", func(s string) (string,
			error) {
			return s, nil
		}},
		"dataflow.Union":   {dataflow.Union[string], s, "x"},
		"dataflow.Window":  {dataflow.Window[string, string], keyed, window.Tumbling(time.Hour)},
		"dataflow.Write":   {dataflow.Write[string], s, "x", dataflowtest.NewCollected[string]().Sink()},
		"dataflow.Through": {dataflow.Through[string, string], s, "x", dataflowtest.NewCollected[string]().Sink()},
	}
}

// laterCalls continues calls with the verbs for order, tables and services.
func laterCalls(g *dataflow.Graph) map[string]call {
	s := dataflowtest.FromSlice(g, "later", []string{"a"}, atEpoch[string]())
	keyed := dataflow.KeyBy(s, "later-keyed", first)
	count := agg.Count[string]()
	rows := dataflow.Fold(keyed, "later-rows", count)
	side := dataflow.SideFunc[string, string](func() (map[string]string, error) { return nil, nil })
	sorted := dataflow.Sort(keyed, "sorted")
	return map[string]call{
		"dataflow.AggregateEarly": {dataflow.AggregateEarly[string, string, int64, int64],
			dataflow.Window(keyed, window.Tumbling(time.Hour)), "x", count, dataflow.AtBarrier()},
		"dataflow.WindowTable": {dataflow.WindowTable[string, int64], dataflow.AggregateEarly(
			dataflow.Window(keyed, window.Tumbling(time.Hour)), "revisions", count, dataflow.AtBarrier()), "x", sec},
		"dataflow.AsOf": {dataflow.AsOf[string, string, int64, string], keyed, "x", rows,
			func(string, int64, bool) (string, bool) { return "", true }},
		"dataflow.Call": {dataflow.Call[string, string], s, "x",
			func(context.Context, string) (string, error) { return "", nil }},
		"dataflow.CallBatch": {dataflow.CallBatch[string, string], s, "x", 1,
			func(context.Context, []string) ([]string, error) { return nil, nil }},
		"dataflow.Consult": {dataflow.Consult[string, string, int64, string], s, "x", rows,
			func(string, dataflow.View[string, int64]) iter.Seq[string] { return nil }},
		"dataflow.Dedupe": {dataflow.Dedupe[string, string], keyed, "x", sec},
		"dataflow.JoinBy": {dataflow.JoinBy[string, int64, int64, string, int], rows, "x", byNumber(s), same,
			func(string, int64, *string) (int, bool) { return 0, true }},
		"dataflow.JoinOn": {dataflow.JoinOn[string, string, int64, int64, int], rows, "x", rows,
			regroup, func(string, int64, *int64) (int, bool) { return 0, true }},
		"dataflow.LookupWith": {dataflow.LookupWith[string, string, string, string], s, "x", side, first,
			func(string, string, bool) (string, bool) { return "", true }},
		"dataflow.MapRows": {dataflow.MapRows[string, int64, int], rows, "x",
			func(string, int64) (int, bool) { return 0, true }},
		"dataflow.NewSortedMap": {dataflow.NewSortedMap[string, string], "n"},
		"dataflow.OutputOf":     {dataflow.OutputOf[string, string], sorted, dataflow.NewOutput[string]("o")},
		"dataflow.Over": {dataflow.Over[string, string, int64, int64, string], keyed, "x", dataflow.LastRows(1),
			count, regroup},
		"dataflow.Rank":    {dataflow.Rank[string, string, int64], rows, "x", regroup, 1, cmp.Compare[int64]},
		"dataflow.Refresh": {dataflow.Refresh[string, string], side, sec},
		"dataflow.Removed": {dataflow.Removed, g, "x"},
		"dataflow.Retime":  {dataflow.Retime[string], s, "x", func(string) time.Time { return time.Time{} }, sec},
		"dataflow.Serve":   {dataflow.Serve[string, int64], rows, "x"},
		"dataflow.Publish": {dataflow.Publish[string, int64], rows, "x"},
		"dataflow.Share":   {dataflow.Share[string, int64], rows},
		"dataflow.Sort":    {dataflow.Sort[string, string], keyed, "x"},
		"dataflow.Upsert": {dataflow.Upsert[string, string, string], keyed, "x",
			func(s string) (string, bool) { return s, true }},
		"dataflow.WindowAll": {dataflow.WindowAll[string], s, "x", window.Tumbling(time.Hour)},
		"dataflow.Within": {dataflow.Within[string, string, string, int], keyed, "x", keyed, -sec, sec,
			func(string, *string, *string) (int, bool) { return 0, true }},
	}
}

func byNumber(s dataflow.Stream[string]) dataflow.Table[int64, string] {
	keyed := dataflow.KeyBy(s, "by-number", func(s string) int64 { return int64(len(s)) })
	return dataflow.Upsert(keyed, "numbered", func(s string) (string, bool) { return s, true })
}

// aggCalls returns such functions of package agg that make an aggregate of others, or of estimates.
func aggCalls(*dataflow.Graph) map[string]call {
	type n = int64
	c, size := agg.Count[string](), func(s string) n { return n(len(s)) }
	return map[string]call{
		"agg.ApproxDistinct": {agg.ApproxDistinct[string, string], first},
		"agg.Of1":            {agg.Of1[string, n, n, n], c, same},
		"agg.Of2":            {agg.Of2[string, n, n, n, n, n], c, c, func(_, _ n) n { return 0 }},
		"agg.Of3":            {agg.Of3[string, n, n, n, n, n, n, n], c, c, c, func(_, _, _ n) n { return 0 }},
		"agg.Of4": {agg.Of4[string, n, n, n, n, n, n, n, n, n], c, c, c, c,
			func(_, _, _, _ n) n { return 0 }},
		"agg.Of5": {agg.Of5[string, n, n, n, n, n, n, n, n, n, n, n], c, c, c, c, c,
			func(_, _, _, _, _ n) n { return 0 }},
		"agg.Of6": {agg.Of6[string, n, n, n, n, n, n, n, n, n, n, n, n, n], c, c, c, c, c, c,
			func(_, _, _, _, _, _ n) n { return 0 }},
		"agg.OfLatest":  {agg.OfLatest[string, string, n, n], first, c},
		"agg.On":        {agg.On[string, string, n, n], first, c},
		"agg.Quantile":  {agg.Quantile[string, n], size, 0.5},
		"agg.Quantiles": {agg.Quantiles[string, n], size, 0.5},
		"agg.Variance":  {agg.Variance[string, n], size},
		"agg.Where":     {agg.Where[string, n, n], isA, c},
	}
}

// otherCalls returns such functions of the packages below dataflow.
func otherCalls(g *dataflow.Graph) map[string]call {
	s := dataflowtest.FromSlice(g, "others", []string{"a"}, atEpoch[string]())
	count := agg.Count[string]()
	size := func(s string) int64 { return int64(len(s)) }
	decode := func() func([]byte, *string) error { return nil }
	return map[string]call{
		"agg.Distinct":       {agg.Distinct[string, string], first},
		"agg.DistinctValues": {agg.DistinctValues[string, string], first},
		"agg.Max":            {agg.Max[string, int64], size},
		"agg.MaxAll":         {agg.MaxAll[string, int64], size},
		"agg.MaxBy":          {agg.MaxBy[string], strings.Compare},
		"agg.Mean":           {agg.Mean[string, int64], size},
		"agg.Min":            {agg.Min[string, int64], size},
		"agg.MinBy":          {agg.MinBy[string], strings.Compare},
		"agg.Partial":        {agg.Partial[string, int64, int64], count},
		"agg.Sum":            {agg.Sum[string, int64], size},
		"agg.TopN":           {agg.TopN[string], 1, strings.Compare},
		"agg.Tuple":          {agg.Tuple[string, int64, int64, int64, int64], count, count},

		"gen.Records":  {gen.Records[string], g, "x", int64(1), func(int64) string { return "" }},
		"gen.Sequence": {gen.Sequence, g, "x", int64(1)},

		"file.Encoding":     {file.Encoding[string, *encoding.Decoder], encoding.Encoding(charmap.Windows1252)},
		"file.InZone":       {file.InZone, time.UTC},
		"file.Partition":    {file.Partition[string], first},
		"file.Position":     {file.Position[string], func(*string, int, int64) {}},
		"file.ReadCSV":      {file.ReadCSV[entry], g, "x", "in.csv"},
		"file.ReadElements": {file.ReadElements[string], g, "x", "in", file.Elements[string]{Decoder: decode}},
		"file.ReadFunc":     {file.ReadFunc[string], g, "x", "in", decode},
		"file.ReadJSON":     {file.ReadJSON[entry], g, "x", "in"},
		"file.ReadLines":    {file.ReadLines, g, "x", "in"},
		"file.SideCSV":      {file.SideCSV[string, entry], "in.csv", entry.key},
		"file.SideJSON":     {file.SideJSON[string, entry], "in", entry.key},
		"file.TimeZone":     {file.TimeZone[entry], time.UTC},
		"file.TryReadCSV":   {file.TryReadCSV[entry], g, "x", "in.csv"},
		"file.TryReadJSON":  {file.TryReadJSON[entry], g, "x", "in"},
		"file.PartitionBy":  {file.PartitionBy[string], "part", first},
		"file.WriteCSV":     {file.WriteCSV[entry], dataflow.Map(s, "row", rowOf), "x", "out"},
		"file.WriteFormat":  {file.WriteFormat[string], s, "x", "out", format.JSONLines[string]()},
		"file.WriteJSON":    {file.WriteJSON[string], s, "x", "out"},
		"file.WriteJSONTo":  {file.WriteJSONTo[string], s, "x", "out", first},
		"file.WriteLines":   {file.WriteLines, s, "x", "out"},

		"file.ReadFormat":    {file.ReadFormat[string], g, "x", "in", format.JSONLines[string]()},
		"file.FromPartition": {file.FromPartition[int], "part", func(*int, string) {}},
	}
}

type entry struct{ Key string }

func rowOf(s string) entry  { return entry{s} }
func (r entry) key() string { return r.Key }

type bothSides struct{}

func (*bothSides) ProcessLeft(*dataflow.Context[string, string], string) error  { return nil }
func (*bothSides) ProcessRight(*dataflow.Context[string, string], string) error { return nil }

func processLoose(
	k dataflow.Keyed[string, string], name string, new func() *loose[int], opts ...dataflow.Option,
) {
	dataflow.Process(k, name, new, opts...)
}

func connectSides(
	l dataflow.Keyed[string, string], name string, r dataflow.Keyed[string, string],
	new func() *bothSides, opts ...dataflow.Option,
) {
	dataflow.Connect(l, name, r, new, opts...)
}

func groups(string, []string, []string) iter.Seq[string] { return nil }
func joinRows(string, *int64, *int64) (int, bool)        { return 0, true }
func lookUp(s, _ string, _ bool) (string, bool)          { return s, true }
func regroup(s string, _ int64) string                   { return s }
func same(v int64) int64                                 { return v }

// use adds the result of a call to the flow.
func use(g *dataflow.Graph, result any) {
	switch r := result.(type) {
	case dataflow.Stream[string]:
		dataflow.Map(r, "after", first)
	case dataflow.Policy:
		file.ReadLines(g, "x", "in", dataflow.OnError[string](r))
	case dataflow.ReadOption[string]:
		file.ReadLines(g, "x", "in", r)
	case dataflow.ReadOption[entry]:
		file.ReadCSV(g, "x", "in.csv", r)
	case dataflow.ReadOption[int]:
		file.ReadFormat(g, "x", "in", format.JSONLines[int](), r)
	case file.WriteOption:
		file.WriteCSV(dataflowtest.FromSlice(g, "rows", []entry{{}}), "x", "out", r)
		file.WriteFormat(dataflowtest.FromSlice(g, "lines", []string{""}), "y", "parts", format.JSONLines[string](), r)
	case interface{ Validate() error }: // an aggregate or a side
		if err := r.Validate(); err != nil {
			g.Fail("x", err)
		}
	case *dataflow.Flow:
		if _, err := r.Build(&struct{}{}); err != nil {
			g.Fail("x", err)
		}
	case dataflow.Value[string]:
		hold(g, r)
	case dataflow.List[string]:
		hold(g, r)
	case dataflow.MapState[string, string]:
		hold(g, r)
	case dataflow.SortedMap[string, string]:
		hold(g, r)
	case dataflow.Side[string, int64]:
		dataflow.Lookup(dataflowtest.FromSlice(g, "keys", []string{"a"}), "x", r, first,
			func(s string, _ int64, _ bool) (string, bool) { return s, true })
	case dataflow.Distinct[string]:
		hold(g, r)
	}
}

// hold adds a processor with a handle.
func hold[H any](g *dataflow.Graph, handle H) {
	keyed := dataflow.KeyBy(dataflowtest.FromSlice(g, "held", []string{"a"}), "held-by", first)
	dataflow.Process(keyed, "hold", func() *loose[H] { return &loose[H]{handle} })
}

// plain matches the types of parameters that cannot be nil, or whose zero value is
// valid or checked elsewhere.
var plain = regexp.MustCompile(`^((\.\.\.)?(string|float64)|int|int64|rune|time\.Duration|Guarantee|Release|` +
	`Policy|Compression|window\.Spec|Frame|Output\[V\]|\*Stream\[T\])$`)

var refusal = regexp.MustCompile(`is nil|zero value|format is missing|has no (Add|Merge|Subtract)`)

// TestNilsAreRefused passes nil or a zero value for each parameter that can have
// one. The build must refuse each. The test also fails if calls lacks an exported
// function.
func TestNilsAreRefused(t *testing.T) {
	for _, pkg := range []string{"dataflow", "agg", "gen", "file"} {
		for name, params := range exported(t, pkg) {
			for i, p := range params {
				if plain.MatchString(p) {
					continue
				}
				t.Run(fmt.Sprintf("%s.%s/%d", pkg, name, i), func(t *testing.T) {
					err := buildWithNil(pkg+"."+name, i)
					if err == nil || !refusal.MatchString(err.Error()) || strings.Contains(err.Error(), "panicked") {
						t.Errorf("parameter %d, a %s, is nil: got %v", i, p, err)
					}
				})
			}
		}
	}
}

func buildWithNil(name string, param int) error {
	f := dataflow.Define("nils", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		var c call
		for _, list := range []func(*dataflow.Graph) map[string]call{calls, laterCalls, aggCalls, otherCalls} {
			if c == nil {
				c = list(g)[name]
			}
		}
		if c == nil {
			panic(name + " is missing in calls")
		}
		of := reflect.ValueOf(c[0])
		var args []reflect.Value
		for _, a := range c[1:] {
			args = append(args, reflect.ValueOf(a))
		}
		if param < len(args) {
			args[param] = reflect.Zero(of.Type().In(param))
		} else {
			args = append(args, reflect.Zero(of.Type().In(param).Elem()))
		}
		for _, r := range of.Call(args) {
			use(g, r.Interface())
		}
	})
	_, err := f.Build(f.Params())
	return err
}

// exported returns the parameter types of the exported functions of a package.
func exported(t *testing.T, pkg string) map[string][]string {
	t.Helper()
	dir := pkg
	if pkg == "dataflow" {
		dir = "."
	}
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no files of package %s: %v", pkg, err)
	}
	found := map[string][]string{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range f.Decls {
			if d, ok := d.(*ast.FuncDecl); ok && d.Recv == nil && d.Name.IsExported() {
				for _, p := range d.Type.Params.List {
					for range p.Names {
						found[d.Name.Name] = append(found[d.Name.Name], types.ExprString(p.Type))
					}
				}
			}
		}
	}
	return found
}
