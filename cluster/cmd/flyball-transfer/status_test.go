package main

import (
	"encoding/csv"
	"fmt"
	"strings"
	"testing"
	"time"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func TestStatusCountsFilesUnderWay(t *testing.T) {
	entries := []entry{
		{Program: "up", Place: "a:/in", At: now.Add(-time.Minute)},
		{Program: "up", Place: "a:/in", At: now.Add(-time.Hour), Path: "1", Version: 7, Size: 10},
		{Program: "up", Place: "a:/in", At: now.Add(-time.Hour), Path: "2", Version: 8, Size: 20},
		{Program: "up", Place: "a:/in", At: now.Add(-time.Hour), Path: "3", Version: 9, Size: 30},
		{Program: "down", Place: "b:/out", At: now.Add(-time.Hour), Path: "1", Version: 6, Size: 5},
		{Program: "down", Place: "b:/out", At: now, Path: "2", Version: 8, Size: 20},
	}
	var out strings.Builder
	if err := newSurvey(entries).print(&out, now); err != nil {
		t.Fatal(err)
	}
	want := `      PLACE     LAST REPORT   FILES  SIZE  UNDER WAY
up    "a:/in"   1 minute ago  3      60 B  -
down  "b:/out"  now           2      25 B  2
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

// TestStatusNamesSilentReceiver has a receiver that reports every ten minutes.
func TestStatusNamesSilentReceiver(t *testing.T) {
	sender := entry{Program: "up", Place: "a", At: now.Add(-24 * time.Hour)}
	sent := entry{Program: "up", Place: "a", At: sender.At, Path: "1", Version: 1}
	for age, want := range map[time.Duration]bool{25 * time.Minute: false, 35 * time.Minute: true} {
		receiver := reporter{side: side{"down", "b"}, every: 10 * time.Minute}.alive(0)
		receiver.At = now.Add(-age)
		for _, entries := range [][]entry{{sender, receiver}, {sender, receiver, sent}} {
			s := newSurvey(entries)
			s.findSilent(now)
			var out strings.Builder
			if err := s.print(&out, now); err != nil || strings.Contains(out.String(), "stopped reporting") != want {
				t.Errorf("after %v: got %v and\n%s", age, err, &out)
			}
			err, lacksFile := s.check(), len(entries) > 2
			if (err != nil) != lacksFile || strings.Contains(fmt.Sprint(err), `"b" has stopped`) != (want && lacksFile) {
				t.Errorf("after %v with %d entries: the check gives %v", age, len(entries), err)
			}
		}
	}
}

func TestSurvey(t *testing.T) {
	file := func(program, place string, version uint64, sum string) entry {
		return entry{Program: program, Place: place, Path: "a.csv", Version: version, SHA256: sum, Modified: now}
	}
	alive := func(program string, s scope) entry { return entry{Program: program, Place: "b", scope: s} }
	sent := file("up", "a", 1<<60, "x")
	for name, c := range map[string]struct {
		entries []entry
		want    string // in the error of check
	}{
		"arrived":       {[]entry{sent, file("down", "b", 1<<60, "x")}, ""},
		"no receiver":   {[]entry{sent}, "start up and down"},
		"not yet":       {[]entry{sent, alive("down", scope{})}, "not arrived: 1"},
		"wrong clock":   {[]entry{sent, file("down", "b", 1<<61, "y")}, "not arrived: 1"},
		"sent again":    {[]entry{sent, file("down", "b", 1<<59, "x")}, "not arrived: 1"},
		"OpenMSIStream": {[]entry{sent, file("down", "b", uint64(now.UnixMicro()), "x")}, ""},
		"not wanted":    {[]entry{sent, alive("down", scope{Partial: true, Exclude: []string{"*.csv"}})}, ""},
		"wanted":        {[]entry{sent, alive("down", scope{Partial: true, Include: []string{"a*"}})}, "not arrived"},
		"no patterns":   {[]entry{sent, alive("down", scope{Partial: true})}, "does not report"},
		"encrypted":     {[]entry{alive("up", scope{Private: true}), alive("down", scope{})}, "does not report"},
		"retired":       {[]entry{sent, alive("down", scope{Retired: true}), file("down", "c", 1<<60, "x")}, ""},
		"same content":  {[]entry{sent, file("up", "c", 1, "x"), file("down", "b", 1<<60, "x")}, ""},
		"conflict":      {[]entry{sent, file("up", "c", 1, "y"), file("down", "b", 1<<60, "x")}, "replaced: 1"},
	} {
		err := newSurvey(c.entries).check()
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// TestListKeepsNames writes names that spreadsheets would compute, and names with separators.
func TestListKeepsNames(t *testing.T) {
	names := []string{`=HYPERLINK("x")`, "+1", "-a", "@b", "c,\"d\"\n", "plain"}
	var entries []entry
	for _, name := range names {
		entries = append(entries, entry{Program: "up", Place: "host:/in", Path: name, At: now, Modified: now})
	}
	var out strings.Builder
	if err := writeList("-", &out, entries); err != nil {
		t.Fatal(err)
	}

	rows, err := csv.NewReader(strings.NewReader(out.String())).ReadAll()
	if err != nil || len(rows) != len(names)+1 {
		t.Fatalf("got %d rows, %v", len(rows), err)
	}
	got := map[string]bool{}
	for _, row := range rows[1:] {
		if strings.ContainsAny(row[0][:1], "=+-@") {
			t.Errorf("a spreadsheet would compute %q", row[0])
		}
		got[strings.TrimPrefix(row[0], "'")] = true
	}
	for _, name := range names {
		if !got[name] {
			t.Errorf("%q is missing", name)
		}
	}
}

// TestStateBelongsToDirectory checks that each directory and topic has its own default state.
func TestStateBelongsToDirectory(t *testing.T) {
	none := map[string]string{"XDG_STATE_HOME": "/state"}
	state := func(env map[string]string, program string, args ...string) string {
		return withDefaults(func(name string) string { return env[name] }, program, args)("FLYBALL_STATE")
	}
	same := state(none, "up", "-dir", "/a")
	for _, other := range []string{
		state(none, "up", "--dir=/a"), state(none, "up", "-dir", "/a/", "-topic", "files"),
		state(map[string]string{"XDG_STATE_HOME": "/state", "FLYBALL_DIR": "/a"}, "up"),
	} {
		if other != same {
			t.Errorf("got %s, want %s", other, same)
		}
	}
	for _, other := range []string{
		state(none, "down", "-dir", "/a"), state(none, "up", "-dir", "/b"),
		state(none, "up", "-dir", "/a", "-topic", "t"),
	} {
		if other == same {
			t.Errorf("%s is not unique", other)
		}
	}
	if got := state(map[string]string{"FLYBALL_STATE": "/mine"}, "up"); got != "/mine" {
		t.Errorf("got %s, want the user's choice", got)
	}
}

func TestLacksState(t *testing.T) {
	for line, want := range map[string]bool{
		"": true, "-dir state": true, "run -dir a": true,
		"-state a": false, "--state=": false, "-h": false, "plan": false,
	} {
		if got := lacksState(func(string) string { return "" }, strings.Fields(line)); got != want {
			t.Errorf("%q without a home: got %v, want %v", line, got, want)
		}
	}
}
