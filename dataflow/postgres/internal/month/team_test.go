//go:build linux

package month

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// A team has a server, an application and a flow.
type team struct {
	release // that the next command uses

	t         *testing.T
	rand      *rand.Rand
	server    *pgserver.Server
	conn      *pgx.Conn
	shop      *shop
	dir, http string
	today     []string         // flags of all starts of this day
	flow      *process.Process // nil while it is stopped
	signups   int
}

func newTeam(t *testing.T, first release, r *rand.Rand) *team {
	m := &team{release: first, t: t, rand: r, dir: t.TempDir()}
	m.http = port.Reserve(t)
	m.use(pgserver.Start(t))
	m.exec(fmt.Sprintf(schema, *orders))
	m.openShop()
	return m
}

func (m *team) use(s *pgserver.Server) {
	m.server, m.conn = s, pgtest.At(m.t, s.URL()+"?application_name=team").Connect()
}

func (m *team) openShop() { m.shop = openShop(m.t, m.server.URL(), m.rand.Uint64()) }

// exec runs each statement in a transaction of its own.
func (m *team) exec(statements ...string) {
	m.t.Helper()
	for _, sql := range statements {
		if _, err := m.conn.Exec(m.t.Context(), sql); err != nil {
			m.t.Fatalf("%s: %v", sql, err)
		}
	}
}

// value returns the one value of a query as text.
func (m *team) value(query string) (s string) {
	m.t.Helper()
	err := m.conn.QueryRow(m.t.Context(), "SELECT coalesce(("+query+")::text, '')", pgx.QueryExecModeExec).Scan(&s)
	if err != nil {
		m.t.Fatalf("%s: %v", query, err)
	}
	return s
}

func (m *team) flags(more []string) []string {
	return slices.Concat([]string{
		"-state", m.dir, "-postgres-url", m.server.URL(), "-interval", "100ms", "-stop-timeout", "5m",
		"-log-level", "info", "-http", m.http,
	}, m.today, more)
}

// command runs the program to its end, and returns all that it has printed.
func (m *team) command(code int, args ...string) string {
	m.t.Helper()
	var r result
	p := process.Start(m.t, invocation{m.release, args}, *patience)
	p.Wait(m.t, &r)
	said := r.Stdout + strings.TrimSuffix(p.Said(), hasEnded)
	m.logf("%s\n%s", args, said)
	if r.Code != code {
		m.t.Fatalf("%s has the exit code %d, want %d:\n%s", args, r.Code, code, said)
	}
	return said
}

func (m *team) logf(format string, args ...any) {
	if *transcript {
		m.t.Logf(format, args...)
	}
}

func (m *team) plan(code int, flags ...string) string {
	m.t.Helper()
	return m.command(code, append([]string{"plan"}, m.flags(flags)...)...)
}

func (m *team) start(flags ...string) {
	m.logf("start %s %s", m.today, flags)
	m.flow = process.Start(m.t, invocation{m.release, m.flags(flags)}, 24*time.Hour)
}

// end waits for the end of the flow, and returns its exit code and all that it has printed.
func (m *team) end() (code int, said string) {
	m.t.Helper()
	var r result
	p := m.flow
	m.flow = nil
	p.Wait(m.t, &r)
	said = strings.TrimSuffix(p.Said(), hasEnded)
	m.logf("the flow has said:\n%s", said)
	return r.Code, said
}

// stop stops the flow, if it runs.
func (m *team) stop() {
	m.t.Helper()
	if m.flow == nil {
		return
	}
	_ = m.flow.Signal(syscall.SIGTERM)
	if code, said := m.end(); code != 0 {
		m.t.Fatalf("the stop has the exit code %d:\n%s", code, said)
	}
}

func (m *team) deploy(flags ...string) {
	m.t.Helper()
	m.stop()
	m.start(flags...)
}

func (m *team) kill() {
	if m.flow != nil {
		_ = m.flow.Signal(syscall.SIGKILL)
		if code, said := m.end(); code != 0 {
			m.t.Errorf("the flow has ended before it was killed:\n%s", said)
		}
	}
}

// fails waits until the flow ends by itself, and returns its error.
func (m *team) fails() string {
	m.t.Helper()
	m.awaitText(hasEnded)
	code, said := m.end()
	if code != 1 {
		m.t.Fatalf("the flow has the exit code %d, want 1:\n%s", code, said)
	}
	return said
}

// await waits while the flow runs. Missing returns what is still missing.
func (m *team) await(missing func() string) {
	m.t.Helper()
	for deadline := time.Now().Add(*patience); ; <-time.After(2 * tick) {
		said, what := m.flow.Said(), missing()
		if what == "" {
			return
		}
		if time.Now().After(deadline) || strings.Contains(said, hasEnded) || m.t.Failed() {
			m.t.Fatalf("waiting for %s; the flow has said:\n%s", what, said)
		}
	}
}

func (m *team) awaitThat(what string, holds func() bool) {
	m.t.Helper()
	m.await(func() string {
		if holds() {
			return ""
		}
		return what
	})
}

func (m *team) awaitText(text string) {
	m.t.Helper()
	m.awaitThat(fmt.Sprintf("the text %q", text), func() bool { return strings.Contains(m.flow.Said(), text) })
}

