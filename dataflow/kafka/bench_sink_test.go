package kafka

import (
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// load is the number of records that a benchmark writes in a round.
const load = 1_000_000

// An event is a record of the benchmark, encoded beforehand.
type event struct{ key, value []byte }

func events() []event {
	all := make([]event, 10_000)
	for i := range all {
		key := fmt.Appendf(nil, "key%d", i%1000)
		all[i] = event{key, fmt.Appendf(nil, `{"customer":%q,"cents":%d,"note":"%060d"}`, key, i, i*i)}
	}
	return all
}

// BenchmarkSink compares the CPU time that a record takes in a loop around the client, in the sink, and in the
// sink with checkpoints each second. The three take turns. It reports medians, and the range of the ratios:
//
//	go test -run - -bench Sink -benchtime 9x
func BenchmarkSink(b *testing.B) {
	c := brokers(b)
	topic := topicOf(b, c, 4)
	all := events()
	var loop, plain, second []float64
	for b.Loop() {
		loop = append(loop, taken(b, func() { produceAll(b, c, topic, all) }))
		plain = append(plain, taken(b, func() { sinkAll(b, c, topic, all, time.Hour) }))
		second = append(second, taken(b, func() { sinkAll(b, c, topic, all, time.Second) }))
	}
	b.ReportMetric(median(loop)/load, "ns-loop/record")
	b.ReportMetric(median(plain)/load, "ns-sink/record")
	report := func(name string, of, to []float64) {
		ratios := make([]float64, len(of))
		for i := range of {
			ratios[i] = of[i] / to[i]
		}
		b.ReportMetric(median(ratios), name)
		b.Logf("%s: %.2f (%.2f to %.2f)", name, median(ratios), slices.Min(ratios), slices.Max(ratios))
	}
	report("sink/loop", plain, loop)
	report("checkpoints/none", second, plain)
}

// taken returns the CPU time that f takes, in nanoseconds.
func taken(b *testing.B, f func()) float64 {
	runtime.GC()
	began := meter.CPUTime()
	f()
	return float64(meter.CPUTime() - began)
}

// produceAll writes records like a program without Flyball.
func produceAll(b *testing.B, c Cluster, topic string, all []event) {
	options, err := c.options()
	if err != nil {
		b.Fatal(err)
	}
	client, err := kgo.NewClient(append(options, kgo.MaxBufferedBytes(bufferedBytes))...)
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	var failure error
	failed := func(_ *kgo.Record, err error) {
		if err != nil {
			failure = err
		}
	}
	for i := range load {
		e := &all[i%len(all)]
		client.Produce(b.Context(), &kgo.Record{Topic: topic, Key: e.key, Value: e.value}, failed)
	}
	if err := client.Flush(b.Context()); err != nil || failure != nil {
		b.Fatal(err, failure)
	}
}

// sinkAll writes the same records with a sink, and commits them.
func sinkAll(b *testing.B, c Cluster, topic string, all []event, interval time.Duration) {
	w := writing{cluster: c, topic: topic, timeout: time.Minute, compression: kgo.SnappyCompression()}
	s := newSink(w, func(e *event, into *Record) error {
		into.Key, into.Value = e.key, e.value
		return nil
	})
	out, err := s.Open(b.Context(), operator.Place{State: rand.Text(), Step: "out", Parallelism: 1})
	if err != nil {
		b.Fatal(err)
	}
	defer out.Close()
	checkpoint := uint64(0)
	commit := func() {
		checkpoint++
		p, err := out.Prepare(checkpoint)
		if err != nil || p == nil {
			b.Fatal(err)
		}
		token, err := p.Persist(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		if err := s.Commit(b.Context(), token); err != nil {
			b.Fatal(err)
		}
	}
	batch := operator.NewPool[*event]().Get()
	last := time.Now()
	for i := 0; i < load; {
		batch.Values, batch.Times = batch.Values[:0], batch.Times[:0]
		for ; i < load && batch.Len() < operator.BatchSize; i++ {
			batch.Append(&all[i%len(all)], operator.MinTimestamp)
		}
		if err := out.Write(b.Context(), batch); err != nil {
			b.Fatal(err)
		}
		if time.Since(last) >= interval {
			commit()
			last = time.Now()
		}
	}
	commit()
}
