package report

import "github.com/flyball-stream/flyball/actors/stats"

// Workload returns the estimates of all tasks with keys, and the moves so far, for encoding as JSON.
func Workload(s stats.Job) map[string]any {
	tasks := []map[string]any{}
	for _, t := range s.Tasks {
		if t.Workload == nil {
			continue
		}
		keys, partitions := []map[string]any{}, []map[string]any{}
		for _, k := range t.Workload.HotKeys {
			keys = append(keys, map[string]any{"key": k.Key, "group": k.Group, "share": k.Share})
		}
		for _, p := range t.Workload.Partitions {
			partitions = append(partitions, map[string]any{
				"column": p.Column, "row": p.Row, "columns": p.Columns, "rows": p.Rows,
				"load": p.Load, "points": p.Points, "queries": p.Queries,
			})
		}
		tasks = append(tasks, map[string]any{
			"vertex": t.Vertex, "subtask": t.Subtask, "host": t.Host, "load": t.Workload.Load,
			"predicted": t.Workload.Predicted, "rate": t.Workload.Rate, "hotKeys": keys, "partitions": partitions,
		})
	}

	b := s.Balance
	return map[string]any{
		"tasks": tasks, "continuous": b.Continuous, "moves": b.Moves, "groups": b.Groups,
		"last": b.Last, "bytes": b.Bytes,
	}
}
