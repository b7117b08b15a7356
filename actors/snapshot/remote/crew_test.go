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
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

var hostNames = []string{"a", "b", "c"}

// A team is a writer on host a, and the couriers of all hosts. Key group i belongs to host i.
type team struct {
	*Writer
	t        *testing.T
	couriers map[string]*Courier
	log      bytes.Buffer
	isAlone  bool // the writer cannot read the segments of other hosts
}

// newTeam claims a bucket with empty directories. Host c reaches the bucket as ofC.
func newTeam(t *testing.T, store, ofC blob.Store) *team {
	ctx, x, holders := t.Context(), &team{t: t, couriers: map[string]*Courier{}}, map[string]string{}
	for _, name := range hostNames {
		s := must[*snapshot.Store](t)(snapshot.Open(snapshot.Config{Dir: t.TempDir(), Flow: "f"}))
		t.Cleanup(func() { check(t, s.Close()) })
		read := func(r snapshot.Ref) ([]byte, error) { return s.Read(r, nil) }
		x.couriers[name], holders[s.ID()] = &Courier{Blobs: store, URL: "mem://b", Store: s, Read: read}, name
	}
	x.couriers["c"].Blobs = ofC

	b, own := New(store, "mem://b", slog.New(slog.NewTextHandler(&x.log, nil))), x.couriers["a"].Store
	x.Writer = must[*Writer](t)(b.Claim(ctx, Config{
		Generation: must[snapshot.Generation](t)(own.Begin(ctx, must[*Survey](t)(b.Survey(ctx)).Generation()+1)),
		Store:      own, Identity: snapshot.Identity{Flow: "f", ID: "state"}, Retain: 1,
		Read: func(_ context.Context, _ *snapshot.Manifest, r snapshot.Ref) ([]byte, error) {
			if x.isAlone && r.Store != own.ID() {
				return nil, errors.New("the segment passes through the writer")
			}
			return x.couriers[holders[r.Store]].Read(r)
		},
		Hosts: Hosts{
			Self: "a", Ask: x.ask,
			Holder:    func(_ context.Context, _ *snapshot.Manifest, id string) (string, error) { return holders[id], nil },
			Placement: Placement{Others: hostNames[1:], Place: func(*snapshot.Manifest) []string { return hostNames }},
		},
	}))
	return x
}

func (x *team) ask(ctx context.Context, host string, request any) (any, error) {
	if m, ok := request.(message.SaveManifest); ok {
		return message.Done{}, x.couriers[host].Store.Replace(m.Replace, m.Manifest)
	}
	return x.couriers[host].Handle(ctx, request)
}

func segmentOf(checkpoint uint64, group int) []byte {
	return random(rand.New(rand.NewPCG(checkpoint, uint64(group))), int(spreadBytes.Get()/2))
}

// write stores a new segment on each host.
func (x *team) write(n uint64) *snapshot.Manifest {
	g, state := x.cfg.Generation, snapshot.StateSnapshot{}
	for i, name := range hostNames {
		s := x.couriers[name].Store
		check(x.t, s.Join(x.t.Context(), g))
		w := must[*snapshot.Writer](x.t)(s.NewWriter(g, n, "t", nil))
		ref, err := w.Put(snapshot.Segment{KeyGroup: uint16(i)}, segmentOf(n, i))
		check(x.t, errors.Join(err, w.Flush()))
		state.Segments = append(state.Segments, ref)
	}
	return &snapshot.Manifest{
		Info: snapshot.Info{ID: n, Generation: g}, Flow: "f",
		Tasks: []snapshot.TaskSnapshot{{States: []snapshot.StateSnapshot{state}}},
	}
}

func (x *team) checkpoint(n uint64) error {
	ctx, m := x.t.Context(), x.write(n)
	return errors.Join(x.Prepare(ctx, m), x.Publish(ctx, m), x.Collect(ctx))
}

func (x *team) download() error {
	_, err := x.Download(x.t.Context(), Local{Identity: x.cfg.Identity}, func(Progress) {})
	return err
}

// resume downloads the head, and checks that each host has its segment of a checkpoint.
func (x *team) resume(n uint64) *team {
	x.t.Helper()
	check(x.t, x.download())
	for i, name := range hostNames {
		c := x.couriers[name]
		m := must[*snapshot.Manifest](x.t)(c.Store.Load(n))
		if !bytes.Equal(must[[]byte](x.t)(c.Read(*refsOf(m)[i])), segmentOf(n, i)) {
			x.t.Fatalf("the segment of host %s differs", name)
		}
	}
	return x
}

// A gated store calls a function before it puts or gets an object.
type gated struct {
	blob.Store
	gate func(context.Context) error
}

func (g gated) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	if err := g.gate(ctx); err != nil {
		return err
	}
	return g.Store.Put(ctx, name, body, size)
}

