package state

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// note is a value with all kinds of parts that an arena supports.
type note struct {
	N      int64
	Text   string
	Pair   [2]string
	Flag   bool
	Data   []byte
	At     time.Time
	Nested struct {
		List []struct{ A, B int32 }
		Text string
	}
}

func (n note) clone() note {
	n.Text, n.Nested.Text = strings.Clone(n.Text), strings.Clone(n.Nested.Text)
	n.Pair = [2]string{strings.Clone(n.Pair[0]), strings.Clone(n.Pair[1])}
	n.Data, n.Nested.List = slices.Clone(n.Data), slices.Clone(n.Nested.List)
	return n
}

// arenaTrial changes tables whose values are in arenas next to a map that has the expected entries.
type arenaTrial struct {
	t     *testing.T
	r     *rand.Rand
	hash  func(string) uint64
	store durable
	b     [2]*Backend // each has some of the key groups
	table [2]*Keyed[string, note]
	want  map[string]note
	saved map[string]note // entries of the last checkpoint
	kept  []keptNote
	lent  [][]byte // memory of the strings of the next value
	did   map[string]int
}

// keptNote is a value that a caller has read and keeps, with the content that it had.
type keptNote struct{ got, want note }

func newArenaTrial(t *testing.T, seed uint64) *arenaTrial {
	hash, err := codec.HashFor[string]()
	if err != nil {
		t.Fatal(err)
	}
	x := &arenaTrial{
		t: t, r: rand.New(rand.NewPCG(seed, 1)), hash: hash, want: map[string]note{}, saved: map[string]note{},
		did: map[string]int{},
	}
	x.open([]int{0, 2}, []int{1, 3})
	return x
}

func (x *arenaTrial) open(owned ...[]int) {
	for i, groups := range owned {
		x.b[i] = NewBackend(Config{Groups: 4, Owned: groups, Restore: &x.store})
		table, err := Open(x.b[i], Spec[string, note]{Name: "notes", PutOnly: true})
		if err != nil {
			x.t.Fatal(err)
		}
		if x.b[i].Keeps() {
			x.t.Fatal("the table keeps memory of its callers")
		}
		x.table[i] = table
	}
}

// owner returns the table that has a key.
func (x *arenaTrial) owner(key string) *Keyed[string, note] {
	if x.b[0].Owns(GroupOf(x.hash(key), 4)) {
		return x.table[0]
	}
	return x.table[1]
}

// text returns a string in borrowed memory: empty, one of a few, a random one or a long one.
func (x *arenaTrial) text() string {
	n := x.r.IntN(60)
	switch kind := x.r.IntN(40); {
	case kind < 5:
		return ""
	case kind < 12:
		return x.borrow(fmt.Sprintf("one of a few texts: %d", x.r.IntN(5)))
	case kind == 12:
		n = 9_000
	}
	return x.borrow(strings.Repeat(string(rune('a'+x.r.IntN(26))), n))
}

// borrow returns a string whose memory is valid only until the next value was put.
func (x *arenaTrial) borrow(s string) string {
	if s == "" {
		return ""
	}
	x.lent = append(x.lent, []byte(s))
	return unsafe.String(&x.lent[len(x.lent)-1][0], len(s))
}

// time returns a time in a location that it shares with others, or that only the time has.
func (x *arenaTrial) time() time.Time {
	t := time.Unix(x.r.Int64N(1e9), 0)
	switch x.r.IntN(4) {
	case 0:
		return t
	case 1:
		return t.UTC()
	case 2:
		return t.In(codec.ZoneOf(3600))
	}
	return t.In(time.FixedZone("somewhere", x.r.IntN(3600)))
}

func (x *arenaTrial) change(n *note) {
	n.N++
	n.Flag = !n.Flag
	if x.r.IntN(4) == 0 {
		n.At = x.time()
	}
	switch x.r.IntN(8) {
	case 0:
		*n = note{Text: x.text(), Pair: [2]string{x.text(), x.text()}, Data: []byte(x.text())}
	case 1:
		n.Text = x.text()
	case 2:
		n.Pair[0], n.Pair[1] = n.Pair[1], n.Text
	case 3:
		n.Nested.Text = n.Nested.Text[len(n.Nested.Text)/2:]
	case 4:
		n.Data = append(n.Data, byte(x.r.IntN(256)))
	case 5:
		n.Nested.List = append(n.Nested.List, struct{ A, B int32 }{1, int32(len(n.Nested.List))})
	case 6:
		n.Data = n.Data[min(1, len(n.Data)):]
	case 7:
		n.Nested.Text, n.Nested.List = x.text(), n.Nested.List[:len(n.Nested.List)/2]
	}
}

// put stores a value in borrowed memory, which it overwrites afterwards.
func (x *arenaTrial) put(key string) {
	table, v := x.owner(key), note{}
	if got := table.Get(key, x.hash(key)); got != nil {
		v = *got
		if x.r.IntN(10) == 0 {
			x.kept = append(x.kept, keptNote{v, v.clone()})
			v = v.clone() // changes in place would be seen through the copy that is kept
		}
	}
	x.change(&v)
	want := v.clone()
	_, was := x.want[key]
	if created := table.Put(x.borrow(key), x.hash(key), &v); created == was {
		x.t.Fatalf("put %q: created %v, but it was there: %v", key, created, was)
	}
	x.want[key] = want
	for _, memory := range x.lent {
		clear(memory)
	}
	x.lent = x.lent[:0]
}

