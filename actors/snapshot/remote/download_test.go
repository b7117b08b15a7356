package remote

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestUnreadSavepoint fails the read of a savepoint that only the writer's host has. Unless the savepoint is damaged,
// no other host may get the head without it.
func TestUnreadSavepoint(t *testing.T) {
	for _, fault := range []error{syscall.EMFILE, syscall.EIO, volume.ErrChecksum} {
		t.Run(fault.Error(), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				store := blobtest.NewMemory()
				check(t, newTeam(t, store, store).checkpoint(2))
				x := newTeam(t, store, store)
				info := snapshot.Info{ID: 1, Generation: x.cfg.Generation, Kind: snapshot.Savepoint}
				check(t, x.cfg.Store.Publish(&snapshot.Manifest{Info: info, Flow: "f"}))

				remove := failpoint.Handle(func(_, path string) error {
					if strings.HasSuffix(path, "checkpoint-00000001") {
						return fault
					}
					return nil
				})
				err := x.download()
				remove()
				if errors.Is(fault, volume.ErrChecksum) {
					if err != nil || !strings.Contains(x.log.String(), "checkpoint=1") {
						t.Errorf("got %v and the log %q, want only a log of the damage", err, &x.log)
					}
					return
				}

				other := x.couriers["b"].Store
				if !errors.Is(err, fault) || !errors.Is(err, ErrInterrupted) || len(other.List()) > 0 {
					t.Fatalf("got %v, and host b has %v; want an interrupted download", err, other.List())
				}
				x.resume(2)
				must[*snapshot.Manifest](t)(other.Load(1))
			})
		})
	}
}
