//go:build linux

package sinktest

import (
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/proxy"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A pair is a primary and a standby behind one address. DB is the present primary.
type pair struct {
	pgtest.DB
	t                *testing.T
	primary, standby *pgserver.Server
	address          *proxy.Proxy
	database         postgres.Database
}

// shop has events, and targets for their copies and their totals. The table seen has all customers that a target has
// ever had.
const shop = `
CREATE TABLE events (id serial PRIMARY KEY, customer bigint NOT NULL);
CREATE TABLE copies (customer bigint);
CREATE TABLE mirror (id bigint PRIMARY KEY, customer bigint);
CREATE TABLE totals (customer bigint PRIMARY KEY, n bigint);
CREATE TABLE seen (customer bigint);
CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql
	AS 'BEGIN INSERT INTO public.seen VALUES (NEW.customer); RETURN NULL; END';
CREATE TRIGGER see AFTER INSERT OR UPDATE ON copies FOR EACH ROW EXECUTE FUNCTION see();
CREATE TRIGGER see AFTER INSERT OR UPDATE ON mirror FOR EACH ROW EXECUTE FUNCTION see();
CREATE TRIGGER see AFTER INSERT OR UPDATE ON totals FOR EACH ROW EXECUTE FUNCTION see();
INSERT INTO events (customer) VALUES (1)`

func newPair(t *testing.T, standbySettings ...string) *pair {
	t.Parallel()
	p := &pair{t: t, primary: pgserver.Start(t)}
	p.DB = pgtest.At(t, p.primary.URL())
	p.Exec(shop)
	p.standby, p.address = p.primary.Standby("standby", standbySettings...), proxy.New(t, p.primary.Address())
	p.database = via(p.DB, p.address.Address)
	return p
}

func (p *pair) await(query string) {
	p.t.Helper()
	must(p.t, wait.Until(nil, func() (bool, any) { return p.Value(query) == "t", query }))
}

// lag stops the standby once it has all transactions so far.
func (p *pair) lag() {
	p.await(fmt.Sprintf("SELECT flush_lsn >= '%s' FROM pg_stat_replication JOIN pg_replication_slots ON pid = active_pid "+
		"WHERE slot_name = 'standby'", p.Value("SELECT pg_current_wal_lsn()")))
	p.standby.Stop()
}

// failOver ends the primary, and promotes the stopped standby.
func (p *pair) failOver() {
	p.primary.Crash()
	p.standby.Start()
	p.standby.Promote()
	p.switchTo(p.standby)
}

func (p *pair) switchTo(s *pgserver.Server) {
	p.DB = pgtest.At(p.t, s.URL())
	p.address.SetServer(s.Address())
}

// lostCustomer has only events that a failover takes back.
const lostCustomer = 99

func (p *pair) addEvent(customer int) { p.Exec("INSERT INTO events (customer) VALUES ($1)", customer) }

// interruptCommit adds an event, and returns when its commit waits for a lock on a table.
func (p *pair) interruptCommit(table string) {
	_, err := p.Connect().Exec(p.t.Context(), "BEGIN; LOCK "+table)
	must(p.t, err)
	p.addEvent(lostCustomer)
	p.await("SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event_type = 'Lock'")
}

func (p *pair) inDirectory() actors.Config {
	return actors.Config{Dir: p.t.TempDir(), CommitGap: 5 * time.Millisecond, CheckpointInterval: time.Hour}
}

func (p *pair) inDatabase() actors.Config {
	u, _ := url.Parse(p.database.URL)
	store, err := postgres.Blobs(u)
	must(p.t, err)
	cfg := p.inDirectory()
	cfg.Dir, cfg.Bucket = "", &actors.Bucket{Store: store, URL: p.database.URL}
	p.t.Cleanup(cfg.Bucket.CloseIdleConnections)
	return cfg
}

type event struct{ Customer int64 }

func (p *pair) to(table string, others postgres.OtherRows) postgres.Target {
	return postgres.Target{Database: p.database, Table: table, Others: others}
}

func (p *pair) mirror(g *dataflow.Graph) {
	events := postgres.ReadTable[int64, event](postgres.Follow(g, "db", p.database, postgres.AutoReread()), "in", "events")
	postgres.WriteTable(events, "mirror", p.to("mirror", postgres.DeleteOthers))
}

func (p *pair) count(opts ...dataflow.ReadOption[postgres.Event]) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		events := postgres.ReadEvents[event](postgres.Follow(g, "db", p.database, opts...), "in", "events")
		postgres.Write(events, "copies", p.to("copies", 0))
		byCustomer := dataflow.KeyBy(events, "key", func(e event) int64 { return e.Customer })
		postgres.WriteTable(dataflow.Fold(byCustomer, "count", agg.Count[event]()), "totals",
			p.to("totals", postgres.DeleteOthers))
	}
}

