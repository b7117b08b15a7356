package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/governor/tune"
	"github.com/flyball-stream/flyball/test/kit/service"
	"github.com/flyball-stream/flyball/test/kit/simulate"
	"github.com/flyball-stream/flyball/test/measure"
	"github.com/flyball-stream/flyball/test/measure/demo"
)

const demoLength = 55 * time.Second

// demoWorkload needs three tasks.
var demoWorkload = service.Workload{
	Job:   simulate.Job{Rate: 3300, Call: 0.002, Record: 800e-6, Keys: 1000},
	Input: simulate.Input{Period: time.Hour, Levels: []float64{1}},
	Tick:  10 * time.Millisecond,
}

// A demoRun has what the service has measured in each second of a job, and what the tuner has done.
type demoRun struct {
	latency, tasks   []float64
	records, counted int64
	began            time.Time
	status           *tune.Status
}

// demonstrate runs a job that has too few tasks, with and without the tuner, side by side.
func demonstrate(ctx context.Context, show *demo.Show) error {
	show.Title("NoStop: tuning while the job runs")
	show.Say("A flow counts %.0f records a second and writes the counts to a service that takes %v for each. It "+
		"starts with one task, which is too few. Two such jobs run side by side for %v, one as it was started and "+
		"one with -tune on. The service measures the latency itself.",
		demoWorkload.Job.Rate, time.Duration(demoWorkload.Job.Record*float64(time.Second)), demoLength)

	var fixed, tuned demoRun
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return fixed.run(ctx, tune.Off, func() {}) })
	g.Go(func() error {
		return tuned.run(ctx, tune.On, func() {
			if n := len(tuned.latency); n%5 == 0 {
				show.Step("with -tune on: %.0f tasks, latency %.2f s", tuned.tasks[n-1], tuned.latency[n-1])
			}
		})
	})
	if err := g.Wait(); err != nil {
		return err
	}
	if tuned.counted != tuned.records {
		return fmt.Errorf("wrong results: the counts add up to %d for %d records", tuned.counted, tuned.records)
	}

	show.Lines("Mean latency in each second", func(s float64) string { return fmt.Sprintf("%.0f s", s) },
		demo.Line{Label: "as started", Values: fixed.latency}, demo.Line{Label: "-tune on", Values: tuned.latency})
	show.Lines("Tasks that write to the service", func(n float64) string { return fmt.Sprintf("%.0f", n) },
		demo.Line{Label: "-tune on", Values: tuned.tasks})
	show.Say("In the last second, a record took %.2f s with the tuner and %.1f s without. The tuner has kept these "+
		"changes. While it catches up, the job reads faster than its input arrives; linger is the time for which a "+
		"batch may wait to fill.", last(tuned.latency), last(fixed.latency))
	var kept, rejected []string
	for _, step := range tuned.status.Steps {
		kept = append(kept, fmt.Sprintf("after %2.0f s: %v", step.At.Sub(tuned.began).Seconds(), step))
	}
	for _, trial := range tuned.status.Rejections {
		rejected = append(rejected, fmt.Sprintf("after %2.0f s: %v", trial.At.Sub(tuned.began).Seconds(), trial))
	}
	show.List(kept...)
	if rejected != nil {
		show.Say("It has tried these, and taken them back:")
		show.List(rejected...)
	}
	show.Say("It goes on comparing settings in turns, which the chart of tasks may show. Finding the last few " +
		"percent takes minutes; see docs/background/tuning.md.")
	if err := show.Picture("demo.svg", latencyPicture(fixed, tuned).Draw); err != nil {
		return err
	}
	show.Checked("the counts of the tuned job add up to its %d records, through all changes.", tuned.records)
	return nil
}

func last(values []float64) float64 { return values[len(values)-1] }

// run runs the job for the length of the demonstration, and calls sampled after each second. A tuned job then reads the
// rest of its input. The other one is canceled, because it is far behind.
func (r *demoRun) run(ctx context.Context, mode tune.Mode, sampled func()) error {
	f := service.Start(demoWorkload)
	g, err := f.Graph()
	if err != nil {
		return err
	}
	job, err := actors.New(g, actors.Config{Parallelism: 1, Tune: actors.Tuning{Mode: mode}})
	if err != nil {
		return err
	}

	r.began = time.Now()
	before := f.Sums()
	err = measure.Watch(ctx, time.Second, job.Run, func(at time.Duration) bool {
		if r.records > 0 {
			return false // the input ends
		}
		now := f.Sums()
		latency := now.Since(before).Latency
		if now.Records == before.Records && r.latency != nil {
			latency = last(r.latency) + 1 // nothing was written, so all records have waited
		}
		r.latency, r.tasks, before = append(r.latency, latency), append(r.tasks, float64(now.Writers)), now
		sampled()
		switch {
		case at < demoLength:
		case mode == tune.On:
			r.status, r.records = job.Stats().Tuning, f.End()
		default:
			job.Cancel()
		}
		return false
	})
	if errors.Is(err, actors.ErrCanceled) {
		err = nil
	}
	r.counted = f.Counted()
	return errors.Join(err, job.Close(), ctx.Err())
}

func latencyPicture(fixed, tuned demoRun) measure.Picture {
	return measure.Picture{
		Title: "Mean latency in seconds", Axis: "seconds since the start", Width: 860, Height: 340, Left: 110,
		Lines: []measure.Line{
			measure.LineOf("as started", measure.Red, fixed.latency),
			measure.LineOf("-tune on", measure.Blue, tuned.latency),
		},
	}
}
