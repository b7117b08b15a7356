package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"

	"github.com/flyball-stream/flyball/test/measure/jvm"
)

// A place has the topics and the state of an engine.
type place struct{ brokers, in, out, dir string }

// An engine has the command line of a process that starts or resumes at a place.
type engine struct {
	name    string
	command func(place) ([]string, error)
}

// flyball returns the engine that runs a flow of this command with some flags.
func flyball(name, flow string, flags ...string) engine {
	return engine{name, func(p place) ([]string, error) {
		self, err := os.Executable()
		args := []string{self, flow, "-kafka-brokers", p.brokers, "-in", p.in, "-out", p.out, "-state", p.dir}
		return append(args, flags...), err
	}}
}

// runningInJava returns the engine that runs the class Running of a project.
func runningInJava(name string, project *jvm.Project, settings ...string) engine {
	return engine{name, func(p place) ([]string, error) {
		return project.Command(append([]string{"sales.Running", p.brokers, p.in, p.out, p.dir}, settings...)...)
	}}
}

func flink(project *jvm.Project) engine {
	return engine{"Flink", func(p place) ([]string, error) {
		args := []string{"sales.Main", p.brokers, p.in, p.out, p.dir}
		checkpoints, err := filepath.Glob(filepath.Join(p.dir, "*", "chk-*", "_metadata"))
		if err != nil {
			return nil, err
		}
		if len(checkpoints) > 0 {
			args = append(args, slices.MaxFunc(checkpoints, func(a, b string) int {
				return cmp.Or(len(a)-len(b), strings.Compare(a, b)) // by number
			}))
		}
		return project.Command(args...)
	}}
}

// A process is an engine at work.
type process struct {
	*os.Process
	ended chan struct{}
}

// start starts a process. It calls fail if that ends by itself.
func (e engine) start(at place, fail func(error)) (*process, error) {
	args, err := e.command(at)
	if err != nil {
		return nil, err
	}
	var messages strings.Builder
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stderr = &messages
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd.Process, make(chan struct{})}
	go func() {
		defer close(p.ended)
		err := cmd.Wait()
		if cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
			fail(fmt.Errorf("%s has ended with %v:\n%s", e.name, err, &messages))
		}
	}()
	return p, nil
}

func (p *process) kill() {
	_ = p.Kill() // it may have ended
	<-p.ended
}

// cpuTime returns the seconds in user and system mode so far.
func (p *process) cpuTime() (float64, error) {
	proc, err := procfs.NewProc(p.Pid)
	if err != nil {
		return 0, err
	}
	stat, err := proc.Stat()
	return stat.CPUTime(), err
}
