package process

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/platform"
)

// childEnv is the environment variable with the spec of a child as JSON.
const childEnv = "FLYBALL_TEST_CHILD"

// Exit statuses of children.
const (
	succeeded = 0
	failed    = 1 // the report has the error
	badSpec   = 2
	orphaned  = 3 // the parent has ended
)

// Main runs the tests of a package or, in a child, the function run. It returns the exit status for the process. Run
// gets the spec of the child, and returns a report and whether it succeeded. Both travel as JSON.
func Main[S, R any](m *testing.M, run func(S) (R, bool)) int {
	text := os.Getenv(childEnv)
	if text == "" {
		flag.Parse()
		return m.Run()
	}
	var spec S
	if err := json.Unmarshal([]byte(text), &spec); err != nil {
		fmt.Fprintln(os.Stderr, "read the spec of a child:", err)
		return badSpec
	}
	go endWithParent()
	report, ok := run(spec)
	if err := json.NewEncoder(os.Stdout).Encode(report); err != nil {
		fmt.Fprintln(os.Stderr, "write the report of a child:", err)
		return badSpec
	}
	if !ok {
		return failed
	}
	return succeeded
}

// endWithParent exits when the parent closes its end of the pipe, which also happens when the parent dies.
func endWithParent() {
	_, _ = io.Copy(io.Discard, os.Stdin)
	os.Exit(orphaned)
}

var spread = flag.Int("spread", 1, "run flows over up to this many hosts")

// Hosts returns the number of hosts for a flow: a random number up to the flag -spread, which is 1 by default.
func Hosts(r *rand.Rand) int { return 1 + r.IntN(*spread) }

// Death kills a child when it passes a fault point for the nth time, or some time after that. The zero Death does
// nothing.
type Death struct {
	Point string
	Nth   int
	After time.Duration
}

// Hook returns a function for the field Faults of an actors.Config. Any goroutine may call it.
func (d Death) Hook() func(point string) {
	var mu sync.Mutex
	left := d.Nth
	return func(point string) {
		if point != d.Point {
			return
		}
		mu.Lock()
		left--
		now := left == 0
		mu.Unlock()
		if !now {
			return
		}
		if d.After > 0 {
			time.AfterFunc(d.After, die)
			return
		}
		die()
		select {} // nothing may happen until the signal arrives
	}
}

func die() { _ = platform.Signal(os.Getpid(), os.Kill) }
