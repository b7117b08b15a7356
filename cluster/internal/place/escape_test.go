package place

import (
	"fmt"
	"slices"
	"testing"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// jobOnAll returns some nodes, and a job that runs on all of them.
func jobOnAll(size int) (*controlv1.Job, []Node) {
	var all []Node
	for i := range size {
		all = append(all, Node{Name: fmt.Sprint("n", i), Started: 1, Stable: true})
	}
	return &controlv1.Job{
		Job: &nodev1.Job{State: nodev1.Job_STATE_RUNNING, Run: 1, Lead: "n0", Nodes: Names(all), Width: uint32(size)},

		Checkpoints: []*controlv1.Checkpoint{{Id: 5, Run: 1, Holders: Names(all)}},
	}, all
}

func afterEscape(j *controlv1.Job, next *controlv1.StartRun) *controlv1.Job {
	j = withRefusal(j, next.Refusal)
	j.Job.Run, j.Job.Lead, j.Job.Nodes = j.Job.Run+1, next.Lead, next.Nodes
	return j
}

// TestEscapesAreBounded lets an error follow the leader.
func TestEscapesAreBounded(t *testing.T) {
	for _, c := range []struct{ nodes, last, early int }{{1, 0, 0}, {2, 1, 1}, {3, 2, 1}, {4, 2, 2}, {9, 6, 2}} {
		for isLast, want := range map[bool]int{true: c.last, false: c.early} {
			j, all := jobOnAll(c.nodes)
			for range 2 * c.nodes {
				if next := Escape(j, Fault{Node: j.Job.Lead, IsLast: isLast}, all, nil); next != nil {
					j = afterEscape(j, next)
				}
			}
			barred := Barred(j, all)
			if len(barred) != want || int(j.Job.Run) != 1+want || slices.Contains(barred, j.Job.Lead) ||
				len(j.Job.Nodes) != c.nodes || HasEscaped(j) != (isLast && want > 0) {
				t.Errorf("%d nodes, last %v: got %v, want %d escapes", c.nodes, isLast, j, want)
			}
		}
	}
}

func TestBarredNode(t *testing.T) {
	j, all := jobOnAll(3)
	f := Fault{Node: "n2", IsLast: true}
	j = afterEscape(j, Escape(j, f, all, nil))
	if c, _ := NextChange(j, all, true); c.Remove != "n2" {
		t.Errorf("got the change %+v, want n2 to leave", c)
	}
	if first := BarTime(j, all[2], 0); first == 0 || BarTime(j, all[2], 1) != 2*first || BarTime(j, all[2], 99) < first {
		t.Errorf("the bar lasts for %v, and does not grow", first)
	}

	latest := []Checkpoint{{ID: 5, Stores: []string{"s"}}}
	dirs := []StateDir{{Node: "n2", Store: "s", Own: true, Checkpoints: latest}}
	if next := Escape(j, f, all, dirs); next != nil {
		t.Errorf("the job drops the only node with its state: %v", next)
	}
	dirs = append(dirs, StateDir{Node: "n0", Store: "s", Checkpoints: latest})
	if next := Escape(j, f, all, dirs); !slices.Equal(next.GetNodes(), []string{"n0", "n1"}) {
		t.Errorf("got %v, want an epoch without n2", next)
	}
	all[2].Started++
	if barred := Barred(j, all); barred != nil {
		t.Errorf("%v is barred after its restart", barred)
	}
}

func TestNoEscape(t *testing.T) {
	j, all := jobOnAll(3)
	if next := Escape(j, Fault{Node: "n1", IsLast: true, HasOwnInput: true}, all, nil); next != nil {
		t.Errorf("with input on each node: got %v", next)
	}
	j.Trial = &controlv1.Trial{State: trying}
	if next := Escape(j, Fault{Node: "n1", IsLast: true}, all, nil); next != nil {
		t.Errorf("on trial: got %v", next)
	}
}

func TestEscapeFromOnlyHost(t *testing.T) {
	j, all := jobOnAll(2)
	j.Job.Nodes, j.Checkpoints[0].Holders = []string{"n0"}, []string{"n0"}
	if next := Escape(j, Fault{Node: "n0"}, all, nil); !slices.Equal(next.GetNodes(), []string{"n1", "n0"}) {
		t.Errorf("got %v, want n1 to lead", next)
	}
}
