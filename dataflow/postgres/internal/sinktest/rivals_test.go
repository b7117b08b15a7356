//go:build linux

package sinktest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/rival"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

const (
	chargeTables = `CREATE TABLE items (id bigserial PRIMARY KEY, name text); INSERT INTO items VALUES (0, 'a');
		CREATE TABLE charges (LIKE items); CREATE TABLE others (LIKE items); CREATE TABLE t (n bigint)`
	slots        = "SELECT count(*) FROM pg_replication_slots WHERE database = current_database()"
	publications = "SELECT count(*) FROM pg_publication"
	ledgerStates = "SELECT count(DISTINCT state) FROM flyball_ledger WHERE step NOT LIKE '% (lease)'"
)

// charging appends the rows of the table items to some tables.
func charging(db postgres.Database, tables ...string) func(*dataflow.Graph) {
	return func(g *dataflow.Graph) {
		items := postgres.ReadEvents[item](postgres.Follow(g, "feed", db), "items", "items")
		dataflowtest.Collect(items, "seen")
		for _, table := range tables {
			postgres.Write(items, table, postgres.Target{Database: db, Table: table})
		}
	}
}

// newState returns the configuration of a replica with an empty disk.
func newState(t *testing.T) actors.Config {
	return actors.Config{Dir: t.TempDir(), CheckpointInterval: 50 * time.Millisecond}
}

func (j *job) awaitValue(db pgtest.DB, query, want string) *job {
	j.t.Helper()
	j.await(want+" from "+query, func() bool { return db.Value(query) == want })
	return j
}

func (j *job) awaitTrouble(text string) {
	j.t.Helper()
	j.await("a trouble with "+text, func() bool { return strings.Contains(fmt.Sprint(j.Stats().Troubles), text) })
}

func (j *job) end() {
	j.t.Helper()
	j.stop()
	must(j.t, j.wait())
}

// refusal returns the error of a start, or nil when the job has taken a checkpoint.
func (j *job) refusal() error {
	if wait.Until(j.done, func() (bool, any) { return j.Stats().Checkpoints.Completed > 0, "a checkpoint" }) == nil {
		return nil
	}
	j.stop()
	return j.wait()
}

// TestReplicasAtOnce lets three new states pass their checks, and then start together.
func TestReplicasAtOnce(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"reads", "writes", "both"} {
		t.Run(kind, func(t *testing.T) {
			db := pgtest.New(t, chargeTables)
			at := postgres.Database{URL: db.Owner}
			build := map[string]func(*dataflow.Graph){
				"reads": charging(at), "writes": counting(db, 1), "both": charging(at, "charges", "others"),
			}[kind]
			var checked sync.WaitGroup
			checked.Add(3)
			var all []*job
			for range 3 {
				cfg := newState(t)
				cfg.Events.Checked = func() { checked.Done(); checked.Wait() }
				all = append(all, start(t, cfg, build))
			}
			all = slices.DeleteFunc(all, func(j *job) bool {
				err := j.refusal()
				if err != nil {
					wantPermanent(t, err, `another state of job "test"`)
				}
				return err != nil
			})
			if len(all) != 1 {
				t.Fatalf("%d replicas run, want 1", len(all))
			}
			if kind != "writes" {
				all[0].awaitValue(db, slots, "1")
				wantRows(t, db, publications, "1")
			}
			if kind != "reads" {
				all[0].awaitValue(db, "SELECT n FROM t UNION ALL SELECT id FROM charges", "0")
				wantRows(t, db, ledgerStates, "1")
			}
		})
	}
}

// TestOneStateIsFirst has the race of TestReplicasAtOnce many times.
func TestOneStateIsFirst(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conns := [...]*pgx.Conn{db.Connect(), db.Connect(), db.Connect()}
	for round := range 200 {
		var entering sync.WaitGroup
		var firsts atomic.Int32
		for i, conn := range conns {
			entering.Go(func() {
				claim := rival.Claim{Job: operator.Job{Name: fmt.Sprint(round)}, State: fmt.Sprint(i)}
				if census, err := claim.Enter(t.Context(), conn); err != nil {
					t.Error(err)
				} else if len(census.Rivals()) == 0 {
					firsts.Add(1)
				}
			})
		}
		entering.Wait()
		if n := firsts.Load(); n != 1 {
			t.Fatalf("round %d: %d states have found no rival, want 1", round, n)
		}
	}
}

