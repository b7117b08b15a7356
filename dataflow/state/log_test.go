package state

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/test/kit/long"
)

type heldKey struct {
	Name   string
	Number uint64
}

type heldValue struct {
	At     int64
	Text   string
	Counts []int32
	Marks  int
}

// A holder keeps records until their time, as a step does: in a table with a log, and in an index of their times.
type holder struct {
	*Backend
	table *Table
	log   *Log
	index *TimeIndex[heldKey]
	next  uint64 // number of the next record
	hash  func(heldKey) uint64
}

func newHolder(t *testing.T, cfg Config, putOnly bool) *holder {
	t.Helper()
	h := &holder{Backend: NewBackend(cfg)}
	h.hash, _ = codec.HashFor[heldKey]()
	var err error
	h.table, err = OpenTable(h.Backend, TableSpec{
		Name: "held", Key: reflect.TypeFor[heldKey](), Value: reflect.TypeFor[heldValue](), PutOnly: putOnly,
		Due: func(k, v unsafe.Pointer) Due { return h.due(*(*heldKey)(k), (*heldValue)(v).At) },
	})
	if err != nil {
		t.Fatal(err)
	}
	h.log = h.table.OpenLog()
	item := func(k, _ unsafe.Pointer) heldKey {
		return heldKey{strings.Clone((*heldKey)(k).Name), (*heldKey)(k).Number}
	}
	h.index = NewTimeIndex(h.Backend, IndexSpec[heldKey]{Table: h.table, Item: item, Ascending: true})
	return h
}

func (h *holder) due(k heldKey, at int64) Due { return Due{at, k.Number, h.hash(k)} }

// put lends the strings that the log must copy, and spoils them afterwards.
func (h *holder) put(k heldKey, v heldValue) {
	line, lent := []byte(k.Name+v.Text), k
	lent.Name = unsafe.String(&line[0], len(k.Name))
	v.Counts = slices.Clone(v.Counts)
	if !h.Keeps() {
		v.Text = unsafe.String(&line[len(k.Name)], len(v.Text))
		defer clear(v.Counts)
	}
	h.log.Put(k.Number, unsafe.Pointer(&lent), h.hash(k), unsafe.Pointer(&v))
	clear(line)
	h.index.Push(h.due(k, v.At), k)
	h.next = k.Number + 1
}

func (h *holder) get(k heldKey) (v *heldValue, isYoung bool) {
	if p := h.log.Get(k.Number); p != nil {
		return (*heldValue)(p), true
	}
	return (*heldValue)(h.table.Get(unsafe.Pointer(&k), h.hash(k))), false
}

// A logTrial does the same to a holder and to a map.
type logTrial struct {
	t       *testing.T
	r       *rand.Rand
	disk    *shelf
	limit   int64
	putOnly bool
	now     int64
	names   int

	*holder
	want, frozen, saved map[heldKey]heldValue // frozen is nil without a capture
	store               durable
	into                *tray
	seen                map[string]int
}

const logGroups = 4

func (x *logTrial) open(owned []int, from Restore) *holder {
	return newHolder(x.t, x.disk.limited(Config{Groups: logGroups, Owned: owned, Restore: from}, x.limit), x.putOnly)
}

func (x *logTrial) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// see counts an action if it meets young entries.
func (x *logTrial) see(action string) {
	if x.log.live > 0 {
		x.seen[action]++
	}
}

// add gives a holder some records. Their numbers have gaps, as those of one side of a join.
func (x *logTrial) add(h *holder) {
	for range x.r.IntN(1 << x.r.IntN(9)) {
		x.names++
		k := heldKey{fmt.Sprint("key ", x.names), max(h.next, h.index.NextOrder())}
		if n := x.r.IntN(1000); n == 0 {
			k.Number += 1 << 40
		} else if n < 30 {
			k.Number += 1 << x.r.IntN(8)
		}
		if h.Owns(GroupOf(h.hash(k), logGroups)) {
			v := heldValue{x.now + x.r.Int64N(1<<x.r.IntN(7)), strings.Repeat(k.Name, 1<<x.r.IntN(10)), []int32{1, 2}, 0}
			h.put(k, v)
			x.want[k] = v
		}
	}
}

