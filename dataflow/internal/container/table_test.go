package container

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestSelectFiles(t *testing.T) {
	batch := func(names ...string) string {
		text := "v1"
		for _, name := range names {
			text += fmt.Sprintf("\n{\"path\":\"s3a://elsewhere/t/%s\",\"size\":1,\"action\":\"add\"}", name)
		}
		return text
	}
	const log = "t/_spark_metadata/"
	for _, c := range []struct {
		logs     map[string]string
		isChosen bool
		want     string // the files or a part of the error
		warns    bool
	}{
		{want: "t/a t/b t/k=1/c t/other/d u/e"},
		{logs: map[string]string{log + "0": batch("a", "b"), log + "1": batch("k=1/c"), log + "2": batch()},
			want: "t/a t/b t/k=1/c t/other/d u/e"},
		{logs: map[string]string{log + "0": batch("b"), log + ".1.tmp": batch("a")},
			want: "t/b t/other/d u/e", warns: true},
		{logs: map[string]string{log: ""}, want: "t/other/d u/e", warns: true},
		{logs: map[string]string{log + "8": "gone", log + "9.compact": batch("a"), log + "10": batch("k=1/c")},
			isChosen: true, want: "t/a t/k=1/c t/other/d u/e", warns: true},
		{logs: map[string]string{log + "0": batch("a"), log + "2": batch("b")}, want: "lacks batch 1"},
		{logs: map[string]string{log + "0": ""}, want: "batch 0: it does not begin with v1"},
		{logs: map[string]string{log + "0": batch("a")[:20]}, want: "unexpected EOF; to read all its files"},
		{logs: map[string]string{"t/_delta_log/0.json": ""}, want: "use the option p.AllFiles"},
		{logs: map[string]string{".hoodie/a/b": ""}, want: `found ".hoodie"`},
		{logs: map[string]string{"t/_delta_log/0.json": ""}, isChosen: true,
			want: "t/a t/b t/k=1/c t/other/d u/e", warns: true},
		{logs: map[string]string{"v/_delta_log/0.json": "", "t/x_spark_metadata/0": ""},
			want: "t/a t/b t/k=1/c t/other/d u/e"},
	} {
		l := Listing{IsChosen: c.isChosen}
		for name := range strings.FieldsSeq("t/a t/b t/k=1/c t/other/d u/e") {
			l.Files = append(l.Files, File{Name: name})
		}
		for _, name := range slices.Sorted(maps.Keys(c.logs)) {
			l.AddLog(File{Name: name}, 0)
		}
		s, err := selectFiles(l, "p", func(f File) ([]string, error) {
			return parseBatch(strings.NewReader(c.logs[f.Name]))
		})
		var got []string
		for _, f := range s.files {
			got = append(got, f.Name)
		}
		if err != nil && !strings.Contains(err.Error(), c.want) ||
			err == nil && (strings.Join(got, " ") != c.want || c.warns != (len(s.warnings) > 0)) {
			t.Errorf("%+v: got %v, %v and the warnings %v", c, got, err, s.warnings)
		}
	}
}

// TestHiddenObjects notes the output of sinks among the objects that a listing leaves out.
func TestHiddenObjects(t *testing.T) {
	const prefix, output = "s3://b/_in/", "out-0001-00000001-000.jsonl.gz"
	var l Listing
	for _, key := range []string{
		"a/_default/b/" + output, output, "_k=v/" + output, "." + output, "_SUCCESS",
		"_temporary/s/out/pieces/1/000001",
	} {
		l.AddLog(File{Name: prefix + key}, len(prefix))
	}
	if len(l.Hidden) != 1 || l.Hidden[prefix+"a/_default"] == "" {
		t.Errorf("got %q, want only a/_default", l.Hidden)
	}
}
