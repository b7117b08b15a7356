package dataflow_test

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/window"
)

func ExampleRetime() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		lines := dataflowtest.FromSlice(g, "lines", []string{"lamp 9", "lamp 13", "lamp 11"})
		scans, _ := dataflow.TryMap(lines, "parse", func(line string) (s parcelScan, err error) {
			_, err = fmt.Sscan(line, &s.Parcel, &s.Hour)
			return s, err
		})
		timed := dataflow.Retime(scans, "time", scanTime, 2*time.Hour)

		halfDays := dataflow.Window(dataflow.KeyBy(timed, "by-parcel", scanParcel), window.Tumbling(12*time.Hour))
		counts := dataflow.Aggregate(halfDays, "count", agg.Count[parcelScan]())
		file.WriteLines(dataflow.Map(counts, "text", func(p window.Pane[string, int64]) string {
			return fmt.Sprint(p.Key, " from ", p.Start.Format("15:04"), ": ", p.Value)
		}), "out", "-")
	})
	// Output:
	// lamp from 00:00: 2
	// lamp from 12:00: 1
}

func ExampleMaxBehind() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		var late dataflow.Stream[parcelScan]
		scans := dataflowtest.FromSlice(g, "scans", []parcelScan{{"lamp", 12}, {"books", 11}, {"vase", 9}},
			dataflow.EventTime(scanTime, time.Hour), dataflow.MaxBehind(time.Hour, &late))

		file.WriteLines(dataflow.Union(
			dataflow.Map(scans, "on-time", func(s parcelScan) string { return s.Parcel + " is on time" }), "both",
			dataflow.Map(late, "late", func(s parcelScan) string { return s.Parcel + " is late" }),
		), "out", "-")
	})
	// Unordered output:
	// lamp is on time
	// books is on time
	// vase is late
}
