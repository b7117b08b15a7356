//go:build system

package nexmark

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/nexmark/model"
)

// check compares the output of a query with its model.
func (s stream) check(t *testing.T, v variant, dir string) {
	t.Helper()
	s.checkWith(t, v, options(v.other), dir)
}

// checkWith compares the output of a query that has other settings.
func (s stream) checkWith(t *testing.T, v variant, o model.Options, dir string) {
	t.Helper()
	want, err := v.query.Lines(s.events, o)
	if err != nil {
		t.Fatal(err)
	}
	got := written(t, v.query.Name, dir)
	switch {
	case v.query.Name == "q12":
		got = sums(t, got)
	case !v.final:
		got = last(t, got, v.query.Key)
	}
	slices.Sort(got)
	slices.Sort(want)
	if slices.Equal(got, want) {
		return
	}
	t.Errorf("%v of %s: got %d rows, want %d\nunexpected: %s\nmissing: %s", v, s.name, len(got),
		len(want), onlyIn(got, want), onlyIn(want, got))
}

// onlyIn lists the first lines of a that b lacks. Both are sorted.
func onlyIn(a, b []string) string {
	var more []string
	for _, line := range a {
		for len(b) > 0 && b[0] < line {
			b = b[1:]
		}
		if len(b) > 0 && b[0] == line {
			b = b[1:]
			continue
		}
		more = append(more, line)
	}
	const shown = 3
	text := strings.Join(more[:min(len(more), shown)], "")
	return fmt.Sprintf("%d rows\n%s", len(more), text)
}

// written returns the lines of all visible files. Rows of one key are in the order in which they were written. The only
// other files may be those that name the owner of the output and its latest checkpoint.
func written(t *testing.T, query, dir string) (all []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if filepath.Ext(path) == ".owner" || strings.HasPrefix(d.Name(), ".committed-") {
			return nil
		}
		if strings.HasPrefix(d.Name(), ".") || filepath.Ext(path) != ".jsonl" {
			t.Errorf("%s: unexpected file", path)
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		lines := slices.Collect(strings.Lines(string(text)))
		if query == "q10" {
			checkPartition(t, path, lines)
		}
		all = append(all, lines...)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// checkPartition checks that the rows of query 10 are in the directory of their minute.
func checkPartition(t *testing.T, path string, lines []string) {
	t.Helper()
	for _, line := range lines {
		var row struct{ DT, HM string }
		decode(t, line, &row)
		want := "dt=" + row.DT + "/hm=" + strings.Replace(row.HM, ":", "-", 1)
		if got := filepath.ToSlash(filepath.Dir(path)); !strings.HasSuffix(got, want) {
			t.Errorf("row of %s %s: the directory is %s, want %s", row.DT, row.HM, got, want)
		}
	}
}

// last returns the last line of each key.
func last(t *testing.T, lines, columns []string) (rows []string) {
	t.Helper()
	byKey := map[string]string{}
	for _, line := range lines {
		row := map[string]json.RawMessage{}
		decode(t, line, &row)
		key := ""
		for _, c := range columns {
			if row[c] == nil {
				t.Fatalf("row %q: column %q is missing", line, c)
			}
			key += string(row[c]) + "\n"
		}
		byKey[key] = line
	}
	for _, line := range byKey {
		rows = append(rows, line)
	}
	return rows
}

// sums adds up the rows of query 12 by bidder. Its windows depend on the clock, so only the sum over all windows is
// known.
func sums(t *testing.T, lines []string) (rows []string) {
	t.Helper()
	bids := map[int64]int64{}
	for _, line := range lines {
		var row struct {
			Bidder int64 `json:"bidder"`
			Bids   int64 `json:"bid_count"`
		}
		decode(t, line, &row)
		bids[row.Bidder] += row.Bids
	}
	for bidder, n := range bids {
		rows = append(rows, fmt.Sprintf("{\"bidder\":%d,\"bid_count\":%d}\n", bidder, n))
	}
	return rows
}

func decode(t *testing.T, line string, row any) {
	t.Helper()
	if err := json.Unmarshal([]byte(line), row); err != nil {
		t.Fatalf("row %q: %v", line, err)
	}
}
