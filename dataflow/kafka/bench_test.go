package kafka

import (
	"context"
	"fmt"
	"runtime"
	"runtime/pprof"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	benchPartitions = 4
	benchRecords    = 1_000_000
)

// consumeBare adds up the lengths of the topic's values with the client only.
func consumeBare(b *testing.B, c Cluster, topic string) {
	options, err := c.options()
	if err != nil {
		b.Fatal(err)
	}
	from := map[int32]kgo.Offset{}
	for p := range int32(benchPartitions) {
		from[p] = kgo.NewOffset().AtStart()
	}
	client, err := kgo.NewClient(append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxBytes(16<<20),
		kgo.FetchMaxPartitionBytes(8<<20))...)
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	records, bytes := 0, 0
	for records < benchRecords {
		client.PollFetches(b.Context()).EachRecord(func(r *kgo.Record) {
			records++
			bytes += len(r.Value)
		})
	}
}

// consumeLengths does the same with the source.
func consumeLengths(b *testing.B, c Cluster, topic string) {
	consumeSource(b, c.Topic(topic), func(r Record, to *int) error {
		*to = len(r.Value)
		return nil
	})
}

// consumeRecords reads the records without decoding them.
func consumeRecords(b *testing.B, c Cluster, topic string) { consumeSource(b, c.Topic(topic), asIs) }

// consumeSource reads the topic as the engine does, with a goroutine for each partition.
func consumeSource[T any](b *testing.B, from Topic, decode func(Record, *T) error) {
	s := &source[T]{
		reading: reading{cluster: from.Cluster, topic: from.Name, bounded: true, stuckAfter: stuckAfter},
		decode:  decode,
	}
	ctx, end := context.WithCancel(b.Context())
	defer end()
	if err := s.Start(ctx, operator.Site{}); err != nil {
		b.Fatal(err)
	}
	splits, err := s.Splits(ctx)
	if err != nil {
		b.Fatal(err)
	}
	pool := operator.NewPool[T]()
	var readers sync.WaitGroup
	for _, split := range splits {
		r, err := s.Open(ctx, split, nil)
		if err != nil {
			b.Fatal(err)
		}
		readers.Go(func() {
			for err == nil {
				batch := pool.Get()
				_, err = dataflowtest.Fetch(ctx, r, batch)
				batch.Release()
			}
		})
	}
	readers.Wait()
}

// consumeFlow reads the topic with a flow that drops all records.
func consumeFlow(b *testing.B, c Cluster, topic string) {
	dataflowtest.Run(b, func(g *dataflow.Graph) {
		records := Read(g, "in", c.Topic(topic), UntilEnd[Record]())
		dataflowtest.Collect(dataflow.Filter(records, "none", func(Record) bool { return false }), "out")
	}, func(c *actors.Config) { c.CheckpointInterval = time.Second })
}

// BenchmarkSource compares the CPU time of a record in the source, and in a flow, with the time in the client
// alone. They take turns, so that each turn has the same neighbors.
func BenchmarkSource(b *testing.B) {
	c := brokers(b)
	topic := topicOf(b, c, benchPartitions)
	client := producer(b, c)
	for p := range int32(benchPartitions) {
		const most = 50_000
		for first := 0; first < benchRecords/benchPartitions; first += most {
			records := numbers(topic, p, first, first+most-1)
			for _, r := range records {
				r.Key = fmt.Appendf(nil, "key%s", r.Value)
				const text = "a record of about a hundred bytes"
				r.Value = fmt.Appendf(nil, `{"customer":%q,"cents":%s,"text":%q}`, r.Key, r.Value, text)
			}
			write(b, client, records)
		}
	}

	ways := []struct {
		name string
		run  func(*testing.B, Cluster, string)
	}{{"client", consumeBare}, {"source", consumeLengths}, {"records", consumeRecords}, {"flow", consumeFlow}}
	used := make([][]float64, len(ways))
	for b.Loop() {
		for i, way := range ways {
			runtime.GC()
			began := meter.CPUTime()
			pprof.Do(b.Context(), pprof.Labels("way", way.name), func(context.Context) { way.run(b, c, topic) })
			used[i] = append(used[i], float64(meter.CPUTime()-began)/benchRecords)
		}
	}

	for i, way := range ways {
		ratios := make([]float64, len(used[i]))
		for turn := range ratios {
			ratios[turn] = used[i][turn] / used[0][turn]
		}
		slices.Sort(ratios)
		b.ReportMetric(median(used[i]), way.name+"-ns/record")
		b.Logf("%s: %.0f ns a record, %.2f (%.2f to %.2f) of the client", way.name, median(used[i]), median(ratios),
			ratios[0], ratios[len(ratios)-1])
	}
}

func median(all []float64) float64 {
	all = slices.Sorted(slices.Values(all))
	return all[len(all)/2]
}