// release takes the records that are due, and changes some of the others.
func (x *logTrial) release() {
	x.now += x.r.Int64N(4)
	last := Due{At: math.MinInt64}
	for item, ok := x.index.Pop(x.now); ok; item, ok = x.index.Pop(x.now) {
		k := item.Item
		if !last.before(item.Due) {
			x.t.Fatalf("%v is released after %v", item.Due, last)
		}
		last = item.Due
		got, _ := x.get(k)
		want, has := x.want[k]
		if got == nil && !has {
			continue
		}
		if got == nil || !reflect.DeepEqual(*got, want) {
			x.t.Fatalf("%v: got %v, want %v", k, got, want)
		}
		if !x.log.Delete(k.Number) && !x.table.Delete(unsafe.Pointer(&k), x.hash(k)) {
			x.t.Fatalf("%v is not deleted", k)
		}
		delete(x.want, k)
	}

	var changed []heldKey
	for k, v := range x.want {
		if v.At <= x.now {
			x.t.Fatalf("%v is not released at %d: %v", k, x.now, v)
		}
		if (x.hash(k)+uint64(x.now))%32 == 0 {
			changed = append(changed, k)
		}
	}
	slices.SortFunc(changed, func(a, b heldKey) int { return strings.Compare(a.Name, b.Name) })
	for _, k := range changed {
		v := x.want[k]
		v.Marks, v.Counts = v.Marks+1, []int32{v.Counts[0] + 1, 2}
		x.want[k] = v
		got, isYoung := x.get(k)
		own := *got
		own.Counts[0]++
		own.Marks++
		if isYoung {
			got.Marks++
		} else {
			x.table.Put(unsafe.Pointer(&k), x.hash(k), unsafe.Pointer(&own))
		}
	}
}

// check compares what an observer sees, which lets no entry age.
func (x *logTrial) check(h *holder, want map[heldKey]heldValue) {
	x.t.Helper()
	n, counted := 0, 0
	for _, group := range h.Owned() {
		counted += h.table.Scan(group, func(_, _ unsafe.Pointer) bool { return true }, func(k, v unsafe.Pointer) {
			if k, v := *(*heldKey)(k), *(*heldValue)(v); !reflect.DeepEqual(v, want[k]) {
				x.t.Fatalf("%v: got %v, want %v", k, v, want[k])
			}
			n++
		})
	}
	if n != len(want) || counted != n || h.Entries() != n {
		x.t.Fatalf("got %d entries, counted as %d and %d, want %d", n, counted, h.Entries(), len(want))
	}
}

func (x *logTrial) capture() {
	x.see("capture")
	young := x.log.live
	x.into, x.frozen = &tray{}, maps.Clone(x.want)
	x.must(x.Capture(x.into, x.r.IntN(20) == 0))
	if x.log.live != young {
		x.t.Fatal("the barrier has waited for young entries")
	}
}

func (x *logTrial) encode() {
	done, err := x.Encode(1 << x.r.IntN(10))
	x.must(err)
	if !done {
		return
	}
	x.store.publish(x.into.blocks)
	x.store.schema = x.Schemas()[0]
	x.Complete()
	x.saved, x.frozen = x.frozen, nil
}

// lend moves a key group to another holder and back. Both get records meanwhile, with the same numbers.
func (x *logTrial) lend() {
	group := []int{x.r.IntN(logGroups)}
	x.see("move")
	x.must(x.EncodeGroups(group))
	other := x.open(nil, nil)
	other.next = x.next
	for _, pair := range [][2]*holder{{x.holder, other}, {other, x.holder}} {
		d, err := pair[0].Detach(group)
		x.must(err)
		x.must(pair[1].Attach(d))
		x.add(pair[0])
		x.add(pair[1])
	}
}

