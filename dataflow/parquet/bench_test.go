//go:build unix

package parquet

import (
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"
	"time"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

type order struct {
	ID       int64
	Customer int64
	Placed   time.Time
	Region   string
	Comment  string
	Quantity int32
	Price    float64
	Discount *float64
}

// bareOrder has the tags with which the library writes the same file.
type bareOrder struct {
	ID       int64
	Customer int64
	Placed   time.Time `parquet:",optional,timestamp(microsecond)"`
	Region   string    `parquet:",dict"`
	Comment  string    `parquet:",dict"`
	Quantity int32
	Price    float64
	Discount *float64
}

const (
	benchOrders = 3_000_000
	groupRows   = 180_000 // about as many as in the sink's buffer
)

var texts = func() (all []string) {
	for i := range 1 << 16 {
		all = append(all, fmt.Sprintf("comment %x", uint64(i)*0x9e3779b97f4a7c15))
	}
	return all
}()

func orderOf(i int64) order {
	h := uint64(i) * 0x9e3779b97f4a7c15
	o := order{
		i, int64(h >> 44), time.UnixMilli(1.7e12 + i), texts[h>>60], texts[uint16(i)], int32(h >> 58),
		float64(h>>50) / 100, nil,
	}
	if i%4 == 0 {
		o.Discount = &discount
	}
	return o
}

var discount = 0.1

// cpu returns the processor time that the process needs for a function.
func cpu(f func()) float64 {
	var before, after syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &before)
	f()
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &after)
	return float64(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

// compareCPU reports the processor time for a record of a whole flow, and of a loop with the library alone.
func compareCPU(b *testing.B, flow func(*dataflow.Graph), loop func()) {
	var ours, bare float64
	for b.Loop() {
		ours += cpu(func() { dataflowtest.Run(b, flow, onlyLastCheckpoint) })
		bare += cpu(loop)
	}
	b.ReportMetric(ours/float64(b.N)/benchOrders, "cpu-ns/record")
	b.ReportMetric(bare/float64(b.N)/benchOrders, "bare-cpu-ns/record")
	b.ReportMetric(ours/bare, "ratio")
}

func writeBare(b *testing.B, path string, codec compress.Codec) {
	out, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	defer out.Close()
	w := pq.NewGenericWriter[bareOrder](out, pq.Compression(codec), pq.DataPageVersion(1),
		pq.DictionaryMaxBytes(dictionaryBytes), pq.MaxRowsPerRowGroup(groupRows))
	batch := make([]bareOrder, 500)
	for i := 0; i < benchOrders; i += len(batch) {
		for j := range batch {
			batch[j] = bareOrder(orderOf(int64(i + j)))
		}
		if _, err := w.Write(batch); err != nil {
			b.Fatal(err)
		}
	}
	if w.Close() != nil || out.Sync() != nil {
		b.Fatal("the file cannot be finished")
	}
}

// BenchmarkWrite compares the sink with the library as it comes, and with the library and the sink's faster Snappy.
func BenchmarkWrite(b *testing.B) {
	for name, codec := range map[string]compress.Codec{"library": &pq.Snappy, "same-codec": codecs[Snappy]} {
		b.Run(name, func(b *testing.B) {
			compareCPU(b,
				func(g *dataflow.Graph) { Write(gen.Records(g, "in", benchOrders, orderOf), "out", b.TempDir()+"/") },
				func() { writeBare(b, b.TempDir()+"/bare.parquet", codec) })
		})
	}
}

func BenchmarkRead(b *testing.B) {
	path := b.TempDir() + "/orders.parquet"
	writeBare(b, path, &pq.Snappy)
	compareCPU(b, func(g *dataflow.Graph) {
		none := dataflow.Filter(Read[order](g, "in", path), "none", func(o order) bool { return o.ID < 0 })
		dataflowtest.Collect(none, "out")
	}, func() {
		in, err := os.Open(path)
		if err != nil {
			b.Fatal(err)
		}
		defer in.Close()
		r, batch := pq.NewGenericReader[bareOrder](in), make([]bareOrder, 500)
		for err == nil {
			clear(batch)
			_, err = r.Read(batch)
		}
		if err != io.EOF {
			b.Fatal(err)
		}
	})
}
