package snapshot

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// A model computes which checkpoints a store must retain, and their segments.
type model struct {
	retain   int
	retained []uint64 // checkpoint numbers, oldest first
	refs     map[uint64][]Ref
	kept     map[uint64]bool // savepoints
	last     []Ref           // segments that the next checkpoint may refer to
	pinned   bool            // the store keeps the segments in last even if their checkpoint is deleted
}

// collect retires checkpoints as [Store.Collect] must.
func (m *model) collect() {
	n := 0
	for i := len(m.retained) - 1; i >= 0; i-- {
		id := m.retained[i]
		if m.kept[id] {
			continue
		}
		n++
		if n > m.retain {
			m.drop(id)
		}
	}
}

func (m *model) drop(id uint64) {
	m.retained = slices.DeleteFunc(m.retained, func(p uint64) bool { return p == id })
	delete(m.refs, id)
	delete(m.kept, id)
}

// restart makes the next checkpoint build on the newest retained one.
func (m *model) restart() {
	m.last, m.pinned = nil, false
	if n := len(m.retained); n > 0 {
		m.last = m.refs[m.retained[n-1]]
	}
}

// next chooses the segments of a checkpoint: all fresh ones and some of the last checkpoint.
func (m *model) next(rng *rand.Rand, fresh []Ref) []Ref {
	refs := fresh
	for _, r := range m.last {
		if rng.IntN(4) > 0 && len(refs) < 200 {
			refs = append(refs, r)
		}
	}
	return refs
}

// usage describes the volumes of a store.
type usage struct {
	volumes int
	moved   int   // segments in a later volume than younger segments: Collect has moved them
	live    int64 // bytes of needed segments
	disk    int64 // bytes of all volumes
}

func usageOf(s *Store) (u usage) {
	s.index.Lock()
	volumes, keys := slices.Clone(s.index.volumes), slices.Collect(maps.Keys(s.index.segments))
	slices.SortFunc(keys, func(a, b segmentKey) int {
		return cmp.Or(bytes.Compare(b[:8], a[:8]), bytes.Compare(b[16:], a[16:]))
	})
	first := "~"
	for _, k := range keys {
		dir := s.index.segments[k].volume.dir
		u.live += k.segmentBytes()
		if dir > first {
			u.moved++
		}
		first = min(first, dir)
	}
	s.index.Unlock()
	for _, v := range volumes {
		u.disk += v.Size()
	}
	u.volumes = len(volumes)
	return u
}

// TestCollectAgainstModel performs random operations in random order, with a collection in the middle of every other
// checkpoint. The store must retain the same checkpoints as the model, whole, and no others.
func TestCollectAgainstModel(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	steps, seeds := long.Cases(60, 60, 150), long.Cases(2, 3, 4)
	var moved int
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(uint64(seed), 7))
			cfg := testConfig(t, t.TempDir())
			cfg.Retain = 1 + seed%3
			p := player{cfg: cfg, rng: rng, model: model{
				retain: cfg.Retain, refs: map[uint64][]Ref{}, kept: map[uint64]bool{},
			}}
			p.reopen(t)
			for range steps {
				p.step(t)
			}
			// The sizes of volumes vary from run to run, and with them the step of the first move.
			for i := 0; moved+p.moved == 0 && i < 10*steps; i++ {
				p.step(t)
			}
			p.check(t)
			moved += p.moved
			if err := p.store.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
	if moved == 0 {
		t.Error("Collect has moved no segment: the test does not cover that")
	}
}

// A player performs random operations on a store and its model.
type player struct {
	cfg   Config
	rng   *rand.Rand
	model model
	store owned
	moved int
}

func (p *player) step(t *testing.T) {
	t.Helper()
	switch op := p.rng.IntN(20); {
	case op < 11:
		p.checkpoint(t)
	case op == 11:
		p.write(t) // never published
	case op == 12:
		p.store = begin(t, p.store.Store)
		p.model.restart()
	case op == 13:
		p.reopen(t)
	case op < 16:
		p.collect(t)
	case op == 16:
		p.keep(t)
	case op == 17:
		p.delete(t)
	default:
		p.check(t)
	}
}

func (p *player) write(t *testing.T) (uint64, []Ref) {
	t.Helper()
	id := p.store.NextCheckpoint()
	groups := make([]int, 1+p.rng.IntN(20))
	for i := range groups {
		groups[i] = p.rng.IntN(1000)
	}
	return id, p.store.write(t, id, 200+p.rng.IntN(30<<10), groups...)
}

func (p *player) checkpoint(t *testing.T) {
	t.Helper()
	id, fresh := p.write(t)
	if p.rng.IntN(2) == 0 {
		p.collect(t)
	}
	refs := p.model.next(p.rng, fresh)
	p.store.publish(t, id, refs)
	p.model.retained = append(p.model.retained, id)
	p.model.refs[id], p.model.last, p.model.pinned = refs, refs, true
}

