package file_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/test/kit/long"
)

type numberedElement struct{ N int }

// elementsOf reads the elements of an input, and returns their numbers and the source.
func elementsOf(
	t *testing.T, text string, opts ...dataflow.ReadOption[numberedElement],
) (numbers []int, src dataflow.Source[numberedElement], err error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "in.json")
	if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
	e := file.Elements[numberedElement]{Member: "all", Decoder: func() func([]byte, *numberedElement) error {
		return func(text []byte, v *numberedElement) error { return json.Unmarshal(text, v) }
	}}
	opts = append(opts, func(r *dataflow.Reading[numberedElement]) error {
		src = r.Source.(dataflow.Source[numberedElement])
		return nil
	})
	f := dataflow.Define("test", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflow.Filter(file.ReadElements(g, "in", path, e, opts...), "keep", func(v numberedElement) bool {
			numbers = append(numbers, v.N)
			return false
		})
	})
	g, err := f.Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	j, err := actors.New(g, actors.Config{Parallelism: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	err = j.Run(t.Context())
	return numbers, src, err
}

// TestElementsResume reads arrays of several lengths between single objects, and resumes within them.
func TestElementsResume(t *testing.T) {
	long.Gate(t)
	var text strings.Builder
	var want []int
	element := func() string {
		want = append(want, len(want))
		return fmt.Sprintf("{\"N\":\n%d, \"text\": \"],%s\"}", len(want)-1, strings.Repeat(" ", len(want)%150))
	}
	for i := range 900 {
		var all []string
		for range i % 4 {
			all = append(all, element())
		}
		fmt.Fprintf(&text, "{\"a\": [{}], \"all\": [ %s ], \"z\": {\"all\": [1]}}\n", strings.Join(all, " ,\n"))
		if i%5 == 0 {
			text.WriteString(element())
		}
	}

	got, src, err := elementsOf(t, text.String(), file.Splits[numberedElement](100))
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("got %d records and %v, want %d", len(got), err, len(want))
	}
	dataflowtest.TestSource(t, func() dataflow.Source[numberedElement] { return src })

	_, _, err = elementsOf(t, text.String()+`{"all": [{"N": "x"}]}`)
	place := fmt.Sprintf("line %d, byte %d:", strings.Count(text.String(), "\n")+1, text.Len()+len(`{"all": [`))
	if err == nil || !strings.Contains(err.Error(), place) {
		t.Errorf("got the error %v, want one with %q", err, place)
	}
}

func TestElementsOfBrokenFiles(t *testing.T) {
	const whole = `{"a":1,"all":[{"N":1},{"N":2}],"z":2}`
	broken := map[string]string{
		`[{"N":1}]`: "want a JSON object", `{"all":null}`: "not an array", `{"all":[{"N":1} {"N":2}]}`: "expecting ','",
	}
	for _, end := range []string{`{`, `"a":`, `[`, `{"N":1`, `{"N":1}`, `{"N":1},`, `]`, `"z":2`} {
		broken[whole[:strings.Index(whole, end)+len(end)]] = "cut off"
	}
	for text, want := range broken {
		_, _, err := elementsOf(t, text, dataflow.OnError[numberedElement](dataflow.Drop))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one with %q", text, err, want)
		}
	}

	if _, _, err := elementsOf(t, whole, file.MaxLine[numberedElement](10)); err == nil ||
		!strings.Contains(err.Error(), "file.MaxLine") || strings.Contains(err.Error(), "jsontext") {
		t.Errorf("got the error %v for a large record", err)
	}
	if got, _, err := elementsOf(t, whole, file.MaxLine[numberedElement](25)); err != nil || len(got) != 2 {
		t.Errorf("with a higher limit: got %v, %v", got, err)
	}
}
