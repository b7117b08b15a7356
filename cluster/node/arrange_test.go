package node

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/place"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// shares returns in how many running jobs each node takes part, and how many it leads, in the order of the names.
func (tc *testCluster) shares() (parts, leads []int) {
	parts, leads = make([]int, len(tc.names)), make([]int, len(tc.names))
	for _, j := range tc.nodes[tc.names[0]].control.State().GetJobs() {
		leads[slices.Index(tc.names, j.Job.Lead)]++
		for _, name := range j.Job.Nodes {
			parts[slices.Index(tc.names, name)]++
		}
	}
	return parts, leads
}

// pileUp runs jobs while node c drains, and then lets jobs use it again. It returns their names.
func (tc *testCluster) pileUp(jobs int) (names []string) {
	tc.t.Helper()
	tc.nodes["c"].setDraining(true)
	tc.await("all nodes know of the drain", func() (bool, any) {
		a, _ := tc.nodes["a"].findMember("c")
		b, _ := tc.nodes["b"].findMember("c")
		return a.Draining && b.Draining, nil
	})
	for i := range jobs {
		names = append(names, fmt.Sprint("j", i))
		tc.submit("a", names[i], -1)
	}
	tc.nodes["c"].setDraining(false)
	return names
}

// finishUnbroken checks the output of jobs, and that they are in their first epoch and attempt.
func (tc *testCluster) finishUnbroken(names []string) {
	tc.t.Helper()
	for _, name := range names {
		j, err := tc.getJob("a", name)
		if err != nil || j.Run != 1 || j.Figures.GetRestarts() > 0 || j.RestartReason != "" {
			tc.t.Errorf("job %s has started again: %v, %v", name, j, err)
		}
		tc.finish("a", name)
	}
}

// TestJobsMoveToIdleNode also checks that the node which is asked does not lead all jobs.
func TestJobsMoveToIdleNode(t *testing.T) {
	long.Only(t)
	simulateOnly(t, func(t *testing.T) {
		tc := startCluster(t, "a", "b", "c")
		tc.parallelism = 2
		names := tc.pileUp(3)
		if parts, leads := tc.shares(); fmt.Sprint(parts, leads) != "[3 3 0] [2 1 0]" {
			t.Fatalf("at first the nodes take part in %v jobs, and lead %v", parts, leads)
		}
		tc.await("each node has two jobs", func() (bool, any) {
			parts, _ := tc.shares()
			return slices.Equal(parts, []int{2, 2, 2}), parts
		})
		tc.awaitReady()
		tc.finishUnbroken(names)
	})
}

// TestLeadersMove has jobs on all nodes, of which the last one has joined late and leads none.
func TestLeadersMove(t *testing.T) {
	long.Only(t)
	simulateOnly(t, func(t *testing.T) {
		tc := startCluster(t, "a", "b", "c")
		names := tc.pileUp(5)
		tc.await("the last node leads a job", func() (bool, any) {
			parts, leads := tc.shares()
			return fmt.Sprint(parts, leads) == "[5 5 5] [2 2 1]", []any{parts, leads}
		})
		tc.awaitReady()
		tc.finishUnbroken(names)
	})
}

// TestOptionalMoveDoesNoHarm has jobs that cannot move to an idle node. They stay, and the cluster is ready.
func TestOptionalMoveDoesNoHarm(t *testing.T) {
	long.Gate(t)
	for why, edit := range map[string]func(node string, cfg *actors.Config) error{
		"micro-batches": func(_ string, cfg *actors.Config) error {
			cfg.CheckpointInterval, cfg.MicroBatch = 0, &actors.MicroBatch{
				Interval: time.Second, Every: 1, Policy: func() governor.BatchPolicy { return governor.FixedBatch(100) },
			}
			return nil
		},
		"no such file": func(node string, _ *actors.Config) error {
			return map[string]error{"c": errors.New("no such file")}[node]
		},
	} {
		t.Run(why, func(t *testing.T) {
			simulateOnly(t, func(t *testing.T) {
				tc := startClusterWith(t, func(c *Config) {
					build, node := c.BuildFlow, c.Link.Name
					c.BuildFlow = func(j *nodev1.Job, log *slog.Logger) (*plan.Graph, actors.Config, error) {
						g, cfg, err := build(j, log)
						err = errors.Join(err, edit(node, &cfg))
						return g, cfg, err
					}
				}, "a", "b", "c")
				tc.parallelism = 2
				names := tc.pileUp(2)
				tc.await("a job has tried to move", func() (bool, any) {
					log := tc.logOf("a") + tc.logOf("b")
					return strings.Contains(log, "the job stays on its nodes") && strings.Contains(log, why), log
				})
				if parts, _ := tc.shares(); !slices.Equal(parts, []int{2, 2, 0}) {
					t.Errorf("the nodes take part in %v jobs", parts)
				}
				tc.awaitReady()
				tc.finishUnbroken(names)
			})
		})
	}
}

