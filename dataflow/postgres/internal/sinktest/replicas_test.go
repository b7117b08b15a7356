//go:build linux

package sinktest

import (
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// TestStandbyBesidePendingCommit checks a start while the store has a checkpoint that the ledger lacks.
func TestStandbyBesidePendingCommit(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables, "ALTER TABLE charges ADD PRIMARY KEY (id)")
	cfg, build := newState(t), charging(postgres.Database{URL: db.Owner}, "charges")
	cfg.Bucket = &actors.Bucket{Store: blobtest.NewMemory(), URL: "mem://store", IsLeased: true}
	leader := start(t, cfg, build).awaitValue(db, "TABLE charges", "0|a")
	_, err := db.Connect().Exec(t.Context(), "BEGIN; INSERT INTO charges VALUES (1, 'in the way')")
	must(t, err)
	db.Exec("INSERT INTO items VALUES (1, 'b')")
	leader.awaitValue(db, `SELECT count(*) FROM pg_stat_activity
		WHERE datname = current_database() AND wait_event = 'transactionid'`, "1")

	f := graphOf(build)
	g, err := f.Build(f.Params())
	must(t, err)
	cfg.Dir = t.TempDir()
	_, err = actors.Resume(g, cfg)
	must(t, err)
}

func TestStartAfterDrain(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, chargeTables)
	cfg, build := newState(t), charging(postgres.Database{URL: db.Owner}, "charges")
	drained := start(t, cfg, build).awaitValue(db, "TABLE charges", "0|a")
	drained.Drain()
	must(t, drained.wait())
	must(t, start(t, cfg, build).wait())
	wantRows(t, db, slots, "0")
}

// TestCopyOfState starts a state on another database of the server, and follows both remedies.
func TestCopyOfState(t *testing.T) {
	t.Parallel()
	db, staging := pgtest.New(t, chargeTables), pgtest.New(t, chargeTables)
	cfg, build := newState(t), charging(postgres.Database{URL: staging.Owner})
	start(t, cfg, charging(postgres.Database{URL: db.Owner}, "charges")).awaitValue(db, "TABLE charges", "0|a").end()
	cfg.Reread = []string{"all"}
	err := start(t, cfg, build).refusal()
	wantPermanent(t, err, "leave that slot alone")

	named := newState(t)
	named.Identity.Name = "staging"
	start(t, named, build).awaitValue(staging, slots, "1")
	mend(t, db, err)
	start(t, cfg, build).awaitValue(staging, slots, "2")
}
