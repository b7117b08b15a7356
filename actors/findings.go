package actors

import (
	"context"
	"log/slog"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/stats"
)

// startJudging judges the job each second until stop is called, and logs the findings that come and go. It also keeps
// the job's past up to date between calls of Stats.
func (j *Job) startJudging(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	j.Stats() // a job that has been taken over has counts already, and these are not recent
	go func() {
		defer close(done)
		var news stats.News
		for env.Wait(ctx, time.Second); ctx.Err() == nil; env.WaitRound(ctx, time.Second) {
			came, gone := news.Update(j.Stats())
			for _, n := range gone {
				j.logFinding("finding is gone", n, "lasted", n.Lasted.Round(time.Second))
			}
			for _, n := range came {
				j.logFinding("finding", n, "evidence", n.Evidence, "remedy", n.Remedy)
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func (j *Job) logFinding(message string, n stats.Notice, more ...any) {
	level := slog.LevelInfo
	if n.IsAlarming {
		level = slog.LevelWarn
	}
	fields := []any{"title", n.Title, "cause", string(n.Cause), "step", n.Step}
	j.cfg.Logger.Log(context.Background(), level, message, append(fields, more...)...)
}