// TestPinnedJobsStay checks that a move which is due is not made.
func TestPinnedJobsStay(t *testing.T) {
	long.Only(t)
	simulateOnly(t, func(t *testing.T) {
		tc := startClusterWith(t, func(c *Config) { c.Cluster.PinJobs = true }, "a", "b", "c")
		tc.parallelism = 2
		tc.pileUp(2)
		for _, job := range []string{"j0", "j1"} { // each has its turn
			tc.await("a move of "+job+" is due", func() (bool, any) {
				due := *tc.nodes["a"].arranger.due.Load()
				return due[job] != place.Move{}, due
			})
		}
		if parts, _ := tc.shares(); !slices.Equal(parts, []int{2, 2, 0}) {
			t.Errorf("the nodes take part in %v jobs", parts)
		}
	})
}

// TestZonesComeLater begins a cluster and a job in one zone, and adds servers in two more. Then that zone is lost.
func TestZonesComeLater(t *testing.T) {
	long.Gate(t)
	simulateOnly(t, func(t *testing.T) {
		zones := map[string]string{"a": "x", "b": "x", "c": "x", "d": "y", "e": "z"}
		inZone := func(c *Config) {
			joining(c)
			c.Cluster.Zone, c.Cluster.Server = zones[c.Link.Name], true
			if c.Link.Name > "c" {
				c.Cluster.Expect = 0
			}
		}
		tc := startClusterWith(t, inZone, "a", "b", "c")
		tc.parallelism = 2
		tc.run("a", "j")
		for _, name := range []string{"d", "e"} {
			tc.names = append(tc.names, name)
			tc.start(name, inZone)
		}
		tc.awaitJob("d", "j", "is in two zones", func(j *nodev1.Job) bool {
			return len(j.Nodes) == 2 && zones[j.Nodes[0]] != zones[j.Nodes[1]]
		})
		tc.awaitReady()
		tc.savepoint("d", "j")
		if voters, _ := tc.nodes["d"].control.Voters(); voters != 3 {
			t.Fatalf("%d servers vote, so zone x has a majority", voters)
		}

		var closing sync.WaitGroup // at once, so that no vote moves in between
		for _, name := range []string{"a", "b", "c"} {
			closing.Go(func() { tc.stop(name) })
		}
		closing.Wait()
		tc.awaitOutput("j")
		tc.finish("d", "j")
	})
}

// TestReplicasFollowZones widens a job whose replicas were in their owners' zone.
func TestReplicasFollowZones(t *testing.T) {
	long.Only(t)
	simulateOnly(t, func(t *testing.T) {
		inZone := func(c *Config) {
			oneServer(c)
			c.Cluster.Copies, c.Cluster.Zone = 1, fmt.Sprint(c.Link.Name < "c")
		}
		tc := startClusterWith(t, inZone, "a", "b")
		tc.parallelism = 4
		tc.run("a", "j")
		for _, name := range []string{"c", "d"} {
			tc.names = append(tc.names, name)
			tc.start(name, inZone)
		}
		tc.await("each node keeps one replica, of the other zone", func() (bool, any) {
			var keepers []string
			for _, name := range tc.names {
				keepers = append(keepers, tc.nodes[name].stores.ReplicaNodes("j")...)
			}
			return len(keepers) == 4 && fmt.Sprint(sorted(keepers[:2]), sorted(keepers[2:])) == "[c d] [a b]", keepers
		})
		tc.awaitReady()
		tc.finishUnbroken([]string{"j"})
	})
}
