package actors

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A new host can get the latest checkpoint before its attempt takes one: from the fold of a log, or from a download.
// It may lead from then on, so it must know the savepoints.

// runPastSavepoint starts a job, and returns a second after it has taken a savepoint.
func runPastSavepoint(t *testing.T, cfg Config, build func(*dataflow.Graph)) (r *running, savepoint uint64) {
	r = runJob(t, cfg, build)
	time.Sleep(time.Second)
	savepoint, err := r.Savepoint(t.Context(), "keep")
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
	synctest.Wait()
	return r, savepoint
}

// resumeWithNewHost resumes a job on two hosts. Before the attempt deploys its tasks, the new one must have a savepoint
// and a later checkpoint.
func resumeWithNewHost(t *testing.T, cfg Config, build func(*dataflow.Graph), savepoint uint64) {
	checked := make(chan struct{})
	cfg.Hosts, cfg.Faults = 2, func(point string) {
		if point == env.BeforeRecover {
			<-checked
		}
	}
	r := runJob(t, cfg, build)
	time.Sleep(time.Second)

	_, manifests, err := snapshot.ReadManifests(filepath.Join(cfg.Dir, "host-2"))
	var got []uint64
	for _, m := range manifests {
		got = append(got, m.ID)
	}
	if err != nil || newestOf(got) <= savepoint || !slices.Contains(got, savepoint) {
		t.Errorf("the new host has the checkpoints %v, %v; want savepoint %d and a later one", got, err, savepoint)
	}
	close(checked)
	r.end(true)
}

func TestFoldBringsSavepoints(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		out, latest := newFreshLedger(), uint64(0)
		confirm := func(_ context.Context, id uint64, _ []string) error {
			latest = id
			return nil
		}
		cfg := Config{Dir: t.TempDir(), Hosts: 1, CommitGap: freshGap}
		cfg.Epoch = &Epoch{StateID: "job", Number: 1, ConfirmDurable: confirm}
		r, savepoint := runPastSavepoint(t, cfg, out.build)
		r.Cancel()
		r.halt()

		cfg.Epoch = &Epoch{StateID: "job", Number: 2, Durable: latest, ConfirmDurable: confirm}
		resumeWithNewHost(t, cfg, out.build, savepoint)
	})
}

func TestDownloadBringsSavepoints(t *testing.T) {
	t.Parallel()
	virtual.Test(t, func(t *testing.T) {
		build := countSlowly(newLedger[operator.Entry[int, int64]]())
		cfg := Config{Dir: t.TempDir(), Hosts: 1, Bucket: &Bucket{Store: blobtest.NewMemory(), URL: "mem://flow"}}
		r, savepoint := runPastSavepoint(t, cfg, build)
		r.end(true)

		elsewhere := cfg
		elsewhere.Dir = t.TempDir()
		r = runJob(t, elsewhere, build)
		time.Sleep(100 * time.Millisecond)
		r.end(true)

		resumeWithNewHost(t, cfg, build, savepoint)
	})
}

// TestUnreadSavepointIsNotSkipped fails the read of a savepoint's manifest, which says nothing about the savepoint.
func TestUnreadSavepointIsNotSkipped(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		build := countSlowly(newLedger[operator.Entry[int, int64]]())
		r, savepoint := runPastSavepoint(t, Config{Dir: t.TempDir(), Hosts: 1}, build)
		remove := failpoint.Handle(func(_, path string) error {
			if filepath.Base(path) == fmt.Sprintf("checkpoint-%08d", savepoint) {
				return syscall.EMFILE
			}
			return nil
		})
		_, err := sendSavepoints(t.Context(), r.Job, 0, nil)
		remove()
		if !errors.Is(err, syscall.EMFILE) {
			t.Errorf("got %v, want %v", err, syscall.EMFILE)
		}
		r.end(true)
	})
}
