//go:build system

package generate

import (
	"bufio"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/test/kit/nexmark/mix"
)

// TestFile writes events to a file and reads them with a flow in many splits. The events and their
// order must be the same.
func TestFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events")
	want := events(t, Config{Shuffle: 1000, Late: 0.1}, 5000)
	if err := mix.WriteFile(path, want); err != nil {
		t.Fatal(err)
	}
	var all *dataflowtest.Collected[event.Event]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		stream := event.Read(g, "events", path, file.Splits[event.Event](100_000),
			event.Timed(10*time.Second))
		all = dataflowtest.Collect(stream, "out")
	})
	got := all.Values()
	slices.SortFunc(got, func(a, b event.Event) int { return int(a.Seq - b.Seq) })
	for i := range got {
		got[i].Seq = want[i].Seq
	}
	if !reflect.DeepEqual(got, want) {
		t.Error("the events read are not the events written")
	}
}

// TestGoldenText compares events as JSON with the golden file.
func TestGoldenText(t *testing.T) {
	golden, err := os.Open("testdata/beam.golden")
	if err != nil {
		t.Fatal(err)
	}
	defer golden.Close()
	want := bufio.NewScanner(golden)
	for i, e := range events(t, Config{}, 6) {
		want.Scan()
		got, err := e.AppendJSON(nil)
		if _, want, _ := strings.Cut(want.Text(), " 1 "); err != nil || string(got) != want {
			t.Errorf("event %d: %v\ngot  %s\nwant %s", i, err, got, want)
		}
	}
}

func BenchmarkReadFile(b *testing.B) {
	path := filepath.Join(b.TempDir(), "events")
	if err := mix.WriteFile(path, events(b, Config{}, 200_000)); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		n := 0
		dataflowtest.Run(b, func(g *dataflow.Graph) {
			stream := event.Read(g, "events", path, dataflow.ReadParallelism[event.Event](1))
			dataflowtest.Collect(dataflow.Filter(stream, "none", func(event.Event) bool {
				n++
				return false
			}, dataflow.Parallelism(1)), "out")
		})
		if n != 200_000 {
			b.Fatalf("read %d events", n)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/200_000, "ns/event")
}

// TestFlow reads events with all kinds of disorder with a flow.
func TestFlow(t *testing.T) {
	var all *dataflowtest.Collected[event.Event]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		all = dataflowtest.Collect(Read(g, "events", 5000, late, event.Timed(late.Disorder())), "out")
	})
	got, want := all.Values(), events(t, Config{Seed: late.Seed, Shuffle: late.Shuffle}, 5000)
	slices.SortFunc(got, func(a, b event.Event) int { return int(a.Seq - b.Seq) })
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%d events, or others than the generator's", len(got))
	}
}
