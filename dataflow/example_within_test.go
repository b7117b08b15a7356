package dataflow_test

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// A parcelScan says that a parcel was seen at some hour.
type parcelScan struct {
	Parcel string
	Hour   int
}

func scanTime(s parcelScan) time.Time { return time.Date(2026, 3, 1, s.Hour, 0, 0, 0, time.UTC) }
func scanParcel(s parcelScan) string  { return s.Parcel }

// A left join: each parcel that was sent, and whether it arrived within six hours.
func ExampleWithin() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		timed := dataflow.EventTime(scanTime, 0)
		sent := dataflowtest.FromSlice(g, "sent", []parcelScan{{"books", 8}, {"lamp", 9}}, timed)
		arrived := dataflowtest.FromSlice(g, "arrived", []parcelScan{{"books", 12}, {"lamp", 20}}, timed)

		left, right := dataflow.KeyBy(sent, "by-sent", scanParcel), dataflow.KeyBy(arrived, "by-arrived", scanParcel)
		report := dataflow.Within(left, "deliveries", right, 0, 6*time.Hour,
			func(parcel string, sent, arrived *parcelScan) (string, bool) {
				switch {
				case sent == nil:
					return "", false
				case arrived == nil:
					return parcel + ": overdue", true
				}
				return fmt.Sprintf("%s: %d hours", parcel, arrived.Hour-sent.Hour), true
			})
		file.WriteLines(report, "out", "-")
	})
	// Unordered output:
	// books: 4 hours
	// lamp: overdue
}
