package objects_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/objects"
)

type Sale struct {
	At     time.Time
	Cents  int
	Region string `csv:"-"` // it is in the key
}

// archive writes two sales to a bucket.
func archive(bucket objects.Bucket) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		sales := dataflowtest.FromSlice(g, "sales",
			[]Sale{{noon, 250, "north/east"}, {noon.Add(time.Hour), 990, "south"}},
			dataflow.EventTime(func(s Sale) time.Time { return s.At }, time.Minute))
		objects.Write(sales, "archive", bucket, format.CSVFile[Sale](),
			objects.Prefix("sales"),
			objects.PartitionByTime(time.Hour),
			objects.PartitionBy("region", func(s Sale) string { return s.Region }),
			objects.Roll(128<<20, 15*time.Minute),
			objects.Compress(file.Zstd),
			objects.AllowRepeats(), // after a start from an older checkpoint
			objects.MarkSuccess())
	})
}

// The flow writes a directory for each hour and region, and marks the hours that are complete.
func ExampleWrite() {
	p := parameters()
	keys, remove := makeKeyLister(p.Store, "sales-written")
	defer remove()

	archive(p.Store.Bucket("sales-written"))

	for _, key := range keys() {
		fmt.Println(key)
	}
	// Output:
	// sales/date=2026-03-01/hour=12/_SUCCESS
	// sales/date=2026-03-01/hour=12/region=north%2Feast/archive-….csv.zst
	// sales/date=2026-03-01/hour=13/_SUCCESS
	// sales/date=2026-03-01/hour=13/region=south/archive-….csv.zst
}

// The records have a column Date, which directories called date=… would hide from readers.
func ExampleTimeNames() {
	type booking struct{ Made, Date time.Time }
	p := parameters()
	keys, remove := makeKeyLister(p.Store, "bookings")
	defer remove()

	dataflowtest.RunExample(func(g *dataflow.Graph) {
		made := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
		bookings := dataflowtest.FromSlice(g, "bookings", []booking{{made, made.AddDate(0, 5, 0)}},
			dataflow.EventTime(func(b booking) time.Time { return b.Made }, 0))
		objects.Write(bookings, "archive", p.Store.Bucket("bookings"), format.CSVFile[booking](),
			objects.PartitionByTime(time.Hour), objects.TimeNames("made_on"))
	})
	fmt.Println(keys())
	// Output: [made_on=2026-03-01/hour=12/archive-….csv]
}

// The flow reads one hour of the archive, and takes the region from the keys.
func ExampleRead() {
	p := parameters()
	_, remove := makeKeyLister(p.Store, "sales-read")
	defer remove()
	bucket := p.Store.Bucket("sales-read")
	archive(bucket)

	var out *dataflowtest.Collected[Sale]
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		sales := objects.Read(g, "sales", bucket.At("sales/date=2026-03-01/hour=12"), format.CSVFile[Sale](),
			objects.Match[Sale]("*.csv.zst"),
			objects.AllFiles[Sale](), // also if they belong to a table
			objects.FromPartition("region", func(s *Sale, region string) { s.Region = region }))
		out = dataflowtest.Collect(sales, "out")
	})

	fmt.Println(out.Values())
	// Output: [{2026-03-01 12:00:00 +0000 UTC 250 north/east}]
}

// The flow reads new objects for as long as it runs.
func ExampleFollow() {
	flow := dataflow.Define("import", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		sales := objects.Read(g, "sales", p.Store.Bucket("uploads").At(""), format.JSONLines[Sale](),
			objects.Follow[Sale](time.Minute), objects.MaxAge[Sale](30*24*time.Hour), objects.SkipUnreadable[Sale]())
		file.WriteJSON(sales, "out", "out/")
	})
	_, err := flow.Build(flow.Params())
	fmt.Println(err)
	// Output: <nil>
}

// The flow follows the events of all accounts and regions of a trail, and lists only the latest days.
func ExampleByDate() {
	type event struct{ EventName string }
	flow := dataflow.Define("audit", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		events := objects.Read(g, "events", p.Store.Bucket("trail").At("AWSLogs"),
			format.JSONElements[event]("Records"), objects.Match[event]("*_CloudTrail_*"),
			objects.Follow[event](time.Minute), objects.ByDate[event]("*/CloudTrail/*/2006/01/02/", 6*time.Hour))
		file.WriteJSON(events, "out", "out/")
	})
	_, err := flow.Build(flow.Params())
	fmt.Println(err)
	// Output: <nil>
}

// Only objects in Parquet can be cut.
func ExampleRowGroups() {
	flow := dataflow.Define("import", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
		sales := objects.Read(g, "sales", p.Store.Bucket("uploads").At(""), format.JSONLines[Sale](),
			objects.RowGroups[Sale]())
		file.WriteJSON(sales, "out", "out/")
	})
	_, err := flow.Build(flow.Params())
	_, cause, _ := strings.Cut(err.Error(), "option ")
	fmt.Println(cause)
	// Output: objects.RowGroups: files of the format .jsonl have no row groups
}

// makeKeyLister makes a bucket. Keys returns its keys without the parts that differ from run to run.
func makeKeyLister(s objects.Store, name string) (keys func() []string, remove func()) {
	client, remove := newBucket(s, name)
	return func() (keys []string) {
		for o := range client.ListObjects(context.Background(), name, minio.ListObjectsOptions{Recursive: true}) {
			if !strings.HasSuffix(o.Key, "/") {
				keys = append(keys, regexp.MustCompile(`archive-[^.]*`).ReplaceAllString(o.Key, "archive-…"))
			}
		}
		return keys
	}, remove
}
