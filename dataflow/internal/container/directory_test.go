package container

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
)

// TestWildcardsSkipUncommittedFiles identifies each file by the first letter of its name.
func TestWildcardsSkipUncommittedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{
		"in/.hive-staging/a", "in/_k=1/b", "in/_other/c", "in/_staging/d", "in/_temporary/0/e", "in/day=1/_f",
		"in/day=1/__magic_job-1/g", "in/day=1/h", "in/day=1/x/i", "in[1]/_staging/j", "in[1]/k", "_tmp/x/l",
		"out/_tmp/m-0001-00000001-000.csv",
	} {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ path, ofFormats, ofLines string }{
		{".", "bhikm", "bc_hikm"},
		{"in/", "bhi", "bc_hi"},
		{"in/*/*", "bh", "bc_h"},
		{"./in//*/../*/d", "", ""},
		{paths.Absolute("in/*/*/*"), "i", "i"},
		{"in/*/0/e", "", ""},
		{"in/*/_*", "_", "_"},
		{"in/_s*/*", "d", "d"},
		{"in/.*/*", "a", "a"},
		{"i?/_staging/*", "d", "d"},
		{"in/_staging", "d", "d"},
		{"./in/_staging/d", "d", "d"},
		{"in[1]", "k", "k"},
		{"_tmp/*/*", "l", "l"},
		{"out/*/*", "m", "m"},
	} {
		formats, err := Directory{Path: c.path, IsText: true}.List(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		lines, err := paths.ListCommitted(c.path)
		if err != nil {
			t.Fatal(err)
		}
		var ofFormats, ofLines strings.Builder
		for _, f := range formats.Files {
			ofFormats.WriteByte(filepath.Base(f.Name)[0])
		}
		for _, name := range lines.Files {
			ofLines.WriteByte(filepath.Base(name)[0])
		}
		if ofFormats.String() != c.ofFormats || ofLines.String() != c.ofLines {
			t.Errorf("%s: got %q and %q, want %q and %q", c.path, &ofFormats, &ofLines, c.ofFormats, c.ofLines)
		}
	}
}
