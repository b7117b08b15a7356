package window

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/internal/derivetest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// A load runs an operator with many keys, and drops its results.
type load[K comparable] struct {
	*host
	ports int
	key   func(i int) K
	hash  func(K) uint64
	pool  *operator.KeyedPool[K, int64]
}

func newLoad[K comparable](t *testing.T, ports int, key func(int) K, mk func() operator.Operator) *load[K] {
	h := &host{t: t, make: mk, discard: true}
	return &load[K]{h, ports, key, hashOf[K](t), operator.NewKeyedPool[K, int64]()}
}

func aggregateLoad[K comparable, A, R any](
	t *testing.T, spec window.Spec, key func(int) K, a agg.Aggregate[int64, A, R],
) *load[K] {
	return newLoad(t, 1, key, func() operator.Operator {
		return NewAggregate(spec, a, hashOf[K](t), operator.NewPool[window.Pane[K, R]](), operator.NewPool[int64]())
	})
}

func joinLoad[K comparable](t *testing.T, spec window.Spec, key func(int) K) *load[K] {
	pool := operator.NewPool[int64]()
	return newLoad(t, 2, key, func() operator.Operator {
		return NewJoin(spec, func(_ K, l, r int64) int64 { return l + r }, hashOf[K](t),
			JoinPools[int64, int64, int64]{pool, pool, pool})
	})
}

// open opens a new operator that has some of the default key groups.
func (l *load[K]) open(cfg state.Config) {
	l.op, l.rt = l.make(), &operator.Runtime{State: state.NewBackend(cfg), Watermark: operator.MinTimestamp}
	if err := l.op.(operator.Opener).Open(l.rt); err != nil {
		l.t.Fatal(err)
	}
}

// feed passes a record of each of n keys to each port.
func (l *load[K]) feed(n int, second int64) {
	for port := range l.ports {
		for i := 0; i < n; {
			b := l.pool.Get()
			for ; i < n && !b.Full(); i++ {
				key := l.key(i)
				b.Keys, b.Hashes = append(b.Keys, key), append(b.Hashes, l.hash(key))
				b.Values, b.Times = append(b.Values, second), append(b.Times, sec(second))
			}
			l.process(port, b)
		}
	}
}

// checkAccounts feeds n keys in each of some seconds, with a watermark before each.
func (l *load[K]) checkAccounts(n, seconds int, evicts bool) {
	var disk derivetest.Disk
	var cfg state.Config
	if evicts {
		cfg = disk.Config(cfg)
	}
	before := derivetest.Heap()
	l.open(cfg)
	for second := range int64(seconds) {
		l.watermark(sec(second))
		l.feed(n, second)
	}
	disk.EvictAll(l.t, l.rt.State)
	derivetest.CheckAccounts(l.t, derivetest.Heap()-before-disk.Stored, n, l.rt.State)
	runtime.KeepAlive(l)
}

func numberKey(i int) int64 { return int64(i) }

// lineKey returns a key that is a part of a long line.
func lineKey(i int) string {
	return string(append(fmt.Appendf(nil, "%32d", i), make([]byte, 500)...))[:32]
}

// history is an aggregate whose accumulators grow.
var history = agg.Aggregate[int64, []int64, int]{
	Add:    func(a []int64, v int64) []int64 { return append(a, slices.Repeat([]int64{v}, 8)...) },
	Merge:  func(a, b []int64) []int64 { return append(a, b...) },
	Result: func(a []int64) int { return len(a) },
}

// TestMoveOfJoinAllocatesLittle bounds the memory that deriving needs, by all that it allocates. The bound
// allows for the race detector, which adds some.
func TestMoveOfJoinAllocatesLittle(t *testing.T) {
	const keys, records = 500, 50_000
	for _, spec := range []window.Spec{window.Tumbling(time.Minute), window.Session(time.Minute)} {
		l := joinLoad(t, spec, numberKey)
		l.open(state.Config{})
		for range records / keys / 2 {
			l.feed(keys, 0)
		}
		moved, err := l.rt.State.Detach(l.rt.State.Owned())
		if err != nil {
			t.Fatal(err)
		}
		l.open(state.Config{Groups: state.DefaultGroups})

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err = l.rt.State.Attach(moved)
		runtime.ReadMemStats(&after)
		if each := (after.TotalAlloc - before.TotalAlloc) / records; err != nil || each > 24 {
			t.Errorf("%v: a move allocated %d bytes for a record, want at most 24; error: %v", spec, each, err)
		}
	}
}

// TestFetchAhead evicts all entries before records come, and before windows fire and expire.
func TestFetchAhead(t *testing.T) {
	const s = time.Second
	for _, spec := range []window.Spec{window.Tumbling(10 * s), window.Sliding(10*s, 5*s), window.Session(10 * s)} {
		spec = spec.AllowLateness(100 * s)
		for name, c := range map[string]struct {
			*load[int64]
			keys int
		}{
			"sum":               {aggregateLoad(t, spec, numberKey, agg.Sum(value)), 3000},
			"maximum":           {aggregateLoad(t, spec, numberKey, agg.Max(value)), 3000},
			"join":              {joinLoad(t, spec, numberKey), 1000},
			"join of a hot key": {joinLoad(t, spec, func(int) int64 { return 0 }), 500},
		} {
			var disk derivetest.Disk
			c.open(disk.Config(state.Config{Groups: 1, Owned: []int{0}}))
			c.feed(c.keys, 0)
			check := func(when string, f func()) {
				disk.EvictAll(t, c.rt.State)
				f()
				disk.CheckFetched(t, fmt.Sprintf("%v, %s, %s", spec, name, when))
			}
			if c.ports == 1 {
				check("records", func() { c.feed(c.keys, 0) })
			}
			check("firing", func() { c.watermark(sec(10)) })
			check("expiry", func() { c.watermark(sec(1000)) })
		}
	}
}

func TestNumberList(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		var list numberList
		var want []uint64
		var bytes int64
		for number := r.Uint64() >> (1 + r.IntN(64)); len(want) < 40; number += 1 + r.Uint64()>>(8+r.IntN(57)) {
			bytes, want = bytes+list.add(number), append(want, number)
			n := 1 + r.IntN(len(want))
			if got := list.appendTo(nil); !slices.Equal(got, want) || list.first() != want[0] ||
				!slices.Equal(list.appendFirst(nil, n), want[:n]) || bytes != int64(cap(list.gaps)) {
				t.Fatalf("got %v in %d bytes, want %v", got, bytes, want)
			}
		}
	}
}
