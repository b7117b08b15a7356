package command

import (
	"context"
	"fmt"
	"path/filepath"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/node"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// prepareHistory lets a job with a configuration record its history: in the state directory, or else in memory for
// -http. Nothing is written before the job has locked the directory and passed the checks of its start.
func (r *runner) prepareHistory(cfg *actors.Config) {
	c := history.Config{Log: cfg.Logger, FreeBytes: spill.FreeBytes}
	if r.settings.State != "" {
		c.Dir = filepath.Join(r.settings.State, snapshot.HistoryDir)
	} else if r.settings.HTTP == "" {
		return
	}
	r.history = history.Open(c)
	cfg.Events.Checked = r.history.Hold()
	r.recorder = history.NewRecorder(r.history, &cfg.Events)
}

// startRecording samples the job until stop is called with its error.
func (r *runner) startRecording() (stop func(error)) {
	if r.recorder == nil {
		return func(error) {}
	}
	s := service{runner: r, began: r.now()}
	r.recorder.Start(history.Lead{Status: func() *nodev1.Status { return s.LedJobs()[0] }, Build: node.QuickBuild()})
	return func(err error) {
		r.recorder.Stop(r.outcome(err), err)
		r.history.Close()
	}
}

// An ownHistory is the history of the only job of a process.
type ownHistory struct {
	job   string
	store *history.Store
}

// History implements [apiserver.Histories].
func (h ownHistory) History(_ context.Context, job string) (history.Whole, error) {
	if job != "" && job != h.job || h.store == nil {
		return history.Whole{}, connect.NewError(connect.CodeNotFound, fmt.Errorf("no job %q; there is %s", job, h.job))
	}
	return history.Whole{Own: h.store}, nil
}

// JobsOn implements [apiserver.Histories].
func (ownHistory) JobsOn(string) []string { return nil }
