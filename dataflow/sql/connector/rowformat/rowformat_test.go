package rowformat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// tableOf returns a table with a smallint id that is NOT NULL, a column v, and options such as "header=false".
func tableOf(v row.Kind, options string) *connector.Table {
	t := &connector.Table{Options: &connector.Options{}, Zone: time.FixedZone("", 3600), Columns: []connector.Column{
		{Name: "id", Type: row.Type{Kind: row.Int2}, NotNull: true}, {Name: "v", Type: row.Type{Kind: v}},
	}}
	for option := range strings.FieldsSeq(options) {
		name, value, _ := strings.Cut(option, "=")
		t.Options.List = append(t.Options.List, connector.Option{Name: name, Value: value})
	}
	return t
}

// decodeAll returns the rows of a file, or its first error.
func decodeAll(l Lines[row.Row], text string) (rows string) {
	in := io.NewSectionReader(strings.NewReader(text), 0, int64(len(text)))
	d, err := container.Handle(l.File()).Format().Open(in, container.Position{})
	for err == nil {
		var r row.Row
		if err = d.Next(unsafe.Pointer(&r)); err == io.EOF {
			return rows
		}
		rows += r.String()
	}
	return err.Error()
}

func TestInput(t *testing.T) {
	for _, c := range []struct {
		kind                row.Kind
		options, text, want string
	}{
		{row.Text, "", "\ufeffReport\r\n\r\nV; ID\r\n\"\"; 1\r\n; 2\r\n;\r\n", "(1, '')(2, NULL)"},
		{row.Text, "null=-", "id,v\n1,-\n2,\"-\"\n3,", "(1, NULL)(2, '-')(3, '')"},
		{row.Text, "comment=# quotes=lazy repeated_headers=skip", "id,v\n#\nid,v\n1,27\"", `(1, '27"')`},
		{row.Text, "", "id,v\n1,\xfc", "encoding = "},
		{row.Text, "", "id,w\n1,2", "the header has no column v"},
		{row.Text, "", "id,v\n,a", `line 2, byte 5: ",a": column "id" has no value`},
		{row.Text, "", "id,v\n32768,a", `column "id": value out of range for type smallint`},
		{row.Numeric, "", "id;v\n1,0;1.234\n2;0,10\n3; ", "(1, 1234)(2, 0.10)(3, NULL)"},
		{row.Numeric, "", "id;v\n1;1.234", "either decimals or a group"},
		{row.Numeric, "", "id,v\n1,n/a", "the option null"},
		{row.Date, "", "id,v\n1,1.2.2026\n2,20260201", "(1, '2026-02-01')(2, '2026-02-01')"},
		{row.Date, "", "id,v\n1,1/2/2026", "date_order"},
		{row.Timestamptz, "date_order=mdy", "id,v\n1,1/2/2026 3:04 PM", "(1, '2026-01-02 14:04:00+00')"},
		{row.Timestamptz, "", `{"id":1,"v":"2026-01-02T03:04"}`, "(1, '2026-01-02 02:04:00+00')"},
		{row.Timestamptz, "", `{"id":1,"v":1000000000}`, "time_unit"},
		{row.Timestamptz, "time_unit=s", `{"id":1,"v":-1.5}`, "(1, '1969-12-31 23:59:58.5+00')"},
		{row.Timestamp, "time_unit=ns", `{"id":1,"v":1000000000000001600}`, "(1, '2001-09-09 01:46:40.000002')"},
		{row.Timestamp, "time_unit=s", `{"id":1,"v":1000000000000000000}`, "out of range"},
		{row.Text, "", `{"V":"a", "\u0069d":1e1}` + "\n\n" + `{"V":1,"v":[2],"V":3,"id":"2"}`, "(10, 'a')(2, '[2]')"},
		{row.Text, "", `{"id":1.5}`, `column "id": invalid input syntax for type smallint`},
		{row.Text, "", `{}`, `column "id" has no value`},
		{row.Text, "", `{"id":1,"v":"\ud800"}`, "not Unicode"},
		{row.Text, "", `[{"id":1}]`, "jq -c"},
	} {
		input := CSVInput
		if strings.Contains(c.text, "{") {
			input = JSONInput
		}
		got := decodeAll(input(tableOf(c.kind, c.options)), c.text)
		if got != c.want && (c.want[0] == '(' || !strings.Contains(got, c.want)) {
			t.Errorf("%q: got %s, want %s", c.text, got, c.want)
		}
	}
}

// TestCSVBlock mixes lines of the fast way with others, which share memory for their texts.
func TestCSVBlock(t *testing.T) {
	d, rows := CSVInput(tableOf(row.Text, "header=false")).codec.NewCSV(), make([]row.Row, 6)
	n, _ := d.DecodeBlock([]byte("1,a\n2,\n3,\"b\"\"\"\n4,\"c\"\"\"\n5,\"\"\n,d\n"),
		unsafe.Pointer(&rows[0]), len(rows))
	if got, want := fmt.Sprint(rows[:n]), `[(1, 'a') (2, NULL) (3, 'b"') (4, 'c"') (5, '')]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEscapeFormulas(t *testing.T) {
	b := container.Handle(CSVOutput(tableOf(row.Text, "escape_formulas=on"))).Format().NewBuffer()
	var out strings.Builder
	err := errors.Join(b.Add(unsafe.Pointer(new(row.Of(row.IntOf(-1), row.TextOf("=1,2"))))), b.WritePiece(&out))
	if want := "id,v\n-1,\"'=1,2\"\n"; err != nil || out.String() != want {
		t.Errorf("got %q, %v, want %q", &out, err, want)
	}
}

// TestMembers compares with encoding/json on objects with typing errors.
func TestMembers(t *testing.T) {
	const sample, typed = `{"a":-1.5e3, "x" : [{"a":"]\\"}, null],"b":"\"é", "c":null,"a":true }`,
		`{}[]",:\ 0e.n` + "\t"
	m, r := membersOf("a", "b", "c"), rand.New(rand.NewPCG(1, 2))
	for range 10000 {
		text := []byte(sample)
		for range r.IntN(3) {
			at := r.IntN(len(text))
			text = slices.Replace(text, at, min(len(text), at+r.IntN(6)),
				[]byte(typed[r.IntN(len(typed)):])[:r.IntN(2)]...)
		}
		var want map[string]json.RawMessage
		got := make([][]byte, 3)
		err, wantErr := m.find(text, got), json.Unmarshal(text, &want)
		if (err == nil) != (wantErr == nil) ||
			err == nil && !slices.EqualFunc(got, [][]byte{want["a"], want["b"], want["c"]}, bytes.Equal) {
			t.Fatalf("%s: got %q, %v, want %q, %v", text, got, err, want, wantErr)
		}
	}
}

func TestKeyText(t *testing.T) {
	table := tableOf(row.Text, "")
	table.Key = []int{1, 0}
	for text, v := range map[string]row.Value{`"a,""",7`: row.TextOf(`a,"`), `,7`: row.TextOf(""), `\N,7`: {}} {
		want := row.Of(v, row.Value{Kind: row.Int2, N: 7})
		if got, err := ParseKey(table, text); got != want || string(FormatKey(table, want)) != text {
			t.Errorf("%s: got %v, %v, and %s", text, got, err, FormatKey(table, want))
		}
	}
}
