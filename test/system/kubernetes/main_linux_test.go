//go:build system

package kubernetes

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// isolated is a variable that is set in the process that has a network namespace of its own.
const isolated = "FLYBALL_TEST_ISOLATED"

// TestMain runs the tests of root in a new network namespace, so that their bridge and routes are not the machine's.
func TestMain(m *testing.M) {
	if os.Getuid() != 0 || os.Getenv(isolated) != "" {
		os.Exit(m.Run())
	}
	// The namespace has no way to a proxy. Unlike go mod download, go list fetches only what the root module needs.
	download := exec.Command("go", "list", "-C", checkout, "-deps", "-f", `{{""}}`, "./...")
	tests := exec.Command(os.Args[0], os.Args[1:]...)
	tests.Env = append(os.Environ(), isolated+"=1")
	tests.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	for _, c := range []*exec.Cmd{download, tests} {
		c.Stdout, c.Stderr = os.Stdout, os.Stderr
		err := c.Run()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			os.Exit(max(1, exit.ExitCode()))
		} else if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}
