package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// TestDamagedState lets the leader of a job or another node lose its volumes while all nodes are off. The job must go
// on from the replicas, and take the node back.
func TestDamagedState(t *testing.T) {
	for name, position := range map[string]int{"leader": 0, "member": 1} {
		t.Run(name, func(t *testing.T) {
			simulateOnly(t, func(t *testing.T) {
				quick := func(c *Config) { c.retryPeriod = time.Second }
				tc := startApart(t, "")
				victim := tc.awaitState("a", "x", nodev1.Job_STATE_RUNNING).Nodes[position]
				tc.silence(tc.names...) // so that the job stays on its nodes
				for _, name := range tc.names {
					tc.stop(name)
				}
				tc.cables.Heal()

				volumes, err := filepath.Glob(filepath.Join(tc.dir, victim, "jobs", "x", "state-*", "volume-*"))
				if len(volumes) == 0 {
					t.Fatalf("node %s has no volume: %v", victim, err)
				}
				for _, path := range volumes {
					if err := os.RemoveAll(path); err != nil {
						t.Fatal(err)
					}
				}
				for _, name := range tc.names {
					tc.start(name, tc.apart(quick))
				}
				tc.awaitOutput("x")
				tc.awaitNodes("a", "a", "b", "c")
				tc.awaitReady()
				tc.finish("a", "x")
				if log := tc.logOf("a") + tc.logOf("b") + tc.logOf("c"); !strings.Contains(log, victim+" is damaged") {
					t.Errorf("no node has named the damage:\n%s", log)
				}
			})
		})
	}
}
