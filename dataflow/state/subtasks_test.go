package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// TestMemoryBackend compares two tables in several backends with Go maps through random changes, through captures that
// complete, that are aborted, or whose entries change while they are written, and through crashes. Restores use other
// numbers of subtasks, and key groups move between the subtasks.
func TestMemoryBackend(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			x := newStateTest(t, seed)
			for range 400 {
				x.act()
			}
			x.checkpoint()
			x.crash()
		})
	}
}

// The values of the first table are plain, and those of the second share memory with their copies.
const (
	countsTable = "counts"
	wordsTable  = "words"
)

// contents has the entries that the tables must have.
type contents struct {
	counts map[string]int64
	words  map[int32][]string
}

func newContents() contents { return contents{map[string]int64{}, map[int32][]string{}} }

func (c contents) clone() contents {
	d := contents{maps.Clone(c.counts), maps.Clone(c.words)}
	for k, v := range d.words {
		d.words[k] = slices.Clone(v)
	}
	return d
}

// durables has the checkpoints of several tables, by name.
type durables map[string]*durable

func (d durables) Schema(state string) (Schema, bool) { return d[state].Schema(state) }

func (d durables) Each(state string, f func(Stored) error) error { return d[state].Each(state, f) }

// subtask is one backend with its tables.
type subtask struct {
	b      *Backend
	counts *Keyed[string, int64]
	words  *Keyed[int32, []string]
	blocks *tray // of the capture in progress
}

// stateTest makes the same changes to the tables of some subtasks and to maps.
type stateTest struct {
	t      *testing.T
	r      *rand.Rand
	groups int
	tasks  []*subtask
	owners []int // from key group to index in tasks

	want, frozen, saved contents // now, in the capture in progress, and in the store
	store               durables
	capturing           bool

	hashText func(string) uint64
	hashInt  func(int32) uint64
}

func newStateTest(t *testing.T, seed uint64) *stateTest {
	x := &stateTest{
		t: t, r: rand.New(rand.NewPCG(seed, 1)), want: newContents(),
		saved: newContents(), store: durables{countsTable: {}, wordsTable: {}},
	}
	x.groups = 1 << x.r.IntN(5)
	var err error
	if x.hashText, err = codec.HashFor[string](); err != nil {
		t.Fatal(err)
	}
	if x.hashInt, err = codec.HashFor[int32](); err != nil {
		t.Fatal(err)
	}
	x.restore(nil)
	return x
}

// restore starts a random number of subtasks, which own random key groups.
func (x *stateTest) restore(from Restore) {
	x.t.Helper()
	x.tasks = nil
	x.owners = make([]int, x.groups)
	owned := make([][]int, 1+x.r.IntN(min(3, x.groups)))
	for g := range x.owners {
		i := x.r.IntN(len(owned))
		x.owners[g], owned[i] = i, append(owned[i], g)
	}
	for _, groups := range owned {
		x.tasks = append(x.tasks, x.open(Config{
			Step: "step", Groups: x.groups, Owned: groups, Restore: from,
		}))
	}
	x.check()
}

func (x *stateTest) open(cfg Config) *subtask {
	x.t.Helper()
	s := &subtask{b: NewBackend(cfg)}
	var err error
	s.counts, err = Open(s.b, Spec[string, int64]{Name: countsTable})
	if err != nil {
		x.t.Fatal(err)
	}
	s.words, err = Open(s.b, Spec[int32, []string]{Name: wordsTable})
	if err != nil {
		x.t.Fatal(err)
	}
	return s
}

// owner returns the subtask that owns the key group of a hash.
func (x *stateTest) owner(hash uint64) *subtask {
	return x.tasks[x.owners[GroupOf(hash, uint64(x.groups))]]
}

// move hands a random key group to a random subtask, half of the time as bytes. The capture in progress, if there is
// one, must have written the group, but need not be complete.
func (x *stateTest) move() {
	x.t.Helper()
	group := x.r.IntN(x.groups)
	from, to := x.owners[group], x.r.IntN(len(x.tasks))
	err := x.tasks[from].b.EncodeGroups([]int{group})
	var d *Detached
	if err == nil {
		d, err = x.tasks[from].b.Detach([]int{group})
	}
	if err == nil && x.r.IntN(2) == 0 {
		var e *Encoded
		if e, err = d.Encode(); err == nil {
			d, err = x.tasks[to].b.Decode(e, nil)
		}
	}
	if err == nil {
		err = x.tasks[to].b.Attach(d)
	}
	if err != nil {
		x.t.Fatal(err)
	}
	x.owners[group] = to
}

func (x *stateTest) act() {
	x.t.Helper()
	switch n := x.r.IntN(100); {
	case n < 90:
		for range 1 + x.r.IntN(20) {
			x.change()
		}
	case n < 91:
		x.sweep()
	case n < 92:
		x.move()
	case n < 97 && x.capturing:
		x.encode(1 + x.r.IntN(20))
	case n < 97:
		x.capture()
	case n < 98:
		x.abort()
	case n < 99:
		x.checkpoint()
	default:
		x.crash()
	}
}

