//go:build linux

package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

var (
	drawnMigrations = flag.Int("migrations", 0, "number of migrations for TestKeepDrawnMigrations")
	migrationSeed   = flag.Uint64("migration-seed", 1, "seed of TestKeepDrawnMigrations")
)

const marketSQL = `
CREATE TYPE phase AS ENUM ('open', 'paid');
CREATE TABLE buyers (id int PRIMARY KEY, name text, region int);
CREATE TABLE sales (id int PRIMARY KEY, buyer int, price int, phase phase, at timestamptz, due text);
CREATE TABLE hits (id int, day int, buyer int, PRIMARY KEY (id, day)) PARTITION BY LIST (day);
CREATE TABLE hits_0 PARTITION OF hits FOR VALUES IN (0);
CREATE TABLE hits_1 PARTITION OF hits FOR VALUES IN (1);
CREATE TABLE notes (buyer int, note text);
ALTER TABLE notes REPLICA IDENTITY FULL;
CREATE FUNCTION fee(price int8) RETURNS int8 LANGUAGE sql RETURN price / 10;
INSERT INTO buyers SELECT i, (ARRAY['adam', 'Zoe', 'Émile'])[1 + i % 3], i % 4 FROM generate_series(0, 19) i;
INSERT INTO sales SELECT i, i % 22, i, 'open', timestamptz '2026-03-01' + i * interval '1 h', '03/04/2026'
	FROM generate_series(0, 99) i;
INSERT INTO hits SELECT i, i % 2, i % 20 FROM generate_series(0, 49) i;
INSERT INTO notes SELECT i % 7, 'a' FROM generate_series(0, 19) i;`

// marketViews has twenty queries. Each has a number in place of #, and may get a further first column in place of @.
var marketViews = []string{
	"SELECT @ buyer, sum(price) + # AS total FROM sales GROUP BY buyer",
	"SELECT @ region, count(*) + # AS n FROM sales s JOIN buyers b ON b.id = buyer GROUP BY region",
	"SELECT @ id, price FROM sales WHERE price > #",
	"SELECT @ price + # AS price, buyer FROM sales",
	"SELECT @ region, count(*) + # AS n FROM buyers GROUP BY ROLLUP (region)",
	"SELECT @ id, price FROM sales ORDER BY price DESC, id LIMIT 3 + #",
	"SELECT @ id, fee(price + #) FROM sales",
	"SELECT @ phase, max(price) + # AS top FROM sales GROUP BY phase",
	"SELECT @ at::date AS day, count(*) + # AS n FROM sales GROUP BY at::date",
	"SELECT @ id, due::date + # AS due FROM sales",
	"SELECT @ day, count(*) + # AS n FROM hits GROUP BY day",
	"SELECT @ name, count(h.id) + # AS n FROM buyers b LEFT JOIN hits h ON buyer = b.id GROUP BY name",
	"SELECT @ note, count(*) + # AS n FROM notes GROUP BY note",
	"SELECT @ id FROM buyers b WHERE NOT EXISTS (SELECT FROM sales WHERE buyer = b.id AND price > 90 + #)",
	"SELECT @ id, (SELECT sum(price) + # FROM sales WHERE buyer = b.id) AS spent FROM buyers b",
	"SELECT @ id, rank() OVER (PARTITION BY buyer ORDER BY price) + # AS place FROM sales",
	`SELECT @ region + # AS region, min(name COLLATE "C") FROM buyers GROUP BY region`,
	"SELECT @ buyer FROM (SELECT buyer FROM notes UNION SELECT buyer + # FROM hits) u",
	"SELECT @ count(DISTINCT buyer) + # AS n FROM sales",
	"SELECT @ name || '!' AS name, id + # AS id FROM buyers",
}

var marketWrites = []string{
	"INSERT INTO sales (id, buyer, price, at, due) VALUES ($1, $1 % 23, $1 % 97, now(), '05/06/2026') ON CONFLICT DO NOTHING",
	"UPDATE sales SET price = (price + 7) % 120 WHERE id = $1::int",
	"DELETE FROM sales WHERE id = $1::int",
	"UPDATE buyers SET region = $1::int % 5 WHERE id = $1::int % 20",
	"INSERT INTO hits VALUES ($1, $1 % 2, $1 % 20) ON CONFLICT DO NOTHING",
	"DELETE FROM hits WHERE id = $1::int",
	"UPDATE notes SET note = chr(97 + $1::int % 3) WHERE buyer = $1::int % 7",
}

