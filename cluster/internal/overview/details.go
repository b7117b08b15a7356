package overview

import (
	"cmp"
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/governor/workload"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// Limits of the details of a vertex.
const (
	maxLoads   = 64
	maxHotKeys = 10
	maxText    = 300 // bytes of the name of a split, and of its offset

	defaultPage, maxPage = 50, 500
)

// Vertex returns the details of a vertex of a running job.
func Vertex(m *nodev1.Status, v *nodev1.Plan_Vertex) *nodev1.GetVertexResponse {
	tasks := tasksOf(m, v)
	a := &nodev1.GetVertexResponse{
		Figures: vertexFigures(m, v), Loads: loadsOf(tasks), Grid: m.Stats.Balance.GetSteps()[v.Name].GetGrid(),
	}
	for i, step := range v.Steps {
		s := stepOf(m.Stats, tasks, m.Plan.Steps[step].Name)
		s.Share = shareOfStep(tasks, i)
		a.Steps = append(a.Steps, s)
	}
	a.HotKeys = hotKeysOf(tasks, a.Grid)
	for _, t := range tasks {
		for _, p := range t.Workload.GetPartitions() {
			a.Partitions = append(a.Partitions,
				&nodev1.GetVertexResponse_Partition{Area: p, Subtask: t.Subtask, Host: t.Host})
		}
	}
	return a
}

func loadsOf(tasks []*nodev1.TaskStats) []float64 {
	var all []float64
	for _, t := range tasks {
		all = append(all, busy(t))
	}
	slices.Sort(all)
	slices.Reverse(all)
	if len(all) <= maxLoads {
		return all
	}
	some := make([]float64, maxLoads)
	for i := range some {
		some[i] = all[i*(len(all)-1)/(maxLoads-1)]
	}
	return some
}

// shareOfStep returns the part of their working time that some tasks spend in one step of their chain.
func shareOfStep(tasks []*nodev1.TaskStats, step int) float64 {
	var own, all float64
	for _, t := range tasks {
		for i, part := range t.Recent.GetSteps() {
			all += part
			if i == step {
				own += part
			}
		}
	}
	if all == 0 {
		return 0
	}
	return round(own / all)
}

func stepOf(s *nodev1.JobStats, tasks []*nodev1.TaskStats, name string) *nodev1.GetVertexResponse_Step {
	step := &nodev1.GetVertexResponse_Step{
		Name: name, Counters: ofStep(s.Counters, name), Gauges: ofStep(s.Gauges, name), Waits: ofStep(s.Waits, name),
	}
	for _, t := range tasks {
		for _, state := range ofStep(t.States, name) {
			i := slices.IndexFunc(step.States, func(sum *nodev1.StateStats) bool { return sum.Name == state.Name })
			if i < 0 {
				step.States = append(step.States, proto.CloneOf(state))
			} else {
				addState(step.States[i], state)
			}
		}
	}
	return step
}

func ofStep[M interface{ GetStep() string }](all []M, step string) []M {
	return slices.DeleteFunc(slices.Clone(all), func(m M) bool { return m.GetStep() != step })
}

func addState(sum, s *nodev1.StateStats) {
	sum.Entries, sum.Evicted, sum.Memory = sum.Entries+s.Entries, sum.Evicted+s.Evicted, sum.Memory+s.Memory
	sum.Index, sum.Disk, sum.Misses = sum.Index+s.Index, sum.Disk+s.Disk, sum.Misses+s.Misses
	sum.Reads, sum.Evictions = sum.Reads+s.Reads, sum.Evictions+s.Evictions
	sum.Written, sum.WaitedNanos = sum.Written+s.Written, sum.WaitedNanos+s.WaitedNanos
}

// hotKeysOf returns the hottest keys of the subtasks of a vertex. The grid is nil unless they are tiles.
func hotKeysOf(tasks []*nodev1.TaskStats, g *nodev1.BalanceStats_Grid) (all []*nodev1.GetVertexResponse_HotKey) {
	var grid *plan.Grid
	if g != nil {
		grid = &plan.Grid{
			Columns: int(g.Columns), Rows: int(g.Rows), MinX: g.MinX, MinY: g.MinY, MaxX: g.MaxX, MaxY: g.MaxY,
		}
	}
	total := 0.0
	for _, t := range tasks {
		total += float64(t.Workload.GetRate())
	}
	for _, t := range tasks {
		for _, k := range t.Workload.GetHotKeys() {
			if share := round(k.Share * float64(t.Workload.Rate) / total); share > 0 {
				what := stats.DescribeKey(workload.HotKey{Key: k.Key, Group: int(k.Group)}, grid)
				all = append(all,
					&nodev1.GetVertexResponse_HotKey{Key: k.Key, What: what, Share: share, Subtask: t.Subtask})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *nodev1.GetVertexResponse_HotKey) int { return cmp.Compare(b.Share, a.Share) })
	return all[:min(len(all), maxHotKeys)]
}

// page returns the part of a list that a request asks for.
func page[T any](all []T, offset, limit uint32) []T {
	all = all[min(uint64(offset), uint64(len(all))):]
	return all[:min(len(all), int(min(cmp.Or(limit, defaultPage), maxPage)))]
}

// Subtasks returns a page of the subtasks of a vertex of a running job.
func Subtasks(m *nodev1.Status, v *nodev1.Plan_Vertex, q *nodev1.ListSubtasksRequest) *nodev1.ListSubtasksResponse {
	tasks := tasksOf(m, v)
	slices.SortStableFunc(tasks, func(a, b *nodev1.TaskStats) int { return compareTasks(q.Order, a, b) })
	a := &nodev1.ListSubtasksResponse{Total: uint32(len(tasks))}
	for _, t := range page(tasks, q.Offset, q.Limit) {
		a.Subtasks = append(a.Subtasks, &nodev1.ListSubtasksResponse_Subtask{
			Index: t.Subtask, Host: t.Host, InPerSecond: rate(m.Stats, t.Recent.GetRecords()),
			OutPerSecond: rate(m.Stats, recentOutput(t)), Busy: busy(t), Blocked: blocked(t),
			Watermark: EventTime(t.WatermarkNanos), Ended: t.Ended, Silent: t.Silent, Entries: t.Entries,
			StateBytes: t.StateBytes, SpilledBytes: spilled(t), Queued: t.Queued,
		})
	}
	return a
}

func compareTasks(order nodev1.ListSubtasksRequest_Order, a, b *nodev1.TaskStats) int {
	switch order {
	case nodev1.ListSubtasksRequest_ORDER_BLOCKED:
		return cmp.Compare(blocked(b), blocked(a))
	case nodev1.ListSubtasksRequest_ORDER_RATE:
		return cmp.Compare(b.Recent.GetRecords(), a.Recent.GetRecords())
	case nodev1.ListSubtasksRequest_ORDER_STATE:
		return cmp.Compare(b.StateBytes+spilled(b), a.StateBytes+spilled(a))
	case nodev1.ListSubtasksRequest_ORDER_WATERMARK:
		return cmp.Compare(a.WatermarkNanos, b.WatermarkNanos)
	case nodev1.ListSubtasksRequest_ORDER_INDEX:
		return cmp.Compare(a.Subtask, b.Subtask)
	}
	return byBusy(b, a)
}

// Splits returns a page of the splits that a checkpoint has of a source, whose connector may be nil.
func Splits(
	source any, splits []snapshot.SplitOffset, c *nodev1.CheckpointStats_Completed, q *nodev1.ListSplitsRequest,
) *nodev1.ListSplitsResponse {
	splits = slices.Clone(splits)
	slices.SortFunc(splits, func(a, b snapshot.SplitOffset) int {
		return cmp.Or(cmp.Compare(stageOf(a), stageOf(b)), cmp.Compare(a.Watermark, b.Watermark),
			cmp.Compare(a.ID, b.ID), cmp.Compare(a.Host, b.Host))
	})
	a := &nodev1.ListSplitsResponse{Total: uint32(len(splits)), Checkpoint: c.Id, Time: c.At}
	lowest, highest := int64(math.MaxInt64), int64(math.MinInt64)
	for _, s := range splits {
		if s.Done {
			a.Finished++
		} else {
			lowest, highest = min(lowest, s.Watermark), max(highest, s.Watermark)
		}
	}

	for _, s := range page(splits, q.Offset, q.Limit) {
		split := &nodev1.ListSplitsResponse_Split{
			Id: clip(describeID(s.ID), maxText), Offset: clip(describeOffset(s.Offset), maxText), Finished: s.Done,
			Watermark: EventTime(s.Watermark), HoldsWatermark: !s.Done && s.Watermark == lowest && lowest < highest,
			Host: s.Host,
		}
		name, position := operator.DescribeSplit(source, operator.Split{ID: s.ID, Payload: s.Payload}, s.Offset)
		split.Name, split.Position = clip(describeID(name), maxText), clip(describeID(position), maxText)
		if split.Watermark != nil && !s.Done {
			split.LagSeconds, split.AheadSeconds = since(split.Watermark, c.At), ahead(split.Watermark, c.At)
		}
		a.Splits = append(a.Splits, split)
	}
	return a
}

// stageOf is 0 for a split that is being read, 1 for one that waits, and 2 for a finished one.
func stageOf(s snapshot.SplitOffset) int {
	switch {
	case s.Done:
		return 2
	case len(s.Offset) == 0:
		return 1
	}
	return 0
}

func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

func describeID(id string) string {
	if isText(id) {
		return id
	}
	return strconv.Quote(id)
}

// describeOffset returns an offset, whose encoding only its source knows, as text if it is one, and otherwise in
// hexadecimal. One or two bytes are likely a number.
func describeOffset(b []byte) string {
	if len(b) == 0 || len(b) > 2 && isText(string(b)) {
		return string(b)
	}
	return "0x" + hex.EncodeToString(b)
}
