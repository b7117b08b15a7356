package place

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// crowdedCluster returns twelve jobs on the nodes a, b and c, and the empty nodes w to z.
func crowdedCluster() Cluster {
	c := Cluster{Nodes: nodes("a=4 b=4 c=4 w=4 x=4 y=4 z=4"), Jobs: map[string]*controlv1.Job{}}
	for i := range 12 {
		name := fmt.Sprint("j", i)
		c.Jobs[name] = saved(name, 3, "a", "b", "c")
	}
	return c
}

// TestForecast lets all jobs replace nodes at once, each from the same state of the cluster.
func TestForecast(t *testing.T) {
	replaceLost := func(j *controlv1.Job, all []Node) []string { return Without(NextEpoch(j, all).Nodes, j.Job.Nodes) }
	replaceDraining := func(j *controlv1.Job, all []Node) []string {
		c, _ := NextChange(j, all, false)
		return []string{c.Add}
	}
	for name, c := range map[string]struct {
		change func([]Node) []Node
		choose func(*controlv1.Job, []Node) []string
		want   string
	}{
		"one is lost":  {func(all []Node) []Node { return all[1:] }, replaceLost, "map[w:3 x:3 y:3 z:3]"},
		"two are lost": {func(all []Node) []Node { return all[2:] }, replaceLost, "map[w:6 x:6 y:6 z:6]"},
		"one drains": {
			func(all []Node) []Node { all[0].Draining = true; return all }, replaceDraining, "map[w:3 x:3 y:3 z:3]",
		},
		"one is full": {
			func(all []Node) []Node { all[2].Full = true; return all }, replaceLost, "map[w:3 x:3 y:3 z:3]",
		},
		"one is new": {
			func(all []Node) []Node { all[3].Stable = false; return all[1:] }, replaceLost, "map[x:4 y:4 z:4]",
		},
		"one has four more free CPUs": {
			func(all []Node) []Node { all[3].Free = 8; return all[1:] }, replaceLost, "map[w:6 x:2 y:2 z:2]",
		},
	} {
		cluster := crowdedCluster()
		cluster.Nodes = c.change(cluster.Nodes)
		forecast, joined := NewForecast(cluster), map[string]int{}
		for job, j := range cluster.Jobs {
			for _, node := range c.choose(j, forecast.For(job)) {
				joined[node]++
			}
		}
		if got := fmt.Sprint(joined); got != c.want {
			t.Errorf("%s: the nodes get %s jobs, want %s", name, got, c.want)
		}
	}
}

// TestReplicasOfJobsSpread replaces all nodes by a larger set with another program. A job follows its replicas there.
func TestReplicasOfJobsSpread(t *testing.T) {
	all := nodes("a b u@2 v@2 w@2 x@2 y@2 z@2")
	all[0].Draining, all[1].Draining = true, true
	kept := map[string]int{}
	for i := range 60 {
		j := saved(fmt.Sprint("j", i), 2, "a", "b")
		for _, owner := range j.Job.Nodes {
			kept[TargetsOf(owner, j, all, 1, false).Wanted()[0]]++
		}
	}
	if len(kept) != 6 || slices.Max(slices.Collect(maps.Values(kept))) > 30 {
		t.Errorf("the nodes keep %v replicas, want about 20 on each new one", kept)
	}
}
