package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/procfs"

	"github.com/flyball-stream/flyball/actors/env"
)

// A trial runs jobs on three nodes, or one flow alone.
type trial struct {
	Jobs           int           // 0 for the flow alone
	Every          time.Duration // between two records of a job; 0 for none after the first
	Port           int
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
	b := &bench{}
	if b.dir, err = os.MkdirTemp("", "idle"); err != nil {
		return r, err
	}
	defer b.close()
	var empty usage
	if t.Jobs == 0 {
		err = b.start(ctx, "run", "-state", "state", "-out", "out/0/counts")
	} else if err = b.startNodes(ctx, t.Port); err == nil {
		empty, err = b.usage()
	}
	if err == nil {
		err = t.submit(ctx, b)
	}
	if err != nil {
		return r, err
	}

	env.Wait(ctx, t.Settle)
	from, err := b.usage()
	if err != nil {
		return r, err
	}
	env.Wait(ctx, t.Window)
	to, err := b.usage()
	jobs := max(1, t.Jobs)
	cpus := (to.cpu - from.cpu).Seconds() / to.at.Sub(from.at).Seconds()
	r = result{t, cpus, float64(to.peak-empty.peak) / float64(jobs)}
	return r, errors.Join(err, ctx.Err(), b.checkOutput(jobs))
}

// submit submits the jobs, through all three nodes.
func (t trial) submit(ctx context.Context, b *bench) error {
	errs := make([]error, 3)
	var lanes sync.WaitGroup
	for lane := range errs {
		lanes.Go(func() {
			for i := lane; i < t.Jobs && errs[lane] == nil; i += len(errs) {
				errs[lane] = b.run(ctx, "submit", "-detach", "-to", address(t.Port+lane), "-name", fmt.Sprint("job", i),
					"count", "-out", fmt.Sprintf("out/%d/counts", i), "-every", t.Every.String())
			}
		})
	}
	lanes.Wait()
	return errors.Join(errs...)
}

func address(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// A bench has the directory and the processes of a trial.
type bench struct {
	dir       string
	processes []*exec.Cmd
}

func (b *bench) command(ctx context.Context, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, "/proc/self/exe", args...)
	c.Dir, c.Env = b.dir, append(os.Environ(), flowVariable+"=1")
	return c
}

func (b *bench) run(ctx context.Context, args ...string) error {
	if out, err := b.command(ctx, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%q: %w: %s", args, err, out)
	}
	return nil
}

func (b *bench) start(ctx context.Context, args ...string) error {
	c := b.command(ctx, args...)
	err := c.Start()
	if err == nil {
		b.processes = append(b.processes, c)
	}
	return err
}

// startNodes starts three nodes, and waits until the first is ready.
func (b *bench) startNodes(ctx context.Context, port int) error {
	all := []string{address(port), address(port + 1), address(port + 2)}
	for i, at := range all {
		name := fmt.Sprint("node", i)
		if err := b.start(ctx, "node", "-name", name, "-data", name, "-listen", at, "-join", strings.Join(all, ","),
			"-server", "-bootstrap-expect", "3"); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+all[0]+"/readyz", nil)
	for ; err == nil; err = ctx.Err() {
		if a, err := http.DefaultClient.Do(q); err == nil && a.Body.Close() == nil && a.StatusCode == http.StatusOK {
			return nil
		}
		env.Wait(ctx, 200*time.Millisecond)
	}
	return fmt.Errorf("wait for the nodes at %s: %w; try another -port", all, err)
}

// checkOutput returns an error unless all jobs have committed their first record. A job that fails is cheap, too.
func (b *bench) checkOutput(jobs int) error {
	for i := range jobs {
		if files, _ := filepath.Glob(filepath.Join(b.dir, "out", fmt.Sprint(i), "counts*")); len(files) == 0 {
			return fmt.Errorf("job %d has no output; raise -settle", i)
		}
	}
	return nil
}

func (b *bench) close() {
	for _, c := range b.processes {
		_ = c.Process.Kill()
		_ = c.Wait()
	}
	_ = os.RemoveAll(b.dir)
}

// A usage is a reading of the processes.
type usage struct {
	at   time.Time
	cpu  time.Duration // of all
	peak uint64        // resident bytes of the largest
}

func (b *bench) usage() (usage, error) {
	u := usage{at: time.Now()}
	for _, c := range b.processes {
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