func (p *player) collect(t *testing.T) {
	t.Helper()
	if err := p.store.Collect(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.model.collect()
	p.moved += usageOf(p.store.Store).moved
}

func (p *player) reopen(t *testing.T) {
	t.Helper()
	if p.store.Store != nil {
		if err := p.store.Close(); err != nil {
			t.Fatal(err)
		}
	}
	s, err := Open(p.cfg)
	if err != nil {
		t.Fatal(err)
	}
	p.store = begin(t, s)
	p.model.restart()
}

// randomCheckpoint returns a retained checkpoint, if there is one.
func (p *player) randomCheckpoint() (id uint64, ok bool) {
	if len(p.model.retained) == 0 {
		return 0, false
	}
	return p.model.retained[p.rng.IntN(len(p.model.retained))], true
}

func (p *player) keep(t *testing.T) {
	t.Helper()
	id, ok := p.randomCheckpoint()
	if !ok || len(p.model.kept) > 3 {
		return
	}
	if err := p.store.MakeSavepoint(id, "kept"); err != nil {
		t.Fatal(err)
	}
	p.model.kept[id] = true
}

func (p *player) delete(t *testing.T) {
	t.Helper()
	id, ok := p.randomCheckpoint()
	if !ok {
		return
	}
	if err := p.store.Delete(id, true); err != nil {
		t.Fatal(err)
	}
	p.model.drop(id)
	if !p.model.pinned {
		p.model.restart()
	}
}

// check compares the store with the model and reads all segments.
func (p *player) check(t *testing.T) {
	t.Helper()
	var got []uint64
	for _, i := range p.store.List() {
		got = append(got, i.ID)
		m, err := p.store.Load(i.ID)
		if err != nil {
			t.Fatal(err)
		}
		if refs := m.Tasks[0].States[0].Segments; !slices.Equal(refs, p.model.refs[i.ID]) {
			t.Fatalf("checkpoint %d has other segments than were published", i.ID)
		}
		checkWhole(t, p.store.Store, m)
	}
	if !slices.Equal(got, p.model.retained) {
		t.Fatalf("retained checkpoints: got %v, want %v", got, p.model.retained)
	}
}

// TestCollectWhileWriting collects before a checkpoint is published. The volumes that hold only its segments must stay.
// The volumes of a checkpoint that is never published must go.
func TestCollectWhileWriting(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	s := openTest(t, t.TempDir())
	o := begin(t, s)
	refs := o.write(t, 1, 50<<10, groupsUpTo(100)...) // five volumes
	collect(t, s)
	o.publish(t, 1, refs)
	checkWhole(t, s, latest(t, s))

	before := usageOf(s).volumes
	o.write(t, 2, 50<<10, groupsUpTo(100)...) // never published
	o.publish(t, 3, o.write(t, 3, 10, 1))
	collect(t, s)
	// One more volume is being written, and another one may still be being sealed.
	if n := usageOf(s).volumes; n > before+2 {
		t.Errorf("volumes after an abandoned checkpoint: got %d, want at most %d", n, before+2)
	}
}

// TestSpace takes many incremental checkpoints, each of which replaces a random tenth of the state, and limits the disk
// space in use.
func TestSpace(t *testing.T) {
	long.Only(t)
	t.Parallel()
	groups, size, rounds := long.Cases(100, 100, 400), 64<<10, long.Cases(80, 120, 300) // 6.5 to 26 MB of state

	cfg := testConfig(t, t.TempDir())
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	o := begin(t, s)
	rng := rand.New(rand.NewPCG(3, 4))
	current := map[int]Ref{}
	worst, moved := 0.0, false

	for id := uint64(1); id <= uint64(rounds); id++ {
		fresh := groupsUpTo(groups)
		if id > 1 {
			rng.Shuffle(groups, func(i, j int) { fresh[i], fresh[j] = fresh[j], fresh[i] })
			fresh = fresh[:groups/10]
		}
		for _, r := range o.write(t, id, size, fresh...) {
			current[int(r.KeyGroup)] = r
		}
		o.publish(t, id, slices.Collect(maps.Values(current)))
		collect(t, s)
		u := usageOf(s)
		worst, moved = max(worst, float64(u.disk)/float64(u.live)), moved || u.moved > 0
	}

	u := usageOf(s)
	t.Logf("%d checkpoints, %d segments moved, %d MB live, %d MB in %d volumes, at most %.2f times the live bytes",
		rounds, u.moved, u.live>>20, u.disk>>20, u.volumes, worst)
	if !moved {
		t.Error("Collect has moved no segment: the test does not cover that")
	}
	if worst > 4 {
		t.Errorf("the volumes take %.2f times the live bytes, want at most 4", worst)
	}
	checkWhole(t, s, latest(t, s))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestConcurrentUse reads, lists and collects while three tasks write checkpoints and publish them.
func TestConcurrentUse(t *testing.T) {
	t.Parallel()
	s := openTest(t, t.TempDir())
	o := begin(t, s)
	refs := o.write(t, 1, 30<<10, groupsUpTo(20)...)
	o.publish(t, 1, refs)

	done := make(chan struct{})
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				if err := s.Collect(t.Context()); err != nil {
					t.Error(err)
					return
				}
				if m, _, err := s.Latest(nil); err != nil || s.Verify(m.ID) != nil && isRetained(s, m.ID) {
					t.Errorf("Latest: %+v, %v", m, err)
					return
				}
			}
		})
	}

	rounds := long.Cases(20, 30, 60)
	for id := uint64(2); id < uint64(rounds); id++ {
		parts := make([][]Ref, 3)
		var tasks sync.WaitGroup
		for i := range parts {
			tasks.Go(func() { parts[i] = o.write(t, id, 20<<10, i, i+3) })
		}
		tasks.Wait()
		refs = append(slices.Concat(parts...), refs[:min(len(refs), 14)]...)
		o.publish(t, id, refs)
	}

	close(done)
	readers.Wait()
}

func isRetained(s *Store, id uint64) bool {
	return slices.ContainsFunc(s.List(), func(i Info) bool { return i.ID == id })
}
