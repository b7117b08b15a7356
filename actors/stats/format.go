package stats

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// Percent formats a share: 25%.
func Percent(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) }

// Bytes formats a size in bytes with a unit: 3.0 MiB. Negative sizes are shown as 0.
func Bytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

// Number formats n. From a thousand on it has three digits and a unit: 12.3k, 4.56M.
func Number(n float64) string {
	if -1000 < n && n < 1000 {
		return strconv.FormatFloat(n, 'g', 5, 64)
	}

	// Round first: 999,600 is 1M and not 1000k.
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(n, 'g', 3, 64), 64)
	return strings.ReplaceAll(humanize.SI(rounded, ""), " ", "")
}

// lasting formats a time for a sentence: 51s, 3m20s, 15m, 9 years.
func lasting(d time.Duration) string {
	const day, year = 24 * time.Hour, 365 * 24 * time.Hour
	switch {
	case d >= 2*year:
		return fmt.Sprintf("%d years", d/year)
	case d >= 2*day:
		return fmt.Sprintf("%d days", d/day)
	case d >= time.Hour:
		d = d.Round(time.Minute)
	}
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.Round(time.Second).String())
}

// counted formats a number with its noun.
func counted(n int64, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return humanize.Comma(n) + " " + several
}
