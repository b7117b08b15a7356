package report

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/actors/stats"
)

// maxOtherCounters limits the length of a summary, because a flow may make up any number of names.
const maxOtherCounters = 20

// counterTotals returns the sums by name of the counters of left-out input, or of the others. It omits zeros.
func counterTotals(s stats.Job, isLeftOut bool) map[string]int64 {
	totals := map[string]int64{}
	for key, n := range s.Counters {
		if n != 0 && s.IsLeftOut(key) == isLeftOut {
			totals[key.Name] += n
		}
	}
	return totals
}

// leftOut returns the counters of left-out input that are not 0, with their values.
func leftOut(s stats.Job) (counts []string) {
	totals := counterTotals(s, true)
	for _, name := range slices.Concat(stats.PolicyCounters, slices.Sorted(maps.Keys(totals))) {
		if n, ok := totals[name]; ok {
			counts = append(counts, printable(name)+" "+humanize.Comma(n))
			delete(totals, name)
		}
	}
	return counts
}

// otherCounters returns the remaining counters. A processor or connector of the user's may count the records that it
// leaves out under any name, so the summary has them all.
func otherCounters(s stats.Job) (counts []string) {
	totals := counterTotals(s, false)
	for _, name := range slices.Sorted(maps.Keys(totals)) {
		counts = append(counts, printable(name)+" "+humanize.Comma(totals[name]))
	}
	if n := len(counts) - maxOtherCounters; n > 0 {
		counts = append(counts[:maxOtherCounters], fmt.Sprintf("and %d more in the metrics", n))
	}
	return counts
}

// printable quotes a name that has control characters.
func printable(name string) string {
	if strings.ContainsFunc(name, unicode.IsControl) {
		return strconv.Quote(name)
	}
	return name
}
