package dataflowtest

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

// failedAttempts is the number of failed attempts in a test for leaks. It is high enough
// that files and goroutines of other tests in the same process are not taken for a
// leak.
const failedAttempts = 10

// resources counts the goroutines of the process, by the line that started them,
// and its open file descriptors.
type resources struct {
	goroutines  map[string]int
	stacks      map[string]string // a stack for each line
	descriptors int               // 0 if the system cannot list them
}

func currentResources() resources {
	o := resources{goroutines: map[string]int{}, stacks: map[string]string{}}
	for stack := range strings.SplitSeq(stacks(), "\n\n") {
		_, by, ok := strings.Cut(stack, "\ncreated by ")
		if !ok || strings.HasPrefix(by, "testing.") {
			continue
		}
		_, line, _ := strings.Cut(by, "\n")
		line = strings.TrimSpace(line)
		o.goroutines[line]++
		o.stacks[line] = stack
	}
	if names, err := os.ReadDir("/dev/fd"); err == nil {
		o.descriptors = len(names)
	}
	return o
}

// stacks returns the stacks of all goroutines.
func stacks() string {
	for size := 1 << 20; ; size *= 2 {
		b := make([]byte, size)
		if n := runtime.Stack(b, true); n < size {
			return string(b[:n])
		}
	}
}

// leak describes the first leak that has appeared between o and now. It returns an
// empty string if there is none.
func (o resources) leak(now resources) string {
	for line, n := range now.goroutines {
		if n-o.goroutines[line] >= failedAttempts {
			return fmt.Sprintf("%d goroutines still run:\n%s", n-o.goroutines[line], now.stacks[line])
		}
	}
	if n := now.descriptors - o.descriptors; n >= failedAttempts {
		return fmt.Sprintf("%d files or connections are still open", n)
	}
	return ""
}

// checkLeaks makes several attempts fail, and waits until the process has no more resources than before them.
func checkLeaks(t *testing.T, fail func()) {
	t.Helper()
	before := currentResources()
	for range failedAttempts {
		fail()
	}

	ctx, cancel := waitContext(t)
	defer cancel()
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()

	for {
		left := before.leak(currentResources())
		if left == "" {
			return
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			t.Errorf("after %d failed attempts, whose contexts have ended, %s", failedAttempts, left)
			return
		}
	}
}

// maxWait is the time after which a check stops waiting.
var maxWait = 30 * time.Second

// waitContext returns a context for a wait that should be short. It ends before the
// deadline of the test.
func waitContext(t *testing.T) (context.Context, context.CancelFunc) {
	most := maxWait
	if end, ok := t.Deadline(); ok {
		most = min(most, time.Until(end)/2)
	}
	return context.WithTimeout(t.Context(), most)
}
