package main

import (
	"testing"

	"github.com/flyball-stream/flyball/test/measure"
)

// TestDueTable has a governor that looks twice as good inside, and is twice as bad since due.
func TestDueTable(t *testing.T) {
	var results []result
	for _, op := range []string{"running", "join"} {
		for law, p99 := range map[policy]float64{nonePolicy: 100, pidPolicy: 400, ourPolicy: 200} {
			var r result
			r.setting, r.Policy = setting{Section: due, Operator: op, Mode: continuous, Shape: "constant", Load: 70}, law
			r.Due.P99, r.Inside.P99, r.Checkpoints = p99, 1000/p99, []saved{{Took: p99}}
			results = append(results, r)
		}
	}
	got := measure.ReadRows(tables(results))
	if len(got) != 3 || got[0]["load"] != "70 %" || got[1]["p99 of fixed windows, PID, governor; ms"] != "100, 400, 200" ||
		got[1]["÷ fixed windows"] != "2.00" || got[2]["÷ PID"] != "**0.50**" {
		t.Errorf("got %v", got)
	}
}
