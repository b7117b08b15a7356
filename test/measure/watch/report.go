package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/test/measure"
)

// A side is a row of a table. It has its turns and those of its rival, in the order of the rounds.
type side struct {
	name         string
	turns, rival []turn
}

type (
	column = measure.Column[side]
	metric func(turn) float64
)

// sidesOf returns the sides of some names that have turns. The first name is the rival.
func sidesOf(turns []turn, names ...string) (all []side) {
	of := func(name string) []turn {
		return slices.DeleteFunc(slices.Clone(turns), func(t turn) bool { return t.Side != name })
	}
	for _, name := range names {
		if own := of(name); len(own) > 0 {
			all = append(all, side{name, own, of(names[0])})
		}
	}
	return all
}

func show(title string, m metric, by float64, digits int) column {
	return measure.Show(title, func(s side) []float64 { return measure.Each(s.turns, m) }, by, digits)
}

// ratio returns a column that compares a metric with that of the rival.
func ratio(title string, m metric) column {
	return measure.ShowRatio(title, func(s side) (runs, rival []float64) {
		return measure.Each(s.turns, m), measure.Each(s.rival, m)
	}, 2)
}

func commitP50(t turn) float64 { return t.Commit.P50 }
func commitP99(t turn) float64 { return t.Commit.P99 }
func lookupP50(t turn) float64 { return t.Lookup.P50 }
func rate(t turn) float64      { return t.Rate }

var (
	names      = measure.NewColumn("", func(s side) string { return s.name })
	jobCPUs    = show("job's CPUs", func(t turn) float64 { return t.JobCPUs }, 1, 2)
	clientCPUs = show("clients' CPUs", func(t turn) float64 { return t.ClientCPUs }, 1, 2)
	commits    = []column{
		names, show("commit p50", commitP50, 1, 2), ratio("ratio of p50", commitP50),
		show("commit p99", commitP99, 1, 1), ratio("ratio of p99", commitP99),
	}
)

func writeTable(w io.Writer, rows []side, columns ...column) {
	measure.Table(w, columns, rows)
	fmt.Fprintln(w)
}

// report returns the tables of all sections.
func report(results []result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Times are in ms, and the goal is %v. Cells have the median, least and most of the rounds. Ratios "+
		"are to the first row; those with %s are within its noise.\n\n", goal, measure.NoiseMark)
	for _, r := range results {
		switch r.Trial.Section {
		case freshSection:
			reportFresh(&b, r)
		case crowdSection, stallSection:
			reportCrowd(&b, r)
		case listSection:
			reportList(&b, r, false)
			reportList(&b, r, true)
		}
	}
	return b.String()
}

func reportFresh(w io.Writer, r result) {
	fmt.Fprint(w, "## Events beside lookups\n\nThe bar for the ratio is 1.5. The last row is compared with its own "+
		"lookups.\n\n")
	shown := func(t turn) delays { return cmp.Or(t.Event, t.Lookup) }
	p50 := func(t turn) float64 { return shown(t).P50 }
	writeTable(w, sidesOf(r.Turns, freshSides...), names, show("p50", p50, 1, 2),
		measure.ShowRatio("ratio", func(s side) (runs, rival []float64) {
			if s.name == byBoth {
				s.rival = s.turns
			}
			return measure.Each(s.turns, p50), measure.Each(s.rival, lookupP50)
		}, 2),
		show("p99", func(t turn) float64 { return shown(t).P99 }, 1, 1), show("commit p50", commitP50, 1, 2),
		show("p50 / commit p50", func(t turn) float64 { return p50(t) / t.Commit.P50 }, 1, 2),
		show("one lookup", func(t turn) float64 { return t.Poll.P50 }, 1, 2))
}

func reportCrowd(w io.Writer, r result) {
	length := r.Trial.Length
	if r.Trial.Section == stallSection {
		length = r.Trial.Stall
	}
	fmt.Fprintf(w, "## %d clients that read and %d that stall, for %v\n\n", r.Trial.Clients, r.Trial.Stalled, length)
	rows := sidesOf(r.Turns, crowdSides...)
	writeTable(w, rows, append(commits, show("lookup p50", lookupP50, 1, 2), ratio("ratio of lookups", lookupP50),
		show("lookup p99", func(t turn) float64 { return t.Lookup.P99 }, 1, 1))...)
	writeTable(w, rows, names,
		show("event p50", func(t turn) float64 { return t.Event.P50 }, 1, 1),
		show("event p99", func(t turn) float64 { return t.Event.P99 }, 1, 1), jobCPUs, clientCPUs,
		show("peak MiB", func(t turn) float64 { return t.Peak }, 1.0/(1<<20), 0),
		show("peak / bound", func(t turn) float64 { return t.Peak / t.Bound }, 1, 2),
		show("live KiB for a client", func(t turn) float64 { return t.ClientBytes }, 1.0/(1<<10), 1))
	writeTable(w, rows, names, outcomes("readers", func(t turn) outcome { return t.Readers }),
		show("blocked writes", func(t turn) float64 { return float64(t.Blocked) }, 1, 0),
		outcomes("stalled clients that read on", func(t turn) outcome { return t.Stalled }))
}

// outcomes returns a column with what has become of some clients in all rounds.
func outcomes(title string, of func(turn) outcome) column {
	return measure.NewColumn(title, func(s side) string {
		var sum outcome
		for _, t := range s.turns {
			o := of(t)
			sum = outcome{sum.Clients + o.Clients, sum.Right + o.Right, sum.Ended + o.Ended, cmp.Or(sum.End, o.End)}
		}
		if sum.Clients == 0 {
			return "–"
		}
		text := fmt.Sprintf("%d right, %d wrong", sum.Right, sum.Clients-sum.Right-sum.Ended)
		if sum.Ended > 0 {
			text += fmt.Sprintf(", %d ended: `%s`", sum.Ended, sum.End)
		}
		return text
	})
}

func reportList(w io.Writer, r result, hasDisk bool) {
	where := "in memory"
	if hasDisk {
		where = "with " + strings.Join(diskFlags, " ")
	}
	fmt.Fprintf(w, "## Listings %s\n\nThe tables have %d and %d rows, and many clients are %d.\n\n",
		where, r.Trial.Rows/smallShare, r.Trial.Rows, r.Trial.Listers)
	turns := slices.DeleteFunc(slices.Clone(r.Turns), func(t turn) bool { return t.HasDisk != hasDisk })
	rates := show("1,000 rows a second", rate, 1e-3, 0)
	writeTable(w, sidesOf(turns, smallListing, largeListing, wholeListing), names, rates, ratio("ratio", rate),
		show("job's µs for a row", func(t turn) float64 { return t.JobCPUs / max(1, t.Rate) }, 1e6, 2),
		show("MiB on disk", func(t turn) float64 { return t.Spilled }, 1.0/(1<<20), 0))
	writeTable(w, sidesOf(turns, noClients, oneLister, manyListers), append(commits, rates, jobCPUs, clientCPUs)...)
}
