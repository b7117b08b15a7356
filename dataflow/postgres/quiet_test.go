//go:build linux

package postgres_test

import (
	"context"
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/postgres"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/blobs"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// TestIdleFlow follows the database of its own checkpoints, with a publication that has their table. It needs a server
// whose WAL no other test moves. Frequent reviews of the catalog must not wake the flow either.
func TestIdleFlow(t *testing.T) {
	t.Parallel()
	db := pgtest.At(t, pgserver.Start(t).URL())
	db.Exec("CREATE TABLE t (id int PRIMARY KEY, n int); CREATE TABLE other (n int)")
	db.Exec("CREATE PUBLICATION p FOR ALL TABLES")
	g, err := dataflow.Define("idle", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		feed := postgres.Follow(g, "db", postgres.Database{URL: db.Owner}, postgres.Publication("p"),
			postgres.SmallSteps(1000))
		dataflow.Serve(postgres.ReadTable[int64, struct{ N *int64 }](feed, "t", "t"), "rows")
	}).Build(&struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	address, _ := url.Parse(db.URL)
	store, err := postgres.Blobs(address)
	if err != nil {
		t.Fatal(err)
	}
	defer store.(*blobs.Store).CloseIdleConnections()
	job, err := actors.New(g, actors.Config{
		Bucket: &actors.Bucket{Store: store, URL: db.URL}, SkipUnchanged: true,
		CheckpointInterval: 100 * time.Millisecond, CommitGap: time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer job.Close()
		if err := job.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	defer func() { cancel(); <-ended }()

	var uploaded, since int64
	if err := wait.Until(ended, func() (bool, any) {
		s := job.Stats()
		if c := s.Checkpoints; c.Bucket.Uploaded != uploaded || len(s.Holds) > 0 {
			uploaded, since = c.Bucket.Uploaded, c.Completed
		}
		return s.Checkpoints.Completed >= since+30, "the flow keeps writing"
	}); err != nil {
		t.Fatal(err)
	}

	before := db.Value("SELECT pg_current_wal_lsn()")
	db.Exec("INSERT INTO other SELECT generate_series(1, 30000)")
	if err := wait.Until(ended, func() (bool, any) {
		query := fmt.Sprintf("SELECT confirmed_flush_lsn > '%s' FROM pg_replication_slots", before)
		return db.Value(query) == "t", "the slot stands still"
	}); err != nil {
		t.Error(err)
	}
}
