package parquet

import (
	"fmt"
	"slices"
	"time"

	pq "github.com/parquet-go/parquet-go"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// An adjuster corrects a time that was read as an instant of the Gregorian calendar.
type adjuster func(time.Time) (time.Time, error)

// adjusterOf returns the adjuster of a column of times or dates, or nil if it needs none. Local times are in zone,
// unless that is nil.
func adjusterOf(n *node, f *pq.File, zone *time.Location) adjuster {
	switch {
	case n.isLocal && zone != nil:
		return func(clock time.Time) (time.Time, error) { return locate(clock, zone) }
	case n.isLocal || !hasOldCalendar(n, f):
		return nil
	}

	// Spark has also shifted times before 1900 by the difference between two tables of its zone, which only it has.
	writersZone, isNamed := f.Lookup("org.apache.spark.timeZone")
	if n.unit == day || slices.Contains([]string{"UTC", "Etc/UTC", "GMT", "Z"}, writersZone) {
		return fromJulian
	}
	limit := firstGregorianDay
	if isNamed {
		limit = time.Date(1900, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	return func(t time.Time) (time.Time, error) {
		if t.Before(limit) {
			return t, oldCalendarError("a time before " + limit.Format(time.DateOnly))
		}
		return t, nil
	}
}

// locate returns the instant at which the clocks of a zone show a time that is given in UTC.
func locate(clock time.Time, zone *time.Location) (time.Time, error) {
	instants := plaintext.InstantsOf(clock, zone)
	if len(instants) == 1 {
		return instants[0], nil
	}
	return clock, operator.Errorf("the zone %v skips or repeats %s when its clocks change; if those of the input do "+
		"not, give parquet.TimeZone a time.FixedZone; otherwise set such records aside with "+
		remedy.Say("dataflow.OnError"),
		zone, operator.Private(clock.Format(time.DateTime)))
}

// hasOldCalendar reports whether Spark has written a column in the calendar that is Julian before October 1582. It
// always did before version 3.0, or 3.1 for INT96, and has marked such files since.
func hasOldCalendar(n *node, f *pq.File) bool {
	mark, since := "org.apache.spark.legacyDateTime", "3.0"
	if n.Type().Kind() == pq.Int96 {
		mark, since = "org.apache.spark.legacyINT96", "3.1"
	}
	version, isSpark := f.Lookup("org.apache.spark.version")
	_, isMarked := f.Lookup(mark)
	return isMarked || isSpark && len(version) > 1 && version[1] == '.' && version < since
}

var firstGregorianDay = time.Date(1582, 10, 15, 0, 0, 0, 0, time.UTC)

// fromJulian returns the time that has the date which the old calendar gives to t.
func fromJulian(t time.Time) (time.Time, error) {
	if !t.Before(firstGregorianDay) {
		return t, nil
	}
	// The calendars agree on 1 March 200. The Julian one repeats after four years, which are the same in both.
	const cycle = (4*365 + 1) * secondsPerDay
	start := time.Date(200, 3, 1, 0, 0, 0, 0, time.UTC).Unix()
	rest := ((t.Unix()-start)%cycle + cycle) % cycle
	within := time.Unix(start+rest, int64(t.Nanosecond())).UTC()
	years := int((t.Unix() - start - rest) / cycle * 4)
	same := within.AddDate(years, 0, 0)
	if same.Day() != within.Day() {
		return t, oldCalendarError(fmt.Sprint("29 February ", same.Year()))
	}
	return same, nil
}

func oldCalendarError(what string) error {
	return operator.Errorf("%s in Spark's old calendar cannot be converted exactly; let Spark write the file again "+
		"with datetimeRebaseModeInWrite and int96RebaseModeInWrite set to CORRECTED, or set such records aside with "+
		remedy.Say("dataflow.OnError"), operator.Private(what))
}
