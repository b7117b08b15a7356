package tiers

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestBucketBesideFlow checks that the state passes through the bucket, and that no request is for a flow's objects.
func TestBucketBesideFlow(t *testing.T) {
	store, old := blobtest.NewMemory(), scratchPrefix+ulid.MustNewDefault(time.Now().Add(-48*time.Hour)).String()
	kept := []string{"checkpoints/1", scratchPrefix + "mine/packs/1", ScratchName() + "/packs/1", old + "x/1"}
	for _, name := range append(kept, old+"/packs/1") {
		store.Set(name, []byte("state"))
	}
	store.Before(func(_ context.Context, op blobtest.Op, name string) error {
		if !strings.HasPrefix(name, scratchPrefix) {
			t.Errorf("a request %v is for %q", op, name)
		}
		return nil
	})

	c, err := Bucket{URL: "mem://b", Store: store, Local: t.TempDir()}.Checkpoint(t.Context(), MinBytes)
	if err != nil {
		t.Fatal(err)
	}
	for _, op := range []blobtest.Op{blobtest.Put, blobtest.Get} {
		if n := store.Bytes(op); n < c.Bytes || n > c.Bytes*11/10 {
			t.Errorf("%v: %d bytes, want the %d of the checkpoint", op, n, c.Bytes)
		}
	}
	slices.Sort(kept)
	if got := slices.Sorted(maps.Keys(store.Objects())); !slices.Equal(got, kept) {
		t.Errorf("the bucket has %q, want %q", got, kept)
	}
}

// TestBucketLatencyCounts gives each request a second. A checkpoint puts a pack and a manifest, and lists the owners.
func TestBucketLatencyCounts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		store.Before(func(context.Context, blobtest.Op, string) error { time.Sleep(time.Second); return nil })
		c, err := Bucket{URL: "mem://b", Store: store, Local: t.TempDir()}.Checkpoint(t.Context(), tinyBytes)
		if err != nil || int(c.Write.Seconds) != 3 || c.Restore.Seconds < 3 {
			t.Errorf("got %+v, %v; want 3 s for writing, and more for the restore", c, err)
		}
	})
}

// TestBucketFails lets the store fail from each request on. The measurement must end, and either remove its objects or
// name them.
func TestBucketFails(t *testing.T) {
	long.Gate(t)
	for _, failure := range []error{errors.New("it is away"), operator.Permanent(errors.New("wrong key"))} {
		for _, deletes := range []bool{true, false} {
			virtual.Test(t, func(t *testing.T) {
				for n := 1; n < 25; n += 3 {
					store := blobtest.NewMemory()
					store.Before(func(_ context.Context, op blobtest.Op, _ string) error {
						if store.Requests() < n || deletes && op == blobtest.Delete {
							return nil
						}
						return failure
					})
					_, err := Bucket{URL: "mem://b", Store: store, Local: t.TempDir()}.Checkpoint(t.Context(), 1)
					if !errors.Is(err, failure) {
						t.Fatalf("request %d: got %v, want %v", n, err, failure)
					}
					for name := range store.Objects() {
						prefix, _, _ := strings.Cut(name, "/")
						if deletes || !strings.Contains(err.Error(), "mem://b/"+prefix) {
							t.Fatalf("request %d: %s is left, and the error is %v", n, name, err)
						}
					}
				}
			})
		}
	}
}

// TestBucketInterrupted ends the context when a request has taken effect, and before its answer.
func TestBucketInterrupted(t *testing.T) {
	long.Gate(t)
	for n := 1; n < 25; n++ {
		store := blobtest.NewMemory()
		ctx, cancel := context.WithCancel(t.Context())
		store.After(func(ctx context.Context, _ blobtest.Op, _ string) error {
			if store.Requests() == n {
				cancel()
			}
			return ctx.Err()
		})
		_, err := Bucket{URL: "mem://b", Store: store, Local: t.TempDir()}.Checkpoint(ctx, 1)
		cancel()
		if left := store.Objects(); !errors.Is(err, context.Canceled) || len(left) > 0 {
			t.Fatalf("request %d: got %v, and %d objects are left", n, err, len(left))
		}
	}
}
