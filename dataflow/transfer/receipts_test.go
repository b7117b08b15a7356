package transfer

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestMarkerAwaitsReceipts has a step that confirms all files but one.
func TestMarkerAwaitsReceipts(t *testing.T) {
	long.Gate(t)
	chunks := slices.Concat(
		version("a/1", 1, "data"), cutMarker("a/done", 2, "", named("1", 1)),
		version("b/lost", 3, "data"), cutMarker("b/done", 4, "", named("lost", 3)),
		cutMarker("done", 5, "", named("a/done", 2), named("b/done", 4)))

	// The flow has settled when a/done is confirmed, and the other markers wait only for the lost file.
	ended := make(chan struct{})
	end := sync.OnceFunc(func() { close(ended) })
	settled := WhenPending(func(_ context.Context, pending []Pending) error {
		var awaited []string
		for _, p := range pending {
			awaited = append(awaited, p.FirstAwaited...)
		}
		if slices.Equal(awaited, []string{"b/lost", "b/done"}) {
			end()
		}
		return nil
	})

	var paths *dataflowtest.Collected[string]
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		await, confirm := AwaitReceipts()
		open := dataflow.Read(g, "open", openUntil(ended))
		in := dataflow.Union(dataflowtest.FromSlice(g, "chunks", chunks), "all", open)
		files := Files(in, "files", t.TempDir(), await, settled, dataflow.OnRefused(dataflow.Drop))
		paths = dataflowtest.Collect(dataflow.Map(files, "store", func(f File) string {
			if f.Path == "b/done" {
				end() // too early
			}
			if f.Path != "b/lost" {
				if err := confirm(t.Context(), []File{f}); err != nil {
					t.Error(err)
				}
			}
			return f.Path
		}), "paths")
	}, func(c *actors.Config) { c.Parallelism, c.CheckpointInterval = 3, 50*time.Millisecond })

	got := slices.Sorted(slices.Values(paths.Values()))
	if want := []string{"a/1", "a/done", "b/lost"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReceiptsNeedTheirOption(t *testing.T) {
	_, confirm := AwaitReceipts()
	wantError(t, confirm(t.Context(), nil), "give the option")
}
