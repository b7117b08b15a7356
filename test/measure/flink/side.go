package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/prometheus/procfs"
)

// A side is the process of one engine.
type side struct {
	name    string
	cmd     *exec.Cmd
	in      io.WriteCloser
	out     *bufio.Reader
	stretch float64 // of the last trial, see result.stretch
	fixed   float64 // core-seconds of a trial with next to no events
}

// Both sides are kept in arrays with Flink first.
const (
	flink = iota
	flyball
)

// start starts the process of each engine.
func (s *survey) start(ctx context.Context) (sides [2]*side, err error) {
	command, err := s.java.Command("nexmark.Main", fmt.Sprint(s.trial.Parallelism))
	if err != nil {
		return sides, err
	}
	if sides[flink], err = startSide(ctx, "Flink", command); err != nil {
		return sides, err
	}
	self, err := os.Executable()
	if err != nil {
		return sides, err
	}
	sides[flyball], err = startSide(ctx, "Flyball", []string{self, serveArgument})
	return sides, err
}

func startSide(ctx context.Context, name string, command []string) (*side, error) {
	s := &side{name: name, cmd: exec.CommandContext(ctx, command[0], command[1:]...), stretch: 1}
	s.cmd.Stderr = os.Stderr
	var err error
	if s.in, err = s.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	s.out = bufio.NewReader(out)
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return s, nil
}

// stop ends the process by the end of its input.
func (s *side) stop() {
	if s != nil {
		_ = s.in.Close()
		_ = s.cmd.Wait() // it has printed its error
	}
}

// try runs a trial. On a busy machine a trial takes longer, and its time between checkpoints is longer by the same
// factor, so that the number of checkpoints for the same events stays.
func (s *side) try(t trial) (r result, err error) {
	t.Interval = time.Duration(float64(t.Interval) * s.stretch)
	if _, err := fmt.Fprintln(s.in, t); err != nil {
		return r, fmt.Errorf("send a trial to %s: %w", s.name, err)
	}
	line, err := s.out.ReadBytes('\n')
	if err != nil {
		return r, fmt.Errorf("%s ended in a trial of %s: %w", s.name, t.Query, err)
	}
	if err := json.Unmarshal(line, &r); err != nil {
		return r, fmt.Errorf("read the result of %s: %w: %s", s.name, err, line)
	}
	if t.Events > few {
		s.stretch = r.stretch(t.Parallelism)
	}
	return r, nil
}

// resetPeak lets the kernel forget the highest memory that the process has had. Without the permission, the peak is
// that of the whole process.
func (s *side) resetPeak() {
	const peak = "5" // see clear_refs in proc(5)
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.cmd.Process.Pid), []byte(peak), 0)
}

// peak returns the highest resident memory of the process in MiB, or 0 if the system does not provide it.
func (s *side) peak() float64 {
	p, err := procfs.NewProc(s.cmd.Process.Pid)
	if err != nil {
		return 0
	}
	status, err := p.NewStatus()
	if err != nil {
		return 0
	}
	return float64(status.VmHWM) / (1 << 20)
}
