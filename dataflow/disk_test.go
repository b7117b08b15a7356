package dataflow_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/derivetest"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
	"github.com/flyball-stream/flyball/test/kit/long"
)

type handlerContext = dataflow.Context[int64, int64]

// A handler calls a function for each record, which uses one of its handles.
type handler struct {
	value, lasting dataflow.Value[int64]
	list           dataflow.List[int64]
	entries        dataflow.MapState[int64, int64]
	use            func(*handler, *handlerContext, int64) error
}

func (k *handler) Process(c *handlerContext, v int64) error { return k.use(k, c, v) }

func (k *handler) OnTimer(c *handlerContext, _ time.Time) error { return k.value.Clear(c) }

func (k *handler) OnProcessingTimer(*handlerContext, time.Time) error { return nil }

var inAMinute = time.Unix(60, 0)

// uses are the ways in which a handler uses its handles.
var uses = map[string]func(k *handler, c *handlerContext, v int64) error{
	"value": func(k *handler, c *handlerContext, v int64) error { return k.value.Set(c, v) },
	"ttl":   func(k *handler, c *handlerContext, v int64) error { return k.lasting.Set(c, v) },
	"list": func(k *handler, c *handlerContext, v int64) error {
		for range k.list.All(c) {
		}
		return k.list.Append(c, v)
	},
	"map": func(k *handler, c *handlerContext, v int64) error { return k.entries.Put(c, v, v) },
	"map with index": func(k *handler, c *handlerContext, v int64) error {
		for range k.entries.All(c) {
		}
		return k.entries.Put(c, v, v)
	},
	"timer": func(_ *handler, c *handlerContext, _ int64) error {
		c.SetTimer(inAMinute)
		return nil
	},
	"processing timer": func(_ *handler, c *handlerContext, _ int64) error {
		c.SetProcessingTimer(inAMinute)
		return nil
	},
	"timer and value": func(k *handler, c *handlerContext, v int64) error {
		c.SetTimer(inAMinute)
		return k.value.Set(c, v)
	},
}

// feedOfHandler returns a feed that has passed records to a handler, the same number for each of some keys.
func feedOfHandler(t *testing.T, b *state.Backend, use string, keys, records int64) *feed {
	f, i := feedOn(t, b, func(l, _ numbers) {
		dataflow.Process(l, "step", func() *handler {
			return &handler{
				dataflow.NewValue[int64]("value"), dataflow.NewValue[int64]("lasting", dataflow.TTL(time.Minute)),
				dataflow.NewList[int64]("list"), dataflow.NewMapState[int64, int64]("entries"), uses[use],
			}
		})
	}), int64(0)
	f.watermark(0)
	for i < records {
		f.batch(0, func() (int64, int64) { i++; return i % keys, i })
	}
	return f
}

func (f *feed) watermark(at operator.Timestamp) {
	if err := f.op.(operator.Watermarker).Watermark(at, nothing{}); err != nil {
		f.t.Fatal(err)
	}
}

// TestAccountsOfHandles compares the memory that a backend reports with the growth of the heap, with all entries in
// memory and with all on a disk.
func TestAccountsOfHandles(t *testing.T) {
	long.Gate(t)
	// The buffer in which a backend builds extents is in no account. With so many keys, it is a small part of the heap.
	const keys = 300 * operator.BatchSize
	for use := range uses {
		t.Run(use, func(t *testing.T) {
			long.Sample(t, 2)
			var disk derivetest.Disk
			before := derivetest.Heap()
			b := state.NewBackend(disk.Config(state.Config{Groups: 4, Owned: state.AllGroups(4)}))
			f := feedOfHandler(t, b, use, keys, keys)
			derivetest.CheckAccounts(t, derivetest.Heap()-before, keys, b)
			if b.Derived() > keys {
				disk.EvictAll(t, b)
				derivetest.CheckAccounts(t, derivetest.Heap()-before-disk.Stored, keys, b)
			}
			runtime.KeepAlive(f)
		})
	}
}

// TestHandlesFetchAhead evicts all state. Nearly all later reads must have been announced to the disk.
func TestHandlesFetchAhead(t *testing.T) {
	const batch = operator.BatchSize
	for _, c := range []struct {
		use   string
		keys  int64
		fires bool // a watermark follows, and not a batch
	}{
		{"value", 4 * batch, false}, {"ttl", 4 * batch, false}, {"list", 2, false}, {"map with index", 2, false},
		{"ttl", 4 * batch, true}, {"timer and value", 4 * batch, true},
	} {
		var disk derivetest.Disk
		b := state.NewBackend(disk.Config(state.Config{}))
		f, i := feedOfHandler(t, b, c.use, c.keys, 2*batch), int64(0)
		disk.EvictAll(t, b)
		if c.fires {
			f.watermark(operator.TimestampOf(inAMinute))
		} else {
			f.batch(0, func() (int64, int64) { i++; return i % c.keys, i })
		}
		disk.CheckFetched(t, c.use)
		if c.fires && b.Entries() > 0 {
			t.Errorf("%s: %d entries are left", c.use, b.Entries())
		}
	}
}
