package command

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/file"
)

// TestRestartsAfterUserErrors counts the attempts of a flow whose function fails on its first record.
func TestRestartsAfterUserErrors(t *testing.T) {
	for _, c := range []struct {
		flag, variable string
		want           int64
	}{
		{"", "", 4}, {"-restart-attempts 0", "", 1}, {"-restart-attempts 1", "", 2}, {"-restart-attempts 10", "", 11},
		{"", "5", 6},
	} {
		var calls atomic.Int64
		flow := dataflow.Define("failing", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
			file.WriteJSON(dataflow.Map(dataflow.Read(g, "in", twoHalves{}), "fail", func(string) string {
				calls.Add(1)
				panic(errors.New("planted"))
			}), "out", t.TempDir()+"/")
		})
		env := func(name string) string { return map[string]string{"FLYBALL_RESTART_ATTEMPTS": c.variable}[name] }
		got := try(t, nil, Options{Flows: []*dataflow.Flow{flow}, Env: env}, "-restart-backoff 1us "+c.flag)
		if got.code != ExitFailure || !strings.Contains(got.stderr, "planted") || calls.Load() != c.want {
			t.Errorf("%+v: exit code %d after %d attempts:\n%s", c, got.code, calls.Load(), got.stderr)
		}
	}
}
