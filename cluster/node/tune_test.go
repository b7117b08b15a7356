package node

import (
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func TestModeOfTunerOutlivesLeader(t *testing.T) {
	long.Gate(t)
	simulate(t, testModeOfTunerOutlivesLeader)
}

func testModeOfTunerOutlivesLeader(t *testing.T) {
	names := []string{"a", "b", "c"}
	tc := startCluster(t, names...)
	leader := tc.run("a", "x").Lead
	other := names[(slices.Index(names, leader)+1)%len(names)]
	ask := func(q *nodev1.TuneJobRequest) (string, error) {
		q.Name = "x"
		a, err := tc.client(other).TuneJob(t.Context(), q)
		return a.GetText(), err
	}

	checkRefused(t, errOf(ask(&nodev1.TuneJobRequest{Mode: "fast"})), connect.CodeInvalidArgument, "off, advise or on")
	checkRefused(t, errOf(ask(&nodev1.TuneJobRequest{Undo: true})), connect.CodeInvalidArgument, "no step")
	if text, err := ask(&nodev1.TuneJobRequest{Mode: "advise"}); err != nil || !strings.Contains(text, "advises") {
		t.Fatalf("got %q, error %v", text, err)
	}

	tc.savepoint(other, "x")
	tc.stop(leader)
	tc.await("the next leader advises", func() (bool, any) {
		text, err := ask(&nodev1.TuneJobRequest{})
		return strings.Contains(text, "advises"), []any{text, err}
	})
}
