package stats

import (
	"cmp"
	"fmt"
	"slices"
)

// A Hotspot is a key, a tile or a partition that has a large share of a vertex's work.
type Hotspot struct {
	Task   int // index in [Job.Tasks]
	Vertex string
	What   string  // such as `the key "a"`
	Share  float64 // of the vertex's records or, for a partition, of its work
	Text   string  // all of it in words
}

// hotShare is the share of a vertex's records from which on a key is named.
const hotShare = 0.1

// Hotspots returns the hot keys and tiles of all vertices, and the hottest partition of each spatial step.
func (s Job) Hotspots() (all []Hotspot) {
	var vertices []string
	for _, t := range s.Tasks {
		if t.Workload != nil && !slices.Contains(vertices, t.Vertex) {
			vertices = append(vertices, t.Vertex)
		}
	}
	for _, v := range vertices {
		all = slices.Concat(all, s.hotKeys(v), s.hottestPartition(v))
	}
	return all
}

// subtasks returns the tasks of a vertex that have stats of their workload, and the sums of these.
func (s Job) subtasks(vertex string) (tasks []int, load, rate float64) {
	for i, t := range s.Tasks {
		if w := t.Workload; t.Vertex == vertex && w != nil {
			tasks, load, rate = append(tasks, i), load+float64(w.Load), rate+float64(w.Rate)
		}
	}
	return tasks, load, rate
}

// hotKeys returns the hot keys of a vertex, the hottest first.
func (s Job) hotKeys(vertex string) (all []Hotspot) {
	tasks, _, rate := s.subtasks(vertex)
	for _, i := range tasks {
		t := &s.Tasks[i]
		for _, k := range t.Workload.HotKeys {
			h := Hotspot{Task: i, Vertex: vertex, What: DescribeKey(k, s.Balance.Steps[vertex].Grid)}
			h.Share = k.Share * float64(t.Workload.Rate) / rate
			h.Text = fmt.Sprintf("%s has %s of the records of %s, in %s", h.What, Percent(h.Share), vertex, t.name())
			if h.Share >= hotShare {
				all = append(all, h)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Hotspot) int { return cmp.Compare(b.Share, a.Share) })
	return all
}

// hottestPartition returns the partition of a vertex with the most work, if it has several partitions and any work.
func (s Job) hottestPartition(vertex string) []Hotspot {
	tasks, load, _ := s.subtasks(vertex)
	grid, partitions := s.Balance.Steps[vertex].Grid, 0
	h := Hotspot{Vertex: vertex}
	for _, i := range tasks {
		for _, p := range s.Tasks[i].Workload.Partitions {
			partitions++
			if share := float64(p.Load) / load; share > h.Share && grid != nil {
				h.Task, h.What, h.Share = i, "the partition "+DescribeArea(p.Rect, grid), share
			}
		}
	}
	if partitions < 2 || h.Share == 0 {
		return nil
	}
	h.Text = fmt.Sprintf("%s has %s of the work of %s, in %s", h.What, Percent(h.Share), vertex, s.Tasks[h.Task].name())
	return []Hotspot{h}
}
