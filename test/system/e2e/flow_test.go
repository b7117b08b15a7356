//go:build system

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// flight is a line of the input.
type flight struct {
	Date        time.Time `layout:"2006-01-02T15:04"`
	Delay       int64
	Origin      string
	Destination string
}

// delays aggregates flights.
type delays struct {
	Flights int64 `json:"flights"`
	Sum     int64 `json:"sum"`
	Max     int64 `json:"max"`
}

func (d delays) merge(e delays) delays {
	longest := max(d.Max, e.Max)
	if d.Flights == 0 {
		longest = e.Max
	} else if e.Flights == 0 {
		longest = d.Max
	}
	return delays{d.Flights + e.Flights, d.Sum + e.Sum, longest}
}

var sumDelays = agg.Aggregate[flight, delays, delays]{
	Name:   "delays",
	Add:    func(d delays, f flight) delays { return d.merge(delays{1, f.Delay, f.Delay}) },
	Merge:  delays.merge,
	Result: func(d delays) delays { return d },
}

type route struct{ From, To string }

// row is a line of the output. Start is empty for the global window.
type row struct {
	Start string `json:"start"`
	Key   string `json:"key"`
	delays
}

// defineFlow returns a flow that aggregates delays in windows of an hour by origin, in windows of a day by route, and
// in the global window by destination. Each aggregate has a sink. The daily sink has a directory for each day.
func defineFlow(c child) *dataflow.Flow {
	return dataflow.Define("flights", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) { c.addSteps(g) })
}

// addSteps adds the flow to a graph and returns the stream of its input.
func (c child) addSteps(g *dataflow.Graph) dataflow.Stream[flight] {
	flights := dataflow.Map(c.read(g), "pace", c.pace())
	byOrigin := dataflow.KeyBy(flights, "by-origin", func(f flight) string { return f.Origin })
	byRoute := dataflow.KeyBy(flights, "by-route",
		func(f flight) route { return route{f.Origin, f.Destination} })
	byTarget := dataflow.KeyBy(flights, "by-target",
		func(f flight) string { return f.Destination })

	hours := dataflow.Aggregate(dataflow.Window(byOrigin, window.Tumbling(time.Hour)),
		"hours", sumDelays)
	days := dataflow.Aggregate(dataflow.Window(byRoute, window.Tumbling(24*time.Hour)),
		"days", sumDelays)
	ever := dataflow.Aggregate(dataflow.Window(byTarget, window.Global()), "ever", sumDelays)

	file.WriteJSON(dataflow.Map(hours, "hour rows", originRow), "hourly out",
		filepath.Join(c.Out, "hourly"))
	file.WriteJSONTo(dataflow.Map(days, "day rows", routeRow), "daily out", c.Out, dayOf,
		file.OpenFiles(2))
	file.WriteJSON(dataflow.Map(ever, "ever rows", targetRow), "ever out",
		filepath.Join(c.Out, "ever"))
	if c.Counts != "" {
		writeCounts(flights, c.Counts)
	}
	return flights
}

// read adds the source. A file is a backlog, which gets no commits between checkpoints, so a child may ask for its
// flights to arrive over time.
func (c child) read(g *dataflow.Graph) dataflow.Stream[flight] {
	byDate := dataflow.EventTime(func(f flight) time.Time { return f.Date }, 0)
	if c.Arrivals == 0 {
		return file.ReadCSV(g, "flights", c.In, byDate, file.Splits[flight](c.splitBytes()))
	}
	text, err := os.ReadFile(c.In)
	if err != nil {
		panic(err)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")[1:]
	return gen.Records(g, "flights", int64(len(lines)), func(i int64) flight { return parseFlight(lines[i]) },
		byDate, gen.Rate[flight](c.Arrivals), gen.Splits[flight](2))
}

func parseFlight(line string) flight {
	fields := strings.Split(line, ",")
	date, dateErr := time.Parse("2006-01-02T15:04", fields[0])
	delay, delayErr := strconv.ParseInt(fields[1], 10, 64)
	if err := errors.Join(dateErr, delayErr); err != nil {
		panic(err)
	}
	return flight{date, delay, fields[3], fields[4]}
}

// dayOf returns the directory for a row.
func dayOf(r row) string { return "day=" + r.Start[:10] }

func originRow(p dataflow.Pane[string, delays]) row {
	return row{p.Start.Format(time.RFC3339), p.Key, p.Value}
}

func routeRow(p dataflow.Pane[route, delays]) row {
	return row{p.Start.Format(time.RFC3339), p.Key.From + "-" + p.Key.To, p.Value}
}

func targetRow(p dataflow.Pane[string, delays]) row { return row{"", p.Key, p.Value} }

// paceStep is the number of records between two pauses.
const paceStep = 256

// panicText is the value that user code panics with.
const panicText = "user code has lost its way"

// pace returns a function that limits the rate of records, and panics at one of them if the child asks for that.
func (c child) pace() func(flight) flight {
	var n atomic.Int64
	return func(f flight) flight {
		i := n.Add(1)
		if i == c.Panic {
			panic(panicText)
		}
		if c.Rate > 0 && i%paceStep == 0 {
			<-time.After(time.Second * paceStep / time.Duration(c.Rate))
		}
		return f
	}
}
