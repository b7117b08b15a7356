package snapshot

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// publishScattered publishes savepoint 1 with segments in two stores, and checkpoint 2 in the first one.
func publishScattered(t *testing.T, lead *Store, other *Store, size int) (owned, *Manifest) {
	h := beginAll(t, lead, other)
	m := manifestOf(h[0].g, 1, h.write(t, 1, size, 40))
	m.Kind, m.Label = Savepoint, "keep"
	if err := errors.Join(other.Publish(m), lead.Publish(m)); err != nil {
		t.Fatal(err)
	}
	h[0].publish(t, 2, h[0].write(t, 2, 100, 1))
	return h[0], m
}

// checkSavepoint loads savepoint 1 from s and reads its segments, which must all be in the given stores.
func checkSavepoint(t *testing.T, s *Store, in ...*Store) *Manifest {
	t.Helper()
	m, err := s.Load(1)
	if err != nil {
		t.Error(err)
		return &Manifest{}
	}
	ids := m.Stores()
	for _, s := range in {
		checkWhole(t, s, m)
		ids = slices.DeleteFunc(ids, func(id string) bool { return id == s.ID() })
	}
	if len(ids) > 0 {
		t.Errorf("segments of the savepoint are in the stores %v, too", ids)
	}
	return m
}

// TestFetch fetches the segments of a savepoint from another store while checkpoints are taken. The savepoint must be
// whole after each change of the directory, which a replica checks.
func TestFetch(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	lost := openTest(t, t.TempDir())
	lead, was := publishScattered(t, openTest(t, t.TempDir()), lost, 40_000)
	check := func(s *Store) { checkSavepoint(t, s, s, lost) }
	if err := lead.AddReplica(&localReplica{t: t, dir: t.TempDir(), least: 2, checkToo: check}); err != nil {
		t.Fatal(err)
	}
	stale := filepath.Join(t.TempDir(), "stale")
	copyOpenDir(t, stale, lead.cfg.Dir)

	next, m := uint64(3), checkSavepoint(t, lead.Store, lead.Store, lost)
	err := lead.Fetch(t.Context(), lead.g, m, []string{lost.ID()}, func(r Ref) ([]byte, error) {
		if r.KeyGroup%10 == 0 {
			lead.publish(t, next, lead.write(t, next, 1000, 1, 2))
			next++
			collect(t, lead.Store)
		}
		return lost.Read(r, nil)
	})
	if err != nil {
		t.Fatal(err)
	}

	if damage, err := openTest(t, stale).Check(m); damage == nil || err != nil {
		t.Errorf("Check in a copy from before the fetch: got damage %v, error %v; want damage", damage, err)
	}
	if damage, err := lead.Check(m); damage != nil || err != nil {
		t.Errorf("Check in the store that has fetched: got damage %v, error %v; want none", damage, err)
	}

	other := begin(t, openTest(t, t.TempDir()))
	if err := other.Replace(other.g, m); err != nil { // this store has no manifest of the savepoint yet
		t.Fatal(err)
	}
	for _, s := range []*Store{lead.Store, other.Store} {
		got := checkSavepoint(t, s, lead.Store)
		got.Tasks[0].States = was.Tasks[0].States
		if !reflect.DeepEqual(got, was) {
			t.Errorf("the manifest was\n%+v, and is\n%+v", was, got)
		}
		if i := s.List()[0]; i.ID != 1 || i.Kind != Savepoint || i.Label != "keep" {
			t.Errorf("the first checkpoint is %+v", i)
		}
	}
	if err := lost.Replace(begin(t, lost).g, m); err != nil {
		t.Error(err)
	}
	if u := usageOf(lost); u.live != 0 {
		t.Errorf("the other store still has %d live bytes", u.live)
	}
}

// TestFetchFails fetches a damaged segment, and fetches for a generation that has ended. The savepoint must stay as it
// was, and the fetched segments must not take space.
func TestFetchFails(t *testing.T) {
	t.Parallel()
	lost := openTest(t, t.TempDir())
	lead, was := publishScattered(t, openTest(t, t.TempDir()), lost, 40_000)
	before := usageOf(lead.Store).live
	fetch := func(read func(Ref) ([]byte, error)) error {
		m := checkSavepoint(t, lead.Store, lead.Store, lost)
		return lead.Fetch(t.Context(), lead.g, m, []string{lost.ID()}, read)
	}

	_, damaged := errors.AsType[Damage](fetch(func(r Ref) ([]byte, error) {
		b, err := lost.Read(r, nil)
		if r.KeyGroup == 79 {
			b[0]++
		}
		return b, err
	}))
	if !damaged {
		t.Error("Fetch of a damaged segment: want a Damage")
	}

	begin(t, lead.Store)
	err := fetch(func(r Ref) ([]byte, error) { return lost.Read(r, nil) })
	if !errors.Is(err, ErrFenced) || strings.Contains(err.Error(), "write checkpoint") {
		t.Errorf("Fetch of an earlier generation: got %v, want ErrFenced without the writer's own checkpoint", err)
	}
	if err := lead.Replace(lead.g, was); !errors.Is(err, ErrFenced) {
		t.Errorf("Replace of an earlier generation: got %v, want ErrFenced", err)
	}

	m := checkSavepoint(t, lead.Store, lead.Store, lost)
	if !reflect.DeepEqual(m, was) {
		t.Error("the manifest has changed")
	}
	if after := usageOf(lead.Store).live; after != before {
		t.Errorf("%d bytes are live, and %d were before", after, before)
	}
}

// TestFetchFaults makes a call to the system fail during a fetch. After that the savepoint must stay whole while the
// store is used and after it was reopened, and another fetch must succeed.
func TestFetchFaults(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	all := &faults{seen: map[point]int{}}
	fetchWith(t, all, false)
	for p := range all.seen {
		manifest := strings.HasPrefix(p.file, manifestPrefix) || strings.HasPrefix(p.file, catalogueName)
		if p.phase != "fetch" || !manifest && !*allFaults {
			continue
		}
		for _, again := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s %s/%v", p.call, p.file, again), func(t *testing.T) {
				t.Parallel()
				fetchWith(t, &faults{seen: map[point]int{}, at: p, err: errorsOf(p.call)[0]}, again)
			})
		}
	}
}

// fetchWith fetches a savepoint with at most one fault, and once more if again is set.
func fetchWith(t *testing.T, f *faults, again bool) {
	lost, cfg := openTest(t, t.TempDir()), testConfig(t, t.TempDir())
	cfg.disk.Fault = f.fault
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}

	lead, _ := publishScattered(t, s, lost, 30<<10)
	fetch := func(phase string) error {
		m := checkSavepoint(t, s, s, lost)
		f.enter(phase)
		defer f.enter("")
		return s.Fetch(t.Context(), lead.g, m, []string{lost.ID()}, func(r Ref) ([]byte, error) {
			return lost.Read(r, nil)
		})
	}

	t.Logf("got %v", fetch("fetch"))
	for id := uint64(3); id < 6; id++ {
		lead.publish(t, id, lead.write(t, id, 30<<10, groupsUpTo(30)...))
		collect(t, s)
	}
	checkSavepoint(t, s, s, lost)
	if again {
		if err := fetch("again"); err != nil {
			t.Error(err)
		}
	}

	if err := s.Close(); err != nil {
		t.Error(err)
	}
	s = openTest(t, cfg.Dir)
	in := []*Store{s, lost}
	if again {
		in = in[:1]
	}
	checkSavepoint(t, s, in...)
}
