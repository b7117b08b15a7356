package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

type offer struct {
	Shop  *string
	Price float64
}

func (s offer) String() string {
	if s.Shop == nil {
		return fmt.Sprint("nil=", s.Price)
	}
	return fmt.Sprint(*s.Shop, "=", s.Price)
}

// A sample is a file with the result that each reader must have; see outcome.
type sample struct {
	name, content, want string
	followed            string // the result for a followed file, if it differs
}

var longShop = strings.Repeat("x", 300<<10) // more than a reader buffers

var csvSamples = []sample{
	{"plain", "shop,price\na,1\nb,2.5\n", "a=1 b=2.5", ""},
	{"empty", "", "", ""},
	{"only a header", "shop,price\n", "", ""},
	{"semicolons", "shop;price\na,b;1\n", "a,b=1", ""},
	{"tabs", "shop\tprice\na\t1\n", "a=1", ""},
	{"declared separator", "sep=|\nshop|price\na|1\n", "a=1", ""},
	{"case, order and spaces", "PRICE, Shop, other\n1, a, x\n", "a=1", ""},
	{"byte order mark before a quote", "\ufeff\"shop\",\"price\"\n\"a,b\",1\n", "a,b=1", ""},
	{"CRLF", "shop,price\r\na,1\r\nb,2\r\n", "a=1 b=2", ""},
	{"CR", "shop,price\ra,1\rb,2\r", "a=1 b=2", ""},
	{"title", "Sales\n\nshop,price\na,1\n", "a=1", "failed"},
	{"empty rows", "\nshop,price\n\na,1\n,\n \nb,2\n\n", "a=1 b=2", ""},
	{"decimal comma", "shop;price\na;1,5\nb;1.234\n", "a=1.5 b=1234", ""},
	{"decimal comma further down", "shop;price\na;1.234\nb;1,5\n", "a=1234 b=1.5", "b=1.5 line2"},
	{"ambiguous number", "shop;price\na;1.234\n", "line2", ""},
	{"stray quote", "shop,price\n\"a,1\nb,2\n\"c\",3\n", "b=2 c=3 line2", ""},
	{"quote in a column", "shop,price\n27\" a,1\nb,2\n", "b=2 line2", ""},
	{"too few columns", "shop,price\na\nb,2\n", "b=2 line2", ""},
	{"NUL", "shop,price\na,1\n\x00\x00\nb,2\n", "a=1 b=2 line3", ""},
	{"no final line end", "shop,price\na,1\nb,2", "a=1 b=2", "a=1"},
	{"long line", "shop,price\n" + longShop + ",1\nb,2\n", longShop + "=1 b=2", ""},
	{"repeated header", "shop,price\na,1\nshop,price\n,2\n", "a=1 nil=2", ""},
	{"second header", "shop,price\nprice,shop\n1,a\n", "failed", ""},
	{"other columns", "a,b\n1,2\n", "failed", ""},
}

var jsonSamples = []sample{
	{"plain", `{"Shop":"a","Price":1}` + "\n{}\n", "a=1 nil=0", ""},
	{"case", `{"PRICE":1,"shop":"a"}` + "\n", "a=1", ""},
	{"byte order mark, CRLF and empty rows", "\ufeff{}\r\n\r\n \r\n{}\r\n", "nil=0 nil=0", ""},
	{"no final line end", "{}\n{}", "nil=0 nil=0", "nil=0"},
	{"bad lines", "{}\n{\"Shop\n\nnull\n{\"Shop\":\"\xff\"}\n", "nil=0 line2 line4 line5", ""},
	{"too long", "{}\n" + strings.Repeat("x", 16<<20+9) + "\n{}\n", "nil=0 nil=0 line2", ""},
	{"array", "[\n{}\n]\n", "failed", ""},
}

var textSamples = []sample{
	{"byte order mark, CRLF and an empty line", "\ufeffa\r\n\r\nb\n", "a  b", ""},
	{"quotes and CR", "\"a\rb\nc\n", "\"a\rb c", ""},
	{"NUL", "a\n\x00\nb\n", "a b line2", ""},
	{"no final line end", "a\nb", "a b", "a"},
}

// TestEachReader reads each sample with each reader of lines.
func TestEachReader(t *testing.T) {
	csv := func(g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[offer]) dataflow.Stream[offer] {
		return ReadCSV(g, name, path, append(opts, SkipRepeatedHeaders[offer]())...)
	}
	readSamples(t, csvSamples, csv, format.CSVFile[offer](format.SkipRepeatedHeaders()))
	readSamples(t, jsonSamples, ReadJSON[offer], format.JSONLines[offer]())
	readSamples(t, textSamples, ReadLines, format.Lines(format.Text(), ".txt"))

	rows := func(g *dataflow.Graph, name, path string, opts ...dataflow.ReadOption[offer]) dataflow.Stream[offer] {
		return ReadCSV(g, name, path, append(opts, NoHeader[offer]())...)
	}
	readSamples(t, []sample{
		{"no header", "\ufeffa,1\r\n\r\nb,2\r\n", "a=1 b=2", ""},
		{"lines of a quoted column", "\"a\nb,2\nc\",1\nd,3\n", "d=3 line1", ""},
	}, rows, format.Lines(format.CSV[offer](), ".csv"))
}

