//go:build linux

package sinktest

import (
	"fmt"
	"testing"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

// TestUpdatesTakeNoIDs updates rows in backfills, including one whose statement is halved for a refused update.
func TestUpdatesTakeNoIDs(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, `CREATE EXTENSION citext; CREATE SEQUENCE shared; CREATE SEQUENCE hidden;
		CREATE DOMAIN ticket AS int DEFAULT nextval('shared');
		CREATE FUNCTION next_id() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN nextval('hidden'); END $$`)
	for i, columns := range []string{
		"id serial, k text", "id int GENERATED ALWAYS AS IDENTITY, k text", "id ticket, k text",
		"id int DEFAULT next_id(), k text", "id serial, k citext",
	} {
		to := target(db, fmt.Sprint("counts", i))
		to.Key = "k"
		db.Exec("CREATE TABLE " + to.Table + " (" + columns + " UNIQUE, n int CHECK (n < 100), PRIMARY KEY (id))")
		must(t, upsert(t, to, set("a", 1), set("b", 1)))
		must(t, upsert(t, to, set("a", 2), set("b", 2), set("c", 2)))
		j := start(t, actors.Config{CheckpointInterval: -1}, func(g *dataflow.Graph) {
			rows := tableOf(g, "in", set("a", 3), set("b", 100), set("c", 3), set("d", 3))
			postgres.WriteTable(rows, "out", to, dataflow.OnRefused(dataflow.Drop))
		})
		must(t, j.wait())
		wantRows(t, db, "TABLE "+to.Table+" ORDER BY id", "1|a|3", "2|b|2", "3|c|3", "4|d|3")
	}

	db.Exec("CREATE TABLE seen (id serial PRIMARY KEY, k text UNIQUE)")
	to := target(db, "seen")
	to.Key = "k"
	must(t, upsert(t, to, set("a", struct{}{})))
	must(t, upsert(t, to, set("a", struct{}{}), set("b", struct{}{})))
	wantRows(t, db, "TABLE seen ORDER BY id", "1|a", "2|b")
}
