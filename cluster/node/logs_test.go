package node

import (
	"strings"
	"testing"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestReadLogs follows the log of a job on two nodes, one of which is restarted.
func TestReadLogs(t *testing.T) {
	long.Gate(t)
	simulate(t, testReadLogs)
}

func testReadLogs(t *testing.T) {
	tc := startCluster(t, "a", "b")
	tc.run("a", "x")
	q, all := &nodev1.ReadLogsRequest{Name: "x"}, ""
	read := func() {
		r, err := tc.client("a").ReadLogs(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range r.Entries {
			all += e.Node + ": " + e.Text + "\n"
		}
		q.Read = r.Read
	}
	read()
	if !strings.Contains(all, "a: running") || !strings.Contains(all, "b: taking part") {
		t.Errorf("got %s", all)
	}
	read()
	if strings.Count(all, "a: running") > 1 {
		t.Errorf("entries came again: %s", all)
	}

	tc.awaitReady()
	tc.stop("b")
	all = ""
	tc.start("b", nil)
	tc.await("there are entries of b, which was restarted", func() (bool, any) {
		read() // the job may run without b for a while
		return strings.Contains(all, "b: "), all
	})
}