// A market is a database that goes through migrations, beside a twin without a job.
type market struct {
	*admin
	twin     *admin
	rand     *rand.Rand
	process  *process
	views    []marketView
	serial   int
	compared int // the migrations and deploys so far
	writing  sync.RWMutex
	slowest  time.Duration // of the migrations, without their own pauses
}

type marketView struct {
	number int
	isWide bool
}

func (s *market) query(i int) string {
	first := map[bool]string{true: "'x'::text AS tag,"}[s.views[i].isWide]
	return strings.NewReplacer("#", fmt.Sprint(s.views[i].number), "@", first).Replace(marketViews[i])
}

func (s *market) create(i int) string {
	return fmt.Sprintf("CREATE OR REPLACE VIEW v%d AS %s;", i, s.query(i))
}

// around returns some statements between the removal of all views and their creation.
func (s *market) around(statements string) string {
	for i := range s.views {
		statements = fmt.Sprintf("DROP VIEW v%d; %s; %s", i, statements, s.create(i))
	}
	return statements
}

// migrate runs each of some statements as a transaction. None may fail, because none does in the twin.
func (s *market) migrate(statements ...string) {
	s.t.Helper()
	for _, statement := range statements {
		s.t.Logf("%.200s", statement)
		s.twin.do(strings.ReplaceAll(statement, "pg_sleep", "abs"))
		began := time.Now()
		s.do(statement)
		if !strings.Contains(statement, "pg_sleep") && !strings.Contains(statement, "CONCURRENTLY") {
			s.slowest = max(s.slowest, time.Since(began))
		}
	}
}

// compare waits once for each table. Only with mayFail may that be refused.
func (s *market) compare(mayFail bool) {
	s.t.Helper()
	s.compared++
	s.writing.Lock()
	defer s.writing.Unlock()
	conn, err := pgx.Connect(s.ctx, s.url) // with the present settings
	must(s.t, err)
	defer conn.Close(s.ctx)
	reader := &admin{user: s.user, conn: conn}
	if !mayFail {
		reader.do(callWait)
	}
	for i := range s.views {
		if mayFail {
			refusal := reader.answer(waitFor(fmt.Sprintf("v%d_live", i)))
			if strings.HasSuffix(refusal, "(SQLSTATE 55000)") {
				continue
			} else if refusal != "" {
				s.t.Fatalf("v%d: %s", i, refusal)
			}
		}
		const rows = "SELECT t::text FROM v%d%s t ORDER BY 1"
		if got, want := reader.answer(fmt.Sprintf(rows, i, "_live")), reader.answer(fmt.Sprintf(rows, i, "")); got != want {
			s.t.Fatalf("v%d_live has\n%s\nwant\n%s", i, got, want)
		}
	}
}

// write changes rows until ctx ends. Its statements fail while a migration has taken their table away.
func (s *market) write(ctx context.Context, conn *pgx.Conn) (written int) {
	for tick := time.Tick(40 * time.Millisecond); ctx.Err() == nil; <-tick {
		s.writing.RLock()
		if _, err := conn.Exec(s.ctx, marketWrites[rand.N(len(marketWrites))], rand.N(150)); err == nil {
			written++
		}
		s.writing.RUnlock()
	}
	return written
}

func (s *market) pick(texts ...string) string { return texts[s.rand.IntN(len(texts))] }

func (s *market) swapTable(table string) {
	s.migrate(fmt.Sprintf("CREATE TABLE copy (LIKE %s INCLUDING ALL); INSERT INTO copy TABLE %[1]s", table))
	swap := fmt.Sprintf("ALTER TABLE %s RENAME TO former; ALTER TABLE copy RENAME TO %[1]s;", table)
	for i := range s.views {
		swap += s.create(i)
	}
	s.migrate(swap)
	s.compare(false)
	s.migrate("DROP TABLE former")
}

// inTurn returns a change that has several migrations.
func inTurn(statements ...string) func(*market, int) {
	return func(s *market, _ int) {
		for i, statement := range statements {
			if i > 0 {
				s.compare(false)
			}
			s.migrate(statement)
		}
	}
}

