package file

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

// A trade has a column of each kind.
type trade struct {
	Shop   string    `csv:"shop" json:"shop"`
	Amount float64   `csv:"amount" json:"amount"`
	Count  int32     `csv:"count" json:"count"`
	Paid   bool      `csv:"paid" json:"paid"`
	At     time.Time `csv:"at" json:"at"`
	Note   string    `csv:"note" json:"note"`
}

// textParts are the parts of random strings.
var textParts = []string{"a", "1.234", ",", ";", "\t", "|", "\"", "\"\"", " ", "\u00a0", "é", "\\", "\\ufffd", "\ufffd",
	"sep=;", "shop", "\n", "\r\n", "\r", "'", "null", "-", "\ufeff", "\u2028", "<&>"}

func randomTrade(r *rand.Rand) trade {
	text := func() string {
		var b strings.Builder
		for range r.IntN(5) {
			b.WriteString(textParts[r.IntN(len(textParts))])
		}
		return b.String()
	}
	return trade{
		Shop: text(), Amount: math.Round(r.NormFloat64()*1e6) / 1000, Count: int32(r.Uint32()), Paid: r.IntN(2) == 0,
		At: time.Unix(r.Int64N(1<<32), r.Int64N(2)*500).UTC(), Note: text(),
	}
}

// encoded encodes records like a sink, with the header.
func encoded[T any](t *testing.T, encode func(*sinkConfig) encoder, records []T) string {
	t.Helper()
	e := encode(&sinkConfig{})
	text := e.appendHeader(nil)
	for i := range records {
		var err error
		if text, err = e.append(text, &records[i]); err != nil {
			t.Fatal(err)
		}
	}
	return string(text)
}

// TestWrittenIsRead writes and reads random records.
func TestWrittenIsRead(t *testing.T) {
	dir := t.TempDir()
	columns, err := plaintext.ColumnsToWrite(reflect.TypeFor[trade]())
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 7))
		want := make([]trade, 50)
		for i := range want {
			want[i] = randomTrade(r)
		}
		csv := csvSource[trade](t, put(t, filepath.Join(dir, "f.csv"), encoded(t, newCSVEncoder(columns), want)))
		csv.cfg.csv.MultiLine = true
		js := jsonSource[trade](put(t, filepath.Join(dir, "f.json"),
			encoded(t, newJSONEncoder(reflect.TypeFor[trade]()), want)))
		for _, s := range []*sourceOf[trade]{csv, js} {
			if got, err := readAll(t, s, 20); err != nil || !slices.Equal(got, want) {
				t.Fatalf("seed %d, %s: got %d records, %v, want %d:\n%+v\n%+v", seed, s.path, len(got), err, len(want),
					got, want)
			}
		}
	}
}

// TestSeparators reads a random table with each separator.
func TestSeparators(t *testing.T) {
	dir := t.TempDir()
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 9))
		var want []trade
		for range 20 {
			v := randomTrade(r)
			v.Amount = float64(r.IntN(1000)) + 0.5
			want = append(want, v)
		}
		for _, comma := range []rune{',', ';', '\t', '|'} {
			var text strings.Builder
			quote := func(s string) string { return `"` + strings.ReplaceAll(s, `"`, `""`) + `"` }
			row := func(cells ...string) { text.WriteString(strings.Join(cells, string(comma)) + "\r\n") }
			row("at", "NOTE", "other", "paid", "shop ", "count", "amount")
			for _, v := range want {
				row(v.At.Format(time.RFC3339Nano), quote(v.Note), "x", fmt.Sprint(v.Paid), quote(v.Shop),
					fmt.Sprint(v.Count), fmt.Sprint(v.Amount))
			}
			s := csvSource[trade](t, put(t, filepath.Join(dir, "f.csv"), text.String()))
			s.cfg.csv.MultiLine = true
			if got, err := readAll(t, s, 7); err != nil || !slices.Equal(got, want) {
				t.Fatalf("seed %d, separator %q: got %d records, %v, want %d", seed, comma, len(got), err, len(want))
			}
		}
	}
}

// FuzzJSONText writes any text as JSON. The text is read unchanged, or refused because it is not
// UTF-8.
func FuzzJSONText(f *testing.F) {
	for _, s := range append(textParts, "\xff", "\xed\xa0\x80", "\U0001f600\\ud83d") {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		out, err := newJSONEncoder(reflect.TypeFor[order]())(nil).append(nil, &order{Shop: text})
		if (err == nil) != utf8.ValidString(text) {
			t.Fatalf("%q: got %v", text, err)
		}
		var got order
		if err != nil {
			return
		}
		d := newJSON(reflect.TypeOf(got))(nil)
		if ok, err := d.Decode(out, unsafe.Pointer(&got)); !ok || err != nil || got.Shop != text {
			t.Errorf("%q is written as %s and read as %q, %v", text, out, got.Shop, err)
		}
	})
}

// FuzzHeader reads arbitrary bytes as CSV with a header. Either the header names a field, or there
// is an error, or no line has content.
func FuzzHeader(f *testing.F) {
	f.Add("sep=;\nA;B\nx;1\n")
	f.Add("title\n\n\"a\" , b\nx,1\n")
	f.Add("a,a\n")
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, text string) {
		s := csvSource[pair](t, put(t, filepath.Join(dir, "f"), text))
		if _, err := s.Splits(t.Context()); err != nil {
			return // looks like something else
		}
		got, err := readAll(t, s, 1)
		lower := strings.ToLower(text)
		if err == nil && len(got) > 0 && (!strings.Contains(lower, "a") || !strings.Contains(lower, "b")) {
			t.Errorf("%q: got %v without a header", text, got)
		}
	})
}
