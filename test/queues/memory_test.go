//go:build linux

package queues

import (
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/test/kit/broker"
	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/process"
)

var boundText = regexp.MustCompile(`memory bound ([0-9.]+ [KMG]iB)`)

// TestMemory reads a backlog that is much larger than the memory goal. The highest resident memory of the process must
// stay within the bound that it prints.
func TestMemory(t *testing.T) {
	long.Only(t)
	backlogs := []struct {
		name     string
		messages int64
		padding  int
		pause    time.Duration
	}{
		{"many", 1_000_000, 200, 0},
		{"large", 5000, 100_000, 2 * time.Millisecond},
	}
	for _, b := range backlogs {
		for _, c := range connectors {
			t.Run(b.name+"/"+c.name, func(t *testing.T) {
				t.Parallel()
				o := newOracle(t, c, broker.Start(t, c.kind).Address)
				state := o.prime()
				o.fill(o.In, 1, b.messages+1, b.padding)
				args := []string{"-state", state, "-memory", "128MiB", "-stop-timeout", "3m", "-log-level", "info"}
				checkBound(t, child{Place: o.place, Args: args, Backlog: b.messages, Pause: b.pause})
			})
		}
	}
}

func checkBound(t *testing.T, c child) {
	l := newLedger(t)
	c.Dir = l.dir
	p := process.Start(t, c, time.Hour)
	until(t, nil, "the end of the backlog", func() (bool, any) {
		n, end := l.traced()
		return n >= c.Backlog/100 && end > c.Backlog || p.Ended(), n
	})
	_ = p.Signal(syscall.SIGTERM) // it may have failed
	var r report
	p.Wait(t, &r)
	text := boundText.FindStringSubmatch(p.Stderr)
	if r.Code != cluster.ExitOK || p.Killed || text == nil {
		t.Fatalf("exit code %d:\n%s", r.Code, p.Stderr)
	}
	bound, err := humanize.ParseBytes(text[1])
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s: highest resident memory %d MiB, bound %d MiB\n%s", t.Name(), r.Peak>>20, bound>>20, p.Stderr)
	if r.Peak == 0 || r.Peak > int64(bound) {
		t.Error("the memory is not within the bound")
	}
}
