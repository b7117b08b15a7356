//go:build servers

package released

import (
	"strings"
	"testing"
)

// firstSensors is the commit that has fixed the stored formats of positions in NATS, and of ledgers in SQLite.
const firstSensors version = "e36464fb"

// firstNotes is the first commit with notes on targets in ledgers, and on partitions and composite types in positions.
const firstNotes version = "d2ef2aac"

// TestSensors takes the example from earlier builds to today's and back, each time in the middle of a day. Its table
// must equal the table of a single run.
func TestSensors(t *testing.T) {
	t.Parallel()
	table := func(v version, state, days string) string {
		said := v.command(t, "examples/sensors", "demo", "-state", state, "-days", days).run(t)
		_, rows, _ := strings.Cut(said, " readings\n")
		return rows
	}
	state := t.TempDir()
	table(firstSensors, state, "3")
	table(firstNotes, state, "5")
	table(seventhRelease, state, "6")
	table(today, state, "7")
	got, want := table(firstSensors, state, "9"), table(today, t.TempDir(), "9")
	if got != want || !strings.Contains(want, "2013-01-09") {
		t.Errorf("the table is\n%s\nwant\n%s", got, want)
	}
}