func (p *pair) awaitEqual(j *job, got, want string) {
	p.t.Helper()
	j.await(got, func() bool { return slices.Equal(p.Rows(got+" ORDER BY 1"), p.Rows(want+" ORDER BY 1")) })
}

func (p *pair) awaitMirror(j *job) { p.awaitEqual(j, "TABLE mirror", "TABLE events") }

func (p *pair) awaitCounts(j *job) {
	p.awaitEqual(j, "TABLE copies", "SELECT customer FROM events")
	p.awaitEqual(j, "TABLE totals", "SELECT customer, count(*) FROM events GROUP BY 1")
}

func (p *pair) wantNothingLostShown() {
	p.t.Helper()
	wantRows(p.t, p.DB, fmt.Sprint("SELECT count(*) FROM seen WHERE customer = ", lostCustomer), "0")
}

// withRemedy returns a configuration with the flags that an error offers first.
func withRemedy(t *testing.T, cfg actors.Config, err error) actors.Config {
	t.Helper()
	flags := regexp.MustCompile(`start with -from (\d+)( -allow-repeats)?( -allow-gaps)?`).FindStringSubmatch(err.Error())
	if flags == nil {
		t.Fatalf("no flags in: %v", err)
	}
	cfg.From, _ = strconv.ParseUint(flags[1], 10, 64)
	cfg.Consent = operator.Consent{Repeats: flags[2] != "", Gaps: flags[3] != ""}
	return cfg
}

// The ledger of the new primary has all earlier output, so only the commit's own check can hold the lost row back.
func TestInterruptedCommitOfTable(t *testing.T) {
	p := newPair(t)
	j := start(t, p.inDirectory(), p.mirror)
	p.awaitMirror(j)
	p.lag()
	p.interruptCommit("mirror")
	p.failOver()
	p.addEvent(2)
	p.awaitMirror(j)
	p.wantNothingLostShown()
}

// The store has all earlier writes. If the failover interrupts the next one, only the server's identity tells.
func TestInterruptedCommitWithStateInDatabase(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lock string
		gap  time.Duration
	}{
		"sink": {"copies", time.Millisecond}, "log": {"flyball_blobs IN SHARE MODE", time.Millisecond},
		"checkpoint": {"flyball_blobs IN SHARE MODE", 0},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPair(t)
			cfg := p.inDatabase()
			cfg.CommitGap = c.gap
			if c.gap == 0 {
				cfg.CheckpointInterval, cfg.SkipUnchanged = 100*time.Millisecond, true
			}
			j := start(t, cfg, p.count(postgres.AutoReread()))
			p.awaitCounts(j)
			p.addEvent(3) // it begins the log
			p.awaitCounts(j)
			p.lag()
			p.interruptCommit(c.lock)
			p.failOver()
			p.addEvent(2)
			p.awaitCounts(j)
			p.wantNothingLostShown()
		})
	}
}

