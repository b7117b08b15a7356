package window

import (
	"fmt"
	"time"
	_ "time/tzdata" // for containers without zone files
)

// A Unit is the length of [Calendar] windows.
type Unit int

// The units of calendar windows.
const (
	Day  Unit = iota + 1
	Week      // from Monday
	Month
	Year
)

// String returns the name of the unit, such as "day". Stored state depends on it.
func (u Unit) String() string {
	if u < Day || u > Year {
		return fmt.Sprintf("unit %d", int(u))
	}
	return [...]string{"day", "week", "month", "year"}[u-Day]
}

// Calendar returns the days, weeks, months or years of a time zone, such as "Europe/Berlin" or "UTC". A window begins
// when the zone's clocks first reach or skip its midnight, so a day may have 23 or 25 hours. [Spec.WithOffset] shifts
// that time on the clocks: with six hours, days begin at 06:00 all year. The bounds of results are in UTC.
//
// The rules of the zone come from the machine or, if it has none, from the program. All nodes must have the same.
func Calendar(unit Unit, zone string) Spec { return Spec{Kind: CalendarKind, Unit: unit, Zone: zone} }

func checkCalendar(s Spec) error {
	if s.Unit < Day || s.Unit > Year {
		return fmt.Errorf("window: unknown %v; want window.Day, Week, Month or Year", s.Unit)
	}
	if s.Zone == "" || s.Zone == "Local" {
		return fmt.Errorf("window: the zone %q does not name a place; want a name such as Europe/Berlin or UTC", s.Zone)
	}
	if _, err := time.LoadLocation(s.Zone); err != nil {
		return fmt.Errorf("window: %w; want a name such as Europe/Berlin or UTC", err)
	}
	return nil
}
