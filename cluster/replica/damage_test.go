package replica

import (
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/rot"
)

// A dirSource repairs a store from a replica in a directory.
type dirSource string

func (d dirSource) Manifest(_ context.Context, id uint64) (*snapshot.Manifest, error) {
	_, all, err := snapshot.ReadManifests(string(d))
	return all[slices.IndexFunc(all, func(m *snapshot.Manifest) bool { return m.ID == id })], err
}

func (d dirSource) Segments(_ context.Context, m *snapshot.Manifest) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		s, err := snapshot.View(snapshot.Config{Dir: string(d), Flow: testFlow})
		if err != nil {
			yield(nil, err)
			return
		}
		defer s.Close()
		for ref := range m.Refs() {
			if !yield(s.Read(*ref, nil)) {
				return
			}
		}
	}
}

// TestDamageDoesNotSpread damages each file of an open store in each way, and sends it to its good replica again.
// The replica must stay whole. After a repair, the store alone must suffice for a new one.
func TestDamageDoesNotSpread(t *testing.T) {
	t.Parallel()
	damages := map[string]func(t *testing.T, path string){
		"removed": func(t *testing.T, path string) { rot.Remove(t, path) },
		"changed": func(t *testing.T, path string) { rot.Flip(t, path, earlyOffset(t, path)) },
		"truncated": func(t *testing.T, path string) {
			if err := os.Truncate(path, earlyOffset(t, path)); err != nil {
				t.Fatal(err)
			}
		},
	}
	const sealed, active = "volume-00000001/", "volume-00000002/"
	for _, name := range []string{
		"FLYBALL", "CATALOGUE", "checkpoint-00000003", sealed, sealed + "000001.vlog", sealed + "000001.sst",
		sealed + "MANIFEST", sealed + "SEAL", active, active + "000001.vlog", active + "writing/00001.mem",
	} {
		for how, damage := range damages {
			if strings.HasSuffix(name, "/") && how != "removed" {
				continue
			}
			t.Run(how+"/"+name, func(t *testing.T) {
				long.Sample(t, 3)
				testDamage(t, func(dir string) { damage(t, filepath.Join(dir, name)) })
			})
		}
	}
}

// earlyOffset returns an offset near the start of a file. Badger's manifest may have only 16 bytes.
func earlyOffset(t *testing.T, path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return min(20, info.Size()-1)
}

func testDamage(t *testing.T, damage func(dir string)) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	old, o := receive(t, t.TempDir()), openOwner(t, t.TempDir())
	o.mustCheckpoint(1000, 0, 1, 2)
	must(o.Close())
	cold := o.current
	o = openOwner(t, o.dir)
	o.current = cold
	o.replicateTo(1, old.dial)
	o.mustCheckpoint(1000, 3, 4)
	last := o.mustCheckpoint(20, 5) // in the log of keys
	o.RemoveReplica(o.sender)

	damage(o.dir)
	again := NewSender(Config{Job: testJob, Store: o.ID(), Epoch: 2, Open: old.dial})
	if err := o.AddReplica(again); err != nil && !errors.As(err, new(snapshot.Damage)) {
		t.Errorf("got %v, want an error that blames the store", err)
	}
	o.RemoveReplica(again)
	must(again.Close())
	if got := old.checkReplica(t, o.ID()); !slices.Contains(got, last) {
		t.Fatalf("the old replica has the checkpoints %d, want %d", got, last)
	}

	o.SetSource(t.Context(), dirSource(old.Replicas(testJob)[0].Dir))
	must(o.Repair(t.Context()))
	must(o.Close())
	must(snapshot.ScrubDir(t.Context(), o.dir, nil, snapshot.FullSpeed))
	fresh := receive(t, t.TempDir())
	openOwner(t, o.dir).replicateTo(3, fresh.dial)
	if got := fresh.checkReplica(t, o.ID()); !slices.Contains(got, last) {
		t.Errorf("the new replica has the checkpoints %d, want %d", got, last)
	}
}

func (d dirSource) Log(_ context.Context, checkpoint uint64, _ func([]byte) bool) ([]byte, error) {
	return snapshot.ReadLogFile(string(d), checkpoint)
}
