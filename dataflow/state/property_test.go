package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/test/kit/threshold"
)

// durable is a checkpoint store in miniature: the runs of every group, as completed captures have left them.
type durable struct {
	schema Schema
	runs   map[int][][]Block
}

func (d *durable) publish(blocks []Block) {
	if d.runs == nil {
		d.runs = map[int][][]Block{}
	}
	byGroup := map[int][]Block{}
	for _, b := range blocks {
		byGroup[b.Group] = append(byGroup[b.Group], b)
	}
	for g, run := range byGroup {
		keep := d.runs[g]
		if n := run[0].Replaces; n == All {
			keep = nil
		} else {
			keep = keep[:len(keep)-n]
		}
		d.runs[g] = append(slices.Clone(keep), run)
	}
}

func (d *durable) Schema(state string) (Schema, bool) {
	return d.schema, d.schema.State == state
}

func (d *durable) Each(_ string, f func(Stored) error) error {
	for g, runs := range d.runs {
		entries := countEntries(runs)
		for i, run := range runs {
			for _, b := range run {
				if err := f(Stored{Group: g, Run: i, Entries: entries, Data: b.Data}); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func countEntries(runs [][]Block) (n int) {
	for _, run := range runs {
		for _, b := range run {
			n += b.Entries
		}
	}
	return n
}

// tray collects the blocks of one capture.
type tray struct{ blocks []Block }

func (t *tray) Buffer(int) []byte { return nil }
func (t *tray) Block(b Block)     { t.blocks = append(t.blocks, b) }

// tight is a tray with room for few blocks that are begun, of 100 bytes each.
type tight struct {
	*tray
	room, open, most int
}

func (t *tight) Limit() int { return 100 * t.room }

func (t *tight) Buffer(int) []byte {
	t.open++
	return make([]byte, 0, 100)
}

func (t *tight) Block(b Block) {
	t.open--
	t.most = max(t.most, t.open)
	t.tray.Block(b)
}

// kind of value under test: how to change one in place and how to copy one.
type mutable[V any] struct {
	change func(v *V, r *rand.Rand)
	clone  func(V) V
}

type shared struct {
	N    int64
	List []int32
	Map  map[string]int64
	Next *shared
}

func sharedValues() mutable[shared] {
	var clone func(s shared) shared
	clone = func(s shared) shared {
		s.List, s.Map = slices.Clone(s.List), maps.Clone(s.Map)
		if s.Next != nil {
			next := clone(*s.Next)
			s.Next = &next
		}
		return s
	}
	var change func(s *shared, r *rand.Rand)
	change = func(s *shared, r *rand.Rand) {
		s.N++
		switch r.IntN(5) {
		case 0:
			s.List = append(s.List, int32(r.IntN(100)))
		case 1:
			if len(s.List) > 0 {
				s.List[r.IntN(len(s.List))]++
			}
		case 2:
			if s.Map == nil {
				s.Map = map[string]int64{}
			}
			s.Map[fmt.Sprint(r.IntN(4))]++
		case 3:
			clear(s.Map)
		case 4:
			if s.Next == nil {
				s.Next = &shared{}
			} else {
				change(s.Next, r)
			}
		}
	}
	return mutable[shared]{change, clone}
}

func plainValues() mutable[int64] {
	return mutable[int64]{
		func(v *int64, r *rand.Rand) { *v = *v*31 + r.Int64N(1000) },
		func(v int64) int64 { return v },
	}
}

// A trial changes a table and a map in the same way, and compares them.
type trial[V any] struct {
	t      *testing.T
	r      *rand.Rand
	v      mutable[V]
	keys   int
	groups int
	disk   *shelf
	limit  int64 // of memory; 0 for no disk

	b     *Backend
	table *Keyed[uint16, V]
	hash  func(uint16) uint64
	want  map[uint16]V

	store  durable
	saved  map[uint16]V // expected entries of the latest checkpoint in store
	frozen map[uint16]V // expected entries of the capture in progress; nil if there is none
	into   *tray
	stats  map[string]int

	mayCommit  bool
	isBlocking bool         // no commit overlaps the capture in progress
	log        [][]byte     // the changes since the latest checkpoint in store
	cut        int          // how many of them precede the capture in progress
	committed  map[uint16]V // expected entries after all of them
}

func newTrial[V any](t *testing.T, seed uint64, v mutable[V], spills bool) *trial[V] {
	hash, err := codec.HashFor[uint16]()
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(seed, 7))
	x := &trial[V]{
		t: t, r: r, v: v, hash: hash, keys: 1 << r.IntN(11), groups: 1 + r.IntN(4),
		want: map[uint16]V{}, saved: map[uint16]V{}, stats: map[string]int{},
	}
	if spills {
		x.disk, x.limit = &shelf{}, []int64{1, 8 << 10, 40 << 10}[seed%3]
	}
	x.b, x.table = x.open(AllGroups(x.groups), nil)
	return x
}

func (x *trial[V]) open(owned []int, from Restore) (*Backend, *Keyed[uint16, V]) {
	x.t.Helper()
	b := NewBackend(x.disk.limited(Config{Step: "step", Groups: x.groups, Owned: owned, Restore: from}, x.limit))
	table, err := Open(b, Spec[uint16, V]{Name: "table"})
	if err != nil {
		x.t.Fatal(err)
	}
	return b, table
}

func (x *trial[V]) copyOf(m map[uint16]V) map[uint16]V {
	c := make(map[uint16]V, len(m))
	for k, v := range m {
		c[k] = x.v.clone(v)
	}
	return c
}

// update changes the table and the model by the same random steps.
func (x *trial[V]) update(k uint16) {
	v, created := x.table.Update(k, x.hash(k))
	w, was := x.want[k]
	if created == was {
		x.t.Fatalf("update %d: created %v, but the model had it: %v", k, created, was)
	}
	seed := x.r.Uint64()
	x.v.change(v, rand.New(rand.NewPCG(seed, 1)))
	w = x.v.clone(w)
	x.v.change(&w, rand.New(rand.NewPCG(seed, 1)))
	x.want[k] = w
}

func (x *trial[V]) delete(k uint16) {
	_, was := x.want[k]
	if got := x.table.Delete(k, x.hash(k)); got != was {
		x.t.Fatalf("delete %d: got %v, want %v", k, got, was)
	}
	delete(x.want, k)
}

// sweep deletes some of all entries while ranging over them.
func (x *trial[V]) sweep() {
	x.table.Range(func(k uint16, _ *V) bool {
		if x.r.IntN(3) == 0 {
			x.delete(k)
		}
		return x.r.IntN(50) > 0
	})
}

// commit logs the changes, unless only a checkpoint may follow.
func (x *trial[V]) commit() {
	if !x.mayCommit {
		return
	}
	limit := 1 << 20
	if x.r.IntN(30) == 0 {
		limit = x.r.IntN(200)
	}
	all, ok, err := x.b.Commit(limit)
	if err != nil {
		x.t.Fatal(err)
	}
	x.mayCommit = ok
	if !ok {
		x.stats["declined"]++
		return
	}
	for _, c := range all {
		x.log = append(x.log, c.Data)
	}
	x.committed = x.copyOf(x.want)
	x.stats[fmt.Sprint("commit, capturing ", x.frozen != nil)]++
}

// fold makes a checkpoint of the log.
func (x *trial[V]) fold() {
	var r Replay
	for _, data := range x.log {
		if err := r.Add(data); err != nil {
			x.t.Fatal(err)
		}
	}
	if len(x.log) > 0 {
		x.store.publish(slices.Collect(r.Blocks()))
		x.saved = x.committed
		x.stats["fold"]++
	}
	x.log, x.mayCommit = nil, false
}

func (x *trial[V]) capture() {
	x.mayCommit = x.mayCommit && x.r.IntN(3) > 0
	x.commit()
	x.cut, x.isBlocking = len(x.log), !x.mayCommit
	full := x.r.IntN(20) == 0
	x.into = &tray{}
	var sink Sink = x.into
	if x.r.IntN(2) == 0 {
		sink = &tight{tray: x.into, room: x.r.IntN(4)}
	}
	if err := x.b.Capture(sink, full); err != nil {
		x.t.Fatal(err)
	}
	if x.b.Capture(sink, full) == nil {
		x.t.Fatal("a second capture began while one was running")
	}
	x.frozen = x.copyOf(x.want)
}

func (x *trial[V]) encode(budget int) bool {
	done, err := x.b.Encode(budget)
	if err != nil {
		x.t.Fatal(err)
	}
	return done
}

func (x *trial[V]) complete() {
	for !x.encode(1 + x.r.IntN(50)) {
		x.mutate()
	}
	x.mutate() // between the last block and the news that it is durable
	for _, b := range x.into.blocks {
		x.stats[fmt.Sprintf("replaces %d", min(b.Replaces, 1))]++
	}
	x.store.publish(x.into.blocks)
	x.store.schema = x.b.Schemas()[0]
	x.b.Complete()
	x.saved, x.frozen = x.frozen, nil
	x.log, x.mayCommit = x.log[x.cut:], x.mayCommit || x.isBlocking
	x.account()
}

// account counts the entries of each run that have not changed since, and compares the number with the run's counts.
func (x *trial[V]) account() {
	for _, g := range x.table.table.owned {
		upto, epochs := g.storedEpoch, x.epochs(g)
		for n := len(g.runs) - 1; n >= 0; n-- {
			r := g.runs[n]
			if r.tier == restoredTier {
				break // of another process
			}
			same := 0
			for _, changed := range epochs {
				if changed > r.since && changed <= upto {
					same++
				}
			}
			if same != r.puts-r.outdated {
				x.t.Fatalf("group %d, run %d of %d: %d entries less %d out of date; want %d",
					g.number, n, len(g.runs), r.puts, r.outdated, same)
			}
			upto = r.since
		}
	}
}

// epochs returns the epoch of each entry of a group.
func (x *trial[V]) epochs(g *group) (all []uint32) {
	for pos := range g.len() {
		if p := g.meta(pos); p.live() {
			all = append(all, p.changed)
		}
	}
	for i := 0; g.cold != nil && i < len(g.cold.extents); i++ {
		if e := g.cold.extents[i]; e != nil {
			x.table.table.eachCold(e, new([]byte), func(e *coldEntry) bool {
				all = append(all, e.changed)
				return true
			})
		}
	}
	return all
}

// move moves all key groups to a new backend, as they are or encoded.
func (x *trial[V]) move() {
	b, table := x.open(nil, nil)
	for range x.r.IntN(3) { // it has other epochs
		checkpoint(x.t, b, &durable{})
	}
	d, err := x.b.Detach(AllGroups(x.groups))
	if err == nil && x.r.IntN(2) == 0 {
		var e *Encoded
		if e, err = d.Encode(); err == nil {
			d.Release()
			d, err = b.Decode(e, nil)
		}
	}
	if err == nil {
		err = b.Attach(d)
	}
	if err != nil {
		x.t.Fatal(err)
	}
	x.b, x.table = b, table
	x.stats["move"]++
}

func (x *trial[V]) abort() {
	x.b.Abort()
	x.frozen = nil
	x.stats["abort"]++
}

// restore simulates a crash: it replaces the table by one that is restored from the store.
func (x *trial[V]) restore() {
	if x.store.schema.State == "" {
		return
	}
	x.fold()
	x.b.Release()
	x.b, x.table = x.open(AllGroups(x.groups), &x.store)
	x.want, x.frozen = x.copyOf(x.saved), nil
	x.check(x.table, x.want)
	x.rescaled()
	x.stats["restore"]++
}

// rescaled restores the same store into two parts, with random owners of the groups.
func (x *trial[V]) rescaled() {
	n := 0
	var parts [2][]int
	for g := range x.groups {
		owner := x.r.IntN(2)
		parts[owner] = append(parts[owner], g)
	}
	for _, owned := range parts {
		b, table := x.open(owned, &x.store)
		n += table.Len()
		table.Range(func(k uint16, _ *V) bool {
			if g := GroupOf(x.hash(k), uint64(x.groups)); !b.Owns(g) {
				x.t.Fatalf("key %d of group %d is in the table of groups %v", k, g, owned)
			}
			return true
		})
		b.Release()
	}
	if n != len(x.saved) {
		x.t.Fatalf("two parts hold %d entries, want %d", n, len(x.saved))
	}
}

func (x *trial[V]) check(table *Keyed[uint16, V], want map[uint16]V) {
	x.t.Helper()
	if table.Len() != len(want) {
		x.t.Fatalf("table has %d entries, want %d", table.Len(), len(want))
	}
	seen := map[uint16]bool{}
	table.Range(func(k uint16, v *V) bool {
		if got, want := fmt.Sprintf("%+v", flat(*v)), fmt.Sprintf("%+v", flat(want[k])); got != want {
			x.t.Fatalf("key %d: got %s, want %s", k, got, want)
		}
		seen[k] = true
		return true
	})
	for k := range want {
		if v := table.Get(k, x.hash(k)); v == nil || !seen[k] {
			x.t.Fatalf("key %d: got %v from Get and %v from Range, want it", k, v, seen[k])
		}
	}
}

// flat returns a string for a value that shows the values behind its pointers. Empty lists and maps look like nil ones.
func flat(v any) any {
	s, ok := v.(shared)
	if !ok {
		return v
	}
	text := fmt.Sprint(s.N, s.List, s.Map)
	if s.Next != nil {
		text += fmt.Sprint(flat(*s.Next))
	}
	return text
}

func (x *trial[V]) mutate() {
	for range x.r.IntN(20) {
		k := uint16(x.r.IntN(x.keys))
		switch n := x.r.IntN(100); {
		case n < 60:
			x.update(k)
		case n < 90:
			x.delete(k)
		case n < 99:
			_, was := x.want[k]
			if got := x.table.Get(k, x.hash(k)); (got != nil) != was {
				x.t.Fatalf("get %d: got %v, want presence %v", k, got, was)
			}
		default:
			x.sweep()
		}
	}
}

func (x *trial[V]) step() {
	x.mutate()
	if x.r.IntN(3) == 0 {
		x.commit()
		x.mutate()
	}
	switch n := x.r.IntN(100); {
	case x.frozen == nil && n < 50:
		x.capture()
	case x.frozen != nil && n < 30:
		x.encode(1 + x.r.IntN(10))
	case x.frozen != nil && n < 70:
		x.complete()
	case x.frozen != nil && n < 75:
		x.abort()
	case x.frozen == nil && n == 97:
		x.move()
	case n == 99:
		x.restore()
	case n == 98:
		x.check(x.table, x.want)
	}
}

func runTrials[V any](t *testing.T, seeds, steps int, v mutable[V], spills bool) {
	stats, seed := map[string]int{}, uint64(0)
	defer func() {
		if t.Failed() {
			t.Logf("the last seed was %d", seed)
		}
	}()
	kinds := []string{
		"replaces -1", "replaces 0", "replaces 1", "abort", "restore", "move",
		"declined", "fold", "commit, capturing true", "commit, capturing false",
	}
	isRare := func(k string) bool { return stats[k] < 5 }
	// The order of maps changes the course of a seed, so a few seeds may not be enough for each kind.
	for ; seed < uint64(seeds) || seed < 5*uint64(seeds) && slices.ContainsFunc(kinds, isRare); seed++ {
		restore := drawThresholds(t, seed)
		x := newTrial(t, seed, v, spills)
		for range steps {
			x.step()
		}
		x.check(x.table, x.want)
		x.restore()
		x.b.Release()
		restore()
		if spills && len(x.disk.extents) > 0 {
			t.Fatalf("%d extents are left", len(x.disk.extents))
		}
		for k, n := range x.stats {
			stats[k] += n
		}
	}
	for _, k := range kinds {
		if isRare(k) {
			t.Errorf("the trials saw %q %d times, want it tried", k, stats[k])
		}
	}
}

// TestTableAgainstModel takes tables through random changes, captures,
// aborts, completions, moves and restores and compares them with a map.
func TestTableAgainstModel(t *testing.T) {
	t.Run("plain", func(t *testing.T) { runTrials(t, seeds(20), 1000, plainValues(), false) })
	t.Run("shared", func(t *testing.T) { runTrials(t, seeds(15), 700, sharedValues(), false) })
	t.Run("plain on disk", func(t *testing.T) { runTrials(t, seeds(20), 700, plainValues(), true) })
	t.Run("shared on disk", func(t *testing.T) { runTrials(t, seeds(15), 500, sharedValues(), true) })
}

// drawThresholds sets the thresholds of a seed, until restore is called or the test ends.
func drawThresholds(t *testing.T, seed uint64) (restore func()) {
	restore, err := threshold.Set(threshold.Draw(rand.New(rand.NewPCG(seed, 0))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(restore)
	return restore
}
