package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// runFlyball runs a workload as fast as it can.
func (s *survey) runFlyball(ctx context.Context, w workload, in input, to sink) (script.Cost, error) {
	if w.hasChanges() {
		cost, _, err := s.follow(ctx, w, in, largeSteps, to)
		return cost, err
	}
	path, err := s.Write(w.name, w.script(in.dir, false, to))
	if err != nil {
		return script.Cost{}, err
	}
	return script.Run(ctx, s.Dir, s.Program, "run", path)
}

// follow appends the stream of a workload to files that flyball-sql follows. With a pause, the latency goal is two
// pauses. The CPU time covers only the stream. PerCommit is the mean number of events in a commit or checkpoint.
func (s *survey) follow(
	ctx context.Context, w workload, in input, at pace, to sink,
) (cost script.Cost, perCommit float64, err error) {
	dir := filepath.Join(s.Dir, "followed")
	defer os.RemoveAll(dir)
	events, errOfStream := readStream(w, in)
	path, errOfScript := s.Write(w.name+"-followed", w.script(dir, true, to))
	if err := cmp.Or(errOfStream, errOfScript, os.Mkdir(dir, 0o777)); err != nil {
		return cost, 0, err
	}
	var files []*os.File
	for i, t := range w.tables {
		f, err := os.Create(t.Path(dir, w.format))
		if err != nil {
			return cost, 0, err
		}
		defer f.Close()
		if _, err := f.Write(events.first[i]); err != nil {
			return cost, 0, err
		}
		files = append(files, f)
	}
	events.first = nil // it would count as the peak of the job

	args := []string{"run", path, "-quiet", "-state", filepath.Join(dir, "state")}
	if at.pause > 0 {
		args = append(args, "-latency", (2 * at.pause).String())
	}
	j, err := startJob(ctx, w, s.Program, args)
	if err != nil {
		return cost, 0, err
	}
	before, err := j.settle(ctx, events.loaded)
	if err == nil {
		err = events.play(files, at)
	}
	var after progress
	if err == nil {
		after, err = j.settle(ctx, events.loaded+len(events.events))
	}
	cost, errOfJob := j.stop()
	cost.CPU = after.cpu - before.cpu
	return cost, float64(len(events.events)) / max(1, after.commits-before.commits), errors.Join(err, errOfJob)
}
