package node

import (
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestJobWithoutQuorum wants why to name the servers that are missing, and follows its remedy.
func TestJobWithoutQuorum(t *testing.T) {
	long.Gate(t)
	simulate(t, testJobWithoutQuorum)
}

func testJobWithoutQuorum(t *testing.T) {
	tc := newCluster(t, "a", "b", "c")
	for _, name := range tc.names {
		tc.start(name, nil)
	}
	tc.awaitReady()
	tc.run("a", "x")
	await := func(want string) {
		t.Helper()
		var why string
		for range 120 {
			if _, why = call(t, tc.http, "GET http://"+tc.address("c")+"/jobs/x/why", ""); strings.Contains(why, want) {
				return
			}
			time.Sleep(time.Second)
		}
		t.Fatalf("got %s, want %q in it", why, want)
	}
	tc.stop("b")
	tc.stop("a")
	await("Job x is waiting: the cluster has no quorum.\n")
	await("would help: start ")
	tc.start("a", nil)
	tc.start("b", nil)
	await("of the time")
	tc.finish("b", "x")
}
