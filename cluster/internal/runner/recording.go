package runner

import (
	"path/filepath"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/spill"
	"github.com/flyball-stream/flyball/cluster/internal/history"
	"github.com/flyball-stream/flyball/cluster/node"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// prepareHistory lets a job with a configuration record its history: in the state directory, or else in memory for
// its server. Nothing is written before release is called, when the job has locked the directory and passed the checks
// of its start.
func (r *Runner) prepareHistory(cfg *actors.Config) (release func()) {
	c := history.Config{Log: cfg.Logger, FreeBytes: spill.FreeBytes}
	if cfg.Dir != "" {
		c.Dir = filepath.Join(cfg.Dir, snapshot.HistoryDir)
	} else if !r.IsServed {
		return func() {}
	}
	r.history = history.Open(c)
	release = r.history.Hold()
	r.recorder = history.NewRecorder(r.history, &cfg.Events)
	return release
}

// startRecording samples the job until stop is called with its error.
func (r *Runner) startRecording() (stop func(error)) {
	if r.recorder == nil {
		return func(error) {}
	}
	s := service{r}
	r.recorder.Start(history.Lead{
		Status: func() *nodev1.Status { return s.LedJobs()[0] }, Build: node.QuickBuild(), IsResting: r.job.IsResting,
	})
	return func(err error) {
		r.recorder.Stop(r.outcome(err), err)
		r.history.Close()
	}
}