func (x *arenaTrial) delete(key string) {
	_, was := x.want[key]
	if got := x.owner(key).Delete(key, x.hash(key)); got != was {
		x.t.Fatalf("delete %q: got %v, want %v", key, got, was)
	}
	delete(x.want, key)
}

// checkpoint changes entries while both backends write a capture, which it completes or aborts.
func (x *arenaTrial) checkpoint() {
	frozen := map[string]note{}
	for k, v := range x.want {
		frozen[k] = v.clone()
	}
	var into tray
	for _, b := range x.b {
		if err := b.Capture(&into, x.r.IntN(5) == 0); err != nil {
			x.t.Fatal(err)
		}
	}
	for _, b := range x.b {
		for done := false; !done; x.mutate(20) {
			var err error
			if done, err = b.Encode(1 + x.r.IntN(50)); err != nil {
				x.t.Fatal(err)
			}
		}
	}
	if x.r.IntN(4) == 0 {
		x.b[0].Abort()
		x.b[1].Abort()
		x.did["abort"]++
		return
	}
	x.b[0].Complete()
	x.b[1].Complete()
	x.store.publish(into.blocks)
	x.store.schema = x.b[0].Schemas()[0]
	x.saved = frozen
	x.did["complete"]++
}

func (x *arenaTrial) restore() {
	if x.store.schema.State == "" {
		return
	}
	x.open([]int{1, 2}, []int{0, 3})
	x.want = map[string]note{}
	for k, v := range x.saved {
		x.want[k] = v.clone()
	}
	x.did["restore"]++
}

// move moves a key group from one backend to the other.
func (x *arenaTrial) move() {
	from := x.r.IntN(2)
	owned := x.b[from].Owned()
	if len(owned) < 2 {
		return
	}
	d, err := x.b[from].Detach([]int{owned[x.r.IntN(len(owned))]})
	if err == nil && x.r.IntN(2) == 0 {
		var e *Encoded
		if e, err = d.Encode(); err == nil {
			d, err = x.b[1-from].Decode(e, nil)
		}
	}
	if err == nil {
		err = x.b[1-from].Attach(d)
	}
	if err != nil {
		x.t.Fatal(err)
	}
	x.did["move"]++
}

func (x *arenaTrial) mutate(n int) {
	for range n {
		key := fmt.Sprint("key ", x.r.IntN(300))
		if x.r.IntN(4) == 0 {
			x.delete(key)
		} else {
			x.put(key)
		}
	}
}

// check compares the tables with the map. It also checks that values that callers have kept are unchanged.
func (x *arenaTrial) check() {
	x.t.Helper()
	runtime.GC()
	seen := 0
	for _, table := range x.table {
		table.Range(func(key string, v *note) bool {
			seen++
			if want, ok := x.want[key]; !ok || !sameNote(*v, want) {
				x.t.Fatalf("%q: got %+v, want %+v", key, *v, want)
			}
			return true
		})
	}
	if seen != len(x.want) {
		x.t.Fatalf("got %d entries, want %d", seen, len(x.want))
	}
	for _, k := range x.kept {
		if !sameNote(k.got, k.want) {
			x.t.Fatalf("a value that was kept has changed: got %+v, want %+v", k.got, k.want)
		}
	}
	x.kept = x.kept[len(x.kept)/2:]
	for _, b := range x.b {
		for _, g := range b.tables[0].owned {
			x.checkArena(b.tables[0], g)
		}
	}
}

// checkArena compares the sizes that an arena has counted with the sizes of its entries.
func (x *arenaTrial) checkArena(t *Table, g *group) {
	live := 0
	for pos := range g.len() {
		if g.meta(pos).live() {
			live += codec.SizerOf(t.entryType.Reflect()).Of(g.entry(pos))
			live += locationSize((*note)(g.value(pos)).At.Location())
		}
	}
	if a := &g.arena; a.live+a.largeSize != live || a.isNearlyEmpty() || a.used > a.size {
		x.t.Fatalf("an arena of %d bytes has used %d and counts %d live, want %d",
			a.size, a.used, a.live+a.largeSize, live)
	}
}

// sameNote ignores the names of time zones, which are not stored.
var sameNote, _ = codec.EqualFor[note]()

// TestArenaAgainstMap changes, captures, restores and moves entries whose strings and slices are in arenas. Callers
// reuse the memory of values after they have put them, and keep values that they have read.
func TestArenaAgainstMap(t *testing.T) {
	long.Gate(t)
	did := map[string]int{}
	seed := uint64(0)
	defer func() {
		if t.Failed() {
			t.Logf("the last seed was %d", seed)
		}
	}()
	for ; seed < uint64(max(2, seeds(6))); seed++ {
		x := newArenaTrial(t, seed)
		for range 50 {
			x.mutate(100)
			switch x.r.IntN(6) {
			case 0, 1, 2:
				x.checkpoint()
			case 3:
				x.move()
			case 4:
				x.restore()
			}
			x.check()
		}
		for k, n := range x.did {
			did[k] += n
		}
	}
	for _, k := range []string{"abort", "complete", "restore", "move"} {
		if did[k] < 5 {
			t.Errorf("%s: tried %d times, want 5", k, did[k])
		}
	}
}
