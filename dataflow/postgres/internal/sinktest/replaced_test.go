//go:build linux

package sinktest

import (
	"bytes"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
)

const partitioned = `CREATE TABLE t (id bigint PRIMARY KEY, size bigint) PARTITION BY RANGE (id);
	CREATE UNLOGGED TABLE part PARTITION OF t DEFAULT`

func TestUnloggedTarget(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, partitioned)
	flow := func(g *dataflow.Graph) { postgres.WriteTable(tableOf(g, "in", set(1, 2)), "out", target(db, "t")) }
	warnings := func() (ofPlan, ofStart string) {
		f := graphOf(flow)
		g, err := f.Build(f.Params())
		must(t, err)
		preview, err := actors.Resume(g, actors.Config{Dir: t.TempDir()})
		must(t, err)
		var log bytes.Buffer
		must(t, start(t, actors.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}, flow).wait())
		return strings.Join(preview.Warnings, "\n"), log.String()
	}

	ofPlan, ofStart := warnings()
	remedy := regexp.MustCompile(`is unlogged.*run: (.*)`).FindStringSubmatch(ofPlan)
	if remedy == nil || !strings.Contains(ofStart, remedy[1]) {
		t.Fatalf("the plan warns of %q, and the start of %q", ofPlan, ofStart)
	}
	db.Exec(remedy[1])
	if ofPlan, ofStart = warnings(); strings.Contains(ofPlan+ofStart, "is unlogged") {
		t.Errorf("after the remedy, the plan warns of %q, and the start of %q", ofPlan, ofStart)
	}
}

// TestTruncatedPartitions truncates a table without files, while the flow writes only to another key.
func TestTruncatedPartitions(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, partitioned)
	j := start(t, actors.Config{Dir: t.TempDir(), CheckpointInterval: 20 * time.Millisecond}, func(g *dataflow.Graph) {
		all := gen.Sequence(g, "in", -1, gen.Rate[int64](50), gen.Splits[int64](1))
		latest := dataflow.Upsert(dataflow.KeyBy(all, "key", func(i int64) int64 { return min(i, 2) }), "latest",
			func(i int64) (sized, bool) { return sized{i}, true })
		postgres.WriteTable(latest, "out", target(db, "t"))
	})
	hasAll := func() bool { return db.Value("SELECT count(*) FROM t") == "3" }
	j.await("all keys", hasAll)
	db.Exec("TRUNCATE t")
	j.await("the fill", hasAll)
}

// TestAppendsOfStoppedState runs a job twice without state, and then under another name.
func TestAppendsOfStoppedState(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t, "CREATE TABLE t (n bigint)")
	for i, name := range []string{"job", "job", "job2"} {
		var log bytes.Buffer
		cfg := actors.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}
		cfg.Identity.Name = name
		must(t, start(t, cfg, func(g *dataflow.Graph) {
			postgres.Write(gen.Sequence(g, "in", 1), "out", target(db, "t"))
		}).wait())
		if strings.Contains(log.String(), "writes that output again") != (i == 1) {
			t.Errorf("run %d has logged:\n%s", i, &log)
		}
	}
}