// TestLostDisk deploys on new disks while a stopped state has its slot, and follows the remedy for a takeover.
func TestLostDisk(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables)
	at := postgres.Database{URL: db.Owner}
	start(t, newState(t), charging(at)).awaitValue(db, slots+" AND confirmed_flush_lsn IS NOT NULL", "1").end()
	start(t, newState(t), charging(at, "charges")).awaitValue(db, "TABLE charges", "0|a").end()

	const hasSlot = "has the replication slot"
	wantPermanent(t, start(t, newState(t), charging(at)).refusal(), hasSlot)
	wantPermanent(t, start(t, newState(t), charging(at, "charges")).refusal(), hasSlot)
	next, release := newState(t), charging(at, "others", "charges")
	wantPermanent(t, start(t, next, release).refusal(), hasSlot)
	db.Exec("UPDATE flyball_ledger SET flow = 'test'") // as earlier releases have it
	err := start(t, next, release).refusal()
	wantRows(t, db, publications, "2")
	wantRows(t, db, ledgerStates, "1")

	mend(t, db, err)
	start(t, next, release).awaitValue(db, "TABLE others", "0|a")
	wantRows(t, db, slots, "2")
}

func TestOtherJobsStart(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables)
	at, named, variant := postgres.Database{URL: db.Owner}, newState(t), newState(t)
	named.Identity.Name, variant.Identity.Variant = "named", "other parameters"
	const charges = "SELECT count(*) FROM charges"
	start(t, newState(t), charging(at, "charges")).awaitValue(db, charges, "1")
	unrelated := []*job{
		start(t, newState(t), charging(at, "others")).awaitValue(db, "TABLE others", "0|a"),
		start(t, named, charging(at, "charges")).awaitValue(db, charges, "2"),
	}
	start(t, variant, charging(at, "charges")).awaitValue(db, charges, "3").awaitTrouble("with other parameters")
	for _, j := range unrelated {
		if got := fmt.Sprint(j.Stats().Troubles); strings.Contains(got, "another state") {
			t.Errorf("another job has the troubles %s", got)
		}
	}
}

func TestExistingStatesGoOn(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables)
	cfg, build := newState(t), counting(db, 1)
	start(t, cfg, build).awaitValue(db, "TABLE t", "0").end()
	second := start(t, newState(t), build).awaitValue(db, "TABLE t", "0\n0")
	first := start(t, cfg, build)
	first.awaitTrouble("writes to table public.t")
	second.end()

	// The state shows again after it has lost its connection.
	db.Exec(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE datname = current_database() AND application_name = 'flyball'`)
	first.await("the end of the trouble", func() bool { return len(first.Stats().Troubles) == 0 })
	wantPermanent(t, start(t, newState(t), build).refusal(), "writes to table public.t")
}

// TestOtherParametersBeforeFirstCheckpoint must not leave the slot of the first start behind.
func TestOtherParametersBeforeFirstCheckpoint(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables)
	cfg, build := newState(t), charging(postgres.Database{URL: db.Owner}, "charges")
	failed := start(t, actors.Config{Dir: cfg.Dir, CheckpointInterval: -1}, build)
	failed.awaitValue(db, slots+" AND confirmed_flush_lsn IS NOT NULL", "1").Cancel()
	failed.wait()
	must(t, wait.Until(nil, func() (bool, any) { return db.Value(slots+" AND active") == "0", "a free slot" }))

	cfg.Identity.Variant = "corrected"
	start(t, cfg, build).awaitValue(db, "TABLE charges", "0|a")
	wantRows(t, db, slots, "1")
	wantRows(t, db, publications, "1")
}

func TestOtherJobDeletesRows(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables, "ALTER TABLE others ADD PRIMARY KEY (id)")
	at := postgres.Database{URL: db.Owner}
	var jobs []*job
	for _, name := range []string{"first", "second"} {
		cfg := newState(t)
		cfg.Identity.Name = name
		jobs = append(jobs, start(t, cfg, func(g *dataflow.Graph) {
			feed := postgres.Follow(g, "feed", at)
			rows := postgres.ReadTable[int64, struct{ Name string }](feed, "items", "items", postgres.FixedKeys())
			postgres.WriteTable(rows, "copy", postgres.Target{Database: at, Table: "others", Others: postgres.DeleteOthers})
		}))
	}
	for _, j := range jobs {
		j.awaitTrouble("deletes the rows of others")
	}
}
