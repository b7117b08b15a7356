package script

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"

	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/measure"
)

// A Cost has the CPU time of a process in seconds, and its highest resident memory in MiB.
type Cost struct{ CPU, Peak float64 }

// Costs has a cost for each round.
type Costs []Cost

// CPU returns the CPU time of each round.
func (c Costs) CPU() []float64 { return measure.Each(c, func(c Cost) float64 { return c.CPU }) }

// Peak returns the memory of each round.
func (c Costs) Peak() []float64 { return measure.Each(c, func(c Cost) float64 { return c.Peak }) }

// InTurns runs each side once in each round, and returns their costs. Each round begins with another side.
func InTurns(rounds int, sides ...func() (Cost, error)) ([]Costs, error) {
	costs := make([]Costs, len(sides))
	for round := range rounds {
		for turn := range sides {
			i := (round + turn) % len(sides)
			cost, err := sides[i]()
			if err != nil {
				return nil, err
			}
			costs[i] = append(costs[i], cost)
		}
	}
	return costs, nil
}

// Run measures a program of Flyball that takes a checkpoint each second. Its state is new, and below dir.
func Run(ctx context.Context, dir, program string, args ...string) (Cost, error) {
	state, err := os.MkdirTemp(dir, "state-")
	if err != nil {
		return Cost{}, err
	}
	defer os.RemoveAll(state)
	return Measure(exec.CommandContext(ctx, program, append(args, "-state", state, "-interval", "1s", "-quiet")...))
}

// Measure runs a command and returns its cost.
func Measure(cmd *exec.Cmd) (Cost, error) {
	p, err := Start(cmd)
	if err != nil {
		return Cost{}, err
	}
	return p.Wait()
}

// A Process is a command that is being measured.
type Process struct {
	cmd *exec.Cmd
	log strings.Builder
}

// Start starts a command. The caller must call [Process.Wait].
func Start(cmd *exec.Cmd) (*Process, error) {
	// On Linux, the peak of a process begins at that of its parent, so lower ours as far as possible.
	debug.FreeOSMemory()
	_ = os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)

	p := &Process{cmd: cmd}
	cmd.Stderr = &p.log
	return p, cmd.Start()
}

// Wait waits for the end of the process, and returns its cost. An error includes its log.
func (p *Process) Wait() (Cost, error) {
	if err := p.cmd.Wait(); err != nil {
		return Cost{}, fmt.Errorf("%v: %w\n%s", p.cmd, err, p.Log())
	}
	ended := p.cmd.ProcessState
	return Cost{(ended.UserTime() + ended.SystemTime()).Seconds(), float64(platform.Peak(ended)) / (1 << 20)}, nil
}

// Log returns the standard error of a process that has ended.
func (p *Process) Log() string { return p.log.String() }
