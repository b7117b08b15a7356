//go:build servers && linux

package released

import (
	"fmt"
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
CREATE VIEW tiers AS SELECT tier, count(*), max(customer) FROM customers JOIN visits ON customer = id GROUP BY tier`

// keptChanges retracts rows that an earlier process has stored, and adds others.
const keptChanges = `
DELETE FROM visits WHERE customer = 20 - %[1]d OR ctid = (SELECT min(ctid) FROM visits);
INSERT INTO visits VALUES (%[1]d, current_date), (%[1]d, current_date);
UPDATE customers SET tier = CASE tier WHEN 'gold' THEN NULL ELSE tier 'gold' END WHERE id = %[1]d`

// A job goes from the earlier build to today's and back. Each is killed, and the tables change while none runs.
func TestKeep(t *testing.T) {
	t.Parallel()
	url := pgserver.Database(t)
	pgserver.SQL(t, url, keptSchema)
	for i, v := range []version{firstKeep, today, firstKeep} {
		pgserver.SQL(t, url, fmt.Sprintf(keptChanges, 2*i))
		p := v.published(t, "flyball-sql", "keep", url, "recent", "tiers").with("TMPDIR=" + t.TempDir()).start(t)
		p.await(t, "its tables are live", func() bool { return strings.Contains(p.said(), " is live") })
		pgserver.SQL(t, url, fmt.Sprintf(keptChanges, 2*i+1), "CALL flyball_wait('2 min')")

		for _, view := range []string{"recent", "tiers"} {
			got := pgserver.SQL(t, url, "TABLE "+view+"_live ORDER BY 1")
			if want := pgserver.SQL(t, url, "TABLE "+view+" ORDER BY 1"); got != want {
				t.Errorf("start %d: %s has\n%s\nwant\n%s", i, view, got, want)
			}
		}
		// The tables would also be right if the job had started over.
		if i > 0 && !strings.Contains(p.said(), "restoring checkpoint") {
			t.Errorf("start %d has not resumed:\n%s", i, p.said())
		}
		if got := pgserver.SQL(t, url, "SELECT version FROM flyball_keep.jobs"); got != "1" {
			t.Errorf("start %d: the script has version %s, want 1", i, got)
		}
		p.signal(t, syscall.SIGKILL)
	}
}
