//go:build system

package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

// TestHistory reads the history of a flow that an earlier release has run, stopped, run again and killed. The answers
// must have all that those of the release had.
func TestHistory(t *testing.T) {
	parallel(t)
	eachRelease(t, "history", func(t *testing.T, archive string) {
		dir := t.TempDir()
		extract(t, archive, dir, "state", "answers")
		for name, flags := range map[string][]string{
			"seconds":     {"-since", "2m", "-points", "120", "-series", "*", "-series", "*/*"},
			"tens":        {"-since", "10m"},
			"minutes":     {"-since", "5h"},
			"checkpoints": {"-checkpoints"},
		} {
			args := []string{"history", "-state", filepath.Join(dir, "state"), "-o", "json"}
			text := flows(append(args, flags...)...).run(t)
			stored, err := os.ReadFile(filepath.Join(dir, "answers", name+".json"))
			var got, want any
			if err != nil || json.Unmarshal(stored, &want) != nil || json.Unmarshal([]byte(text), &got) != nil {
				t.Fatalf("%s: %v: %s", name, err, head(text))
			}
			if !includes(got, want) {
				t.Errorf("%s: got\n%s\nwant\n%s", name, head(text), head(string(stored)))
			}
		}
	})
}

// includes reports whether two values of JSON are equal, except for fields that only the first one has.
func includes(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		fields, _ := got.(map[string]any)
		for name, value := range want {
			if !includes(fields[name], value) {
				return false
			}
		}
		return true
	case []any:
		list, _ := got.([]any)
		for i := range want {
			if len(list) != len(want) || !includes(list[i], want[i]) {
				return false
			}
		}
		return true
	}
	return reflect.DeepEqual(got, want)
}
