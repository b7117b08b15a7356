package kafka

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestNewStateWarnsOfEarlierRecords(t *testing.T) {
	t.Parallel()
	c := brokers(t)
	h := newHistory(t, c, topicOf(t, c, 1))
	warns := func(r operator.Recovery) bool {
		var log strings.Builder
		s := h.sink()
		must(t, s.Start(t.Context(), operator.Site{Log: slog.New(slog.NewTextHandler(&log, nil))}))
		must(t, s.Claim(t.Context(), r))
		return strings.Contains(log.String(), "consumers get them twice")
	}
	if warns(operator.Recovery{Generation: 1}) {
		t.Error("an empty topic gets the warning")
	}
	must(t, h.resume(0))
	h.publish("a")
	for generation, want := range map[uint64]bool{1: true, 2: false, 1<<32 + 1: true, 2<<32 + 1: false} {
		if got := warns(operator.Recovery{Generation: generation}); got != want {
			t.Errorf("generation %#x without a checkpoint: warns is %v, want %v", generation, got, want)
		}
	}
	if warns(operator.Recovery{Generation: 2, Restored: 1, Kept: []uint64{1}}) {
		t.Error("a resumed state gets the warning")
	}
}
