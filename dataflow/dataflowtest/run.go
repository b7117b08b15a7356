package dataflowtest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/internal/memnet"
)

// Run runs a flow on the engine until its input ends. The function build adds the
// steps. The flow is exactly-once, has two subtasks for each step, takes a
// checkpoint every 20 ms and has a state directory of its own. The configure
// functions can change these settings. If the flow fails, the test fails.
//
// The engine has stopped when Run returns, so the output of the sinks is final.
// The state directory is not synced to the disk.
func Run(t testing.TB, build func(g *dataflow.Graph), configure ...func(*actors.Config)) {
	t.Helper()
	f := dataflow.Define("test", dataflow.ExactlyOnce,
		func(g *dataflow.Graph, _ struct{}) { build(g) })
	RunFlow(t, f, f.Params(), configure...)
}

// RunFlow is like [Run] for an existing flow. Params are its parameters, as for
// [dataflow.Flow.Build].
func RunFlow(t testing.TB, f *dataflow.Flow, params any, configure ...func(*actors.Config)) {
	t.Helper()
	g, err := f.Build(params)
	if err != nil {
		t.Fatal(err)
	}

	cfg := actors.Config{
		Dir: t.TempDir(), Parallelism: 2, CheckpointInterval: 20 * time.Millisecond,
		Restart: actors.RestartPolicy{Backoff: time.Millisecond},
	}
	for _, c := range configure {
		c(&cfg)
	}
	if cfg.Dir != "" {
		defer durable.MarkTemporary(cfg.Dir)()
	}

	j, err := actors.New(g, cfg)
	if err != nil {
		t.Fatal(err)
	}

	if err := j.Run(t.Context()); err != nil {
		t.Error(err)
	}
	if err := j.Close(); err != nil {
		t.Error(err)
	}
}

// RunExample runs a flow on the engine until its input ends. Use it in Examples,
// which have no [testing.TB]. The function build adds the steps. The flow is
// at-least-once, so it can write to standard output; it has one subtask for each
// step and no state directory. If the flow fails, RunExample prints the error, so
// that the Example fails.
func RunExample(build func(g *dataflow.Graph)) {
	if err := runExample(build); err != nil {
		fmt.Println(err)
	}
}

func runExample(build func(g *dataflow.Graph)) error {
	f := dataflow.Define("example", dataflow.AtLeastOnce,
		func(g *dataflow.Graph, _ struct{}) { build(g) })
	g, err := f.Build(f.Params())
	if err != nil {
		return err
	}
	j, err := actors.New(g, actors.Config{Parallelism: 1})
	if err != nil {
		return err
	}
	return errors.Join(j.Run(context.Background()), j.Close())
}

// Serve serves HTTP in memory until the test ends, and returns the server's URL. It uses no socket, so it works in
// the virtual time of testing/synctest. Only clients with a [remote.Transport] reach it, such as the sinks of the
// packages http and objects.
//
// [remote.Transport]: https://pkg.go.dev/github.com/flyball-stream/flyball/dataflow/remote#Transport
func Serve(t testing.TB, h http.Handler) (url string) {
	l, server := memnet.Listen(), &http.Server{Handler: h}
	go server.Serve(l) // until Close
	t.Cleanup(func() {
		_ = server.Close() // it returns the error of the listener, which has none
		_ = l.Close()      // in case the server has not started
	})
	return "http://" + l.Addr().String()
}
