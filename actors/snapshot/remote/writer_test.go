package remote

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// A site is a state directory with its writer. Its state has one segment for each key group.
type site struct {
	t      *testing.T
	store  *snapshot.Store
	writer *Writer
	refs   []snapshot.Ref
	want   [][]byte
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		check(t, err)
		return v
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newSite claims a bucket with an empty directory, and downloads its head.
func newSite(t *testing.T, store blob.Store) *site {
	ctx, b := t.Context(), New(store, "mem://b", slog.New(slog.DiscardHandler))
	s := &site{t: t, store: must[*snapshot.Store](t)(snapshot.Open(snapshot.Config{Dir: t.TempDir(), Flow: "f"}))}
	t.Cleanup(func() { check(t, s.store.Close()) })
	g := must[snapshot.Generation](t)(s.store.Begin(ctx, must[*Survey](t)(b.Survey(ctx)).Generation()+1))
	id := snapshot.Identity{Flow: "f"}
	s.writer = must[*Writer](t)(b.Claim(ctx, Config{
		Generation: g, Store: s.store, Identity: id, Retain: 3,
		Read: func(_ context.Context, _ *snapshot.Manifest, r snapshot.Ref) ([]byte, error) {
			return s.store.Read(r, nil)
		},
	}))
	must[bool](t)(s.writer.Download(ctx, Local{Identity: id}, func(Progress) {}))
	return s
}

// checkpoint replaces the segments of some key groups, and uploads the checkpoint.
func (s *site) checkpoint(changes map[int][]byte) *snapshot.Manifest {
	ctx, g, n := s.t.Context(), s.writer.cfg.Generation, s.store.NextCheckpoint()
	w := must[*snapshot.Writer](s.t)(s.store.NewWriter(g, n, "t", nil))
	for group := range len(s.refs) + len(changes) {
		data, ok := changes[group]
		if !ok {
			continue
		}
		if group == len(s.refs) {
			s.refs, s.want = append(s.refs, snapshot.Ref{}), append(s.want, nil)
		}
		s.refs[group] = must[snapshot.Ref](s.t)(w.Put(snapshot.Segment{KeyGroup: uint16(group)}, data))
		s.want[group] = data
	}
	m := cloneSegments(&snapshot.Manifest{
		Info: snapshot.Info{ID: n, Generation: g}, Flow: "f",
		Tasks: []snapshot.TaskSnapshot{{States: []snapshot.StateSnapshot{{Segments: s.refs}}}},
	})
	check(s.t, errors.Join(w.Flush(), s.writer.Prepare(ctx, m), s.store.Publish(m), s.writer.Publish(ctx, m),
		s.writer.Collect(ctx), s.store.Collect(ctx)))
	return m
}

// checkResume resumes on a new directory, which must have the site's state.
func (s *site) checkResume(store blob.Store) {
	s.t.Helper()
	next := newSite(s.t, store)
	m, _, err := next.store.Latest(nil)
	check(s.t, err)
	refs := refsOf(m)
	if len(refs) != len(s.want) {
		s.t.Fatalf("got %d segments, want %d", len(refs), len(s.want))
	}
	for i, r := range refs {
		if !bytes.Equal(must[[]byte](s.t)(next.store.Read(*r, nil)), s.want[i]) {
			s.t.Fatalf("segment %d differs", i)
		}
	}
}

func random(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

func packsIn(store *blobtest.Memory) (names []string, size int) {
	for name, content := range store.Objects() {
		if strings.HasPrefix(name, packsDir) {
			names, size = append(names, name), size+len(content)
		}
	}
	return names, size
}

// TestSpaceIsBounded changes key groups at very different rates, so that each pack keeps a few live segments for long.
func TestSpaceIsBounded(t *testing.T) {
	long.Gate(t)
	store, r := blobtest.NewMemory(), rand.New(rand.NewPCG(1, 2))
	s := newSite(t, store)
	var kept []*snapshot.Manifest
	for i := range 150 {
		changes := map[int][]byte{}
		for group := range 200 {
			if i == 0 || r.IntN(1+group*group/100) == 0 && (i < 80 || group > 100) {
				changes[group] = random(r, 1+r.IntN(500))
			}
		}
		kept = append(kept[max(0, len(kept)-2):], s.checkpoint(changes))
		distinct, needed := map[snapshot.Ref]bool{}, 0
		for _, m := range kept {
			for ref := range m.Refs() {
				if !distinct[*ref] {
					distinct[*ref], needed = true, needed+int(ref.Bytes)
				}
			}
		}
		if names, size := packsIn(store); 2*size > 5*needed || len(names) > manyPacks+4 {
			t.Fatalf("checkpoint %d: %d packs have %d bytes for %d", i, len(names), size, needed)
		}
	}
	s.checkResume(store)
}

// TestExpiredPack deletes the pack with the state that never changes, as a lifecycle rule does.
func TestExpiredPack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		s := newSite(t, store)
		s.checkpoint(map[int][]byte{0: []byte("old"), 1: []byte("a")})
		names, _ := packsIn(store)
		m := s.checkpoint(map[int][]byte{1: []byte("b")})
		store.Set(names[0], nil)

		<-time.After(auditPeriod.Get())
		check(t, s.writer.Audit(t.Context()))
		if s.writer.Covers(m) {
			t.Error("an idle flow would write nothing")
		}
		s.checkpoint(nil)
		s.checkResume(store)
	})
}

// brittle ends each download of a pack after some bytes, by an error or by silence.
type brittle struct {
	*blobtest.Memory
	gets int
}

func (b *brittle) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	body, err := b.Memory.Get(ctx, name, offset, n)
	if err != nil || !strings.HasPrefix(name, packsDir) {
		return body, err
	}
	end := iotest.ErrReader(errors.New("connection reset"))
	b.gets++
	if b.gets%2 == 0 {
		end = reader(func([]byte) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		})
	}
	return io.NopCloser(io.MultiReader(io.LimitReader(body, 1500<<10), end)), nil
}

// TestDownloadGoesOn has a pack that is larger than the window of an upload, and than what a connection delivers.
func TestDownloadGoesOn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, r, changes := blobtest.NewMemory(), rand.New(rand.NewPCG(3, 4)), map[int][]byte{}
		for group := range 20 {
			changes[group] = random(r, 1+r.IntN(400<<10))
		}
		changes[7] = random(r, int(windowBytes.Get())+1)
		s := newSite(t, store)
		s.checkpoint(changes)
		s.checkpoint(map[int][]byte{0: {1}, 9: {2}})
		s.checkResume(&brittle{Memory: store})
	})
}

func TestBodyReadsAtAnyOffset(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	s := newSite(t, blobtest.NewMemory())
	m := s.checkpoint(map[int][]byte{0: random(r, 700), 1: {1}, 2: random(r, 1500), 3: random(r, 3)})
	want := bytes.Join(s.want, nil)
	b := newBody(refsOf(m), func(ref snapshot.Ref) ([]byte, error) { return s.store.Read(ref, nil) })
	check(t, iotest.TestReader(io.NewSectionReader(b, 0, int64(len(want))), want))
}
