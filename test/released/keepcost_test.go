//go:build servers && linux

package released

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

const (
	costSchema = `
CREATE TABLE orders (id serial PRIMARY KEY, customer int, price numeric);
INSERT INTO orders (customer, price) SELECT i, i FROM generate_series(1, 50000) i;`
	costOrder = "INSERT INTO orders (customer, price) VALUES (1, 1000);\n"
)

// pgbench repeats a script, and returns its mean duration in milliseconds.
func pgbench(t *testing.T, url, script string, args ...string) float64 {
	file := filepath.Join(t.TempDir(), "script.sql")
	if err := os.WriteFile(file, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	args = append(args, "--no-vacuum", "--report-per-command", "--file", file, url)
	out, err := exec.CommandContext(t.Context(), pgserver.Program(t, "pgbench"), args...).CombinedOutput()
	last := regexp.MustCompile(`([\d.]+) +0 +\D.*\s*$`).FindSubmatch(out)
	if err != nil || last == nil {
		t.Fatalf("pgbench: %v\n%s", err, out)
	}
	took, _ := strconv.ParseFloat(string(last[1]), 64)
	return took
}

// TestKeepWrites compares the WAL of a view of shares, at five inserts a second, with that under release 0.6.0.
func TestKeepWrites(t *testing.T) {
	long.Only(t)
	const seconds = 45
	written := map[version]float64{}
	for _, v := range []version{sixthRelease, today} {
		url := pgserver.Start(t).URL()
		pgserver.SQL(t, url, costSchema+
			"CREATE VIEW shares AS SELECT customer, sum(price) / (SELECT sum(price) FROM orders) FROM orders GROUP BY 1")
		p := startKeep(t, v, url, "shares")
		from := pgserver.SQL(t, url, "CALL flyball_wait('2 min')", "SELECT pg_current_wal_lsn()")
		pgbench(t, url, costOrder+"SELECT 1 / (state = 'live')::int FROM flyball_keep.status;", "--rate=5",
			fmt.Sprint("--time=", seconds))
		written[v], _ = strconv.ParseFloat(pgserver.SQL(t, url, "SELECT pg_current_wal_lsn() - '"+from+"'"), 64)
		t.Logf("%q: %.2f MiB/s", v, written[v]/seconds/(1<<20))
		p.signal(t, syscall.SIGKILL)
	}
	if share := written[today] / written[sixthRelease]; share > 0.2 {
		t.Errorf("today's build writes %.2f of the WAL, want at most a fifth", share)
	}
}

// TestKeepWaits logs the duration of flyball_wait beside that under release 0.6.0, in alternating rounds.
func TestKeepWaits(t *testing.T) {
	long.Only(t)
	for _, n := range []int{1, 20} {
		urls := map[version]string{}
		var processes []*process
		for _, v := range []version{sixthRelease, today} {
			schema, views := costSchema, []string{}
			for i := range n {
				views = append(views, fmt.Sprint("v", i))
				schema += fmt.Sprintf("CREATE VIEW v%d AS SELECT customer %% %d AS k, sum(price) FROM orders GROUP BY 1;",
					i, 10+i)
			}
			urls[v] = pgserver.Start(t, "fsync = on").URL()
			pgserver.SQL(t, urls[v], schema)
			processes = append(processes, startKeep(t, v, urls[v], views...))
			pgserver.SQL(t, urls[v], "CALL flyball_wait('2 min')")
		}
		const script = "\\set pause random(0, 50)\n\\sleep :pause ms\n" + costOrder + "CALL flyball_wait();"
		var ratios []float64
		var means []string
		for range 7 {
			before := pgbench(t, urls[sixthRelease], script, "--transactions=60")
			now := pgbench(t, urls[today], script, "--transactions=60")
			ratios, means = append(ratios, now/before), append(means, fmt.Sprintf("%.1f/%.1f", now, before))
		}
		slices.Sort(ratios)
		t.Logf("%d views: %.2f times as long (%.2f to %.2f); ms: %s", n, ratios[3], ratios[0], ratios[6],
			strings.Join(means, " "))
		for _, p := range processes {
			p.signal(t, syscall.SIGKILL)
		}
	}
}
