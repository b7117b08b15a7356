//go:build servers && linux

package released

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// firstKeep is the commit that has fixed the stored formats of the command keep, and of tables without a key.
const firstKeep version = "b276ab25"

const keptSchema = `
CREATE TYPE tier AS ENUM ('silver', 'gold');
CREATE TABLE customers (id int PRIMARY KEY, tier tier);
CREATE TABLE visits (customer int, day date);
ALTER TABLE visits REPLICA IDENTITY FULL;
INSERT INTO customers SELECT i, (enum_range(NULL::tier))[i % 3] FROM generate_series(1, 20) i;
INSERT INTO visits SELECT i % 25, current_date - i % 2 * 365 FROM generate_series(1, 200) i;
CREATE VIEW recent AS SELECT customer FROM visits WHERE day > current_date - 30;
CREATE VIEW tiers AS SELECT tier, count(*), max(customer) FROM customers JOIN visits ON customer = id GROUP BY tier;
CREATE TABLE names (name text COLLATE "en-US-x-icu" PRIMARY KEY);
CREATE VIEW first AS SELECT min(name) FROM names`

// keptChanges retracts rows that an earlier process has stored, and adds others.
const keptChanges = `
DELETE FROM visits WHERE customer = 20 - %[1]d OR ctid = (SELECT min(ctid) FROM visits);
INSERT INTO visits VALUES (%[1]d, current_date), (%[1]d, current_date);
UPDATE customers SET tier = CASE tier WHEN 'gold' THEN NULL ELSE tier 'gold' END WHERE id = %[1]d`

func startKeep(t *testing.T, v version, url string, views ...string) *process {
	p := v.published(t, "flyball-sql", append([]string{"keep", url}, views...)...).with("TMPDIR=" + t.TempDir()).start(t)
	p.await(t, "its tables are live", func() bool { return strings.Contains(p.said(), " is live") })
	return p
}

// changeKept changes the tables, and compares the views with their tables.
func changeKept(t *testing.T, url string, round int) {
	t.Helper()
	pgserver.SQL(t, url, fmt.Sprintf(keptChanges, round), "CALL flyball_wait('2 min')")
	for _, view := range []string{"recent", "tiers"} {
		got := pgserver.SQL(t, url, "TABLE "+view+"_live ORDER BY 1")
		if want := pgserver.SQL(t, url, "TABLE "+view+" ORDER BY 1"); got != want {
			t.Errorf("round %d: %s has\n%s\nwant\n%s", round, view, got, want)
		}
	}
}

// A job goes from earlier builds to today's and back. Each is killed, and the tables change while none runs.
func TestKeep(t *testing.T) {
	t.Parallel()
	url := pgserver.Database(t)
	pgserver.SQL(t, url, keptSchema)
	for i, v := range []version{firstKeep, sixthRelease, today, sixthRelease, firstNotes, seventhRelease, today} {
		pgserver.SQL(t, url, fmt.Sprintf(keptChanges, 2*i))
		p := startKeep(t, v, url, "recent", "tiers", "first")
		changeKept(t, url, 2*i+1)

		// The tables would also be right if the job had started over. Release 0.6.0 rereads today's marks.
		if i > 0 && !strings.Contains(p.said(), "restoring checkpoint") || rereadTable.MatchString(p.said()) ||
			v == today && strings.Contains(p.said(), "reading a table again") {
			t.Errorf("start %d has not resumed:\n%s", i, p.said())
		}
		const status = "SELECT state, problem IS NULL, to_jsonb(s) ->> 'warning' ~ 'collation' " +
			"FROM flyball_keep.status s WHERE live_table = 'first_live'"
		if got := pgserver.SQL(t, url, status); !strings.HasPrefix(got, "live|t|") || v == today && got != "live|t|t" {
			t.Errorf("start %d: the view that orders text has the status %s", i, got)
		}
		p.signal(t, syscall.SIGKILL)
	}
}

var rereadTable = regexp.MustCompile(`reading a table again.* table=public`)

// A job that 0.7.0 has begun has planner 3, and its ledger and details in flyball_keep. Today's build resumes it.
// Release 0.6.0 may compute its tables again, but they must be right.
func TestKeepNewJob(t *testing.T) {
	t.Parallel()
	url := pgserver.Database(t)
	pgserver.SQL(t, url, keptSchema)
	for i, v := range []version{seventhRelease, today, sixthRelease, today} {
		pgserver.SQL(t, url, fmt.Sprintf(keptChanges, 2*i))
		p := startKeep(t, v, url, "recent", "tiers")
		changeKept(t, url, 2*i+1)
		if i == 1 && (!strings.Contains(p.said(), "restoring checkpoint") || rereadTable.MatchString(p.said())) {
			t.Errorf("today's build has not resumed:\n%s", p.said())
		}
		p.signal(t, syscall.SIGKILL)
		for _, table := range []string{"job_details", "view_details", "flyball_ledger"} {
			if pgserver.SQL(t, url, "SELECT count(*) FROM flyball_keep."+table) == "0" {
				t.Errorf("start %d has left flyball_keep.%s empty", i, table)
			}
		}
	}
}

// Release 0.6.0 and today's build run a job together, as in a rolling deploy.
func TestKeepRollingDeploy(t *testing.T) {
	t.Parallel()
	url := pgserver.Database(t)
	pgserver.SQL(t, url, keptSchema)
	old := startKeep(t, sixthRelease, url, "recent", "tiers")
	startKeep(t, today, url)
	changeKept(t, url, 1)
	old.signal(t, syscall.SIGKILL)
	changeKept(t, url, 2)
}