// sweep deletes some entries while it ranges over them. Their items stay in the index.
func (x *logTrial) sweep() {
	x.see("range")
	n, want := 0, len(x.want)
	x.table.Range(func(key, _ unsafe.Pointer) bool {
		if k := *(*heldKey)(key); k.Number%5 == 0 {
			delete(x.want, k)
			x.table.Delete(key, x.hash(k))
		}
		n++
		return true
	})
	if n != want {
		x.t.Fatalf("a range has %d entries, want %d", n, want)
	}
}

func (x *logTrial) step() {
	x.add(x.holder)
	x.release()
	switch n := x.r.IntN(100); {
	case x.frozen == nil && n < 30:
		x.capture()
	case x.frozen != nil && n < 70:
		x.encode()
	case x.frozen != nil && n < 75:
		x.see("abort")
		x.Abort()
		x.frozen = nil
	case n >= 75 && n < 80:
		x.lend()
	case n >= 80 && n < 83:
		x.sweep()
	case n >= 83 && n < 88:
		x.must(x.Trim())
	case n >= 88 && n < 94:
		x.see("scan")
		x.check(x.holder, x.want)
	case n >= 94 && x.saved != nil:
		x.Release()
		x.holder, x.want, x.frozen = x.open(AllGroups(logGroups), &x.store), maps.Clone(x.saved), nil
		x.check(x.holder, x.want)
		x.seen["restore"]++
	}
	if x.table.Evicted() > 0 {
		x.see("eviction")
	}
}

// TestLogAgainstModel holds records in a table with a log through captures, aborts, moves, evictions and restores, and
// compares them with a map.
func TestLogAgainstModel(t *testing.T) {
	long.Gate(t)
	seen := map[string]int{}
	for seed := range uint64(max(seeds(12), 6)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			drawThresholds(t, seed)
			x := &logTrial{
				t: t, r: rand.New(rand.NewPCG(seed, 11)), putOnly: seed%2 == 0, want: map[heldKey]heldValue{}, seen: seen,
				disk: &shelf{}, limit: []int64{0, 1, 0, 0, 192 << 10, 192 << 10}[seed%6],
			}
			x.holder = x.open(AllGroups(logGroups), nil)
			for range 200 {
				x.step()
			}
			x.now = math.MaxInt64 - 4
			x.release()
			x.check(x.holder, nil)
		})
	}
	for _, action := range []string{"capture", "abort", "move", "range", "scan", "restore", "eviction"} {
		if seen[action] < 3 {
			t.Errorf("the trials saw %q with young entries %d times, want it tried", action, seen[action])
		}
	}
}

// TestLogIsCountedAndLimited fills a log with records that stay.
func TestLogIsCountedAndLimited(t *testing.T) {
	text := strings.Repeat("x", 4<<10)
	for name, c := range map[string]struct {
		limit, gap, records, most int64 // most is the memory of the log
	}{
		"memory": {0, 1, 6000, maxLogBytes + 1<<20},
		"disk":   {2 << 20, 1, 1000, 256 << 10},
		"sparse": {0, chunkLen, 1000, 128 << 10},
	} {
		h := newHolder(t, new(shelf).limited(Config{}, c.limit), true)
		empty := h.Memory()
		for n := range c.records {
			h.put(heldKey{"key", uint64(n * c.gap)}, heldValue{Text: text})
			if got := h.log.memory(); got > c.most {
				t.Fatalf("%s: the log takes %d bytes, want at most %d", name, got, c.most)
			}
			if n != 3 {
				continue
			}
			if next, all := h.Sizes(); next != 4*guessedPut || all != next || h.Memory()-empty < 4*4<<10 {
				t.Errorf("%s: 4 young entries count as %d of %d bytes to save, and %d in memory", name, next, all,
					h.Memory()-empty)
			}
		}
		if got := h.Memory(); c.limit > 0 && got > c.limit {
			t.Errorf("%s: the backend takes %d bytes, want at most %d", name, got, c.limit)
		}
	}
}
