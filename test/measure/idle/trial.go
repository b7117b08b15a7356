package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/procfs"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

// A trial runs jobs on three nodes, or one flow alone.
type trial struct {
	Jobs           int           // 0 for the flow alone
	Every          time.Duration // between two records of a job; 0 for none after the first
	Settle, Window time.Duration
}

type result struct {
	trial
	CPUs  float64 // of all processes
	Bytes float64 // for a job
}

func (t trial) String() string {
	switch {
	case t.Jobs == 0:
		return "one flow alone, no input"
	case t.Every == 0:
		return fmt.Sprintf("%d jobs, no input", t.Jobs)
	}
	return fmt.Sprintf("%d jobs, a record each %v", t.Jobs, t.Every)
}

// Try implements [measure.Trial].
func (t trial) Try(ctx context.Context) (r result, err error) {
	b, err := rig.New("")
	if err != nil {
		return r, err
	}
	defer b.Close()
	var empty usage
	var nodes []string
	if t.Jobs == 0 {
		_, err = b.Start(ctx, "run", "-state", "state", "-out", "out/0/counts")
	} else if nodes, err = b.StartNodes(ctx, []string{"a", "b", "c"}); err == nil {
		empty, err = readUsage(b)
	}
	if err == nil {
		err = t.submit(ctx, b, nodes)
	}
	if err != nil {
		return r, err
	}

	env.Wait(ctx, t.Settle)
	from, err := readUsage(b)
	if err != nil {
		return r, err
	}
	env.Wait(ctx, t.Window)
	to, err := readUsage(b)
	jobs := max(1, t.Jobs)
	cpus := (to.cpu - from.cpu).Seconds() / to.at.Sub(from.at).Seconds()
	r = result{t, cpus, float64(to.peak-empty.peak) / float64(jobs)}
	return r, errors.Join(err, ctx.Err(), checkOutput(b, jobs))
}

// submit submits the jobs, through all three nodes.
func (t trial) submit(ctx context.Context, b *rig.Rig, nodes []string) error {
	errs := make([]error, len(nodes))
	var lanes sync.WaitGroup
	for lane := range errs {
		lanes.Go(func() {
			for i := lane; i < t.Jobs && errs[lane] == nil; i += len(errs) {
				_, errs[lane] = b.Run(ctx, "submit", "-detach", "-to", nodes[lane], "-name", fmt.Sprint("job", i),
					"count", "-out", fmt.Sprintf("out/%d/counts", i), "-every", t.Every.String())
			}
		})
	}
	lanes.Wait()
	return errors.Join(errs...)
}

// checkOutput returns an error unless all jobs have committed their first record. A job that fails is cheap, too.
func checkOutput(b *rig.Rig, jobs int) error {
	for i := range jobs {
		if files, _ := filepath.Glob(filepath.Join(b.Dir, "out", fmt.Sprint(i), "counts*")); len(files) == 0 {
			return fmt.Errorf("job %d has no output; raise -settle", i)
		}
	}
	return nil
}

// A usage is a reading of the processes.
type usage struct {
	at   time.Time
	cpu  time.Duration // of all
	peak uint64        // resident bytes of the largest
}

func readUsage(b *rig.Rig) (usage, error) {
	u := usage{at: time.Now()}
	for _, c := range b.Processes {
		threads, err := procfs.AllThreads(c.Process.Pid)
		if err != nil {
			return u, err
		}
		status, err := threads[0].NewStatus()
		if err != nil || status.VmHWM == 0 {
			return u, errors.Join(fmt.Errorf("%q has ended", c.Args[1:]), err)
		}
		u.peak = max(u.peak, status.VmHWM)
		for _, thread := range threads { // the time of the process is in ticks, which are too coarse
			s, err := thread.Schedstat()
			if err != nil {
				return u, err
			}
			u.cpu += time.Duration(s.RunningNanoseconds)
		}
	}
	return u, nil
}
