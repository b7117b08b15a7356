package file_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// describe returns the descriptions of the sources and sinks of a flow below a directory.
func describe(t *testing.T, dir string, build func(g *dataflow.Graph)) (map[string]string, error) {
	t.Helper()
	f := dataflow.Define("described", dataflow.BestEffort, func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := f.In(dir).Build(f.Params())
	if err != nil {
		t.Fatal(err)
	}
	return plan.Describe(g)
}

// TestDescribe compares the descriptions of the same paths on two hosts.
func TestDescribe(t *testing.T) {
	more := func(dir string) { put(t, dir, "in/b.txt", "two\n") }
	for name, c := range map[string]struct {
		opts  []dataflow.ReadOption[string]
		other func(dir string) // makes of what one host finds what the other does
		want  string           // in the error; empty for none
	}{
		"one has less": {nil, more, `host "a" has "DIR/in/*.txt: 1 files, `},
		"grown":        {nil, func(dir string) { put(t, dir, "in/a.txt", "one\ntwo\n") }, ""},
		"other text":   {nil, func(dir string) { put(t, dir, "in/a.txt", "two\n") }, "of first lines"},
		"other name": {nil, func(dir string) {
			if err := os.Rename(filepath.Join(dir, "in/a.txt"), filepath.Join(dir, "in/b.txt")); err != nil {
				t.Fatal(err)
			}
		}, "of their names"},
		"followed": {[]dataflow.ReadOption[string]{file.Follow[string]()}, more, ""},
		"local":    {[]dataflow.ReadOption[string]{file.ReadLocal[string]()}, more, ""},
	} {
		dir := t.TempDir()
		build := func(g *dataflow.Graph) {
			file.WriteLines(file.ReadLines(g, "lines", "in/*.txt", c.opts...), "out", "out/lines.gz")
		}
		put(t, dir, "in/a.txt", "one\n")
		a, err := describe(t, dir, build)
		if err != nil {
			t.Fatal(err)
		}
		if want := dir + "/out/lines-*.txt.gz"; a["out"] != want {
			t.Errorf("%s: the sink writes %q, want %q", name, a["out"], want)
		}
		c.other(dir)
		b, err := describe(t, dir, build)
		if err != nil {
			t.Fatal(err)
		}
		err = plan.Compare("a", a, "b", b)
		want := strings.ReplaceAll(c.want, "DIR", dir)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %s", name, err, want)
		}
	}
}

// TestDescribeStandard refuses standard input and output on several machines.
func TestDescribeStandard(t *testing.T) {
	_, err := describe(t, t.TempDir(), func(g *dataflow.Graph) {
		file.WriteLines(file.ReadLines(g, "lines", "-"), "out", "-")
	})
	for _, want := range []string{`step "lines": read "-"`, `step "out": write "-"`, "one process"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
