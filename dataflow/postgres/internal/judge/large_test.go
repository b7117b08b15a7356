//go:build linux

package judge

import (
	"flag"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/process"
)

var rows = flag.Int("rows", 30_000, "rows of the transaction in TestLargeTransaction; from a million on, it checks "+
	"memory")

func TestLargeTransaction(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE large (id int PRIMARY KEY, name text); CREATE TABLE last (LIKE large)")
	child := process.Start(t, spec{URL: db.Owner, Dir: t.TempDir(), Last: *rows}, time.Hour)
	await := func(what string, holds func() bool) {
		child.Await(t, what, func() bool {
			<-time.After(200 * time.Millisecond)
			return holds() || strings.Contains(child.Said(), "ended:")
		})
	}
	await("the snapshot", func() bool { return strings.Contains(child.Said(), "snapshot is complete") })
	db.Exec("INSERT INTO large SELECT i, 'the row ' || i FROM generate_series(1, $1) i", *rows)
	await("the last row", func() bool { return db.Value("TABLE last") != "" })

	var r report
	_ = child.Signal(syscall.SIGTERM)
	child.Wait(t, &r)
	t.Logf("%d rows: %d MiB resident at most, within a bound of %d MiB", *rows, r.Resident>>20, r.Bound>>20)
	if r.Err != "" || r.Restarts > 0 || *rows >= 1_000_000 && r.Resident > r.Bound {
		t.Errorf("%+v\n%s", r, child.Said())
	}
}
