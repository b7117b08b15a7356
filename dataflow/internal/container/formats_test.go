package container_test

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

type note struct {
	N    int
	Text string
}

func newSpool(t *testing.T, f *container.Format, limit int) *container.Spool {
	dir := t.TempDir()
	s := container.NewSpool(f, limit, func() (*os.File, error) { return os.CreateTemp(dir, "") })
	t.Cleanup(s.Close)
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// decode opens a file again for each record. It returns the records, and the errors of bad ones and of the file.
func decode[T any](f format.File[T], content []byte) (records []T, errs []string) {
	for at := (container.Position{}); ; {
		in := io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))
		d, err := container.Handle(f).Format().Open(in, at)
		var v T
		if err == nil {
			err = d.Next(unsafe.Pointer(&v))
			at = d.Position()
			_ = d.Close()
		}
		switch {
		case err == io.EOF:
			return records, errs
		case err == nil:
			records = append(records, v)
		case container.IsBadRecord(err):
			errs = append(errs, err.Error())
		default:
			return records, append(errs, "file: "+err.Error())
		}
	}
}

// TestFormats writes a file from several pieces, and reads it from each position.
func TestFormats(t *testing.T) {
	notes := []note{{1, "two\nlines, \"quoted\""}, {2, ""}, {3, "N,Text"}, {4, strings.Repeat("long", 100)}, {5, "ä"}}
	for _, f := range []format.File[note]{
		format.CSVFile[note](), format.JSONLines[note](), format.Lines(format.JSON[note](), ".txt"),
		format.Delimited(format.CSV[note](), ".bin"),
	} {
		raw := container.Handle(f).Format()
		spool := newSpool(t, raw, 100)
		part := spool.NewPart()
		for i := range notes {
			must(t, spool.Add(part, unsafe.Pointer(&notes[i])))
		}
		must(t, spool.Flush())
		for _, compression := range []text.Format{text.PlainFormat, text.GzipFormat, text.ZstdFormat} {
			var file bytes.Buffer
			must(t, text.Compress(&file, compression, func(w io.Writer) error { return raw.Join(w, part.Pieces()) }))
			got, errs := decode(f, file.Bytes())
			if errs != nil || !slices.Equal(got, notes) || len(part.Pieces()) < 2 {
				t.Errorf("%s, compression %d, %d pieces: got %v, %q", raw.Extension, compression,
					len(part.Pieces()), got, errs)
			}
			if raw.Extension == ".csv" && compression == text.PlainFormat {
				want := [][]string{{"N", "Text"}}
				for _, n := range notes {
					want = append(want, []string{fmt.Sprint(n.N), n.Text})
				}
				if got, err := csv.NewReader(&file).ReadAll(); !reflect.DeepEqual(got, want) {
					t.Errorf("encoding/csv reads %q, %v", got, err)
				}
			}
			if raw.IsBinary {
				break
			}
		}
	}
}

func TestBadInput(t *testing.T) {
	rows, lines := format.CSVFile[note](), format.JSONLines[note]()
	for _, c := range []struct {
		format  format.File[note]
		content string
		records int
		want    string
	}{
		{rows, "title\ntext,n\na,1\nb,x\nc,3", 2, "line 4, byte 17"},
		{rows, "a,b\n1,2\n", 0, `file: line 1, byte 0: "a,b": the header has no column N, Text`},
		{rows, "N,Text\n1,a\n2,\"open\n3,c\n4,d\n", 3, "line 3, byte 11"},
		{rows, "N;Text\n1.234;a\n1.234.567;b\nx;c\n", 2, "line 4"},
		{rows, "N,Text\n1,a\nN,Text\n2,b\n", 2, "format.SkipRepeatedHeaders"},
		{format.CSVFile[note](format.SkipRepeatedHeaders()), "N,Text\n1,a\nN,Text\nx,b\n", 1, "line 4"},
		{format.CSVFile[note](format.KeepRepeatedHeaders()), "N,Text\nText,N\n1,a\n", 1, "line 2"},
		{rows, "Text,N\n" + strings.Repeat("a", 600) + ",1\n\x00\x00b,2\n", 1, "NUL byte"},
		{lines, "[\n{\"N\":1},\n{\"N\":2}\n]\n", 0, `file: line 1, byte 0: "[": a JSON value goes on`},
		{lines, strings.Repeat("x", 17<<20) + "\n{}\n", 1, "more than 16777216 bytes"},
		{lines, "{\"N\":1}\n\n{\n{\"N\":2}\n", 2, "line 3, byte 9"},
		{lines, "PAR1\x15\x00\x15", 0, "file: the file looks like Parquet"},
		{lines, "\x1f\x8b\x08\x00", 0, "cut off"},
		{format.Delimited(format.JSON[note](), ".bin"), "\x02{}\x05{}", 1, "file: record 2, byte 3"},
	} {
		if got, errs := decode(c.format, []byte(c.content)); len(got) != c.records || len(errs) != 1 ||
			!strings.Contains(errs[0], c.want) {
			t.Errorf("%.99q: got %v and %q, want %d records and %q", c.content, got, errs, c.records, c.want)
		}
	}
}

// TestManyPartitions adds records to thousands of partitions in turn. What is not in the scratch file is within the
// limit.
func TestManyPartitions(t *testing.T) {
	const partitions, rounds, limit = 5000, 20, 1 << 20
	f := container.Handle(format.Lines(format.Text(), ".txt")).Format()
	spool, parts, want := newSpool(t, f, limit), make([]*container.Part, partitions), make([]string, partitions)
	added := int64(0)
	for i := range partitions * rounds {
		p, line := i%partitions, fmt.Sprintf("%050d", i)
		if parts[p] == nil {
			parts[p] = spool.NewPart()
		}
		must(t, spool.Add(parts[p], unsafe.Pointer(&line)))
		if want[p], added = want[p]+line+"\n", added+int64(len(line))+1; added-spool.Size() > limit {
			t.Fatalf("%d bytes are in memory", added-spool.Size())
		}
	}
	if err := spool.Add(parts[0], unsafe.Pointer(new("a\nb"))); !container.IsBadRecord(err) {
		t.Errorf("a record with a line end: got %v", err)
	}
	must(t, spool.Flush())
	for p, part := range parts {
		var file strings.Builder
		must(t, f.Join(&file, part.Pieces()))
		if file.String() != want[p] {
			t.Fatalf("partition %d: got %q, want %q", p, file.String(), want[p])
		}
	}
}
