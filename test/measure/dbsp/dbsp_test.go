package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestStreams plays each stream. The files must then have the lines of the input, and each change must fit its table.
func TestStreams(t *testing.T) {
	in := input{t.TempDir(), 10_000}
	all, err := readWorkloads("..")
	if err == nil {
		err = in.write()
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range all {
		if w.name == "load" { // it is no stream
			continue
		}
		for i, got := range play(t, w, in) {
			want, _ := os.ReadFile(w.tables[i].Path(in.dir, w.format))
			if w.hasChanges() && bytes.HasPrefix(got, want) && len(got) > len(want) {
				checkChanges(t, got)
			} else if !bytes.Equal(got, want) || w.hasChanges() {
				t.Errorf("%v: %s has %d bytes, and its input %d", w, w.tables[i].Name, len(got), len(want))
			}
		}
	}
}

// play returns the text of each file after the stream.
func play(t *testing.T, w workload, in input) (texts [][]byte) {
	s, err := readStream(w, in)
	if err != nil {
		t.Fatal(err)
	}
	var files []*os.File
	for _, table := range w.tables {
		f, err := os.Create(filepath.Join(t.TempDir(), table.Name))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		files = append(files, f)
	}
	if err := s.play(files, pace{step: 250}); err != nil {
		t.Fatal(err)
	}
	for i, f := range files {
		appended, _ := os.ReadFile(f.Name())
		texts = append(texts, slices.Concat(s.first[i], appended))
	}
	return texts
}

// checkChanges fails if an event inserts a row that exists, or changes one that does not.
func checkChanges(t *testing.T, text []byte) {
	exists := map[int]bool{}
	for line := range bytes.Lines(text) {
		var e struct {
			Op            string
			Before, After struct{ ID int }
		}
		err := json.Unmarshal(line, &e)
		id := e.Before.ID + e.After.ID
		if err != nil || exists[id] != (e.Op == "u" || e.Op == "d") {
			t.Fatalf("%s does not fit its table; error %v", line, err)
		}
		exists[id] = e.Op != "d"
	}
}

func TestRowsInBothNotations(t *testing.T) {
	ours := asRival([]string{"7", "a|b", "1970-01-01T00:01:00.5Z", "1970-02-01", "0.07", "12.30", "null"})
	theirs, err := parseRows("7|a|b|60500|31|7|1230||2\n")
	if err != nil || theirs[ours] != 2 {
		t.Errorf("got %q, and from the rival %v with the error %v", ours, theirs, err)
	}
}
