package node

import (
	"context"
	"maps"
	"slices"
	"time"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// logTime is how long another node may take to send its entries.
const logTime = 5 * time.Second

// ReadLogs returns the log entries of all nodes of a job, the oldest first.
func (n *Node) ReadLogs(ctx context.Context, q *nodev1.ReadLogsRequest) (*nodev1.ReadLogsResponse, error) {
	j, err := n.findJob(ctx, q.GetName())
	if err != nil {
		return nil, err
	}
	a := &nodev1.ReadLogsResponse{Read: maps.Clone(q.Read)}
	if a.Read == nil {
		a.Read = map[string]uint64{}
	}
	a.Entries, a.Read[n.Link.Name] = j.journal.Since(q.Read[n.Link.Name])
	if q.Own {
		return a, nil
	}

	for _, name := range j.currentRecord().Nodes {
		if name == n.Link.Name {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, logTime)
		more, err := n.apiOf(name).ReadLogs(ctx, &nodev1.ReadLogsRequest{Name: q.Name, Read: q.Read, Own: true})
		cancel()
		if err == nil { // otherwise the next request gets these entries
			a.Entries, a.Read[name] = append(a.Entries, more.Entries...), more.Read[name]
		}
	}
	slices.SortStableFunc(a.Entries, func(a, b *nodev1.LogEntry) int {
		return a.Time.AsTime().Compare(b.Time.AsTime())
	})
	return a, nil
}
