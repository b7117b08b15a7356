//go:build system

package e2e

import (
	"compress/gzip"
	"encoding/csv"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const sample = "../../../examples/flights/data/flights-sample.csv.gz"

// sampleText returns the sample, decompressed.
var sampleText = sync.OnceValues(func() ([]byte, error) {
	f, err := os.Open(sample)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
})

// input is a file with flights, and the output that they must give.
type input struct {
	path string
	want oracle
}

// newInput writes the first n flights of the sample to a file, compressed if that is asked for.
func newInput(t *testing.T, n int, compressed bool) input {
	t.Helper()
	text, err := sampleText()
	if err != nil {
		t.Fatal(err)
	}
	all := slices.Collect(strings.Lines(string(text)))
	part := strings.Join(all[:min(n+1, len(all))], "") // with the header

	path := filepath.Join(t.TempDir(), "flights.csv")
	if compressed {
		path += ".gz"
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var w io.Writer = f
	if compressed {
		z := gzip.NewWriter(f)
		defer z.Close()
		w = z
	}
	if _, err := io.WriteString(w, part); err != nil {
		t.Fatal(err)
	}
	return input{path, newOracle(t, part)}
}

// An oracle has the lines that the flow must write, each of them once. Its keys are the kinds of output files: hourly,
// daily and ever.
type oracle map[string]map[string]bool

// newOracle aggregates flights in a map.
func newOracle(t *testing.T, text string) oracle {
	t.Helper()
	type key struct{ kind, start, key string }
	sums := map[key]delays{}
	in := csv.NewReader(strings.NewReader(text))
	if _, err := in.Read(); err != nil {
		t.Fatal(err)
	}
	for {
		r, err := in.Read()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		delay, err := strconv.ParseInt(r[1], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		hour, day := r[0][:13]+":00:00Z", r[0][:10]+"T00:00:00Z"
		for _, k := range []key{
			{"hourly", hour, r[3]}, {"daily", day, r[3] + "-" + r[4]}, {"ever", "", r[4]},
		} {
			old, ok := sums[k]
			if !ok {
				old.Max = delay
			}
			sums[k] = delays{old.Flights + 1, old.Sum + delay, max(old.Max, delay)}
		}
	}

	o := oracle{"hourly": {}, "daily": {}, "ever": {}}
	for k, d := range sums {
		o[k.kind][`{"start":"`+k.start+`","key":"`+k.key+`","flights":`+itoa(d.Flights)+
			`,"sum":`+itoa(d.Sum)+`,"max":`+itoa(d.Max)+"}\n"] = true
	}
	return o
}

func itoa(n int64) string { return strconv.FormatInt(n, 10) }

// output has the visible lines of a flow by kind of file.
type output map[string]map[string]bool

// checkVisible reads the visible output. Each line must be in the oracle, and must occur once. Lines may be missing,
// because the flow may not have read its whole input.
func (o oracle) checkVisible(t *testing.T, dir string) output {
	t.Helper()
	got := output{}
	for kind := range o {
		got[kind] = map[string]bool{}
	}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".") {
			return err // files are hidden until their checkpoint is committed
		}
		kind, _, _ := strings.Cut(e.Name(), "-")
		kind = strings.TrimSuffix(kind, " out")
		if o[kind] == nil || filepath.Ext(e.Name()) != ".jsonl" {
			t.Errorf("output: unexpected file %q", path)
			return nil
		}
		text, err := os.ReadFile(path)
		if err == nil {
			o.checkFile(t, got[kind], kind, path, string(text))
		}
		return err
	})
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return got
}

// checkFile adds the lines of a file to those that were read before.
func (o oracle) checkFile(t *testing.T, seen map[string]bool, kind, name, text string) {
	t.Helper()
	bad := 0
	for line := range strings.Lines(text) {
		switch {
		case !json.Valid([]byte(line)) || !strings.HasSuffix(line, "\n"):
			t.Errorf("output %s: incomplete line %q", name, line)
		case !o[kind][line]:
			t.Errorf("output %s: wrong line %q", name, line)
		case seen[line]:
			t.Errorf("output %s: line occurs twice: %q", name, line)
		default:
			seen[line] = true
			continue
		}
		bad++
		if bad == 5 {
			t.Fatalf("output %s: too many errors", name)
		}
	}
}

// mustContain fails the test if a line that was visible before is missing.
func (s output) mustContain(t *testing.T, before output) {
	t.Helper()
	for kind, lines := range before {
		for line := range lines {
			if !s[kind][line] {
				t.Fatalf("output: a line of %s was removed: %q", kind, line)
			}
		}
	}
}

// checkAll compares the output with all lines of the oracle. No temporary files may remain.
func (o oracle) checkAll(t *testing.T, dir string) output {
	t.Helper()
	got := o.checkVisible(t, dir)
	for kind, want := range o {
		if len(got[kind]) == len(want) {
			continue
		}
		t.Errorf("output %s: got %d lines, want %d", kind, len(got[kind]), len(want))
		for line := range want {
			if !got[kind][line] {
				t.Fatalf("output %s: missing line %q", kind, line)
			}
		}
	}

	hidden, err := filepath.Glob(filepath.Join(dir, ".*"))
	if err != nil {
		t.Fatal(err)
	}
	work, _ := filepath.Glob(filepath.Join(dir, ".*.work", "*"))
	hidden = slices.DeleteFunc(append(hidden, work...), func(path string) bool {
		ext := filepath.Ext(path)
		return ext == ".owner" || ext == ".work" || strings.HasPrefix(ext, ".committed-")
	})
	if len(hidden) > 0 {
		t.Errorf("output: remaining temporary files: %q", hidden)
	}
	return got
}
