//go:build system

package window

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// zoneinfoBounds walks through time in quarters of an hour, and prints each instant at which a later day, week, month
// or year than any before begins.
const zoneinfoBounds = `
import datetime as d, zoneinfo
for zone, year in [("America/Sao_Paulo", 2018), ("Europe/Berlin", 2024), ("America/Havana", 2023), ("UTC", 2024),
        ("Pacific/Apia", 2011), ("Australia/Lord_Howe", 2022), ("Asia/Kathmandu", 2020), ("Africa/Cairo", 2023),
        ("America/St_Johns", 2012), ("Asia/Tehran", 2021)]:
    z, start = zoneinfo.ZoneInfo(zone), int(d.datetime(year - 1, 12, 25, tzinfo=d.timezone.utc).timestamp())
    for minutes in (0, 150):
        most = {}
        for t in range(start, start + 380 * 86400, 900):
            c = (d.datetime.fromtimestamp(t, z).replace(tzinfo=None) - d.timedelta(minutes=minutes)).date()
            if c == most.get(1):
                continue
            for unit, v in enumerate([c, c.isocalendar()[:2], (c.year, c.month), c.year], 1):
                if v > most.setdefault(unit, v):
                    most[unit] = v
                    print(zone, unit, minutes, t)
`

func TestCalendarEqualsZoneinfo(t *testing.T) {
	out, err := exec.Command("python3", "-c", zoneinfoBounds).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	previous := map[window.Spec]operator.Timestamp{}
	for line := range strings.Lines(string(out)) {
		var zone string
		var unit, minutes, seconds int64
		if _, err := fmt.Sscan(line, &zone, &unit, &minutes, &seconds); err != nil {
			t.Fatal(err)
		}
		spec := window.Calendar(window.Unit(unit), zone).WithOffset(time.Duration(minutes) * time.Minute)
		end := operator.Timestamp(seconds * 1e9)
		if start, ok := previous[spec]; ok {
			for _, at := range []operator.Timestamp{start, start + (end-start)/2, end - 1} {
				if got := newCalendar(spec).window(at); got != (bounds{start, end}) {
					t.Fatalf("%v at %v: got %v, want %v", spec, at.Time(), got, bounds{start, end})
				}
			}
		}
		previous[spec] = end
	}
	if len(previous) != 10*4*2 {
		t.Errorf("compared %d kinds of windows, want 80", len(previous))
	}
}