// marketChanges has the kinds of migrations and deploys. Each gets a view, and ends with all views qualified.
var marketChanges = []func(s *market, view int){
	func(s *market, _ int) { // the second migration meets the revision for the first
		first, second := s.pick("buyers", "hits"), "sales"
		if s.rand.IntN(2) == 0 {
			first, second = second, first
		}
		s.migrate("ALTER TABLE sales ADD a int", fmt.Sprintf("ALTER TABLE %s ADD b int; SELECT pg_sleep(%.1f); "+
			"ALTER TABLE %s ADD c int", first, 2.5*s.rand.Float64(), second),
			fmt.Sprintf("ALTER TABLE %s DROP b; ALTER TABLE %s DROP c; ALTER TABLE sales DROP a", first, second))
	},
	func(s *market, _ int) { s.swapTable(s.pick("sales", "buyers")) },
	func(s *market, i int) {
		s.views[i].isWide = !s.views[i].isWide
		s.migrate(fmt.Sprintf("DROP VIEW v%d; %s", i, s.create(i)))
	},
	func(s *market, i int) {
		s.views[i].number = s.rand.IntN(9)
		s.migrate(s.create(i))
	},
	func(s *market, i int) { // as dbt does
		s.views[i].number = s.rand.IntN(9)
		s.migrate(fmt.Sprintf("CREATE VIEW fresh AS %s; ALTER VIEW v%d RENAME TO backup; ALTER VIEW fresh RENAME TO v%[2]d",
			s.query(i), i))
		s.compare(false)
		s.migrate("DROP VIEW backup CASCADE")
	},
	func(s *market, _ int) { // without a transaction, so that tables follow their stored queries meanwhile
		steps := strings.Split(s.around("ALTER TABLE sales ALTER price TYPE "+s.pick("int", "int8")+" USING price + 1"), ";")
		middle := len(s.views)
		s.migrate(strings.Join(steps[:middle], ";"), fmt.Sprintf("SELECT pg_sleep(%.1f)", 2*s.rand.Float64()),
			steps[middle], strings.Join(steps[middle+1:], ";"))
	},
	func(s *market, _ int) {
		s.migrate(s.around("ALTER TABLE buyers RENAME TO former; CREATE TABLE buyers AS SELECT id, name, region + 1 AS " +
			"region FROM former; DROP TABLE former; ALTER TABLE buyers ADD PRIMARY KEY (id)"))
	},
	func(s *market, _ int) {
		s.migrate(fmt.Sprintf("CREATE OR REPLACE FUNCTION fee(price int8) RETURNS int8 LANGUAGE sql RETURN price / %d",
			1+s.rand.IntN(9)))
	},
	inTurn("ALTER TABLE sales RENAME TO gone", "ALTER TABLE gone RENAME TO sales"),
	inTurn("ALTER TABLE sales RENAME due TO gone", "ALTER TABLE sales RENAME gone TO due"),
	inTurn("ALTER TYPE phase RENAME VALUE 'open' TO 'gone'", "ALTER TYPE phase RENAME VALUE 'gone' TO 'open'"),
	inTurn("ALTER TABLE buyers ADD mail text", "UPDATE buyers SET mail = name", "ALTER TABLE buyers ALTER mail SET NOT NULL",
		"ALTER TABLE buyers RENAME mail TO address", "ALTER TABLE buyers DROP address"),
	inTurn("ALTER TABLE hits ADD CONSTRAINT known CHECK (buyer >= 0)", "ALTER TABLE hits DROP CONSTRAINT known"),
	inTurn("CREATE TABLE hits_2 PARTITION OF hits FOR VALUES IN (2); INSERT INTO hits VALUES (1, 2, 3)", "DROP TABLE hits_2"),
	inTurn("CREATE TABLE other (id int PRIMARY KEY)", "CREATE VIEW others AS TABLE other", "DROP TABLE other CASCADE"),
	inTurn("ALTER TABLE sales REPLICA IDENTITY FULL", "GRANT SELECT ON v0 TO PUBLIC", "ALTER TABLE sales REPLICA IDENTITY DEFAULT"),
	inTurn("CREATE INDEX CONCURRENTLY i ON sales (buyer)", "REINDEX TABLE CONCURRENTLY sales", "DROP INDEX CONCURRENTLY i"),
	inTurn("ALTER TABLE hits DETACH PARTITION hits_1",
		"UPDATE hits_1 SET buyer = (buyer + 1) % 20; ALTER TABLE hits ATTACH PARTITION hits_1 FOR VALUES IN (1)"),
	func(s *market, _ int) {
		s.serial++
		s.migrate(fmt.Sprintf("ALTER TYPE phase ADD VALUE 'p%d'", s.serial),
			fmt.Sprintf("UPDATE sales SET phase = 'p%d' WHERE id %% 9 = 0", s.serial))
	},
	func(s *market, _ int) { // the type is replaced, and takes a column of a kept table along
		s.migrate(s.around("ALTER TYPE phase RENAME TO former; CREATE TYPE phase AS ENUM ('open', 'paid'); " +
			"ALTER TABLE sales ALTER phase TYPE phase USING 'paid'; DROP TYPE former CASCADE"))
	},
	func(s *market, _ int) {
		s.migrate(s.pick("TRUNCATE hits_0", "VACUUM FULL sales", "CLUSTER notes USING by_buyer",
			"TRUNCATE notes; INSERT INTO notes SELECT i % 7, 'b' FROM generate_series(0, 19) i"))
	},
	func(s *market, i int) { // two kept tables in one transaction, which the job writes, too
		s.do(fmt.Sprintf("LOCK v%d_live IN SHARE MODE; SELECT pg_sleep(1.2); LOCK v%d_live IN SHARE MODE", i,
			s.rand.IntN(len(s.views))))
	},
	func(s *market, _ int) {
		setting := s.pick("timezone = ''Asia/Tokyo''", "timezone = UTC", "datestyle = ISO, DMY", "datestyle = ISO, MDY")
		s.migrate("DO $$BEGIN EXECUTE format('ALTER DATABASE %I SET " + setting + "', current_database()); END$$")
	},
	func(s *market, _ int) { // views that do not qualify for a while
		forth, back, _ := strings.Cut(s.pick(
			"CREATE TABLE child () INHERITS (buyers); INSERT INTO child VALUES (99, 'x', 1)|DROP TABLE child",
			"ALTER TABLE buyers DROP CONSTRAINT "+s.answer("SELECT conname FROM pg_constraint WHERE contype = 'p' AND "+
				"conrelid = 'buyers'::regclass")+"|ALTER TABLE buyers ADD PRIMARY KEY (id)",
			strings.Replace(s.create(2), "price >", "due < 'Z' AND price >", 1)+"|"+s.create(2)), "|")
		s.migrate(forth)
		s.compare(true)
		s.migrate(back)
	},
	func(s *market, i int) { // a deploy, with a migration while no process runs
		if s.rand.IntN(2) == 0 {
			s.process.stop()
		}
		s.process.kill()
		s.views[i].number = s.rand.IntN(9)
		s.migrate(s.create(i))
		s.process = s.start(s.keep("-state state"))
	},
	func(s *market, i int) {
		s.run(0, s.keep(fmt.Sprint("-remove v", i)))
		s.process.stop()
		s.process = s.start(s.keep(fmt.Sprint("-state state v", i)))
		s.process.awaitText("keeping")
	},
}

