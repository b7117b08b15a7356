// Package large has a flow with much state, for tests and measurements of state that is larger than memory.
//
//   - [Work] describes the input and the kinds of state, and [Flow] is the flow with these parameters.
//   - [Work.Check] compares the output with an oracle, which is arithmetic and keeps no state of keys.
//   - [GoalFor] finds the memory goal that leaves a flow some memory for its state.
//   - [SpillFiles] finds the files to which a process has evicted entries.
//
// Record i has the key i mod Keys, the event time of i milliseconds after 1970, and a string of its own. So each key
// has one record in each round, and is used again only after all others, when it has been evicted. Each kind of state
// makes a checksum of what it reads. The output has the number and the sum of the checksums, by kind and by event time.
package large

import (
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// Work has the parameters of the flow.
type Work struct {
	Kinds   []string // of state; see [Kinds]
	Records int64    // without end if negative
	Keys    int64    // a multiple of 4
	Size    int      // bytes of a string; at least 8
	Behind  int      // bytes of its allocation that follow a string, and that no table counts
	Span    int64    // rounds that a list, a map or a window has; at least 2
	Out     string   // directory

	// From the record Mark on, the source reads about Crawl records a second; 0 is no limit. So a test has time to act
	// while the state has a known size.
	Mark, Crawl int64
}

// Flags returns the flags that set the parameters.
func (w Work) Flags() []string {
	return []string{
		"-kinds=" + strings.Join(w.Kinds, ","), fmt.Sprint("-records=", w.Records), fmt.Sprint("-keys=", w.Keys),
		fmt.Sprint("-size=", w.Size), fmt.Sprint("-span=", w.Span), "-out=" + w.Out,
		fmt.Sprint("-mark=", w.Mark), fmt.Sprint("-crawl=", w.Crawl), fmt.Sprint("-behind=", w.Behind),
	}
}

// Flow returns the flow "large", whose parameters are a [Work]. The source calls crawl for each record from the mark
// on, and slows down if it returns true.
func Flow(crawl func() bool) *dataflow.Flow {
	return dataflow.Define("large", dataflow.ExactlyOnce, func(g *dataflow.Graph, w Work) { w.addSteps(g, crawl) })
}

// Pace slows the source down at record i; see [Flow].
func (w Work) Pace(i int64, crawl func() bool) {
	if w.Crawl > 0 && i >= w.Mark && crawl() && i%max(1, w.Crawl/1000) == 0 {
		<-time.After(time.Millisecond)
	}
}

type record struct {
	I    int64
	Text string
}

// A checksum is what a kind of state has read for one record, timer or window.
type checksum struct {
	Kind  string
	Value uint64
}

type total struct{ Count, Sum uint64 }

func (t total) add(checksum uint64) total { return total{t.Count + 1, t.Sum + checksum} }

func (w Work) addSteps(g *dataflow.Graph, crawl func() bool) {
	if w.Keys < 4 || w.Keys%4 != 0 || w.Size < 8 || w.Span < 2 {
		g.Fail("records", fmt.Errorf("want keys that are a multiple of 4, a size from 8 and a span from 2: %+v", w))
		return
	}
	records := gen.Records(g, "records", w.Records, func(i int64) record {
		w.Pace(i, crawl)
		return record{i, w.text(i)}
	}, gen.Splits[record](1), dataflow.EventTime(func(r record) time.Time { return time.UnixMilli(r.I) }, 0))

	var all []dataflow.Stream[checksum]
	for _, name := range w.Kinds {
		i := slices.IndexFunc(kinds, func(k kind) bool { return k.name == name })
		if i < 0 {
			g.Fail("records", fmt.Errorf("%q is not a kind of state; they are %v", name, Kinds()))
			return
		}
		all = append(all, kinds[i].add(w, records))
	}
	read := dataflow.Map(records, input, func(record) checksum { return checksum{input, 0} })

	byKind := dataflow.KeyBy(dataflow.Union(read, "all", all...), "by-kind", func(c checksum) string { return c.Kind })
	totals := dataflow.Aggregate(dataflow.Window(byKind, window.Tumbling(w.rounds(1)/4)), "totals",
		agg.Aggregate[checksum, total, total]{
			Name:   "total",
			Add:    func(t total, c checksum) total { return t.add(c.Value) },
			Merge:  func(a, b total) total { return total{a.Count + b.Count, a.Sum + b.Sum} },
			Result: func(t total) total { return t },
		})
	lines := dataflow.Map(totals, "lines", func(p dataflow.Pane[string, total]) string {
		return line(p.Key, p.Start.UnixMilli(), p.Value)
	})
	file.WriteLines(lines, "out", filepath.Join(w.Out, "totals"))
}

// input is the kind that counts the records.
const input = "input"

func line(kind string, start int64, t total) string {
	return fmt.Sprint(kind, " ", start, " ", t.Count, " ", t.Sum)
}

// rounds returns the event time of n rounds.
func (w Work) rounds(n int64) time.Duration { return time.Duration(n*w.Keys) * time.Millisecond }

func (w Work) round(i int64) int64 { return i / w.Keys }

// text returns the text of record i, or "" if i is negative.
func (w Work) text(i int64) string {
	if i < 0 {
		return ""
	}
	var word [8]byte
	for n := range word {
		word[n] = '0' + byte(i>>(6*n)&63)
	}
	words := w.Size / len(word)
	return strings.Repeat(string(word[:]), words+w.Behind/len(word))[:words*len(word)]
}

// fold returns the checksum of a string that follows those with the checksum sum.
func fold(sum uint64, text string) uint64 {
	return mix(sum + uint64(crc32.ChecksumIEEE([]byte(text))))
}

func mix(x uint64) uint64 {
	x = (x ^ x>>31) * 0x9e3779b97f4a7c15
	return x ^ x>>29
}