type lineVerb[T any] func(*dataflow.Graph, string, string, ...dataflow.ReadOption[T]) dataflow.Stream[T]

func readSamples[T any](t *testing.T, samples []sample, verb lineVerb[T], f format.File[T]) {
	type source = dataflow.Source[T]
	lines := func(path string, opts ...dataflow.ReadOption[T]) source {
		return dataflowtest.SourceOf[T](t, func(g *dataflow.Graph) { verb(g, "in", path, opts...) })
	}
	whole := func(path string) source {
		return dataflowtest.SourceOf[T](t, func(g *dataflow.Graph) { ReadFormat(g, "in", path, f) })
	}
	for _, c := range samples {
		dir := t.TempDir()
		plain, packed := put(t, dir+"/f", c.content), put(t, dir+"/f.gz", zstded(c.content))
		if len(c.content) < 1<<20 {
			put(t, packed, gzipped(c.content))
		}
		followed := lines(plain)
		followWith(&sourceOf[T]{followed.(*typedSource[T]).source})
		sources := map[string]source{
			"lines": lines(plain), "compressed lines": lines(packed), "followed": followed,
			"format": whole(plain), "compressed format": whole(packed),
			"object": dataflowtest.SourceOf[T](t, func(g *dataflow.Graph) {
				s := &container.Source{Store: object(c.content), Format: container.Handle(f).Format(), SkipsEmpty: true}
				container.Read[T](g, "in", s, nil)
			}),
		}
		if !strings.Contains(c.content, "\"") { // each piece refuses its own part of a row
			sources["pieces"] = lines(plain, Splits[T](int64(len(c.content)/3+1)))
		}
		for reader, s := range sources {
			want := c.want
			if reader == "followed" && c.followed != "" {
				want = c.followed
			}
			if got, err := outcome(t, s, io.Discard); got != want {
				t.Errorf("%s, %s: got %.99q (%v), want %.99q", c.name, reader, got, err, want)
			}
		}
	}
}

// outcome reads a source, and opens its split again after each read. It returns the records and then the numbers of the
// lines that were refused, or "failed" and the error.
func outcome[T any](t *testing.T, s dataflow.Source[T], log io.Writer) (string, error) {
	if starter, ok := operator.As[operator.Starter](s); ok {
		site := operator.Site{Log: slog.New(slog.NewTextHandler(log, nil)), Count: func(string, int64) {}}
		if err := starter.Start(t.Context(), site); err != nil {
			return "failed", err
		}
	}
	splits, err := s.Splits(t.Context())
	if err != nil {
		return "failed", err
	}
	var good, bad []string
	for _, split := range splits {
		var offset []byte
		for err = nil; err == nil; {
			r, openErr := s.Open(t.Context(), split, offset)
			if openErr != nil {
				return "failed", openErr
			}
			b := operator.NewPool[T]().Get()
			var letters []dataflow.DeadLetter
			letters, err = dataflowtest.Fetch(t.Context(), r, b)
			for _, v := range b.Values {
				good = append(good, fmt.Sprint(v))
			}
			for _, l := range letters {
				bad = append(bad, fmt.Sprint("line", l.Line))
			}
			offset = r.Offset()
			r.Close()
		}
		if err != io.EOF && !errors.Is(err, errScript) {
			return "failed", err
		}
	}
	return strings.Join(append(good, bad...), " "), nil
}

// An object is a store with one file, as package objects gives it to its source.
type object string

func (object) Start(context.Context, operator.Site) error     { return nil }
func (object) Covers(string) bool                             { return true }
func (object) String() string                                 { return "memory" }
func (object) Close() error                                   { return nil }
func (o object) Open(container.File) (container.Input, error) { return o, nil }

func (o object) List(context.Context) (container.Listing, error) {
	return container.Listing{Files: []container.File{{Name: "f", Size: int64(len(o))}}}, nil
}

func (o object) ReadAt(_ context.Context, b []byte, at int64) error {
	copy(b, o[at:])
	return nil
}

