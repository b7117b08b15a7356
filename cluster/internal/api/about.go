package api

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

const (
	// maxShown is the number of log entries on a page.
	maxShown = 100
	// aboutTime is how long a page waits for other nodes.
	aboutTime = 2 * time.Second
)

// about gathers the record, checkpoints and log entries of a job for its page. It returns nil without a cluster.
func (s services) about(ctx context.Context, r *nodev1.Job) *report.About {
	if s.server.Cluster == nil {
		return nil
	}
	if isViewer(ctx) {
		return &report.About{Job: redact.Private(r), Home: "../../"}
	}
	ctx, cancel := context.WithTimeout(ctx, aboutTime)
	defer cancel()
	r = redact.Message(r)
	a := &report.About{Job: r, Home: "../../", Commands: s.server.commands(r)}
	if logs, err := s.ReadLogs(ctx, &nodev1.ReadLogsRequest{Name: r.Name}); err == nil {
		slices.Reverse(logs.Entries)
		a.Logs = logs.Entries[:min(len(logs.Entries), maxShown)]
	}
	all, err := s.ListCheckpoints(ctx, &nodev1.ListCheckpointsRequest{Name: r.Name})
	a.Checkpoints, a.Unlisted = all.GetCheckpoints(), strings.Join(all.GetWarnings(), "\n")
	if err != nil {
		a.Unlisted = Plain(err).Error()
	}
	return a
}

// commands returns command lines that the reader of a page can copy.
func (s *Server) commands(r *nodev1.Job) (all []string) {
	program := "flyball"
	if path, err := os.Executable(); err == nil {
		program = report.Quote(filepath.Base(path))
	}
	to := " -to " + s.Address
	if s.Guard.TLS {
		to += " -ca AUTHORITIES.pem"
	}
	if s.Guard.Token != "" {
		to += " -token TOKEN"
	}

	verbs := []string{"stop", "stop -drain", "savepoint -label LABEL", "logs -f"}
	if isOver(r) {
		verbs = []string{"logs", "cancel -forget"}
	}
	for _, verb := range verbs {
		all = append(all, program+" "+verb+to+" "+report.Quote(r.Name))
	}
	if isOver(r) {
		again := "cd " + report.Quote(r.Directory) + " && " + program + " submit" + to + " -name " +
			report.Quote(r.Name) + " " + report.Quote(r.Flow)
		for _, flag := range r.Arguments {
			again += " " + report.Quote("-"+flag)
		}
		all = append(all, again)
	}
	return all
}
