package lake

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	library "github.com/parquet-go/parquet-go"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/objects"
	"github.com/flyball-stream/flyball/dataflow/parquet"
	"github.com/flyball-stream/flyball/test/draw"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

func TestMain(m *testing.M) {
	virtual.UseTmpfs()
	snapshot.UseSmallVolumes()
	virtual.Main(m, 2)
}

var sinks = []draw.Sink{inStore, inStore, inStore, inFiles}

func TestRuns(t *testing.T) {
	draw.Search(t, sinks, 20, func(word string) bool {
		return strings.HasPrefix(word, inStore.Name) || strings.HasPrefix(word, inFiles.Name)
	})
}

func TestKept(t *testing.T) { draw.PlayFiles(t, "testdata/*.txt", sinks) }

var inFiles = draw.Sink{
	Name: "parquet", Options: [][]string{{"", "Partition"}, {"", "Roll=5"}},
	Open: func(t *testing.T, w draw.Words, _ *draw.Gate) *draw.Destination {
		d := &draw.Directory{Path: t.TempDir(), Decode: decode}
		var opts []file.WriteOption
		if w.Has("Partition") {
			opts = append(opts, file.Partition(draw.PartitionOf))
		}
		if w.Has("Roll") {
			opts = append(opts, file.Roll(1<<20, w.Seconds("Roll")))
		}
		to := d.Destination(func(s dataflow.Stream[draw.Event], name string) {
			parquet.Write(s, name, filepath.Join(d.Path, "out"), opts...)
		})
		to.Delay = w.Seconds("Roll")
		return to
	},
}

func decode(name string, content []byte) ([]draw.Event, error) {
	if path.Ext(name) == ".parquet" {
		return library.Read[draw.Event](bytes.NewReader(content), int64(len(content)))
	}
	return draw.Decode(name, content)
}

var inStore = draw.Sink{
	Name: "objects",
	Options: [][]string{
		{"JSONLines", "JSONLines Compress=2", "CSVFile", "CSVFile Compress=3", "Parquet"},
		{"", "Roll=5", "Roll=20"}, {"", "Prefix"}, {"", "PartitionBy"}, {"", "PartitionByTime"}, {"", "MarkSuccess"},
	},
	Open: func(t *testing.T, w draw.Words, gate *draw.Gate) *draw.Destination {
		s := &store{Backend: s3mem.New(), seen: map[string]bool{}}
		if err := s.CreateBucket(bucket); err != nil {
			t.Fatal(err)
		}
		to := objects.Store{Endpoint: gate.Serve(t, gofakes3.New(s).Server()), Region: "us-east-1"}
		to.AccessKey, to.SecretKey = "drawn", "@testdata/key"
		opts := optionsOf(w)
		return &draw.Destination{
			Write: func(in dataflow.Stream[draw.Event], name string) {
				objects.Write(in, name, to.Bucket(bucket), formatOf(w), opts...)
			},
			Read: s.read, Take: s.take, Delay: w.Seconds("Roll"), NeedsTimes: w.Has("PartitionByTime"),
			Remedy: func(err error) bool {
				opts = append(opts, objects.AllowRepeats())
				return strings.Contains(err.Error(), "AllowRepeats")
			},
		}
	},
}

func formatOf(w draw.Words) format.File[draw.Event] {
	switch {
	case w.Has("Parquet"):
		return parquet.Format[draw.Event]()
	case w.Has("CSVFile"):
		return format.CSVFile[draw.Event]()
	}
	return format.JSONLines[draw.Event]()
}

func optionsOf(w draw.Words) (opts []objects.WriteOption) {
	for word, option := range map[string]objects.WriteOption{
		"Compress": objects.Compress(file.Compression(w.Int("Compress"))), "Prefix": objects.Prefix("lake/out"),
		"Roll": objects.Roll(4<<10, w.Seconds("Roll")), "PartitionBy": objects.PartitionBy("part", draw.PartitionOf),
		"PartitionByTime": objects.PartitionByTime(time.Minute), "MarkSuccess": objects.MarkSuccess(),
	} {
		if w.Has(word) {
			opts = append(opts, option)
		}
	}
	return opts
}

const bucket = "lake"

// A store has the objects of a run.
type store struct {
	*s3mem.Backend
	seen   map[string]bool // by key
	events []draw.Event
}

func (s *store) read() ([]draw.Event, error) {
	list, err := s.ListBucket(bucket, nil, gofakes3.ListBucketPage{})
	if err != nil {
		return nil, err
	}
	for _, o := range list.Contents {
		if s.seen[o.Key] || strings.Contains("/"+o.Key, "/_") || strings.Contains("/"+o.Key, "/.") {
			continue
		}
		object, err := s.GetObject(bucket, o.Key, nil)
		if err != nil {
			return nil, err
		}
		content, readErr := io.ReadAll(object.Contents)
		all, err := decode(o.Key, content)
		if err = errors.Join(readErr, err); err != nil {
			return nil, fmt.Errorf("%s: %w", o.Key, err)
		}
		s.seen[o.Key], s.events = true, append(s.events, all...)
	}
	return s.events, nil
}

func (s *store) take() error {
	_, err := s.read()
	for key := range s.seen {
		_, deleteErr := s.DeleteObject(bucket, key)
		err = errors.Join(err, deleteErr)
	}
	clear(s.seen)
	return err
}