// TestEachName writes partitions with odd names, and reads them with each reader of their format.
func TestEachName(t *testing.T) {
	names := []string{
		"", "a", "_default", "a/_b/c", "_temporary", "_SUCCESS", "_k=v", ".a", "..", "a_$folder$", "%5Fdefault",
		"a+b c", "k=", "null", "__HIVE_DEFAULT_PARTITION__", "*", `a\b`, "é\t",
	}
	type row struct{ Name, Value string }
	nameOf := func(r row) string { return r.Name }
	var rows []row
	for _, name := range names {
		rows = append(rows, row{name, name})
	}
	dir, text, frames := t.TempDir()+"/_out", format.JSONLines[row](), format.Delimited(format.JSON[row](), ".bin")
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		s := dataflowtest.FromSlice(g, "rows", rows)
		WriteJSONTo(s, "_json", dir+"/json", nameOf)
		WriteFormat(s, "text", dir+"/text", text, Partition(nameOf), Compress(Gzip))
		WriteFormat(s, "frames", dir+"/frames", frames, Partition(nameOf))
		WriteFormat(s, "hive", dir+"/hive", frames, PartitionBy("k", nameOf))
	})
	for _, path := range []string{"json/_default", "text/_default", "frames/%5Fdefault", "frames/_k=v"} {
		if _, err := os.Stat(filepath.Join(dir, path)); err != nil {
			t.Error(err)
		}
	}

	got := map[string]*dataflowtest.Collected[row]{}
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		for name, s := range map[string]dataflow.Stream[row]{
			"json as lines": ReadJSON[row](g, "a", dir+"/json"), "json": ReadFormat(g, "b", dir+"/json", text),
			"text as lines": ReadJSON[row](g, "c", dir+"/text"), "text": ReadFormat(g, "d", dir+"/text", text),
			"frames": ReadFormat(g, "e", dir+"/frames", frames),
			"hive": ReadFormat(g, "f", dir+"/hive", frames,
				FromPartition("k", func(r *row, value string) { r.Value = value })),
		} {
			got[name] = dataflowtest.Collect(s, name)
		}
	})
	byName := func(a, b row) int { return strings.Compare(a.Name, b.Name) }
	slices.SortFunc(rows, byName)
	for name, c := range got {
		if all := slices.SortedFunc(slices.Values(c.Values()), byName); !slices.Equal(all, rows) {
			t.Errorf("%s: got %q, want %q", name, all, rows)
		}
	}
}

// TestHiddenOutput reads a directory as earlier releases wrote it, and follows the advice of the warning.
func TestHiddenOutput(t *testing.T) {
	const name = "out-0001-00000001-000.bin"
	dir := t.TempDir()
	for path, record := range map[string]string{
		name: "a", "k/_default/" + name: "b", "_" + name: "c", "_temporary/0/part.bin": "x", "_SUCCESS": "y",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o777); err != nil {
			t.Fatal(err)
		}
		put(t, filepath.Join(dir, path), "\x01"+record)
	}
	for path, c := range map[string]struct {
		want   string
		warned []string
	}{
		"": {"a", []string{"/k/_default", "/_" + name}}, "/k/_default": {"b", nil}, "/_" + name: {"c", nil},
		"/_out*": {"c", nil},
	} {
		var log bytes.Buffer
		got, err := outcome(t, dataflowtest.SourceOf[string](t, func(g *dataflow.Graph) {
			ReadFormat(g, "in", dir+path, format.Delimited(format.Text(), ".bin"))
		}), &log)
		isSilent := func(place string) bool { return !strings.Contains(log.String(), "place="+dir+place+" ") }
		if got != c.want || strings.Count(log.String(), "\n") != len(c.warned) ||
			slices.ContainsFunc(c.warned, isSilent) {
			t.Errorf("%q: got %q, %v and the log %q, want %+v", path, got, err, &log, c)
		}
	}
}

// TestReadFormatRemedies follows the advice of the errors for a table and for a damaged file.
func TestReadFormatRemedies(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(dir+"/_delta_log", 0o777); err != nil {
		t.Fatal(err)
	}
	put(t, dir+"/a.bin", "\x01a\x05b")
	put(t, dir+"/b.bin", "\x01c")
	remedies := []dataflow.ReadOption[string]{AllFiles[string](), SkipUnreadable[string]()}
	for i, want := range []string{"file.AllFiles", "file.SkipUnreadable", "a c <nil>"} {
		got, err := outcome(t, dataflowtest.SourceOf[string](t, func(g *dataflow.Graph) {
			ReadFormat(g, "in", dir, format.Delimited(format.Text(), ".bin"), remedies[:i]...)
		}), io.Discard)
		if !strings.Contains(fmt.Sprint(got, " ", err), want) {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func TestReadFormatMistakes(t *testing.T) {
	f := format.CSVFile[offer]()
	for want, read := range map[string]func(g *dataflow.Graph) dataflow.Stream[offer]{
		"does not apply to file.ReadFormat": func(g *dataflow.Graph) dataflow.Stream[offer] {
			return ReadFormat(g, "in", "p", f, Delimiter[offer](';'))
		},
		"applies only to file.ReadFormat": func(g *dataflow.Graph) dataflow.Stream[offer] {
			return ReadCSV(g, "in", "p", SkipUnreadable[offer]())
		},
		"give a file": func(g *dataflow.Graph) dataflow.Stream[offer] { return ReadFormat(g, "in", "-", f) },
	} {
		flow := dataflow.Define("f", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
			WriteJSON(read(g), "out", "-")
		})
		if _, err := flow.Build(&struct{}{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