func (g gated) Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error) {
	if err := g.gate(ctx); err != nil {
		return nil, err
	}
	return g.Store.Get(ctx, name, offset, n)
}

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// TestHostWithoutBucket has a host that cannot use the bucket. The writer stands in with a warning, until it can.
func TestHostWithoutBucket(t *testing.T) {
	long.Gate(t)
	failing := func(err error) func(blob.Store) blob.Store {
		return func(s blob.Store) blob.Store { return gated{s, func(context.Context) error { return err }} }
	}
	for why, reach := range map[string]func(blob.Store) blob.Store{
		"access denied":        failing(operator.Permanent(errors.New("access denied"))),
		"connection reset":     failing(errors.New("connection reset")),
		"no answer":            func(s blob.Store) blob.Store { return gated{s, hang} },
		"that the leader uses": func(blob.Store) blob.Store { return blobtest.NewMemory() },
		"deadline exceeded": func(blob.Store) blob.Store {
			s := blobtest.NewMemory()
			s.Before(func(ctx context.Context, _ blobtest.Op, _ string) error { return hang(ctx) })
			return s
		},
	} {
		t.Run(why, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				store := blobtest.NewMemory()
				first := newTeam(t, store, reach(store))
				check(t, errors.Join(first.checkpoint(1), first.checkpoint(2)))
				second := newTeam(t, store, reach(store)).resume(2)

				second.couriers["c"].Blobs, second.isAlone = store, true
				<-time.After(standInTime.Get())
				check(t, second.checkpoint(3))
				for _, x := range []*team{first, second} {
					log, failed := x.log.String(), x.bucket.Status().Failed
					if strings.Count(log, "host=c") != 1 || !strings.Contains(log, why) || failed == 0 {
						t.Errorf("got %d failed requests and the log %q, want one warning", failed, log)
					}
				}
			})
		})
	}
}

// TestOutageBlamesNoHost has an outage that is longer than the patience of couriers.
func TestOutageBlamesNoHost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		x := newTeam(t, store, store)
		store.Before(func(ctx context.Context, _ blobtest.Op, _ string) error { return hang(ctx) })
		time.AfterFunc(30*time.Second, func() { store.Before(nil) })
		check(t, x.checkpoint(1))
		x.isAlone = true
		check(t, x.checkpoint(2))
		if log := x.log.String(); strings.Contains(log, "host=") {
			t.Errorf("got the log %q", log)
		}
	})
}

// TestDeposedHost lets the pack of a host arrive after another job has taken the bucket over.
func TestDeposedHost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, turn, ended := blobtest.NewMemory(), make(chan error), make(chan error)
		old := newTeam(t, store, store)
		check(t, old.checkpoint(1))
		old.couriers["c"].Blobs = gated{store, func(context.Context) error { return <-turn }}
		go func() { ended <- old.checkpoint(2) }()
		<-time.After(time.Second)

		next := newTeam(t, store, store).resume(1)
		check(t, next.checkpoint(3))
		before := store.Objects()
		close(turn)
		if err := <-ended; !errors.Is(err, ErrFenced) {
			t.Errorf("got %v, want %v", err, ErrFenced)
		}
		for name, content := range before {
			if !bytes.Equal(store.Objects()[name], content) {
				t.Errorf("%s has changed", name)
			}
		}

		<-time.After(auditPeriod.Get())
		check(t, next.checkpoint(4))
		if names, _ := packsIn(store); len(names) != len(hostNames) {
			t.Errorf("got the packs %q, want one of each host", names)
		}
		newTeam(t, store, store).resume(4)
	})
}

// TestHostsWorkAtOnce lets each request for a pack take a second.
func TestHostsWorkAtOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, began := blobtest.NewMemory(), time.Now()
		store.Before(func(_ context.Context, op blobtest.Op, name string) error {
			if op != blobtest.List && strings.HasPrefix(name, packsDir) {
				<-time.After(time.Second)
			}
			return nil
		})
		x := newTeam(t, store, store)
		check(t, x.checkpoint(1))
		if s := x.bucket.Status(); s.Uploaded != store.Bytes(blobtest.Put) || s.Requests != int64(store.Requests()) {
			t.Errorf("got %+v for %d requests and %d bytes", s, store.Requests(), store.Bytes(blobtest.Put))
		}
		newTeam(t, store, store).resume(1)
		if took := time.Since(began); took >= 3*time.Second {
			t.Errorf("an upload and a download took %v", took)
		}
	})
}

// TestDamagedPackOfAnyHost wants the error to name the object, and no host to be blamed.
func TestDamagedPackOfAnyHost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := blobtest.NewMemory()
		check(t, newTeam(t, store, store).checkpoint(1))
		names, _ := packsIn(store)
		for _, name := range names {
			whole := store.Objects()[name]
			store.Set(name, make([]byte, len(whole)))
			x := newTeam(t, store, store)
			if err := x.download(); !isDamage(err) || !strings.Contains(err.Error(), name) || x.log.Len() > 0 {
				t.Errorf("got %v and the log %q, want the damage of %s", err, &x.log, name)
			}
			store.Set(name, whole)
		}
	})
}

// TestManyHostsKeepTheirPacks has more hosts than small packs are tolerated on one.
func TestManyHostsKeepTheirPacks(t *testing.T) {
	x, refs := index{}, []*snapshot.Ref{}
	for i := range 3 * manyPacks {
		r := &snapshot.Ref{Store: string(rune('a' + i)), Bytes: 100}
		x[idOf(r)], refs = location{pack: &pack{r.Store, 100}}, append(refs, r)
	}
	x.evacuate(refs)
	if len(x) != len(refs) {
		t.Errorf("%d of %d packs stay", len(x), len(refs))
	}
}
