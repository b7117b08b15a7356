package overview

import (
	"cmp"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/status"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

func seconds(nanos int64) float64 { return time.Duration(nanos).Seconds() }

// since returns the seconds from one time to a later one, and 0 if the clocks of two nodes differ.
func since(from, to *timestamppb.Timestamp) *float64 {
	return proto.Float64(round(max(0, to.AsTime().Sub(from.AsTime()).Seconds())))
}

// ahead returns the whole seconds by which a watermark is ahead of the clock.
func ahead(watermark, now *timestamppb.Timestamp) float64 { return math.Floor(*since(now, watermark)) }

// round keeps three decimals, which keeps JSON short.
func round(x float64) float64 { return math.Round(1000*x) / 1000 }

// rate converts a recent count to one for a second.
func rate(s *nodev1.JobStats, records int64) float64 {
	if s.MeasuredNanos <= 0 {
		return 0
	}
	return round(float64(records) / seconds(s.MeasuredNanos))
}

// busy returns the share of time in which a task works, saves state or waits for a service.
func busy(t *nodev1.TaskStats) float64 {
	r := t.Recent
	return round(min(1, r.GetWorking()+r.GetSaving()+r.GetCalling().GetWaited()))
}

func blocked(t *nodev1.TaskStats) float64 { return round(min(t.Recent.GetBlocked(), 1-busy(t))) }

// recentOutput returns the records that a task has recently sent and written.
func recentOutput(t *nodev1.TaskStats) int64 {
	sum := t.Recent.GetWritten()
	for _, n := range t.Recent.GetSent() {
		sum += n
	}
	return sum
}

func spilled(t *nodev1.TaskStats) (bytes int64) {
	for _, s := range t.States {
		bytes += s.Disk
	}
	return bytes
}

// EventTime converts nanoseconds since 1970. It returns nil for the times before the first and after the last record.
func EventTime(nanos int64) *timestamppb.Timestamp {
	if nanos == math.MinInt64 || nanos == math.MaxInt64 {
		return nil
	}
	return timestamppb.New(time.Unix(0, nanos))
}

// watermarkOf merges the watermarks of tasks as a task merges those of its inputs.
func watermarkOf(tasks []*nodev1.TaskStats) *timestamppb.Timestamp {
	low, highestSilent := int64(math.MaxInt64), int64(math.MinInt64)
	for _, t := range tasks {
		if t.Silent {
			highestSilent = max(highestSilent, t.WatermarkNanos)
		} else {
			low = min(low, t.WatermarkNanos)
		}
	}
	if low == math.MaxInt64 {
		low = highestSilent
	}
	return EventTime(low)
}

// tilesOf returns the main figures. Of a job that does not run, it has those of the record.
func tilesOf(m *nodev1.Status) *nodev1.Tiles {
	f, s := m.Job.GetFigures(), m.Stats
	t := &nodev1.Tiles{
		RecordsRead: int64(f.GetRecordsRead()), RecordsWritten: int64(f.GetRecordsWritten()),
		Watermark: f.GetWatermark(), StateBytes: int64(f.GetStateBytes()), Checkpoint: f.GetCheckpoint().GetId(),
		CheckpointDurationSeconds: seconds(f.GetCheckpoint().GetDurationNanos()),
	}
	if at := f.GetCheckpoint().GetCompleted(); at != nil {
		t.CheckpointAgeSeconds = since(at, m.Time)
	}
	for _, c := range s.GetCounters() {
		if c.Value > 0 && isLeftOut(s, c) {
			t.Dropped, t.Drops = t.Dropped+c.Value, append(t.Drops, c)
		}
	}
	slices.SortStableFunc(t.Drops, func(a, b *nodev1.JobStats_Counter) int { return cmp.Compare(b.Value, a.Value) })
	t.Drops = t.Drops[:min(len(t.Drops), maxDrops)]
	if isRunning(m) {
		addPresent(t, m)
	}
	return t
}

// isLeftOut is [stats.Job.IsLeftOut] for messages.
func isLeftOut(s *nodev1.JobStats, c *nodev1.JobStats_Counter) bool {
	declares := func(l *nodev1.JobStats_LeftOut) bool { return l.Step == c.Step && l.Name == c.Name }
	return slices.Contains(stats.PolicyCounters, c.Name) || slices.ContainsFunc(s.LeftOut, declares)
}

// addPresent adds the figures that only a running job has.
func addPresent(t *nodev1.Tiles, m *nodev1.Status) {
	s := m.Stats
	var read, written int64
	for _, task := range s.Tasks {
		if task.Source {
			read += task.Recent.GetRecords()
		}
		written += task.Recent.GetWritten()
		t.SpilledBytes, t.Busy = t.SpilledBytes+spilled(task), max(t.Busy, busy(task))
	}
	t.ReadPerSecond, t.WrittenPerSecond = rate(s, read), rate(s, written)

	if t.Watermark != nil {
		t.LagSeconds, t.AheadSeconds = since(t.Watermark, m.Time), ahead(t.Watermark, m.Time)
	}
	for _, g := range s.Gauges {
		if isLag(m.Plan, g) {
			t.LagRecords = proto.Float64(t.GetLagRecords() + g.Value)
		}
	}
	t.Latency = latencyOf(m)
	t.CheckpointIntervalSeconds = max(0, seconds(s.Checkpoints.GetIntervalNanos()))
	t.Room = tightestRoom(s.Rooms)
	bound := status.Bound(m)
	t.MemoryBytes, t.MemoryBoundBytes = s.Process.GetMemory(), cmp.Or(m.NodeMemoryBound, bound.Allowed(t.StateBytes))
}

// tightestRoom returns the limit of which state uses the largest share, or nil if the job has no memory goal.
func tightestRoom(rooms []*nodev1.JobStats_Room) (tightest *nodev1.JobStats_Room) {
	share := func(r *nodev1.JobStats_Room) float64 { return stats.Share(r.Used, max(1, r.Used+r.Free)) }
	for _, r := range rooms {
		if r.Limit != string(stats.DiskLimit) && (tightest == nil || share(r) > share(tightest)) {
			tightest = r
		}
	}
	return tightest
}

// latencyOf returns the highest recent latency since arrival, or nil if the job has never had one.
func latencyOf(m *nodev1.Status) *nodev1.Tiles_Latency {
	if !slices.ContainsFunc(m.Stats.Tasks, func(t *nodev1.TaskStats) bool { return len(t.Latency.GetCounts()) > 0 }) {
		return nil
	}
	if recent := status.Stats(m).RecentLatencies(); len(recent) > 0 {
		return &nodev1.Tiles_Latency{Vertex: recent[0].Vertex, P50Seconds: recent[0].P50, P99Seconds: recent[0].P99}
	}
	return &nodev1.Tiles_Latency{}
}

// isLag reports whether a gauge has the records that a source has yet to read.
func isLag(p *nodev1.Plan, g *nodev1.JobStats_Gauge) bool {
	return g.Name == "lag" && g.Value >= 0 && !math.IsInf(g.Value, 0) && findStep(p, g.Step).GetSource()
}

func findStep(p *nodev1.Plan, name string) *nodev1.Plan_Step {
	if i := slices.IndexFunc(p.GetSteps(), func(s *nodev1.Plan_Step) bool { return s.Name == name }); i >= 0 {
		return p.Steps[i]
	}
	return nil
}

// FindVertex returns the vertex that has a name or a step with that name, or nil.
func FindVertex(p *nodev1.Plan, name string) *nodev1.Plan_Vertex {
	for _, v := range p.GetVertices() {
		if v.Name == name || hasStep(p, v, name) {
			return v
		}
	}
	return nil
}

func hasStep(p *nodev1.Plan, v *nodev1.Plan_Vertex, name string) bool {
	return slices.ContainsFunc(v.Steps, func(i int64) bool { return p.Steps[i].Name == name })
}

func tasksOf(m *nodev1.Status, v *nodev1.Plan_Vertex) (tasks []*nodev1.TaskStats) {
	for _, t := range m.Stats.Tasks {
		if t.Vertex == v.Name {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

func vertexFigures(m *nodev1.Status, v *nodev1.Plan_Vertex) *nodev1.VertexFigures {
	tasks := tasksOf(m, v)
	f := &nodev1.VertexFigures{Name: v.Name, Parallelism: v.Parallelism, Watermark: watermarkOf(tasks)}
	for _, c := range m.Stats.Counters {
		if isLeftOut(m.Stats, c) && hasStep(m.Plan, v, c.Step) {
			f.Dropped += max(0, c.Value)
		}
	}
	if len(tasks) == 0 {
		return f
	}

	var in, out int64
	f.Ended = true
	for _, t := range tasks {
		in, out = in+t.Recent.GetRecords(), out+recentOutput(t)
		f.MeanBusy += busy(t)
		f.Entries, f.StateBytes = f.Entries+t.Entries, f.StateBytes+t.StateBytes
		f.SpilledBytes += spilled(t)
		f.Queued, f.Ended = f.Queued+t.Queued, f.Ended && t.Ended
	}
	f.InPerSecond, f.OutPerSecond = rate(m.Stats, in), rate(m.Stats, out)
	f.MeanBusy = round(f.MeanBusy / float64(len(tasks)))
	shown := cmp.Or(namedTask(m, v), slices.MaxFunc(tasks, byBusy))
	f.Busy, f.Blocked = busy(shown), blocked(shown)
	return f
}

func byBusy(a, b *nodev1.TaskStats) int { return cmp.Compare(busy(a), busy(b)) }

// namedTask returns the subtask of a vertex whose shares a finding quotes, or nil.
func namedTask(m *nodev1.Status, v *nodev1.Plan_Vertex) *nodev1.TaskStats {
	for _, p := range m.Findings.GetPaths() {
		for _, h := range p.Hops {
			if h.Vertex == v.Name && !h.KeepsUp {
				return m.Stats.Tasks[h.Task]
			}
		}
	}
	return nil
}

// edgeFigures returns the figures of all edges. Senders count the records, but may be a whole window of credit ahead of
// a slow receiver. So the rate of the receiver is divided among its edges, and these always add up to it.
func edgeFigures(m *nodev1.Status, vertices []*nodev1.VertexFigures) []*nodev1.EdgeFigures {
	edges := m.Plan.GetEdges()
	all, sent := make([]*nodev1.EdgeFigures, len(edges)), make([]int64, len(edges))
	for i, e := range edges {
		all[i] = &nodev1.EdgeFigures{From: vertices[e.From].Name, To: vertices[e.To].Name}
	}
	for _, t := range m.Stats.Tasks {
		for output, e := range t.Edges {
			if int(e) >= len(edges) || all[e].From != t.Vertex { // the plan has just changed
				continue
			}
			if counts := t.Recent.GetSent(); output < len(counts) {
				sent[e] += counts[output]
			}
			if waits := t.Recent.GetBlockedByOutput(); output < len(waits) && len(waits[output].Shares) > 0 {
				all[e].Blocked = max(all[e].Blocked, min(blocked(t), round(slices.Max(waits[output].Shares))))
			}
		}
	}

	inputs, total := make([]int, len(vertices)), make([]int64, len(vertices))
	for i, e := range edges {
		inputs[e.To]++
		total[e.To] += sent[i]
	}
	for i, e := range edges {
		switch in := vertices[e.To].InPerSecond; {
		case inputs[e.To] == 1:
			all[i].PerSecond = in
		case sent[i] > 0:
			all[i].PerSecond = round(in * float64(sent[i]) / float64(total[e.To]))
		}
	}
	return all
}
