//go:build linux

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// Each transaction of churn keeps the sum of the bag equal to that in the table expected.
const churnedBag = `
CREATE TABLE bag (hidden serial, n int, pad text); CREATE INDEX ON bag (hidden); ALTER TABLE bag REPLICA IDENTITY FULL;
INSERT INTO bag (n, pad) SELECT i % 50, repeat('x', 200) FROM generate_series(1, 200000) i;
CREATE TABLE expected (id int PRIMARY KEY, total bigint); INSERT INTO expected SELECT 1, sum(n) FROM bag;
CREATE TABLE checks (total bigint, expected bigint, weight bigint);
CREATE PROCEDURE churn() LANGUAGE plpgsql AS $$ BEGIN FOR i IN 1..100000 LOOP
	WITH d AS (DELETE FROM bag WHERE hidden = i RETURNING n)
		UPDATE expected SET total = total + 101 - (TABLE d);
	UPDATE bag SET n = n + 1 WHERE hidden = 200001 - i;
	INSERT INTO bag (n) VALUES (50), (50);
	PERFORM pg_sleep(0.003);
	COMMIT;
END LOOP; END $$`

const churnedBagScript = `
CREATE TABLE bag (n int, pad text) WITH (connector = 'postgres', url = '@url');
CREATE TABLE expected (id int PRIMARY KEY, total bigint) WITH (connector = 'postgres', url = '@url');
CREATE TABLE checks WITH (connector = 'postgres', url = '@url', changes = 'weights')
	AS SELECT (SELECT sum(n) FROM bag) AS total, total AS expected FROM expected;
CREATE TABLE copy WITH (connector = 'postgres', url = '@url', others = 'delete') AS SELECT n FROM bag WHERE n > 48`

// TestBagThroughKills loads and rereads a table without a key under writes, and checks each commit. In the middle of
// each snapshot it ends the session and then the process.
func TestBagThroughKills(t *testing.T) {
	long.Only(t)
	u, db := newUser(t), pgserver.Database(t)
	psql := func(s string) string { return pgserver.SQL(t, db, s) }
	psql(churnedBag)
	u.write("url", db)
	u.write("job.sql", churnedBagScript)
	churn := u.shell(fmt.Sprintf("exec %s -X -d '%s' -c 'CALL churn()'", pgserver.Program(t, "psql"), db))
	must(t, churn.Start())

	var p *process
	await := func(condition string) {
		t.Helper()
		p.await(func() string { return strings.TrimPrefix(psql("SELECT "+condition), "t") })
	}
	const sessions = "FROM pg_stat_activity WHERE datname = current_database() AND query ~ "
	const fetching = sessions + `'^FETCH \d{4}'`
	const run = "run job.sql -state state -interval 50ms -parallelism "
	for _, flags := range []string{"1", "2 -reread bag", "3 -reread all"} {
		p = u.start(run + flags)
		p.await(func() string {
			if psql("SELECT bool_or(pg_terminate_backend(pid)) "+fetching) == "t" ||
				strings.Contains(p.said(), "table=public.bag") {
				return ""
			}
			return "the bag is not being read"
		})
		hasCommits := func() string { return "count(*) > 10 + " + psql("SELECT count(*) FROM checks") + " FROM checks" }
		await("EXISTS (SELECT " + fetching + ") OR " + hasCommits())
		p.kill()
		said := p.said()
		p = u.start(run + "2")
		await(hasCommits())
		p.kill()
		t.Log("interrupted snapshots:", strings.Count(said+p.said(), "snapshot was interrupted"))
	}

	psql("SELECT pg_terminate_backend(pid) " + sessions + "'^CALL'")
	_ = churn.Wait() // it has lost its connection
	if wrong := psql("SELECT * FROM checks WHERE total IS DISTINCT FROM expected LIMIT 5"); wrong != "" {
		t.Fatalf("some commits have another sum than the database:\n%s", wrong)
	}
	p = u.start(run + "1")
	await("ARRAY(TABLE copy ORDER BY n) = ARRAY(SELECT n FROM bag WHERE n > 48 ORDER BY n)")
}