// change makes a random change to both tables.
func (x *stateTest) change() {
	k := x.r.Int32N(300)
	text := fmt.Sprint("key ", k)
	s, hash := x.owner(x.hashText(text)), x.hashText(text)
	if x.r.IntN(4) == 0 {
		_, had := x.want.counts[text]
		if got := s.counts.Delete(text, hash); got != had {
			x.t.Fatalf("delete %q: got %v, want %v", text, got, had)
		}
		delete(x.want.counts, text)
	} else {
		key := []byte(text) // memory that is used again
		v, created := s.counts.Update(unsafe.String(&key[0], len(key)), hash)
		clear(key)
		if _, had := x.want.counts[text]; created == had {
			x.t.Fatalf("update %q: created %v, want %v", text, created, !had)
		}
		*v += x.r.Int64N(1000)
		x.want.counts[text] = *v
	}
	x.changeWords(k)
}

// changeWords changes a slice in place, appends to it, or deletes it.
func (x *stateTest) changeWords(k int32) {
	s, hash := x.owner(x.hashInt(k)), x.hashInt(k)
	word := fmt.Sprint(x.r.IntN(1000))
	words := x.want.words[k]
	if v := s.words.Get(k, hash); v != nil && len(*v) > 0 && x.r.IntN(2) == 0 {
		i, shared := x.r.IntN(len(*v)), *v
		shared[i], words[i] = word, word // through a copy, as a processor does
		v, _ = s.words.Update(k, hash)
		*v = shared
		return
	}
	v, _ := s.words.Update(k, hash)
	switch {
	case x.r.IntN(5) == 0:
		s.words.Delete(k, hash)
		delete(x.want.words, k)
		return
	default:
		*v, words = append(*v, word), append(words, word)
	}
	x.want.words[k] = words
}

// sweep deletes some entries while it ranges over all.
func (x *stateTest) sweep() {
	for _, s := range x.tasks {
		s.counts.Range(func(k string, _ *int64) bool {
			if x.r.IntN(3) == 0 {
				s.counts.Delete(k, x.hashText(k))
				delete(x.want.counts, k)
			}
			return true
		})
	}
}

func (x *stateTest) capture() {
	if x.capturing {
		return
	}
	x.capturing, x.frozen = true, x.want.clone()
	full := x.r.IntN(10) == 0
	for _, s := range x.tasks {
		s.blocks = &tray{}
		if err := s.b.Capture(s.blocks, full); err != nil {
			x.t.Fatal(err)
		}
	}
}

func (x *stateTest) encode(budget int) (done bool) {
	done = true
	for _, s := range x.tasks {
		d, err := s.b.Encode(budget)
		if err != nil {
			x.t.Fatal(err)
		}
		done = done && d
	}
	return done
}

func (x *stateTest) abort() {
	for _, s := range x.tasks {
		s.b.Abort()
	}
	x.capturing = false
}

// checkpoint completes the capture in progress, or a new one, and makes changes while it is written.
func (x *stateTest) checkpoint() {
	x.capture()
	for !x.encode(1 + x.r.IntN(50)) {
		x.change()
	}
	x.change()
	for _, s := range x.tasks {
		for _, schema := range s.b.Schemas() {
			d, isOther := x.store[schema.State], func(b Block) bool { return b.State != schema.State }
			d.schema = schema
			d.publish(slices.DeleteFunc(slices.Clone(s.blocks.blocks), isOther))
		}
		s.b.Complete()
	}
	x.capturing, x.saved = false, x.frozen
}

// crash restarts from the last checkpoint.
func (x *stateTest) crash() {
	x.capturing, x.want = false, x.saved.clone()
	x.restore(x.store)
}

// check compares all entries with the maps, through Range and through Get.
func (x *stateTest) check() {
	x.t.Helper()
	got := newContents()
	n := 0
	for _, s := range x.tasks {
		s.counts.Range(func(k string, v *int64) bool { got.counts[k] = *v; return true })
		s.words.Range(func(k int32, v *[]string) bool { got.words[k] = *v; return true })
		n += s.counts.Len() + s.words.Len()
	}
	if !reflect.DeepEqual(got, x.want) {
		x.t.Fatalf("restored %v, want %v", got, x.want)
	}
	if want := len(got.counts) + len(got.words); n != want {
		x.t.Fatalf("restored tables have %d entries by Len, %d by Range", n, want)
	}
	for k, want := range x.want.counts {
		hash := x.hashText(k)
		if v := x.owner(hash).counts.Get(k, hash); v == nil || *v != want {
			x.t.Fatalf("get %q: got %v, want %d", k, v, want)
		}
	}
}
