//go:build linux

package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/test/kit/markdown"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

var listenPage = root + "/docs/recipes/listen.md"

// afterTutorial returns a database with the view of docs/start/keep.md, and the process that keeps it.
func afterTutorial(t *testing.T) (*admin, *process) {
	t.Parallel()
	a := adminOf(t, pgserver.Database(t), markdown.Code(t, root+"/docs/start/keep.md", "sql")[0])
	return a, a.live("revenue")
}

// TestKeepListenRecipe types docs/recipes/listen.md into psql.
func TestKeepListenRecipe(t *testing.T) {
	a, p := afterTutorial(t)
	out, err := os.Create(filepath.Join(a.dir, "printed"))
	must(t, err)
	defer out.Close()
	psql := exec.CommandContext(a.ctx, pgserver.Program(t, "psql"), "-Xq", "-v", "ON_ERROR_STOP=1", a.url)
	psql.Stdout, psql.Stderr = out, t.Output()
	in, err := psql.StdinPipe()
	must(t, err)
	must(t, psql.Start())
	defer psql.Wait()
	defer in.Close()
	send := func(text string) {
		_, err := io.WriteString(in, text)
		must(t, err)
	}

	a.do("CREATE PROCEDURE nothing() LANGUAGE sql AS ''", callWait)
	for _, b := range markdown.Blocks(t, listenPage) {
		if b.Language == "sql" {
			send(b.Text)
			continue
		}
		p.await(func() string {
			send("CALL nothing();\n") // psql looks for notifications only after a statement
			return lacking(read(t, out.Name()), b.Text)
		})
	}
}

// A listener is a session that has run the recipe's LISTEN.
type listener struct {
	*admin
	session *pgx.Conn
}

// some stands for any number of notifications but 0. A load may take several commits.
const some = -1

// after runs statements and waits for the table. It then requires a number of notifications, and the rows of the view.
func (l listener) after(want int, statements ...string) {
	l.t.Helper()
	l.do(statements...)
	l.do(callWait, "NOTIFY revenue, 'end'") // notifications come in the order of their commits
	got := 0
	for ; ; got++ {
		n, err := l.session.WaitForNotification(l.ctx)
		must(l.t, err)
		if n.Payload == "end" {
			break
		}
	}
	if got != want && (want != some || got == 0) {
		l.t.Errorf("%q: got %d notifications, want %d", statements, got, want)
	}
	const rows = "SELECT md5(coalesce(string_agg(t::text, '' ORDER BY day), '')) FROM "
	l.want(rows+"revenue_live t", l.answer(rows+"revenue t"))
}

// TestKeepListenLimits checks the recipe's claims about its trigger.
func TestKeepListenLimits(t *testing.T) {
	const (
		order = "INSERT INTO orders (day, price) VALUES ('2026-03-01', 1)"
		state = "SELECT state, problem FROM flyball_keep.status"
		view  = "CREATE OR REPLACE VIEW revenue AS SELECT day, "
	)
	a, p := afterTutorial(t)
	recipe := markdown.Code(t, listenPage, "sql")
	listen, _, _ := strings.Cut(recipe[1], "\n")
	a.do("DROP MATERIALIZED VIEW revenue; "+view+"sum(price) AS total FROM orders GROUP BY day", callWait, recipe[0])
	l := listener{a, a.session(listen)}

	l.after(some, order)
	l.after(0, "UPDATE orders SET price = price")
	l.after(1, "INSERT INTO orders (day, price) SELECT date '2000-01-01' + i, 1 FROM generate_series(1, 1000) i")
	l.after(1, "DELETE FROM orders WHERE day = '2000-01-02'")
	l.after(some, "TRUNCATE orders")
	l.after(1, order)
	a.awaitAnswer(p, "SELECT warning FROM flyball_keep.status", "the trigger announce runs…")

	p.stop()
	a.do(endSenders, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "+
		"WHERE database = current_database()", order)
	p = a.live("")
	l.after(some)
	l.after(some, view+"sum(price) + 1 AS total FROM orders GROUP BY day")
	l.after(some, view+"sum(price) + 1 AS total, count(*) FROM orders GROUP BY day")

	a.do("DROP VIEW revenue; " + view + "sum(price)::text AS total FROM orders GROUP BY day")
	a.awaitAnswer(p, state, "outdated …DROP TRIGGER announce on public.revenue_live…")
	l.after(0, "DROP TRIGGER announce ON revenue_live")
	l.after(some, recipe[0][strings.Index(recipe[0], "CREATE TRIGGER"):], order)

	a.do(`CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS
			$$BEGIN PERFORM pg_notify('rows', repeat('x', 8000)); RETURN NULL; END$$;
		CREATE TRIGGER tell AFTER UPDATE ON revenue_live FOR EACH ROW EXECUTE FUNCTION tell()`, order)
	a.awaitAnswer(p, state, "outdated …payload string too long…")
	l.after(some, "DROP TRIGGER tell ON revenue_live")
}

// TestKeepSparesLateTrigger commits a trigger while the job waits for the lock under which it would replace the table.
func TestKeepSparesLateTrigger(t *testing.T) {
	a, p := afterTutorial(t)
	a.do(callWait)
	migration := a.session("BEGIN; " + markdown.Code(t, listenPage, "sql")[0])
	a.do("DROP MATERIALIZED VIEW revenue; CREATE VIEW revenue AS SELECT count(*) FROM orders")
	a.awaitAnswer(p, `SELECT count(*) FROM pg_locks JOIN pg_database d ON d.oid = database
		WHERE datname = current_database() AND relation = 'revenue_live'::regclass
			AND mode = 'AccessExclusiveLock' AND NOT granted`, "1")
	_, err := migration.Exec(a.ctx, "COMMIT")
	must(t, err)

	a.want(callWait, "…would break trigger announce…")
	a.want("SELECT tgname FROM pg_trigger WHERE tgrelid = 'revenue_live'::regclass", "announce")
	a.do("DROP TRIGGER announce ON revenue_live", callWait)
	a.want("TABLE revenue_live", "2")
}
