package host

import (
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/governor/workload"
)

// Stamp returns the stamp of the job's summaries, given the hash of the owners of its key groups.
func (h *Host) Stamp(owners uint32) uint32 { return owners ^ uint32(h.Job) ^ uint32(h.Job>>32) }

// eachEstimate calls f for each task of the host that has an estimate of its workload.
func (h *Host) eachEstimate(f func(vertex int, w *meter.Workload)) {
	d := h.deployment()
	if d == nil || d.env.Ctx.Err() != nil {
		return
	}
	for _, t := range d.topology.Load().tasks {
		if w := t.Meter.Workload.Load(); w != nil && w.Estimate != nil {
			f(t.Vertex.ID, w)
		}
	}
}

// Summary returns the loads of the host's tasks with keys. It reports false if there are none, or if some were measured
// before a move and some after it.
func (h *Host) Summary() (s workload.Summary, ok bool) {
	isMixed := false
	h.eachEstimate(func(vertex int, w *meter.Workload) {
		isMixed = isMixed || s.Tasks != nil && s.Stamp != h.Stamp(w.Owners)
		s.Stamp, s.Round = h.Stamp(w.Owners), max(s.Round, uint8(w.Estimate.Rounds))
		s.Tasks = append(s.Tasks, workload.TaskLoad{
			Vertex: vertex, Task: w.Index, Load: w.Estimate.Load, Coarse: w.Estimate.Coarse,
		})
	})
	return s, s.Tasks != nil && !isMixed
}

func (h *Host) summarize() message.Summary {
	s, ok := h.Summary()
	if !ok {
		return message.Summary{}
	}
	return message.Summary{Data: s.Append(nil)}
}

// propose answers for tasks from their latest estimates, so it does not wait for a task that is busy.
func (h *Host) propose(m message.Propose) (answer message.Proposed) {
	d := h.deployment()
	if d == nil {
		return answer
	}
	h.eachEstimate(func(vertex int, w *meter.Workload) {
		i := slices.IndexFunc(m.Requests, func(r workload.Request) bool { return r.Task == w.Index })
		switch {
		case i < 0 || vertex != m.Vertex || h.Stamp(w.Owners) != m.Stamp:
		case w.Estimate.IsStalled(time.Duration(d.env.Clock.Mono() - w.At)):
			answer.Proposals = append(answer.Proposals, workload.Proposal{Task: w.Index, Load: w.Estimate.Load})
		default:
			answer.Proposals = append(answer.Proposals, w.Estimate.Propose(m.Requests[i]))
		}
	})
	return answer
}

// sentWorkloads has the stats of each task's workload that the leader has got, by the task's number.
type sentWorkloads map[int]*stats.Workload

// omit removes the stats that the leader has from a report.
func (sent sentWorkloads) omit(r message.Report) message.Report {
	for i := range r.Tasks {
		t := &r.Tasks[i]
		if sent[t.ID.Number] == t.Workload {
			t.Workload = nil
		} else {
			sent[t.ID.Number] = t.Workload
		}
	}
	return r
}
