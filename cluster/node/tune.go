package node

import (
	"context"
	"errors"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/governor/tune"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// TuneJob changes the mode of a job's tuner or undoes its latest step, and describes the tuner.
func (n *Node) TuneJob(ctx context.Context, q *nodev1.TuneJobRequest) (*nodev1.TuneJobResponse, error) {
	return askLeaderUntilAnswered(ctx, n, q, api.Client.TuneJob, func(e *epoch) (*nodev1.TuneJobResponse, error) {
		a, err := Tune(e.flow, q)
		if errors.Is(err, actors.ErrNotRunning) { // its first attempt has not started
			err = e.job.errMoving(err)
		}
		return a, err
	})
}

// Tune carries out a request for a job that runs in this process.
func Tune(j *actors.Job, q *nodev1.TuneJobRequest) (*nodev1.TuneJobResponse, error) {
	mode := tune.Mode(q.GetMode())
	if err := mode.Check(); mode != "" && err != nil {
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	}

	var err error
	if q.GetUndo() {
		err = j.UndoTuning()
	}
	if errors.Is(err, tune.ErrNoStep) {
		return nil, connect.NewError(connect.CodeInvalidArgument, err)
	}
	if err == nil && mode != "" {
		err = j.SetTuning(mode)
	}
	if err != nil {
		return nil, err
	}

	text, json := report.DescribeTuning(j.Stats().Tuning)
	return &nodev1.TuneJobResponse{Text: text, Json: json}, nil
}
