package node

import (
	"slices"
	"strconv"
	"testing"

	"connectrpc.com/connect"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

func TestInspectThroughAnyNode(t *testing.T) {
	long.Gate(t)
	simulate(t, testInspectThroughAnyNode)
}

// testInspectThroughAnyNode follows one tap, and reads state, while the job loses its leader.
func testInspectThroughAnyNode(t *testing.T) {
	names := []string{"a", "b", "c"}
	tc := startCluster(t, names...)
	job := tc.submit("a", "x", -1)
	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == job.Lead })

	tap, hasRestarted := &nodev1.TapRequest{Name: "x", Step: "by-digit", Key: new("7")}, false
	awaitRecord := func(through string) {
		tc.await("the tap shows a record", func() (bool, any) {
			a, err := tc.client(through).Tap(t.Context(), tap)
			if err != nil {
				return false, err
			}
			tap.Cursor, hasRestarted = a.Cursor, hasRestarted || a.Restarted
			for _, r := range a.Records {
				if n, err := strconv.Atoi(r.Json); err != nil || n%10 != 7 || r.GetKey() != "7" {
					t.Fatalf("the tap shows %v", r)
				}
			}
			return len(a.Records) > 0, a
		})
	}
	awaitOwners := func(through string, want int) {
		tc.await("all digits have counts", func() (bool, any) {
			owners := map[string]bool{}
			for digit := range 10 {
				q := &nodev1.GetStateRequest{Name: "x", Step: "count", Key: strconv.Itoa(digit)}
				a, err := tc.client(through).GetState(t.Context(), q)
				if err != nil && connect.CodeOf(err) != connect.CodeUnavailable {
					t.Fatal(err)
				}
				if err != nil || a.Tables[0].Total != 1 {
					return false, []any{a, err}
				}
				owners[a.Node] = true
			}
			return len(owners) == want, owners
		})
	}

	for _, name := range names {
		awaitRecord(name)
		awaitOwners(name, 3)
	}
	if hasRestarted {
		t.Error("the tap marks a restart of a job that has had none")
	}
	tc.stop(job.Lead)
	awaitOwners(others[0], 2)
	awaitRecord(others[1])
	if !hasRestarted {
		t.Error("the tap does not mark the restart")
	}
	keys, err := tc.client(others[0]).ListStateKeys(t.Context(), &nodev1.ListStateKeysRequest{Name: "x", Step: "count"})
	if err != nil || len(keys.Keys) != 10 || keys.Cursor != "" {
		t.Errorf("the keys: got %v, %v", keys, err)
	}

	tc.mustEnd(others[0], "x", nodev1.StopJobRequest_HOW_STOP)
	if _, err := tc.client(others[0]).Tap(t.Context(), tap); connect.CodeOf(err) != connect.CodeFailedPrecondition {
		t.Errorf("a tap of a stopped job returns %v", err)
	}
}
