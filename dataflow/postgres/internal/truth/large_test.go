//go:build linux

package truth

import (
	"fmt"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/memory"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/large"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

func copyFlow(g *dataflow.Graph, p params) {
	type document struct{ Body string }
	feed := postgres.Follow(g, "postgres", postgres.Database{URL: p.Source})
	postgres.WriteTable(postgres.ReadTable[int, document](feed, "documents", "documents"), "copies", p.target("copies"))
}

func copyScript(p params) string {
	return fmt.Sprintf(`
		CREATE TABLE documents (id int PRIMARY KEY, body text) WITH (connector = 'postgres', url = '%s');
		CREATE TABLE copies (id int PRIMARY KEY, body text)
			WITH (connector = 'postgres', url = '%s', others = 'delete');
		INSERT INTO copies SELECT id, body FROM documents;`, p.Source, p.Target)
}

// copyTables has a target with a stale row. The table writers lists the transactions that have changed it.
const copyTables = `
CREATE TABLE documents (id int PRIMARY KEY, body text);
ALTER TABLE documents REPLICA IDENTITY FULL;
CREATE TABLE copies (id int PRIMARY KEY, body text);
INSERT INTO copies VALUES (-1, 'stale');

CREATE TABLE writers (id xid8 PRIMARY KEY);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
	'BEGIN INSERT INTO public.writers VALUES (pg_current_xact_id()) ON CONFLICT DO NOTHING; RETURN NULL; END';
CREATE TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON copies FOR EACH ROW EXECUTE FUNCTION note()`

// A first result of four times the memory goal reaches its target in one transaction, within the goal.
func TestLargeResultIsOneTransaction(t *testing.T) {
	long.Only(t)
	for _, rowBytes := range []int{1 << 10, 8 << 10} { // each key costs memory that cannot go to the disk
		t.Run(fmt.Sprint(rowBytes), func(t *testing.T) {
			inBothLanguages(t, func(t *testing.T, l language) { copyLargeTable(t, l, rowBytes) })
		})
	}
}

func copyLargeTable(t *testing.T, l language, rowBytes int) {
	const goal = 160 << 20
	db := pgtest.At(t, pgserver.Start(t).URL())
	db.Exec(copyTables)
	db.Exec("INSERT INTO documents SELECT i, repeat(md5(i::text), $1) FROM generate_series(1, $2) i",
		rowBytes/32, 4*goal/rowBytes)

	j := newJob(t, l, 1, params{Source: db.URL, Target: db.URL, Edition: largeCopy})
	defer j.close()
	j.run("-memory", fmt.Sprint(goal>>20, "MiB"), "-disk", "16GiB", "-stop-timeout", "3m")
	pid := j.processes[0].Pid()
	stopWatching := large.WatchPeak(t.Context(), pid, memory.OutsideHeap+memory.MinStore)
	j.awaitProgress("the first commit", func() (bool, any) {
		<-time.After(time.Second) // each check costs a scrape and two connections
		progress := fmt.Sprintln(j.metric("flyball_task_records_in_total"), j.metric("flyball_state_disk_reads_total"),
			db.Value("SELECT pg_relation_size('copies')"))
		return db.Value("TABLE writers") != "", progress
	})

	const differences = `SELECT count(*) FROM documents d FULL JOIN copies c USING (id)
		WHERE d.body IS DISTINCT FROM c.body`
	if n := db.Value(differences); n != "0" {
		t.Errorf("%s rows differ after the first commit", n)
	}
	db.Exec("INSERT INTO documents VALUES (0, 'later')")
	j.await("a later row", func() bool { return db.Value("SELECT body FROM copies WHERE id = 0") != "" })
	if j.metric("flyball_state_evictions_total") == 0 {
		t.Error("no state has gone to the disk")
	}
	if n := j.metric("flyball_restarts_total"); n > 0 {
		t.Errorf("the job has restarted %v times", n)
	}

	// The manual allows a tenth more, and the clean pages of a large executable, which the kernel can reclaim.
	peak := stopWatching()
	t.Logf("%d MiB were resident at most, and %d without reclaimable pages, with a goal of %d MiB",
		large.Peak(pid)>>20, peak>>20, goal>>20)
	if peak == 0 || peak > goal+goal/10 {
		t.Error("the process has not kept its memory goal")
	}
	j.stop()
	if n := db.Value("SELECT count(*) FROM writers"); n != "2" {
		t.Errorf("%s transactions have changed the target, want one for the result and one for the later row", n)
	}
}
