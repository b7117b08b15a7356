package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/test/kit/platform"
)

// A trial is one round.
type trial struct {
	Database database
	Orders   int
	Program  string
	Flags    []string // of keep
}

type result struct{ Refresh, Concurrently, Keep, Server cost }

// A cost has seconds and bytes. Fields that are not measured are 0.
type cost struct{ CPU, Elapsed, Peak float64 }

func (t trial) String() string { return fmt.Sprint(t.Orders, " orders") }

// Try implements measure.Trial.
func (t trial) Try(ctx context.Context) (r result, err error) {
	if r.Refresh, err = t.Database.refresh(ctx, ""); err != nil {
		return r, err
	}
	if r.Concurrently, err = t.Database.refresh(ctx, "CONCURRENTLY"); err != nil {
		return r, err
	}
	if r.Keep, r.Server, err = t.load(ctx); err != nil {
		return r, err
	}
	if err := t.Database.compare(ctx); err != nil {
		return r, err
	}
	if out, err := t.keep(ctx, "-remove").CombinedOutput(); err != nil {
		return r, fmt.Errorf("keep -remove: %w: %s", err, out)
	}
	return r, nil
}

func (t trial) keep(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, t.Program, slices.Concat([]string{"keep", string(t.Database)}, args, t.Flags)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd
}

// load runs keep until it has published its first result. Its CPU time and memory include its start and its stop.
func (t trial) load(ctx context.Context) (keep, server cost, err error) {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var log strings.Builder
	cmd, began, ended := t.keep(running, views...), time.Now(), make(chan error, 1)
	cmd.Stdout, cmd.Stderr = &log, &log
	go func() { ended <- cmd.Run() }()

	sessions := map[int]float64{}
	for isLoaded := false; !isLoaded && err == nil; {
		select {
		case err := <-ended:
			return keep, server, cmp.Or(ctx.Err(), fmt.Errorf("keep has ended early (%v): %s", err, &log))
		case <-time.After(500 * time.Millisecond):
		}
		isLoaded = t.Database.isLoaded(ctx)
		err = t.Database.sampleSessions(ctx, sessions)
	}
	keep.Elapsed = time.Since(began).Seconds()
	stop()
	<-ended
	if err != nil {
		return keep, server, err
	}
	keep.CPU = (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	keep.Peak = float64(platform.Peak(cmd.ProcessState))
	for _, seconds := range sessions {
		server.CPU += seconds
	}
	return keep, server, nil
}
