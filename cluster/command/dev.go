package command

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/cluster/internal/report"
)

type devFlags struct {
	N    int    `default:"3" want:"more than 0" help:"number of nodes"`
	Data string `help:"directory for jobs and their state; without it nothing is kept"`
	Port int    `default:"7400" want:"more than 0" help:"port of the first node; the others use the next ports"`

	AllowHost []string `help:"further names by which this machine may ask the nodes"`
}

const maxPort = 65535

// check returns an error if there is no port for each node.
func (f *devFlags) check() error {
	if f.N > maxPort || f.Port > maxPort+1-f.N {
		return usagef("dev: -n %d, -port %d: want a port up to %d for each node", f.N, f.Port, maxPort)
	}
	return nil
}

// devCommand returns the command that runs a whole cluster on this machine.
func (a *app) devCommand() *cli.Command {
	return withFlags(&cli.Command{
		Name: "dev", Usage: "run a cluster on this machine, to try it", Category: clusterHeading,
		Action: func(ctx context.Context, _ *cli.Command) error { return a.dev(ctx) },
	}, &a.devFlags)
}

// dev runs each node as a process until it is interrupted. It prints the command line of each node, so that users can
// kill a node and start it again.
func (a *app) dev(ctx context.Context) error {
	if err := a.devFlags.check(); err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("dev: %w", err)
	}
	data := a.devFlags.Data
	if data == "" {
		if data, err = os.MkdirTemp("", "flyball-dev-"); err != nil {
			return fmt.Errorf("dev: %w; name a directory with -data DIR, or set TMPDIR", err)
		}
		defer os.RemoveAll(data)
	}

	interrupts, unsubscribe := a.subscribeInterrupts()
	defer unsubscribe()
	var addresses []string
	for i := range a.devFlags.N {
		address := net.JoinHostPort("127.0.0.1", strconv.Itoa(a.devFlags.Port+i))
		if err := checkPort(address); err != nil {
			return err
		}
		addresses = append(addresses, address)
	}
	var nodes []*exec.Cmd
	defer func() { stopProcesses(nodes) }()
	for i, address := range addresses {
		name := fmt.Sprint("n", i+1)
		node := exec.Command(program, "node", "-server", "-bootstrap-expect", strconv.Itoa(len(addresses)),
			"-name", name, "-listen", address, "-join", strings.Join(addresses, ","),
			"-cluster", "dev", // so that nodes of another cluster on this machine do not take part
			"-data", filepath.Join(data, name),
			"-log-level", "warn", "-log-format", cmp.Or(a.flagBeforeParsing("log-format"), "text"))
		if len(a.devFlags.AllowHost) > 0 {
			node.Args = append(node.Args, "-allow-host", strings.Join(a.devFlags.AllowHost, ","))
		}
		node.Stdout, node.Stderr, node.Env = a.Stdout, a.out, withoutNodeIdentity(os.Environ())
		node.SysProcAttr = newProcessGroup()
		if err := node.Start(); err != nil {
			return fmt.Errorf("dev: start a node: %w", err)
		}
		nodes = append(nodes, node)
		a.printf("process %d: %s %s", node.Process.Pid, a.name(), strings.Join(node.Args[1:], " "))
	}
	subject := "FLOW"
	if a.language != nil {
		subject = "SCRIPT"
	}
	a.printf("%s, with the console at http://%s/; submit flows with\n  %s submit -to %s %s",
		report.Count(len(nodes), "node"), addresses[0], a.name(), strings.Join(addresses, ","), subject)

	select {
	case <-ctx.Done():
	case <-interrupts:
	}
	return nil
}

// checkPort returns an error if another program listens at the address. Some nodes would start then, and others not.
func checkPort(address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("dev: %w: end the program there, or choose other ports (-port)", err)
	}
	return l.Close()
}

// withoutNodeIdentity removes the variables that set the name, the addresses and the directory of a node from an
// environment, because several nodes cannot share them.
func withoutNodeIdentity(environ []string) []string {
	return slices.DeleteFunc(environ, func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.ContainsFunc(clusterNames, func(n string) bool { return variable("FLYBALL_", n) == name })
	})
}

// stopProcesses interrupts all processes and waits until they have ended. It ignores errors, as users may kill nodes.
func stopProcesses(processes []*exec.Cmd) {
	for _, p := range processes {
		if p.Process.Signal(os.Interrupt) != nil { // Windows cannot interrupt another process
			_ = p.Process.Kill()
		}
	}
	for _, p := range processes {
		_ = p.Wait()
	}
}