func (m *team) awaitWrites(n int64) {
	m.t.Helper()
	before := m.shop.written.Load()
	m.awaitThat("writes of the application", func() bool { return m.shop.written.Load() > before+n })
}

// catchUp waits until the targets have a transaction that begins now.
func (m *team) catchUp() {
	m.t.Helper()
	m.signups++
	m.exec(fmt.Sprintf("INSERT INTO signups VALUES (%d)", m.signups))
	m.awaitThat("a new signup", func() bool {
		return m.value(fmt.Sprint("SELECT count(*) FROM report.signups WHERE id = ", m.signups)) != "0"
	})
}

// check waits until the targets equal their queries. The application pauses only for each comparison.
func (m *team) check() {
	m.t.Helper()
	writes := int64(5)
	m.await(func() string {
		m.awaitWrites(writes)
		writes = min(2*writes, 500)
		m.catchUp()
		m.shop.pause.Lock()
		defer m.shop.pause.Unlock()
		m.catchUp()
		for target, query := range m.queries() {
			const differ = "SELECT d FROM (((%s) EXCEPT TABLE %s) UNION ALL (TABLE %[2]s EXCEPT (%[1]s))) d LIMIT 1"
			if row := m.value(fmt.Sprintf(differ, query, "report."+target)); row != "" {
				return fmt.Sprintf("the target %s, which differs from its query in the row %s", target, row)
			}
		}
		return ""
	})
}

// refused stops the flow, and returns the error of a start that plan has predicted and that changes nothing.
func (m *team) refused(flags ...string) string {
	m.t.Helper()
	m.stop()
	before := m.belongings()
	predicted := m.plan(1, flags...)
	said := m.command(1, m.flags(flags)...)
	if after := m.belongings(); !slices.Equal(before, after) {
		m.t.Fatalf("a refused start has changed\n%s\nto\n%s\nIt has said:\n%s", strings.Join(before, "\n"),
			strings.Join(after, "\n"), said)
	}
	if a, b := remedies(predicted), remedies(said); !slices.Equal(a, b) {
		m.t.Errorf("plan has the remedies %q, and the start %q:\n%s\n%s", a, b, predicted, said)
	}
	return said
}

// awaitIdleSlot waits until the server has read the last message of a flow that has ended.
func (m *team) awaitIdleSlot() {
	for m.value("SELECT count(*) FROM pg_replication_slots WHERE active") != "0" {
		<-time.After(tick)
	}
}

// belongings describes the state directory, the slot, the publication, the targets and their ledger.
func (m *team) belongings() (lines []string) {
	m.awaitIdleSlot()
	queries := []string{
		"SELECT slot_name, confirmed_flush_lsn FROM pg_replication_slots",
		"TABLE pg_publication", "TABLE pg_publication_rel",
	}
	for _, table := range strings.Fields(m.value(
		"SELECT string_agg(tablename, ' ' ORDER BY tablename) FROM pg_tables WHERE schemaname = 'report'")) {
		queries = append(queries, "SELECT xmin, * FROM report."+table)
	}
	for _, q := range queries {
		lines = append(lines, q+": "+m.value("SELECT md5(string_agg(r::text, '' ORDER BY r::text)) FROM ("+q+") r"))
	}
	err := filepath.WalkDir(m.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		lines = append(lines, fmt.Sprintf("%s: %x", path, sha256.Sum256(content)))
		return err
	})
	if err != nil {
		m.t.Fatal(err)
	}
	return lines
}

var remedy = regexp.MustCompile(`-reread [a-z]+|-drop-state|-from \d+( -allow-[a-z]+)+|\bSET lock_timeout .*`)

// remedies returns the flags and statements in the errors that a command has printed.
func remedies(said string) (found []string) {
	for line := range strings.Lines(said) {
		if !strings.Contains(line, "level=") {
			found = append(found, remedy.FindAllString(line, -1)...)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// follow runs the statements that an error names, and returns the flags that it names.
func (m *team) follow(said string) (flags []string) {
	m.t.Helper()
	found := remedies(said)
	if len(found) == 0 {
		m.t.Fatalf("no remedy in:\n%s", said)
	}
	for _, r := range found {
		m.logf("remedy: %s", r)
		if r[0] == '-' {
			flags = append(flags, strings.Fields(r)...)
		} else {
			pgserver.SQL(m.t, m.server.URL(), r)
		}
	}
	return flags
}

// insist follows the remedies of a refused start, and returns the flags for the next.
func (m *team) insist(flags ...string) []string {
	m.t.Helper()
	flags = append(flags, m.follow(m.refused(flags...))...)
	m.plan(0, flags...)
	return flags
}

// stumble starts the flow, and kills it in a fill or a snapshot of the orders. The flow hangs first, and a migration
// locks the table meanwhile. With more kills, others follow at drawn moments. Stumble leaves a flow that runs.
func (m *team) stumble(flags ...string) {
	m.t.Helper()
	m.stop()
	m.StallsAt = int64(*orders / (*kills + 2))
	for range *kills {
		m.start(flags...)
		m.awaitText(hasStalled)
		m.exec("BEGIN; LOCK orders; COMMIT")
		m.awaitWrites(5)
		m.kill()
	}
	m.StallsAt = 0
	for range *kills - 1 {
		m.start(flags...)
		<-time.After(time.Duration(m.rand.IntN(2000)) * time.Millisecond)
		m.kill()
	}
	m.start(flags...)
}
