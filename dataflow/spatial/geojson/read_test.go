package geojson_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/spatial"
	"github.com/flyball-stream/flyball/dataflow/spatial/geojson"
)

type zone struct {
	ID, Name string
	Shape    spatial.Shape
}

type port struct {
	ID int
	At spatial.Point
}

// read returns the records in an input, and the errors of its dead letters.
func read[T any](t *testing.T, text string) (records []T, errs []string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "in.geojson")
	if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
	var good *dataflowtest.Collected[T]
	var bad *dataflowtest.Collected[dataflow.DeadLetter]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		var letters dataflow.Stream[dataflow.DeadLetter]
		good = dataflowtest.Collect(geojson.Read(g, "in", path, dataflow.OnError[T](dataflow.To(&letters))), "good")
		bad = dataflowtest.Collect(letters, "bad")
	}, func(c *actors.Config) { c.Parallelism = 1 })
	for _, l := range bad.Values() {
		errs = append(errs, l.Error)
	}
	return good.Values(), errs
}

// TestForms reads the files that GDAL 3.12 writes with the drivers GeoJSON and GeoJSONSeq, and other forms of them.
// ExampleRead checks the records of the first.
func TestForms(t *testing.T) {
	collection, err := os.ReadFile("testdata/zones.geojson")
	if err != nil {
		t.Fatal(err)
	}
	sequence, err := os.ReadFile("testdata/zones.geojsons")
	if err != nil {
		t.Fatal(err)
	}
	var compact, indented bytes.Buffer
	if json.Compact(&compact, collection) != nil || json.Indent(&indented, collection, "", "\t") != nil {
		t.Fatal("the collection is not JSON")
	}

	want, _ := read[zone](t, string(collection))
	for name, text := range map[string]string{
		"one line": compact.String(), "indented": "\ufeff" + indented.String(), "sequence": string(sequence),
		"lines": strings.ReplaceAll(string(sequence), "\x1e", ""),
	} {
		if got, errs := read[zone](t, text); len(got) != 4 || !reflect.DeepEqual(got, want) || errs != nil {
			t.Errorf("%s: got %v and %v, want %v", name, got, errs, want)
		}
	}
}

func TestFeatures(t *testing.T) {
	const box = `{"type":"Box","bbox":[1,2,3,4]}`
	const text = `{"type":"Feature","id":7,"properties":null,"geometry":` + box + `}
		{"type":"Feature","id":"a","properties":{"ID":"b"},"geometry":{"type":"Polygon","coordinates":[]}}
		` + box + `
		{"type":"Feature","id":8,"geometry":{"type":"Point","coordinates":[1,2,3]}}
		{"type":"Feature","properties":{"name":5},"geometry":null}
		{"type":"Feature"}
		{"name":"x"}`

	zones, errs := read[zone](t, text)
	check(t, fmt.Sprint(zones), "[{7  box from {1 2} to {3 4}} {b  no shape} {  box from {1 2} to {3 4}}]", errs,
		"line 4, .*Point has no area", "line 5, .*properties: .*zone.name", "line 6, .*no geometry", "line 7, .*no type")
	ports, errs := read[port](t, text)
	check(t, fmt.Sprint(ports), "[{8 {1 2}}]", errs,
		"is Box, want a Point", "properties", "is Box", "is null, want a Point", "no geometry", "no type")
}

func check(t *testing.T, got, want string, errs []string, patterns ...string) {
	t.Helper()
	if got != want || len(errs) != len(patterns) {
		t.Fatalf("got %s and %q, want %s and %q", got, errs, want, patterns)
	}
	for i, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(errs[i]) {
			t.Errorf("got the error %s, want %s", errs[i], pattern)
		}
	}
}

func TestRefusedRecords(t *testing.T) {
	for want, build := range map[string]func(*dataflow.Graph){
		"needs a struct": func(g *dataflow.Graph) { geojson.Read[string](g, "in", "x") },
		"has 0 fields":   func(g *dataflow.Graph) { geojson.Read[struct{ Name string }](g, "in", "x") },
		"has 2 fields":   func(g *dataflow.Graph) { geojson.Read[struct{ A, B spatial.Shape }](g, "in", "x") },
		"name the field": func(g *dataflow.Graph) { geojson.Read[struct{ spatial.Shape }](g, "in", "x") },
	} {
		f := dataflow.Define("test", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) { build(g) })
		if _, err := f.Build(f.Params()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}
