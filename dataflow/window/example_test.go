package window_test

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// show writes the bounds of each window, as times of the day, and its value.
func show(panes dataflow.Stream[dataflow.Pane[string, int64]]) {
	file.WriteLines(dataflow.Map(panes, "text", func(p dataflow.Pane[string, int64]) string {
		return fmt.Sprintf("%s %s–%s %d", p.Key, p.Start.Format("15:04"), p.End.Format("15:04"), p.Value)
	}), "out", "-")
}

// sales are those of a shop at the given minutes after eight o'clock.
func sales(g *dataflow.Graph, minutes ...int) dataflow.Keyed[string, int] {
	eight := time.Date(2026, 3, 1, 8, 0, 0, 0, time.UTC)
	in := dataflowtest.FromSlice(g, "sales", minutes, dataflow.EventTime(func(m int) time.Time {
		return eight.Add(time.Duration(m) * time.Minute)
	}, time.Hour))
	return dataflow.KeyBy(in, "by-shop", func(int) string { return "shop" })
}

// Sales at 8:10, 8:50 and 9:05, counted by the hour.
func ExampleTumbling() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		hourly := dataflow.Window(sales(g, 10, 50, 65), window.Tumbling(time.Hour))
		show(dataflow.Aggregate(hourly, "count", agg.Count[int]()))
	})
	// Output:
	// shop 08:00–09:00 2
	// shop 09:00–10:00 1
}

// The sales of the last hour, every half an hour. The sale at 8:50 is in two
// windows.
func ExampleSliding() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		recent := dataflow.Window(sales(g, 10, 50), window.Sliding(time.Hour, 30*time.Minute))
		show(dataflow.Aggregate(recent, "count", agg.Count[int]()))
	})
	// Output:
	// shop 07:30–08:30 1
	// shop 08:00–09:00 2
	// shop 08:30–09:30 1
}

// A session ends a quarter of an hour after its last sale.
func ExampleSession() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		busy := dataflow.Window(sales(g, 0, 10, 20, 50), window.Session(15*time.Minute))
		show(dataflow.Aggregate(busy, "count", agg.Count[int]()))
	})
	// Output:
	// shop 08:00–08:35 3
	// shop 08:50–09:05 1
}

// One result for all time, when the input has ended.
func ExampleGlobal() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		all := dataflow.Window(sales(g, 10, 50, 500), window.Global())
		counts := dataflow.Aggregate(all, "count", agg.Count[int]())
		file.WriteJSON(dataflow.Map(counts, "value", func(p dataflow.Pane[string, int64]) int64 {
			return p.Value
		}), "out", "-")
	})
	// Output:
	// 3
}

// Business days that begin at six in the morning.
func ExampleSpec_WithOffset() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		daily := window.Tumbling(24 * time.Hour).WithOffset(6 * time.Hour)
		days := dataflow.Window(sales(g, 10, 16*60, 23*60), daily)
		show(dataflow.Aggregate(days, "count", agg.Count[int]()))
	})
	// Output:
	// shop 06:00–06:00 2
	// shop 06:00–06:00 1
}

// The last of 1801 readings, one a second, belongs to the second minute. The
// window still takes it and emits its result again.
func ExampleSpec_AllowLateness() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		second := func(i int64) time.Time {
			if i == 1800 {
				i = 90
			}
			return time.Unix(i, 0).UTC()
		}
		readings := gen.Records(g, "readings", 1801, second, gen.Splits[time.Time](1),
			dataflow.EventTime(func(t time.Time) time.Time { return t }, 0))
		all := dataflow.KeyBy(readings, "all", func(time.Time) string { return "readings" })
		minutes := dataflow.Window(all, window.Tumbling(time.Minute).AllowLateness(time.Hour))
		counts := dataflow.Aggregate(minutes, "count", agg.Count[time.Time]())
		show(dataflow.Filter(counts, "second", func(p dataflow.Pane[string, int64]) bool {
			return p.Start.Unix() == 60
		}))
	})
	// Output:
	// readings 00:01–00:02 60
	// readings 00:01–00:02 61
}

// The times of the records do not matter: these three are processed within an
// hour of each other, so they are one session.
func ExampleSpec_ProcessingTime() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		arrivals := dataflow.Window(sales(g, 10, 50, 500), window.Session(time.Hour).ProcessingTime())
		counts := dataflow.Aggregate(arrivals, "count", agg.Count[int]())
		file.WriteJSON(dataflow.Map(counts, "value", func(p dataflow.Pane[string, int64]) int64 {
			return p.Value
		}), "out", "-")
	})
	// Output:
	// 3
}

// An aggregate needs Merge for the windows that are combined from parts, and dataflow.Combine works only if the time of
// a record determines its windows.
func ExampleSpec_Merges() {
	for _, w := range []window.Spec{
		window.Tumbling(time.Hour), window.Sliding(time.Hour, time.Minute), window.Session(time.Minute),
	} {
		fmt.Println(w, w.Merges(), w.Fixed())
	}
	// Output:
	// tumbling 1h0m0s false true
	// sliding 1h0m0s/1m0s true true
	// session 1m0s true false
}

// In Honolulu, a day begins at 10:00 UTC.
func ExampleCalendar() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		daily := dataflow.Window(sales(g, 10, 50, 125), window.Calendar(window.Day, "Pacific/Honolulu"))
		show(dataflow.Aggregate(daily, "count", agg.Count[int]()))
	})
	// Output:
	// shop 10:00–10:00 2
	// shop 10:00–10:00 1
}

// The sales of the hour so far, every 20 minutes.
func ExampleCumulative() {
	dataflowtest.RunExample(func(g *dataflow.Graph) {
		soFar := dataflow.Window(sales(g, 10, 50), window.Cumulative(time.Hour, 20*time.Minute))
		show(dataflow.Aggregate(soFar, "count", agg.Count[int]()))
	})
	// Output:
	// shop 08:00–08:20 1
	// shop 08:00–08:40 1
	// shop 08:00–09:00 2
}
