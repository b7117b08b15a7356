package report

import (
	"fmt"
	"regexp"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Number is [stats.Number] for counts, too.
func Number[N int64 | float64](n N) string { return stats.Number(float64(n)) }

// Bytes formats a size in bytes with a unit: 3.0 MiB. Negative sizes are shown as 0.
func Bytes(n int64) string { return stats.Bytes(n) }

// Count formats n with its noun: 1 task, 2 tasks.
func Count[N int | int64](n N, noun string) string { return english.Plural(int(n), noun, "") }

// ShortCount is [Count] with the format of [Number]: 1 record, 1.2k records.
func ShortCount(n int64, noun string) string {
	return Number(n) + " " + english.PluralWord(int(min(n, 2)), noun, "")
}

// exactCount is [Count] with commas: 1 record, 1,250 records.
func exactCount(n int64, noun string) string {
	return humanize.Comma(n) + " " + english.PluralWord(int(min(n, 2)), noun, "")
}

// Moving describes the progress of a move by the key groups that are left. It returns "" if there are none.
func Moving(groups int) string {
	if groups == 0 {
		return ""
	}
	return Count(groups, "key group") + " to move"
}

// Duration formats d, rounded to a precision that suits its length. Negative durations are shown as 0.
func Duration(d time.Duration) string {
	switch {
	case d < 0:
		d = 0
	case d < time.Millisecond:
		d = d.Round(time.Microsecond)
	case d < time.Second:
		d = d.Round(time.Millisecond)
	case d < 10*time.Second:
		d = d.Round(10 * time.Millisecond)
	default:
		d = d.Round(time.Second)
	}

	if d >= 48*time.Hour {
		return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
	}
	return ExactDuration(d)
}

// trailingZeros matches the minutes and seconds that are 0 at the end of a duration.
var trailingZeros = regexp.MustCompile(`([hm])(0m)?0s$`)

// ExactDuration formats d without rounding and without trailing zeros: 10m, not 10m0s.
func ExactDuration(d time.Duration) string { return trailingZeros.ReplaceAllString(d.String(), "$1") }

// Time formats an event time for a cell of a table.
func Time(t operator.Timestamp) string {
	switch t {
	case operator.MinTimestamp:
		return "–"
	case operator.MaxTimestamp:
		return "end"
	}
	return t.Time().Format("2006-01-02T15:04:05Z")
}

// Watermark formats a watermark, such as "watermark 2008-01-02T12:00:00Z". It returns "" if there is none yet.
func Watermark(t operator.Timestamp) string {
	if t == operator.MinTimestamp {
		return ""
	}
	return "watermark " + Time(t)
}
