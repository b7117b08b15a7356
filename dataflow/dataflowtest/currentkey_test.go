package dataflowtest

import (
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// TestKeptKeys counts numbers by their last digit, and then the counts of each digit by hour, behind KeepKey. The kit
// accepts only the digit as the key, although one subtask has all keys.
func TestKeptKeys(t *testing.T) {
	type count = dataflow.Entry[int, int64]
	stage := func(key func(count) int) func(s dataflow.Stream[int]) {
		return func(s dataflow.Stream[int]) {
			byDigit := dataflow.KeyBy(s, "by-digit", func(i int) int { return i % 10 })
			counts := dataflow.Rolling(byDigit, "count", agg.Count[int]())
			kept := dataflow.Window(dataflow.KeepKey(counts, "digit", key), window.Tumbling(time.Hour))
			hourly := dataflow.Aggregate(kept, "hourly", agg.Count[count]())
			Expect(dataflow.Map(hourly, "row", func(p dataflow.Pane[int, int64]) count {
				return count{Key: p.Key, Value: p.Value}
			}), "out", count{Key: 1, Value: 2}, count{Key: 2, Value: 1}, count{Key: 1, Value: 1}).InAnyOrder()
		}
	}
	script := NewScript[int]().
		At(time.Minute, 1, 2, 11).Watermark(time.Hour).
		At(90*time.Minute, 21).Watermark(2 * time.Hour)
	Operator(t, script, stage(func(c count) int { return c.Key }))

	wrong := stage(func(c count) int { return int(c.Value) })
	p := &player{build: func(g *dataflow.Graph) { wrong(scripted[int](g, "in")) }}
	err := p.playAll(calls(script.events, false))
	if err == nil || !strings.Contains(err.Error(), "record {Key:2 Value:1}: the key 1 is not") {
		t.Errorf("got %v, want an error with the first record that gets another key", err)
	}
}
