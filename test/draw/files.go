package draw

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
)

var files = Sink{
	Name: "file",
	Options: [][]string{
		{
			"WriteJSON", "WriteJSONTo", "WriteJSONTo OpenFiles=1", "WriteLines", "WriteCSV",
			"WriteCSV NullAs EscapeFormulas InZone", "WriteFormat", "WriteFormat Partition",
		},
		{"", "", "Compress=2", "Compress=3"}, {"", "", "", "Local"},
		{"", "", "", "", "Roll=3 bytes=100000", "Roll=7 bytes=300"},
	},
	Open: func(t *testing.T, w Words, _ *Gate) *Destination {
		d := &Directory{Path: t.TempDir(), Decode: Decode}
		to := d.Destination(func(s events, name string) { writeFiles(s, name, filepath.Join(d.Path, "out"), w) })
		to.Delay = w.Seconds("Roll")
		return to
	},
}

// PartitionOf returns one of three partitions.
func PartitionOf(e Event) string { return fmt.Sprint("p", e.V%3) }

func writeFiles(s events, name, path string, w Words) {
	var opts []file.WriteOption
	for word, option := range map[string]file.WriteOption{
		"Compress": file.Compress(file.Compression(w.Int("Compress"))), "Local": file.Local(),
		"OpenFiles": file.OpenFiles(w.Int("OpenFiles")), "Partition": file.Partition(PartitionOf),
		"NullAs": file.NullAs(`\N`), "EscapeFormulas": file.EscapeFormulas(), "InZone": file.InZone(time.UTC),
		"Roll": file.Roll(int64(w.Int("bytes")), w.Seconds("Roll")),
	} {
		if w.Has(word) {
			opts = append(opts, option)
		}
	}
	switch {
	case w.Has("WriteJSONTo"):
		file.WriteJSONTo(s, name, path, PartitionOf, opts...)
	case w.Has("WriteLines"):
		lines := dataflow.Map(s, name+"-text", func(e Event) string { return fmt.Sprint(e.Key, ",", e.V, ",", e.At) })
		file.WriteLines(lines, name, path, opts...)
	case w.Has("WriteCSV"):
		file.WriteCSV(s, name, path, opts...)
	case w.Has("WriteFormat"):
		file.WriteFormat(s, name, path, format.JSONLines[Event](), opts...)
	default:
		file.WriteJSON(s, name, path, opts...)
	}
}

// Decode returns the records in a file of JSON lines or CSV, which its name may show to be compressed.
func Decode(name string, content []byte) (all []Event, err error) {
	var in io.Reader = bytes.NewReader(content)
	switch filepath.Ext(name) {
	case ".gz":
		in, err = gzip.NewReader(in)
	case ".zst":
		in, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
	}
	if err == nil {
		content, err = io.ReadAll(in)
	}
	for line := range strings.Lines(string(content)) {
		var e Event
		switch {
		case err != nil || strings.HasPrefix(line, "Key,V,At"):
			continue
		case line[0] == '{':
			err = json.Unmarshal([]byte(line), &e)
		default:
			_, err = fmt.Sscanf(line, "%d,%d,%d", &e.Key, &e.V, &e.At)
		}
		all = append(all, e)
	}
	return all, err
}

// A Directory has the files of a sink.
type Directory struct {
	Path   string
	Decode func(name string, content []byte) ([]Event, error)

	seen   map[string]bool // by path
	events []Event
}

// Destination returns the destination of a sink that writes to the directory.
func (d *Directory) Destination(write func(s dataflow.Stream[Event], name string)) *Destination {
	d.seen = map[string]bool{}
	return &Destination{Write: write, Read: d.read, Remedy: d.followRemedy, directory: d}
}

func (d *Directory) read() ([]Event, error) {
	err := filepath.WalkDir(d.Path, func(path string, e fs.DirEntry, err error) error {
		switch isHidden := strings.ContainsAny(filepath.Base(path)[:1], "._"); {
		case isHidden && e.IsDir():
			return fs.SkipDir
		case err != nil || isHidden || e.IsDir() || d.seen[path]:
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		all, err := d.Decode(path, content)
		d.seen[path], d.events = true, append(d.events, all...)
		return err
	})
	return d.events, err
}
