package runner

import (
	"encoding/json"
	"log/slog"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/standby"
)

// open returns the job, or a replica that makes one for each of its terms.
func (r *Runner) open(cfg actors.Config) (_ execution, err error) {
	if cfg.Bucket == nil || !cfg.Bucket.IsLeased {
		return r.NewJob(r.Plan.Graph, cfg)
	}
	r.replica, err = standby.New(standby.Config{
		Graph: r.Plan.Graph, Engine: cfg, StandsBy: r.markStarted, IsFinal: r.IsFinal,
		Note: func() json.RawMessage { return r.Health().note() },
		Tell: func(level slog.Level, event, text string) {
			r.tell(Message{Level: level, Text: text, Attrs: []any{"event", event}})
		},
	})
	return r.replica, err
}

// Job returns the job, or an error that names the leader while the process stands by.
func (r *Runner) Job() (Job, error) {
	if r.replica == nil {
		return r.job.(Job), nil
	}
	j, err := r.replica.Job()
	if err != nil {
		return nil, err
	}
	return j, nil
}

// jobAs returns the job as a T. It returns false for a standby, and for some fakes.
func jobAs[T any](r *Runner) (T, bool) {
	j, _ := r.Job()
	t, ok := j.(T)
	return t, ok
}
