package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

// row has the results of one query by mode.
type row struct {
	query string
	of    map[mode][]result
}

// rows groups results by query, in the order of their first results.
func rows(results []result) (all []row) {
	for _, r := range results {
		at := slices.IndexFunc(all, func(one row) bool { return one.query == r.Query })
		if at < 0 {
			at = len(all)
			all = append(all, row{r.Query, map[mode][]result{}})
		}
		all[at].of[r.Mode] = append(all[at].of[r.Mode], r)
	}
	return all
}

// each returns a metric of all trials in a mode.
func (r row) each(m mode, metric func(result) float64) []float64 {
	return measure.Each(r.of[m], metric)
}

// perCore returns the spread of events per core-second, with checkpoints.
func (r row) perCore() measure.Spread { return measure.SpreadOf(r.each(savedMode, result.perCore)) }

// metric returns a column with the spread of a metric in one mode.
func metric(title string, m mode, of func(result) float64, by float64, digits int) measure.Column[row] {
	return measure.Show(title, func(r row) []float64 { return r.each(m, of) }, by, digits)
}

// ratio returns a column with the ratio of a metric in two modes, from trials that ran one after the other.
func ratio(title string, over, under mode, of func(result) float64) measure.Column[row] {
	sides := func(r row) (runs, rival []float64) { return r.each(over, of), r.each(under, of) }
	return measure.ShowRatio(title, sides, 2)
}

var columns = []measure.Column[row]{
	measure.NewColumn("query", func(r row) string { return r.query }),
	metric("K events/s", savedMode, result.perSecond, 1e-3, 0),
	metric("K events/s/core", savedMode, result.perCore, 1e-3, 0),
	measure.NewColumn("core-s per 100 M", func(r row) string { return inverse(r.perCore()) }),
	ratio("time of the loop's", oneMode, limitMode, func(r result) float64 { return r.Seconds }),
	ratio("of speed without checkpoints", savedMode, coresMode, result.perCore),
	ratio("cores' speed-up", coresMode, singleMode, result.perSecond),
	ratio("of processes side by side", besideMode, singleMode, result.perSecond),
	measure.NewColumn("allocs/event", func(r row) string {
		return fmt.Sprintf("%.3f", measure.Median(r.each(oneMode, func(r result) float64 { return r.Mallocs })))
	}),
	metric("p50 ms", pacedMode, func(r result) float64 { return r.P50 }, 1, 1),
	metric("p99 ms", pacedMode, func(r result) float64 { return r.P99 }, 1, 1),
	measure.NewColumn("peak MiB", func(r row) string {
		most := measure.SpreadOf(r.each(savedMode, func(r result) float64 { return float64(r.RSS) })).Most
		return fmt.Sprintf("%.0f", most/(1<<20))
	}),
	measure.Show("checkpoint ms", row.saves, 1, 0),
}

// saves returns the durations of the checkpoints of all trials.
func (r row) saves() (millis []float64) {
	for _, one := range r.of[savedMode] {
		millis = append(millis, one.Checkpoints...)
	}
	return millis
}

// growth returns the memory and the entries of long trials after a quarter of their events and at the end. Memory
// that grows in step with the entries belongs to the state.
var growth = []measure.Column[result]{
	measure.NewColumn("query", func(r result) string { return r.Query }),
	measure.NewColumn("events", func(r result) string { return fmt.Sprint(r.Events) }),
	measure.NewColumn("entries at a quarter", func(r result) string { return fmt.Sprint(r.quarter().Entries) }),
	measure.NewColumn("at the end", func(r result) string { return fmt.Sprint(r.end().Entries) }),
	measure.NewColumn("MiB at a quarter", func(r result) string { return fmt.Sprint(r.quarter().RSS >> 20) }),
	measure.NewColumn("at the end", func(r result) string { return fmt.Sprint(r.end().RSS >> 20) }),
}

func (r result) quarter() memory { return r.Memory[len(r.Memory)/4] }
func (r result) end() memory     { return r.Memory[len(r.Memory)-1] }

// tables returns the report in Markdown.
func tables(results []result) string {
	var b strings.Builder
	measure.Table(&b, columns, rows(results))
	var long []result
	for _, r := range results {
		if r.Mode == longMode && len(r.Memory) > 3 {
			long = append(long, r)
		}
	}
	if len(long) > 0 {
		b.WriteByte('\n')
		measure.Table(&b, growth, long)
	}
	return b.String()
}

// inverse returns the core-seconds for 100 million events.
func inverse(s measure.Spread) string {
	if s.Mid == 0 {
		return "–"
	}
	return fmt.Sprintf("%.0f", 1e8/s.Mid)
}
