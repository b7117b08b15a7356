package container_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
)

func TestAccessLog(t *testing.T) {
	type line struct {
		A, B   string
		Status int
		Added  int `csv:",optional"`
	}
	for content, want := range map[string]line{
		`a "GET / HTTP/1.1" 200`:                   {"a", "GET / HTTP/1.1", 200, 0},
		`a b 200 7 "new" columns "left open`:       {"a", "b", 200, 7},
		`[06/Feb/2026:00:00:38 +0000] - 200 "-"`:   {"06/Feb/2026:00:00:38 +0000", "-", 200, 0},
		`[::1]:80 [b] 200`:                         {"[::1]:80", "b", 200, 0},
		`"" "\"x\" \"y\" " 200 7 "z"`:              {"", `\"x\" \"y\" `, 200, 7},
		`"GET /" HTTP/1.1" ""Agent 1.0"" 403 - ""`: {`GET /" HTTP/1.1`, `"Agent 1.0"`, 403, 0},
		`"C:\" "a "b" c" 200`:                      {`C:\`, `a "b" c`, 200, 0},
		`"a" " b" 200`:                             {"a", " b", 200, 0},
	} {
		got, errs := decodeBothWays(t, format.AccessLog[line](), content+"\r\n\n")
		if errs != nil || !slices.Equal(got, []line{want}) {
			t.Errorf("%s: got %+v and %q, want %+v", content, got, errs, want)
		}
	}
	got, errs := decodeBothWays(t, format.AccessLog[line](), "a b\na \"b 200\na b -\na b 200")
	want := []string{`ends after 2 columns, before "Status"`, "column 2: the closing quote", "make the field a pointer"}
	if len(got) != 1 || !slices.EqualFunc(errs, want, strings.Contains) {
		t.Errorf("got %v and %q, want one record and %q", got, errs, want)
	}
	if got, errs := decodeBothWays(t, format.AccessLog[line](), "a b 1 1 x\ra b 2 2 x"); got != nil || errs == nil {
		t.Errorf("lines that end in carriage returns: got %v and %q", got, errs)
	}
	if container.Handle(format.AccessLog[line](format.Delimiter(';'))).Format().CannotRead == nil {
		t.Error("an option without an effect is accepted")
	}
}

func TestW3CLog(t *testing.T) {
	type line struct {
		Agent string    `csv:"cs(User-Agent)"`
		At    time.Time `csv:"date time"`
		Bytes int       `csv:"sc-bytes,optional"`
	}
	const head = "#Version: 1.0\n#Fields: date time sc-bytes cs(User-Agent)"
	at := time.Date(2026, 3, 1, 12, 0, 5, 0, time.UTC)
	for _, c := range []struct {
		content string
		want    []line
		errs    []string
	}{
		{head + "\n2026-03-01\t12:00:05\t7\t\"a b\tnew\n" + head + " new\n2026-03-01 12:00:05 - \"c d\" new\n",
			[]line{{`"a b`, at, 7}, {"c d", at, 0}}, nil},
		{"#Fields: cs(User-Agent) date time\na\nb 2026-03-01 12:00:05", []line{{"b", at, 0}}, []string{"line 2"}},
		{head + "\n#Fields: date time cs(User-Agent) sc-bytes\n", nil, []string{"file: line 3"}},
		{"#Fields: date time\n", nil, []string{"has no column cs(User-Agent)"}},
		{"2026-03-01 12:00:05\n", nil, []string{"format.AccessLog"}},
		{head, nil, nil},
	} {
		got, errs := decodeBothWays(t, format.W3CLog[line](), c.content)
		if !slices.Equal(got, c.want) || !slices.EqualFunc(errs, c.errs, strings.Contains) {
			t.Errorf("%q: got %v and %q, want %v and %q", c.content, got, errs, c.want, c.errs)
		}
	}
}
