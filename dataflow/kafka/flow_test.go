package kafka

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka/internal/kafkatest"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// A running flow passes its records to a test.
type running struct {
	job    *actors.Job
	values chan string
}

// start runs a flow until the test ends.
func start(t *testing.T, read func(g *dataflow.Graph) dataflow.Stream[string]) *running {
	t.Helper()
	f := &running{values: make(chan string)}
	over := t.Context().Done()
	flow := dataflow.Define("test", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		dataflow.Map(read(g), "out", func(v string) struct{} {
			select {
			case f.values <- v:
			case <-over:
			}
			return struct{}{}
		})
	})
	g, err := flow.Build(flow.Params())
	if err != nil {
		t.Fatal(err)
	}
	f.job, err = actors.New(g, actors.Config{
		Dir: t.TempDir(), Parallelism: 2, CheckpointInterval: 100 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	var ended sync.WaitGroup
	ended.Go(func() {
		if err := errors.Join(f.job.Run(t.Context()), f.job.Close()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(ended.Wait)
	return f
}

// want waits for records in any order.
func (f *running) want(t *testing.T, records []*kgo.Record) {
	t.Helper()
	want := map[string]int{}
	for _, r := range records {
		want[string(r.Value)]++
	}
	for range records {
		select {
		case v := <-f.values:
			want[v]--
			if want[v] < 0 {
				t.Fatalf("the flow has read %s again, or where it was not written", v)
			}
		case <-t.Context().Done():
			t.Fatal("the flow has not read all records")
		}
	}
}

// footprint describes the resources that the process uses.
func footprint() string {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return fmt.Sprintf("%d MiB of memory, %d MiB at most, %d goroutines, %.1f s of CPU time, %d sockets",
		m.HeapInuse>>20, platform.Peak(nil)>>20, runtime.NumGoroutine(), meter.CPUTime().Seconds(), sockets())
}

// sockets returns the number of open sockets of the process.
func sockets() (n int) {
	files, _ := os.ReadDir("/proc/self/fd")
	for _, f := range files {
		if to, _ := os.Readlink("/proc/self/fd/" + f.Name()); strings.HasPrefix(to, "socket:") {
			n++
		}
	}
	return n
}

// TestDiscovery adds partitions to a topic while a flow reads it.
func TestDiscovery(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	topic := topicOf(t, c, 1)
	from := member(t, c, topic, "").Topic(topic)
	client := producer(t, c)
	write(t, client, numbers(topic, 0, 1, 10))
	f := start(t, func(g *dataflow.Graph) dataflow.Stream[string] { return ReadFunc(g, "in", from, valueOf) })
	f.want(t, numbers(topic, 0, 1, 10))

	kafkatest.Grow(t, c.Brokers, topic, 3)
	more := slices.Concat(numbers(topic, 1, 1001, 1500), numbers(topic, 2, 2001, 2500))
	write(t, producer(t, c), more)
	f.want(t, more)
}

// TestSlowPartition does not read one partition. The others are read, and memory stays limited.
func TestSlowPartition(t *testing.T) {
	const most = 200_000
	c := brokers(t)
	topic := topicOf(t, c, 2)
	client := producer(t, c)
	for p := range int32(2) {
		write(t, client, numbers(topic, p, 1, most))
	}
	s := texts(member(t, c, topic, ""), topic)
	if err := s.Start(t.Context(), newConsole().site()); err != nil {
		t.Fatal(err)
	}
	readers := openAll(t, s)
	if got := read(t, readers[1], most); got[most-1] != fmt.Sprint(most) {
		t.Errorf("the last record is %s, want %d", got[most-1], most)
	}
	if held := s.consumer.heldBytes.Load(); held > mostSourceBytes {
		t.Errorf("%d bytes are held for the slow partition, want %d at most", held, mostSourceBytes)
	}
	if got := read(t, readers[0], most); got[most-1] != fmt.Sprint(most) {
		t.Errorf("the last record of the slow partition is %s, want %d", got[most-1], most)
	}
}

// TestManyPartitions reads a thousand partitions over the connections of one client.
func TestManyPartitions(t *testing.T) {
	long.Only(t)
	const partitions = 1000
	c := brokers(t)
	topic := topicOf(t, c, partitions)
	from := member(t, c, topic, "").Topic(topic)
	var all []*kgo.Record
	for p := range int32(partitions) {
		all = append(all, numbers(topic, p, 10*int(p), 10*int(p)+9)...)
	}
	client := producer(t, c)
	write(t, client, all)
	client.Close()
	before := sockets()
	t.Log("before: ", footprint())
	f := start(t, func(g *dataflow.Graph) dataflow.Stream[string] { return ReadFunc(g, "in", from, valueOf) })
	f.want(t, all)
	t.Log("after:  ", footprint())
	if n := sockets() - before; n > 4 {
		t.Errorf("the flow has %d connections, want those of one client", n)
	}
}