// TestKeepDrawnMigrations runs a drawn stream of migrations and deploys under writes:
//
//	make stress NAME=migrations
func TestKeepDrawnMigrations(t *testing.T) {
	t.Parallel()
	const english = "TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C.UTF-8' LOCALE_PROVIDER icu ICU_LOCALE 'en-US'"
	const index = "CREATE INDEX by_buyer ON notes (buyer)"
	s := &market{
		admin: adminOf(t, pgserver.DatabaseWith(t, english), marketSQL+index), rand: rand.New(rand.NewPCG(*migrationSeed, 0)),
		twin: adminOf(t, pgserver.DatabaseWith(t, english), marketSQL+index), views: make([]marketView, len(marketViews)),
	}
	s.ctx, s.twin.ctx = t.Context(), t.Context() // each wait has its own limit
	names := "-state state"
	for i := range s.views {
		s.migrate(s.create(i))
		names += fmt.Sprint(" v", i)
	}
	s.process = s.live(names)

	writing, stop := context.WithCancel(s.ctx)
	var writer sync.WaitGroup
	var written int
	conn := s.session("")
	writer.Go(func() { written = s.write(writing, conn) })
	defer writer.Wait()
	defer stop()
	for i, n := 0, cmp.Or(*drawnMigrations, long.Cases(4, 4, 60)); s.compared < n; i++ {
		change := i // each kind comes once before any is drawn
		if i >= len(marketChanges) {
			change = s.rand.IntN(len(marketChanges))
		}
		t.Logf("change %d is of kind %d", i+1, change)
		marketChanges[change](s, s.rand.IntN(len(s.views)))
		s.compare(false)
	}
	stop()
	writer.Wait()
	if written == 0 {
		t.Error("no write has succeeded")
	}
	t.Logf("%d migrations and deploys beside %d writes; the slowest has taken %v", s.compared, written, s.slowest)
}