// The job is idle when the failover takes its last commit.
func TestLostCommitOfIdleSink(t *testing.T) {
	p, source := newPair(t), pgtest.New(t, shop)
	j := start(t, p.inDirectory(), func(g *dataflow.Graph) {
		feed := postgres.Follow(g, "db", postgres.Database{URL: source.Owner})
		postgres.WriteTable(postgres.ReadTable[int64, event](feed, "in", "events"), "mirror",
			p.to("mirror", postgres.DeleteOthers))
	})
	hasAll := func() bool { return p.Value("TABLE mirror ORDER BY 1") == source.Value("TABLE events ORDER BY 1") }
	j.await("the first row", hasAll)
	p.lag()
	source.Exec("INSERT INTO events (customer) VALUES (2)")
	j.await("the second row", hasAll)
	p.failOver()
	j.await("the lost row", hasAll)
}

// loseCountedEvent returns the error of a job whose state directory has counted an event that the database has lost.
func (p *pair) loseCountedEvent(cfg actors.Config) error {
	j := start(p.t, cfg, p.count(postgres.AutoReread()))
	p.awaitCounts(j)
	p.lag()
	p.addEvent(lostCustomer)
	p.awaitCounts(j)
	p.failOver()
	err := j.wait()
	wantPermanent(p.t, err, `step "copies", "count" has counted or appended rows of table events`)
	p.wantNothingLostShown()
	return err
}

func TestLostEventsAreRecounted(t *testing.T) {
	p := newPair(t)
	cfg := p.inDirectory()
	err := p.loseCountedEvent(cfg)
	cfg.Reread = []string{"all"}
	wantPermanent(t, start(t, cfg, p.count()).wait(), "counted or appended")

	p.addEvent(2)
	_, statements, _ := strings.Cut(err.Error(), "and run: ")
	statements, _, _ = strings.Cut(statements, "\n")
	p.Exec("TRUNCATE copies; " + statements)
	p.awaitCounts(start(t, p.inDirectory(), p.count(postgres.AutoReread())))
}

func TestLostEventsAreAccepted(t *testing.T) {
	p := newPair(t)
	cfg := p.inDirectory()
	j := start(t, withRemedy(t, cfg, p.loseCountedEvent(cfg)), p.count())
	p.Exec("INSERT INTO events VALUES (1000, 2)")
	p.awaitEqual(j, "TABLE totals", fmt.Sprintf("VALUES (1, 1), (2, 1), (%d, 1)", lostCustomer))
	p.awaitEqual(j, fmt.Sprint("SELECT * FROM copies WHERE customer <> ", lostCustomer), "SELECT customer FROM events")
}

// A restored backup has the same timeline and no slot, and its WAL has soon passed the flow's position.
func TestRestoredBackupIsNoLostSlot(t *testing.T) {
	p := newPair(t)
	cfg := p.inDirectory()
	j := start(t, cfg, p.count(postgres.AutoReread()))
	p.awaitCounts(j)
	backup := p.primary.Backup()
	p.Exec("SELECT pg_switch_wal()")
	p.addEvent(lostCustomer)
	p.awaitCounts(j)
	j.stop()
	must(t, j.wait())

	backup.Start()
	p.switchTo(backup)
	for range 3 {
		p.Exec("SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal()")
	}
	wantPermanent(t, start(t, cfg, p.count(postgres.AutoReread())).wait(), "counted or appended")
}

// Replicas cannot take -reread, so a job with a store gets another remedy.
func TestLostSlotWithStateInDatabase(t *testing.T) {
	p := newPair(t)
	cfg := p.inDatabase()
	j := start(t, cfg, p.count())
	p.awaitCounts(j)
	p.lag()
	p.addEvent(lostCustomer)
	p.awaitCounts(j)
	p.failOver()
	p.addEvent(2)
	err := j.wait()
	wantPermanent(t, err, "is gone")
	p.awaitCounts(start(t, withRemedy(t, cfg, err), p.count()))
	p.wantNothingLostShown()
}

