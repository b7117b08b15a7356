package file

import (
	"errors"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

type departure struct {
	At    time.Time `layout:"2006-01-02T15:04"`
	Delay int
	Note  string
}

// readObject reads a file as the source of an object store does, and opens it again for each record.
func readObject[T any](f format.File[T], content string) (all []T, err error) {
	for at := (container.Position{}); ; {
		in := io.NewSectionReader(strings.NewReader(content), 0, int64(len(content)))
		d, err := container.Handle(f).Format().Open(in, at)
		if err != nil {
			return all, err
		}
		var v T
		err, at = d.Next(unsafe.Pointer(&v)), d.Position()
		d.Close()
		if err == io.EOF {
			return all, nil
		} else if err != nil {
			return all, err
		}
		all = append(all, v)
	}
}

// readGrowing follows a file that grows byte by byte. With resumes, it opens the file again after each read.
func readGrowing[T any](t *testing.T, s *sourceOf[T], content string, resumes bool) (all []T, err error) {
	var steps []func()
	for b := range slices.Chunk([]byte(content), 1) {
		steps = append(steps, func() { appendTo(t, s.path, string(b)) })
	}
	put(t, s.path, "")
	splits, err := followWith(s, steps...).Splits(t.Context())
	for len(splits) == 0 && err == nil {
		if err = s.watch.Notifier("").Wait(t.Context()); err == nil {
			splits, err = s.Splits(t.Context())
		}
	}
	limit := 1 << 30
	if resumes {
		limit = 1
	}
	for offset := []byte(nil); err == nil; {
		var part []T
		part, offset, err = readSplit(t, s, splits[0], offset, limit)
		all = append(all, part...)
	}
	if errors.Is(err, errScript) {
		err = nil
	}
	return all, err
}

// readEachWay reads CSV from a file, from its pieces, compressed, as it grows, and as an object.
func readEachWay[T any](t *testing.T, content string, csv plaintext.CSV, want []T) {
	t.Helper()
	source := func(content string) *sourceOf[T] {
		s := csvSource[T](t, put(t, filepath.Join(t.TempDir(), "f.csv"), content))
		s.cfg.csv = csv
		return s
	}
	object := format.CSVFile[T]()
	if csv.NoHeader {
		object = format.Lines(format.CSV[T](), ".csv")
	}
	for way, read := range map[string]func() ([]T, error){
		"file": func() ([]T, error) { return readAll(t, source(content), 1) },
		"pieces": func() ([]T, error) {
			s := source(content)
			s.cfg.splitBytes = 3
			return readAll(t, s, 1)
		},
		"gzip":     func() ([]T, error) { return readAll(t, source(gzipped(content)), 1) },
		"followed": func() ([]T, error) { return readGrowing(t, source(""), content, false) },
		"resumed":  func() ([]T, error) { return readGrowing(t, source(""), content, true) },
		"object":   func() ([]T, error) { return readObject(object, content) },
	} {
		if got, err := read(); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q, %s: got %v, %v, want %v", content, way, got, err, want)
		}
	}
}

// TestOrdinaryForms reads forms that have one meaning like the clean file.
func TestOrdinaryForms(t *testing.T) {
	const header = "at,delay,note\n"
	const rows = "2001-01-01T00:01,33,a\n2001-01-31T01:10,1900,\"b,c\"\n2001-01-31T01:10,-5,d\n"
	first, second := time.Date(2001, 1, 1, 0, 1, 0, 0, time.UTC), time.Date(2001, 1, 31, 1, 10, 0, 0, time.UTC)
	want := []departure{{first, 33, "a"}, {second, 1900, "b,c"}, {second, -5, "d"}}
	for _, changes := range [][]string{
		{},
		{"\n", "\r"},
		{"\n", "\r\r"},
		{"d\n", "d\n", "\"\n", "\"\r\n", "\n", "\r"},
		{"33", "3.3E+01", "1900", "1.900E+03", "-5", "-5e0"},
		{"31T", "31 "},
	} {
		form := strings.NewReplacer(changes...)
		readEachWay(t, form.Replace(header+rows), plaintext.CSV{}, want)
		readEachWay(t, form.Replace(rows), plaintext.CSV{NoHeader: true}, want)
	}
}

func TestCarriageReturns(t *testing.T) {
	type row struct{ A, B string }
	// The first line decides, outside its quotes.
	readEachWay(t, "a,b,\"c\rd\"\nx,\"1\r2\",\n", plaintext.CSV{}, []row{{"x", "1\r2"}})
	readEachWay(t, "a,b\nx,1\r2\n", plaintext.CSV{}, []row{{"x", "1\r2"}})
	readEachWay(t, "\ufeff\"a\",b\rx,\"1\n2\"\ry,\"3\r4\"\r", plaintext.CSV{MultiLine: true},
		[]row{{"x", "1\n2"}, {"y", "3\r4"}})
	readEachWay(t, "a,b\rx,\"1\r2\"\r", plaintext.CSV{MultiLine: true, Comment: "#"}, []row{{"x", "1\r2"}})

	// An empty line would be a record here.
	type single struct{ N *int }
	readEachWay(t, "n\r1\r\n2\r\r3\r\n", plaintext.CSV{}, []single{{new(1)}, {new(2)}, {nil}, {new(3)}})

	// Dead letters have their own lines.
	long := strings.Repeat("z", 50)
	s := csvSource[row](t, put(t, filepath.Join(t.TempDir(), "f.csv"), "a,b\rx,\"1\r2\"\r"+long+"\r\nbad\ry,3"))
	s.cfg.maxLine = 20
	good, bad := readAndRefuse(t, s)
	if !slices.Equal(good, []row{{"y", "3"}}) || len(bad) != 3 || bad[2].Line != 5 ||
		string(bad[1].Raw) != long {
		t.Errorf("got %v and %+v", good, bad)
	}
}

func TestFormsWithTwoMeanings(t *testing.T) {
	for row, cause := range map[string]string{
		"2001-01-01T00:01,3.35E+01,a":                     "not an integer",
		"2001-01-01T00:01,1.23457E+11,a":                  "a spreadsheet has rounded",
		"36892.0007,1,a":                                  "a spreadsheet's number of a day",
		"01.02.2001 00:01,1,a":                            "without a layout tag",
		"2001-01-01T00:01,1,a\r2001-01-01T00:01,1,a\rx,y": "carriage return",
	} {
		content := "at,delay,note\n" + row + "\n"
		_, inFile := readAll(t, csvSource[departure](t, put(t, filepath.Join(t.TempDir(), "f.csv"), content)), 1)
		_, inObject := readObject(format.CSVFile[departure](), content)
		for _, err := range []error{inFile, inObject} {
			if err == nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("%q: got %v, want an error with %q", row, err, cause)
			}
		}
	}
}
