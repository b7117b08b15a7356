package measure

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/flyball-stream/flyball/actors/meter"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// Process is another process of this program, which runs a trial.
type Process[R any] struct {
	name        string
	cmd         *exec.Cmd
	out, failed bytes.Buffer
}

// Start starts a trial in another process of this program. The process gets the environment of this one and
// additional variables as "name=value". It is killed when ctx ends.
func Start[T Trial[R], R any](ctx context.Context, t T, more ...string) (*Process[R], error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	order, err := json.Marshal(t)
	if err != nil {
		return nil, fmt.Errorf("%v: write the order: %w", t, err)
	}
	p := &Process[R]{name: t.String(), cmd: exec.CommandContext(ctx, self, "-trial", string(order))}
	p.cmd.Env = append(os.Environ(), more...)
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.failed
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("%s: start another process: %w", p.name, err)
	}
	return p, nil
}

// maxFailure limits the output of a failed process in an error, in bytes. A dump of all goroutines may be longer.
const maxFailure = 4000

// Finish waits for the end of the process and returns its result.
func (p *Process[R]) Finish() (r R, err error) {
	if err := p.cmd.Wait(); err != nil {
		text := strings.TrimSpace(p.failed.String())
		return r, fmt.Errorf("%s: %w: %s", p.name, err, text[:min(len(text), maxFailure)])
	}
	if err := json.Unmarshal(p.out.Bytes(), &r); err != nil {
		return r, fmt.Errorf("%s: read its result: %w", p.name, err)
	}
	return r, nil
}

// Peak returns the highest resident memory of the process in bytes, as counted by the kernel. It is valid after
// Finish, and 0 if the system does not provide it.
func (p *Process[R]) Peak() int64 {
	return platform.Peak(p.cmd.ProcessState)
}

// Resident returns the resident memory of this process in bytes, or 0 if the system does not provide it.
func Resident() int64 {
	s, err := stat()
	if err != nil {
		return 0
	}
	return int64(s.ResidentMemory())
}

// CPUTime returns the CPU time of this process in seconds, including the time in the kernel.
func CPUTime() (float64, error) {
	used := meter.CPUTime()
	if used == 0 {
		return 0, errors.New("the system does not tell the CPU time")
	}
	return used.Seconds(), nil
}

func stat() (procfs.ProcStat, error) {
	p, err := procfs.Self()
	if err != nil {
		return procfs.ProcStat{}, err
	}
	return p.Stat()
}