// The standby copies the slot on a separate connection. If that copy followed a commit that the standby lacks, the
// flow could not go on from the store.
func TestSlotWaitsForStandby(t *testing.T) {
	long.Gate(t)
	pgtest.NeedVersion(t, 17)
	p := newPair(t)
	p.Exec("ALTER SYSTEM SET synchronized_standby_slots = standby")
	p.Exec("SELECT pg_reload_conf()")
	j := start(t, p.inDatabase(), p.count())
	p.awaitCounts(j)
	isConfirmed := func() string {
		return fmt.Sprintf("SELECT bool_or(confirmed_flush_lsn > '%s') FROM pg_replication_slots",
			p.Value("SELECT pg_current_wal_lsn()"))
	}
	first := isConfirmed()
	p.addEvent(2)
	p.await(first)

	// The standby gets the next event, but not its commit.
	blocker := p.Connect()
	_, err := blocker.Exec(t.Context(), "BEGIN; LOCK flyball_blobs")
	must(t, err)
	second := isConfirmed()
	p.addEvent(3)
	p.await("SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query ~ 'flyball_blobs'")
	p.await(fmt.Sprintf("SELECT bool_and(sent_lsn >= '%s') FROM pg_stat_replication", p.Value("SELECT pg_current_wal_lsn()")))
	p.lag()
	must(t, blocker.Close(t.Context()))
	p.awaitCounts(j)
	for range 3 { // the reader reports about once a second
		p.await(fmt.Sprintf("SELECT bool_or(reply_time > '%s') FROM pg_stat_replication", p.Value("SELECT now()")))
	}
	wantRows(t, p.DB, second, "f")
	p.standby.Start()
	p.await(second)
}

func TestStartWarnsOfAsynchronousStandby(t *testing.T) {
	p, other := newPair(t), pgtest.New(t, shop)
	withSinkElsewhere := func(g *dataflow.Graph) {
		postgres.Write(postgres.ReadEvents[event](postgres.Follow(g, "db", p.database), "in", "events"), "out",
			target(other, "copies"))
	}
	check := func(cfg actors.Config, build func(*dataflow.Graph), want ...string) {
		t.Helper()
		f := graphOf(build)
		g, err := f.Build(f.Params())
		must(t, err)
		r, err := actors.Resume(g, cfg)
		must(t, err)
		if !slices.EqualFunc(r.Warnings, want, strings.Contains) {
			t.Errorf("got the warnings %q, want %q", r.Warnings, want)
		}
	}
	check(p.inDatabase(), p.count())
	check(p.inDirectory(), p.count(), "synchronized_standby_slots", `database of step "copies"`)
	check(p.inDatabase(), withSinkElsewhere, `step "out" may have to repeat`, "synchronized_standby_slots")
	p.Exec("ALTER SYSTEM SET synchronous_standby_names = '*'")
	p.Exec("SELECT pg_reload_conf()")
	p.await("SELECT bool_or(sync_state = 'sync') FROM pg_stat_replication")
	check(p.inDatabase(), withSinkElsewhere, "synchronized_standby_slots")
}

// A dump has the state and the keys of the events, but its tables have other OIDs.
func TestRestoredDumpWithStateInDatabase(t *testing.T) {
	p := newPair(t)
	cfg := p.inDatabase()
	j := start(t, cfg, p.count(postgres.AutoReread()))
	p.awaitCounts(j)
	dump := filepath.Join(t.TempDir(), "dump.sql")
	must(t, exec.Command(pgserver.Program(t, "pg_dump"), "-f", dump, p.primary.URL()).Run())
	p.addEvent(lostCustomer)
	p.awaitCounts(j)

	restored := pgserver.Start(t)
	pgserver.SQL(t, restored.URL(), "CREATE TABLE other ()")
	must(t, exec.Command(pgserver.Program(t, "psql"), "-Xq", "-f", dump, restored.URL()).Run())
	p.primary.Crash()
	p.switchTo(restored)
	p.addEvent(2)
	err := j.wait()
	wantPermanent(t, err, "is another table")
	p.awaitCounts(start(t, withRemedy(t, cfg, err), p.count(postgres.AutoReread())))
	p.wantNothingLostShown()
}
