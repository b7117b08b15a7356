package node

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/cluster/tiers"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestTiers measures all tiers of a node while a job runs. Nothing may be left, and the job must not notice.
func TestTiers(t *testing.T) {
	long.Gate(t)
	simulate(t, testTiers)
}

func testTiers(t *testing.T) {
	shared := t.TempDir()
	tc := startClusterWith(t, func(c *Config) { c.Cluster.CopiesDir = shared }, "a", "b", "c")
	before := tc.run("a", "x")
	list, err := tc.client("a").ListTiers(t.Context(), &nodev1.ListTiersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	r, err := tiers.Read(strings.NewReader(list.Json))
	if err != nil {
		t.Fatal(err)
	}

	var names []string
	for _, tier := range r.Tiers {
		names = append(names, tier.Name)
		var c tiers.Checkpoint
		a, err := tc.client("a").MeasureTier(t.Context(), &nodev1.MeasureTierRequest{Tier: tier.Name, Bytes: 98_000})
		if err != nil || json.Unmarshal([]byte(a.Json), &c) != nil || c.Entries != 1000 || len(tier.Notes) != 1 {
			t.Errorf("%+v: got %v, %v; want 1000 entries and a note on the job", tier, a, err)
		}
	}
	if want := []string{"node a", "node a, replica of c", "node a, shared " + shared}; !slices.Equal(names, want) {
		t.Errorf("the tiers are %q, want %q", names, want)
	}
	for _, dir := range []string{tc.dir, shared} {
		_ = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { // the job removes files meanwhile
			if strings.Contains(path, "flyball-tiers-") {
				t.Errorf("%s is left", path)
			}
			return nil
		})
	}

	send := &nodev1.SendCheckpointRequest{Replica: tiers.ScratchName(), Bytes: 1}
	checkRefused(t, errOf(tc.client("a").SendCheckpoint(t.Context(), send)), connect.CodePermissionDenied, "only nodes")
	checkRefused(t, errOf(tc.client("a").MeasureTier(t.Context(), &nodev1.MeasureTierRequest{Tier: shared, Bytes: 1})),
		connect.CodeNotFound, "no tier")

	tc.savepoint("a", "x")
	if after := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING); after.Run != before.Run {
		t.Errorf("the job has gone from epoch %d to %d", before.Run, after.Run)
	}
	tc.finish("a", "x")
}

// TestTiersAfterKill starts a node with the files of measurements that were under way.
func TestTiersAfterKill(t *testing.T) { simulate(t, testTiersAfterKill) }

func testTiersAfterKill(t *testing.T) {
	tc := startCluster(t, "a")
	tc.stop("a")
	own := filepath.Join(tc.dir, "a", "."+tiers.ScratchName())
	replica := filepath.Join(tc.dir, "a", "copies", tiers.ScratchName())
	if err := errors.Join(os.Mkdir(own, 0o777), os.MkdirAll(filepath.Join(replica, "store"), 0o777)); err != nil {
		t.Fatal(err)
	}
	tc.start("a", nil)
	for _, dir := range []string{own, replica} {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s is left: %v", dir, err)
		}
	}
}
