package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/governor/tune"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

type tuneFlags struct {
	Mode string `want:"off, advise or on" help:"change the mode of the tuner: off, advise or on"`
	Undo bool   `help:"take back the latest step; a tuner that is on then only advises"`
}

// tuneCommand returns the command that shows and controls the tuner of a job.
func (a *app) tuneCommand() *cli.Command {
	return withFlags(a.jobCommand("tune", "show, switch or undo the tuning of a job, or of the program at -http",
		a.tuneJob), &a.tuneFlags)
}

func (a *app) tuneJob(ctx context.Context, c *connection, job string) error {
	q := &nodev1.TuneJobRequest{Name: job, Mode: a.tuneFlags.Mode, Undo: a.tuneFlags.Undo}
	r, err := ask(ctx, c, api.TuneJob, q)
	return cmp.Or(err, a.printRendered(r.GetText(), r.GetJson()))
}

// tunedFlags has the knob of each flag that the tuner may change. Only earlier releases have changed
// -credits; -tune-also still accepts it.
var tunedFlags = map[string]tune.Knob{
	"interval": tune.Interval, "batch-checkpoint": tune.Interval, "linger": tune.Linger, "batch": tune.MicroBatch,
	"credits": tune.Credits, "parallelism": tune.Parallelism,
}

// checkTuning returns an error if -tune-also names a flag that the tuner cannot change.
func (s *settings) checkTuning() error {
	for _, name := range s.TuneAlso {
		if _, ok := tunedFlags[name]; !ok {
			return fmt.Errorf("-tune-also %s: want interval, linger, batch, batch-checkpoint or parallelism", name)
		}
	}
	return nil
}

// config returns the configuration of the engine. The tuner leaves the flags alone that the user has set.
func (i *invocation) config() actors.Config {
	s := &i.settings
	cfg := s.config()
	cfg.Identity = i.identity()
	cfg.Tune = actors.Tuning{
		Mode: tune.Mode(s.Tune), Processors: s.TuneProcessors, MaxParallelism: s.TuneMaxParallelism,
	}

	isGiven := func(name string) bool {
		return slices.ContainsFunc(i.settingFlags, func(p *param) bool { return p.name == name && len(p.given) > 0 })
	}
	if !isGiven("interval") || s.Latency > 0 {
		cfg.CommitGap = cfg.Goals.CommitGap()
	}
	if isGiven("restart-attempts") { // otherwise the flow's own functions have the engine's lower default
		cfg.Restart.UserAttempts = cfg.Restart.Attempts
	}

	unused := "batch-checkpoint" // of the two flags for the time between checkpoints
	if s.Batch > 0 {
		unused = "interval"
	}
	for _, p := range i.settingFlags {
		knob, ok := tunedFlags[p.name]
		if ok && len(p.given) > 0 && p.name != unused && !slices.Contains(s.TuneAlso, p.name) {
			cfg.Tune.Fixed = append(cfg.Tune.Fixed, knob)
		}
	}
	return cfg
}
