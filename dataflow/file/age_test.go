package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file/internal/follow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// polling is a Watch without events of the operating system, which would hold up virtual time.
type polling struct{}

func (polling) Notifier(string) follow.Notifier { return polling{} }
func (polling) Wake(string)                     {}
func (polling) Now() time.Time                  { return time.Now() }
func (polling) Close() error                    { return nil }

func (polling) Wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-time.After(5 * time.Second):
	}
	return ctx.Err()
}

func withPolling(r *dataflow.Reading[serial]) error {
	s, _ := operator.As[*source](r.Source)
	s.watch = polling{}
	return nil
}

// A keeper passes records on, and has the latest of each key as its state.
type keeper struct{ latest dataflow.Value[serial] }

func newKeeper() *keeper { return &keeper{dataflow.NewValue[serial]("latest")} }

func (k *keeper) Process(c *dataflow.Context[int, serial], s serial) error {
	c.Emit(s)
	return k.latest.Set(c, s)
}

// TestAgeing runs a job for two of every forty minutes, and stops or cancels it. Input files come and go, and leave
// their directories empty. Later days must leave no more behind than the first.
func TestAgeing(t *testing.T) {
	long.Gate(t)
	useTmpfs(t)
	virtual.Test(t, func(t *testing.T) {
		in, state, out := t.TempDir(), t.TempDir(), &rig{t: t, dir: t.TempDir()}
		flow := dataflow.Define("age", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			numbers := ReadCSV(g, "in", in, Follow[serial](), withPolling)
			byRest := dataflow.KeyBy(numbers, "by-rest", func(s serial) int { return s.N % 7 })
			WriteCSV(dataflow.Process(byRest, "keep", newKeeper), "out", out.dir+"/", Roll(1<<20, 45*time.Second))
		})
		pathOf := func(n int) string { return filepath.Join(in, fmt.Sprint(n/72), fmt.Sprint(n, ".csv")) }
		rotate := func() {
			noError(t, os.MkdirAll(filepath.Dir(pathOf(out.next)), 0o777))
			put(t, pathOf(out.next), fmt.Sprintf("N\n%d\n", out.next))
			_ = os.Remove(pathOf(out.next - 6))
			out.next++
		}

		var first map[string]int64
		for day := range long.Cases(2, 2, 30) {
			peaks := map[string]int64{}
			for run := range 36 {
				runFor(t, flow, state, run%2 == 0, rotate)
				for what, n := range leftBehind(t, state, out.dir) {
					peaks[what] = max(peaks[what], n)
				}
				time.Sleep(38 * time.Minute)
			}
			t.Logf("day %d: %v", day+1, peaks)
			if day == 0 {
				first = peaks
			}
			for what, n := range peaks {
				if n > first[what]*3/2 {
					t.Fatalf("day %d has %d %s, and the first %d", day+1, n, what, first[what])
				}
			}
		}
		out.want(out.next)
	})
}

// runFor runs a flow for two minutes, and calls rotate four times.
func runFor(t *testing.T, flow *dataflow.Flow, state string, cancels bool, rotate func()) {
	g, err := flow.Build(flow.Params())
	noError(t, err)
	j, err := actors.New(g, actors.Config{
		Dir: state, Parallelism: 2, CheckpointInterval: 25 * time.Second, Logger: slog.New(slog.DiscardHandler),
	})
	noError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- j.Run(ctx) }()
	for range 4 {
		rotate()
		time.Sleep(30 * time.Second)
	}
	if cancels {
		j.Cancel()
	} else {
		stop()
	}
	if err := <-ended; err != nil && !errors.Is(err, actors.ErrCanceled) {
		t.Error(err)
	}
	noError(t, j.Close())
}

// leftBehind measures a state directory and the hidden files of a sink.
func leftBehind(t *testing.T, state, out string) map[string]int64 {
	left := map[string]int64{}
	noError(t, filepath.Walk(state, func(_ string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		left["files of state"]++
		left["bytes of state"] += info.Size()
		if strings.HasPrefix(info.Name(), "checkpoint-") {
			left["bytes in a manifest"] = max(left["bytes in a manifest"], info.Size())
		}
		return nil
	}))
	for _, pattern := range []string{".*", ".*/*"} {
		hidden, _ := filepath.Glob(filepath.Join(out, pattern))
		left["hidden files"] += int64(len(hidden))
	}
	return left
}
