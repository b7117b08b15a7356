package file

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// TestTimes reads times with one meaning. Errors for other times say how to read them.
func TestTimes(t *testing.T) {
	type event struct {
		At time.Time
	}
	at := time.Date(2026, 3, 4, 17, 5, 0, 0, time.UTC)
	day := time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC)
	dir := t.TempDir()
	for text, want := range map[string]time.Time{
		"2026-03-04T17:05:00Z": at, "2026-03-04 17:05": at, " 2026-03-04T17:05 ": at, "2026-03-04 19:05:00+02:00": at,
		"2026/3/4 17:05": at, "04.03.2026 17:05": at, "4.3.2026 17:05:00": at, "4 Mar 2026 17:05": at,
		"2026-03-04": day, "2026/03/04": day, "04.03.2026": day, "4-Mar-2026": day, "\"Mar 4, 2026\"": day,
	} {
		s := csvSource[event](t, put(t, filepath.Join(dir, "f"), "at\n"+text+"\n"))
		got, err := readAll(t, s, 1)
		if err != nil || len(got) != 1 || !got[0].At.Equal(want) {
			t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"03/04/2026": `"02/01/2006" or "01/02/2006"`, "13/04/26 17:05": `"02/01/06"`, "4-3-2026": `"02-01-2006"`,
		"46085": "layout tag", "\" \"": "empty",
	} {
		s := csvSource[event](t, put(t, filepath.Join(dir, "f"), "at\n"+text+"\n"))
		if got, err := readAll(t, s, 1); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, %v, want an error with %q", text, got, err, want)
		}
	}
}

// TestBools reads the usual words for true and false.
func TestBools(t *testing.T) {
	type flag struct{ On bool }
	text := "on\ntrue\nTRUE\n1\n Yes\nfalse\n0\nno \n"
	got, err := readAll(t, csvSource[flag](t, put(t, filepath.Join(t.TempDir(), "f"), text)), 1)
	if err != nil || len(got) != 7 {
		t.Fatalf("got %v, %v", got, err)
	}
	for i, f := range got {
		if f.On != (i < 4) {
			t.Errorf("record %d is %v", i, f.On)
		}
	}
}

func TestErrorsHaveInputAsPrivateValues(t *testing.T) {
	type row struct {
		N  int
		At time.Time
	}
	const cell = "zoe"
	for _, line := range []string{"zoe,2024-01-02", "4711,zoe"} {
		s := csvSource[row](t, put(t, filepath.Join(t.TempDir(), "f"), "N,At\n"+line+"\n"))
		splits, err := s.Splits(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		r, err := s.Open(t.Context(), splits[0], nil)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		in, f := operator.NewIntake[row](operator.EventClock[row]{}, nil), operator.Fetch{}
		f.Batch = operator.NewPool[row]().Get()
		in.Begin(&f)
		if err := r.Read(t.Context(), in); f.Refusal == nil {
			t.Fatalf("%s: got %v, and no refusal", line, err)
		}
		text, values := operator.Redact(f.Refusal)
		if strings.Contains(text, cell) || !slices.Equal(values, []string{line, cell}) {
			t.Errorf("%v\ngot %q with %q", f.Refusal, text, values)
		}
	}
}
