package chunks

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// BenchmarkTopic sends chunks through a real topic and reports the CPU time of this process
// for each byte, first of the writing flow and then of the reading one. One kind of content cannot
// be compressed, like most files of instruments, and the other is text.
func BenchmarkTopic(b *testing.B) {
	const size, files, perFile = 512 << 10, 4, 64
	random := rand.New(rand.NewPCG(1, 2))
	noise, text := make([]byte, size), make([]byte, 0, size)
	for i := range noise {
		noise[i] = byte(random.Uint32())
	}
	for len(text) < size-20 {
		text = fmt.Appendf(text, "%d;%.3f\n", len(text), random.Float64())
	}

	for _, content := range []struct {
		name string
		data []byte
	}{{"noise", noise}, {"text", text}} {
		var all []transfer.Chunk
		for i := range files * perFile {
			k := transfer.Chunk{Path: fmt.Sprint("file", i/perFile), Version: 1, Index: i % perFile, Count: perFile,
				Data: content.data, Hash: make([]byte, 32)}
			all = append(all, k)
		}
		for _, compression := range []string{"none", "snappy", "lz4", "zstd"} {
			b.Run(content.name+"/"+compression, func(b *testing.B) {
				var write, read time.Duration
				for b.Loop() {
					topic := newTopic(b, 2)
					start := meter.CPUTime()
					dataflowtest.Run(b, func(g *dataflow.Graph) {
						Write(dataflowtest.FromSlice(g, "chunks", all), "out", topic, kafka.Compression(compression))
					}, everySecond)
					middle := meter.CPUTime()
					dataflowtest.Run(b, func(g *dataflow.Graph) {
						chunks := Read(g, "in", topic, kafka.UntilEnd[transfer.Chunk]())
						dataflowtest.Collect(dataflow.Filter(chunks, "large", isLarge), "none")
					}, everySecond)
					write, read = write+middle-start, read+meter.CPUTime()-middle
				}
				sent := float64(b.N * len(all) * size)
				b.ReportMetric(float64(write)/sent, "write-ns/B")
				b.ReportMetric(float64(read)/sent, "read-ns/B")
			})
		}
	}
}

func everySecond(c *actors.Config) { c.CheckpointInterval = time.Second }

func isLarge(k transfer.Chunk) bool { return len(k.Data) > 1<<20 }
