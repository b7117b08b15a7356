package state

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

var memoryKeys = flag.Uint64("keys", 100_000, "entries of the tables in BenchmarkMemory")

// record is a value of 100 bytes: a number and a string.
type record struct {
	N    int64
	Text string
}

const textBytes = 92

// A rival keeps records by key. Each layout of memory under test is one.
type rival struct {
	put   func(key uint64, v *record)
	get   func(key uint64) *record
	fetch func(keys []uint64) // requests entries before they are read; may be nil
	del   func(key uint64)
	visit func(f func(key uint64, v *record) bool)
	// store writes all records as a checkpoint, and returns the function that reads it back. It may be nil.
	store func() (restore func())
	keeps bool // strings must be copied before they are put
}

func mapRival(testing.TB) *rival {
	m := map[uint64]record{}
	return &rival{
		put: func(key uint64, v *record) { m[key] = *v },
		get: func(key uint64) *record { v := m[key]; return &v },
		del: func(key uint64) { delete(m, key) },
		visit: func(f func(key uint64, v *record) bool) {
			for k, v := range m {
				if !f(k, &v) {
					return
				}
			}
		},
		keeps: true,
	}
}

func tableRival(putOnly bool) func(testing.TB) *rival {
	return func(t testing.TB) *rival {
		hash, err := codec.HashFor[uint64]()
		if err != nil {
			t.Fatal(err)
		}
		spec := Spec[uint64, record]{Name: "records", PutOnly: putOnly}
		b := NewBackend(Config{})
		table, err := Open(b, spec)
		if err != nil {
			t.Fatal(err)
		}
		var hashes []uint64
		return &rival{
			put: func(key uint64, v *record) { table.Put(key, hash(key), v) },
			get: func(key uint64) *record { return table.Get(key, hash(key)) },
			fetch: func(keys []uint64) {
				hashes = hashes[:0]
				for _, k := range keys {
					hashes = append(hashes, hash(k))
				}
				table.Table().Fetch(hashes)
			},
			del:   func(key uint64) { table.Delete(key, hash(key)) },
			visit: table.Range,
			keeps: b.Keeps(),
			store: func() func() {
				var d durable
				var into tray
				if err := b.Capture(&into, true); err != nil {
					t.Fatal(err)
				}
				if _, err := b.Encode(1 << 40); err != nil {
					t.Fatal(err)
				}
				b.Complete()
				d.publish(into.blocks)
				d.schema = b.Schemas()[0]
				return func() {
					if _, err := Open(NewBackend(Config{Restore: &d}), spec); err != nil {
						t.Fatal(err)
					}
				}
			},
		}
	}
}

var rivals = map[string]func(testing.TB) *rival{
	"map": mapRival, "table": tableRival(false), "put only": tableRival(true),
}

// BenchmarkMemory measures layouts of memory for many entries: the CPU time of each operation, including garbage
// collection, the resident memory of an entry, and the CPU time of a whole collection. The time of an operation
// includes the time to make the key and the record, which is the same for all layouts.
func BenchmarkMemory(b *testing.B) {
	for name, open := range rivals {
		b.Run(fmt.Sprintf("%s/keys=%d", name, *memoryKeys), func(b *testing.B) {
			for b.Loop() {
				measureRival(b, open(b), *memoryKeys)
			}
		})
	}
}

func measureRival(b *testing.B, r *rival, keys uint64) {
	pool := ""
	for i := range 1 << 13 {
		pool += fmt.Sprintf("%08x", i*0x9e3779b1&0xffffffff)
	}
	before := residentBytes()
	measure := func(name string, n uint64, f func(i uint64)) {
		began := cpuTime()
		for i := range n {
			f(i)
		}
		b.ReportMetric(float64(cpuTime()-began)/float64(n), name+"-ns")
	}
	key := func(i uint64) uint64 { return (i * 0x9e3779b97f4a7c15 >> 20) % keys }
	var v record
	put := func(i uint64) {
		v = record{int64(i), pool[i*13%(1<<15):][:textBytes]}
		if r.keeps {
			v.Text = strings.Clone(v.Text)
		}
	}

	measure("insert", keys, func(i uint64) { put(i); r.put(i, &v) })
	b.ReportMetric(float64(residentBytes()-before)/float64(keys), "bytes/key")
	began := cpuTime()
	runtime.GC()
	b.ReportMetric(float64(cpuTime()-began)/1e6, "collect-ms")

	sum, ops := 0, min(keys, 3_000_000)
	measure("get", ops, func(i uint64) { sum += len(r.get(key(i)).Text) })
	if r.fetch != nil {
		next := make([]uint64, LocateSize)
		measure("fetched", ops, func(i uint64) {
			if i%LocateSize == 0 {
				for j := range next {
					next[j] = key(i + uint64(j))
				}
				r.fetch(next)
			}
			sum += len(r.get(next[i%LocateSize]).Text)
		})
	}
	measure("replace", ops, func(i uint64) { put(i); r.put(key(i), &v) })
	began = cpuTime()
	r.visit(func(_ uint64, v *record) bool { sum += int(v.N); return true })
	b.ReportMetric(float64(cpuTime()-began)/float64(keys), "range-ns")
	if r.store != nil {
		began = cpuTime()
		restore := r.store()
		encoded := cpuTime()
		restore()
		b.ReportMetric(float64(encoded-began)/float64(keys), "capture-ns")
		b.ReportMetric(float64(cpuTime()-encoded)/float64(keys), "restore-ns")
	}
	measure("delete", ops, func(i uint64) { r.del(i) })
	runtime.KeepAlive(r)
}

// residentBytes returns the memory that the process holds after a collection.
func residentBytes() int {
	debug.FreeOSMemory()
	var pages, resident int
	if b, err := os.ReadFile("/proc/self/statm"); err == nil {
		fmt.Sscan(string(b), &pages, &resident)
	}
	return resident * os.Getpagesize()
}
